package job

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/platform"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/job/listing"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// An update keeps a result only if this build would give the same one.
func TestResultsOfOtherBuilds(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.Many.Update = true
	g.expect(ImagesReport{Done: 1})
	made, later := g.records()[0], recipe.Revisions{"invert": 99}
	for name, c := range map[string]struct {
		change func(*folder.Record)
		again  bool
	}{
		"the same":         {func(*folder.Record) {}, false},
		"another build":    {func(r *folder.Record) { r.Build = "old" }, false},
		"another revision": {func(r *folder.Record) { r.Revisions = later }, true},
		"the same levels":  {func(r *folder.Record) { r.Chain = folder.ChainSum(g.Ops) }, false},
		"other levels":     {func(r *folder.Record) { r.Chain = "other" }, true},
		"a bad image":      {func(r *folder.Record) { r.State, r.Kind, r.Revisions = folder.Failed, folder.BadData, later }, false},
		"a failed disk":    {func(r *folder.Record) { r.State, r.Kind = folder.Failed, folder.IOError }, true},
	} {
		r := made
		c.change(&r)
		g.record(g.updateJournal(), r)
		if again := g.planned() != ""; again != c.again {
			t.Errorf("%s: it is computed again: %t", name, again)
		}
	}

	r := made
	r.Build = "old"
	g.record(g.updateJournal(), r)
	g.expect(ImagesReport{Resumed: 1})
	if g.records()[0].Build != folder.Build() {
		t.Error("the next update must inspect the image again")
	}

	r.State, r.Kind = folder.Failed, folder.BadData
	g.record(g.updateJournal(), r)
	g.expect(ImagesReport{Failed: 1})

	r = made
	r.Revisions = later
	g.record(g.updateJournal(), r)
	g.expect(ImagesReport{Done: 1})
	if g.logged("1", "invert") != 1 {
		t.Errorf("the log: %q", g.messages)
	}
}

// Jobs that differ in anything that decides their results do not share a journal.
func TestIdentityOfUpdates(t *testing.T) {
	t.Parallel()
	g, seen := newGallery(t), make(map[string]string)
	usual := g.Request
	for name, change := range map[string]func(){
		"nothing":    func() {},
		"INPUT":      func() { g.Input += "2" },
		"the list":   func() { g.Many.List = g.Input },
		"OUTPUT":     func() { g.Output += "2" },
		"operations": func() { g.Ops = []string{"gray"} },
		"the format": func() { g.Format = "png" },
		"the names":  func() { g.Many.Name = "{name}" },
		"sent files": func() { g.Send = []string{g.put("model", "weights")} },
	} {
		g.Request, g.Many = usual, new(*usual.Many)
		change()
		f := g.inspect().(*folderJob)
		j, err := f.identify(f.Settings(), f.into)
		g.must(err)
		if other, found := seen[string(j.Ledger)]; found {
			t.Errorf("the journal is the same if %s or %s changes", name, other)
		}
		seen[string(j.Ledger)] = name
	}
}

// In a store, an update reads only the objects whose tags have changed, and no two updates run at
// once.
func TestUpdateOfPagesInStore(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.Input, g.Output, g.Many.Update, g.Many.Pages = g.address("in"), g.address("out"), true, true
	g.put(g.address("in/a.tif"), g.pages(2))
	if planned := g.planned(); planned != "a.tif a.tif" {
		t.Errorf("the first plan has %q", planned)
	}
	g.expect(ImagesReport{Done: 2})

	var refused atomic.Value
	refused.Store("in/a.tif")
	g.refuseRequests(func(r *http.Request) bool { return strings.Contains(r.URL.Path, refused.Load().(string)) })
	if planned := g.planned(); planned != "" || len(g.messages) > 0 {
		t.Errorf("the plan for an unchanged object has %q; %q", planned, g.messages)
	}
	g.put(g.address("in/a.tif"), g.pages(3))
	if plan, err := g.plan(); err == nil && (plan.Many.Images > 0 || g.logged("a.tif") == 0) {
		t.Errorf("the pages cannot be counted, but the plan is %+v", plan.Many)
	}
	refused.Store("nothing")
	if planned := g.planned(); planned != "a.tif a.tif a.tif" {
		t.Errorf("the plan for a changed object has %q", planned)
	}

	refused.Store(listing.UpdatesName)
	_, planErr := g.plan()
	_, err := g.run()
	for _, err := range []error{planErr, err} {
		if !isA[*sink.Error](err) || !errors.Is(err, fs.ErrPermission) {
			t.Errorf("the journal cannot be read: %v", err)
		}
	}
	refused.Store("nothing")

	f := g.inspect().(*folderJob)
	_, err = f.identify(f.Settings(), f.into)
	g.must(err)
	g.breakListing(strings.TrimPrefix(f.updateJournalPath(), g.address("")), fs.ErrInvalid)
	if _, err := g.run(); !isA[*sink.Error](err) || !errors.Is(err, fs.ErrInvalid) {
		t.Errorf("the journal cannot be listed: %v", err)
	}
}

// Compacting drops only outdated records. If it cannot make a copy, the journal stays as it is.
func TestCompactingKeepsTheLatestRecords(t *testing.T) {
	g := newGallery(t)
	j := g.updateJournal()
	for size := range int64(50) {
		g.record(j, folder.Record{In: "a", State: folder.Done, Size: size}, folder.Record{In: "b", State: folder.Done, Size: -size})
	}
	long, temp := g.read(j.file.Name()), os.TempDir()
	t.Setenv("TMPDIR", g.path("gone"))
	if err := j.compact(); err != nil || g.read(j.file.Name()) != long {
		t.Errorf("without a temporary folder: %v", err)
	}
	t.Setenv("TMPDIR", temp)

	for name, flag := range map[string]int{"read": os.O_WRONLY, "written": os.O_RDONLY} {
		file, err := os.OpenFile(j.file.Name(), flag, 0)
		g.must(err)
		defer file.Close()
		f := g.inspect().(*folderJob)
		f.journal = &imageJournal{id: j.id, attempt: j.attempt, file: file}
		f.journal.earlier = g.updateJournal().earlier
		if err := f.dropOldRows(); !isA[*sink.Error](err) || g.read(j.file.Name()) != long {
			t.Errorf("the journal cannot be %s: %v", name, err)
		}
	}

	g.must(j.compact())
	if got := g.records(); len(got) != 2 || got[0].Size != 49 || got[1].Size != -49 || len(g.read(j.file.Name())) > len(long)/10 {
		t.Errorf("%+v", got)
	}
}

// pagesOfOldVersion converts each page of in/a.tif, as version 1327e39 did for a stack. Then it
// removes the output of the second page, and returns the records of all four.
func (g *gallery) pagesOfOldVersion() []folder.Record {
	g.put("in/a.tif", g.pages(4))
	g.Many.Update, g.Many.Pages, g.Many.Name = true, true, ".work/p{page}.pgm"
	g.expect(ImagesReport{Done: 4})
	records := g.records()
	g.Many.Pages, g.Many.Name = false, ""
	g.must(os.Remove(g.path("out/.work/p2.pgm")))
	return records
}

// A stack takes over only the pages of that version whose input and output are unchanged.
func TestPagesOfTheOldVersion(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	records := g.pagesOfOldVersion()
	records[0].Revisions, records[2].Revisions = recipe.Revisions{"both": 1, "one": 1}, recipe.Revisions{"both": 1}
	records[3].State, records[3].Kind = folder.Failed, folder.BadData
	check := func(name string, files *recipe.PageFiles) {
		t.Helper()
		if files == nil {
			t.Fatalf("%s gets no pages", name)
		}
		stack := &recipe.Stack{}
		stack.PageFiles = files
		planes := slices.DeleteFunc([]int{0, 1, 2, 3}, func(p int) bool { return !stack.HasPageFile(p) })
		if !slices.Equal(planes, []int{0, 2}) {
			t.Errorf("%s gets the planes %v", name, planes)
		}
		third := files.Folder + files.Prefix + "3" + files.Suffix
		if third != g.path("out/.work/p3.pgm") || !maps.Equal(files.Revisions, records[2].Revisions) {
			t.Errorf("%s gets %+v", name, files)
		}
	}

	g.record(g.updateJournal(), records...)
	_, _ = g.runWith("compute", func(job prepared, stop context.CancelCauseFunc) {
		check("a stack in a folder", job.(*folderJob).queue.first[0].PageFiles)
		stop(errors.New("enough"))
	})

	g.Many = nil
	rec := newRun(g.withDefaults(), nil).owner.newRecord()
	rec.job, rec.pages = &jobs.Job{ID: "0badc0de", Input: g.path("in/a.tif")}, g.path("out")
	draft, err := g.Store.DraftName(g.path("stack.npy"), [4]byte{1})
	g.must(err)
	rec.job.Remove = []string{rec.pages, g.put(draft, "of that version")}
	j := &imageJournal{attempt: NewID()}
	g.must(os.MkdirAll(rec.localFolder(), 0o777), rec.holder.openJournal(t.Context(), j))
	defer j.close()
	g.record(j, records...)
	img := new(image)
	g.must(rec.adoptPages(t.Context(), img))
	check("a single stack", img.job.PageFiles)
	if g.read(draft) != "" {
		t.Error("the old draft stays")
	}

	g.forge("in/a.tif", strings.Replace(g.pages(4), "\x01\x02\x03", "\x03\x02\x01", 1))
	g.must(rec.adoptPages(t.Context(), img))
	if img.job.PageFiles != nil {
		t.Errorf("a changed stack gets %+v", img.job.PageFiles)
	}
	g.must(os.Remove(rec.job.Input))
	if err := rec.adoptPages(t.Context(), img); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing stack: %v", err)
	}
}

// Only a stack of that version gets the description of the present INPUT, since its journal checks
// each page.
func TestOnlyOldStacksMigrate(t *testing.T) {
	t.Parallel()
	work := "/data/" + folder.TempName("0badc0de")
	for name, c := range map[string]struct {
		change   func(old *jobs.Job, o *Request)
		migrates bool
	}{
		"an old stack":         {func(*jobs.Job, *Request) {}, true},
		"a job with a sample":  {func(old *jobs.Job, _ *Request) { old.Sample = []byte{1} }, false},
		"one page":             {func(old *jobs.Job, _ *Request) { old.Settings["page"] = "2" }, false},
		"another draft":        {func(old *jobs.Job, _ *Request) { old.Remove = []string{"/data/other"} }, false},
		"a relative folder":    {func(old *jobs.Job, _ *Request) { old.Remove = []string{work[1:]} }, false},
		"a job on many images": {func(_ *jobs.Job, o *Request) { o.Many = new(Many) }, false},
	} {
		old, o := &jobs.Job{Settings: map[string]string{"page": "all"}, Remove: []string{work}, Rows: 4, Done: 1}, new(Request)
		c.change(old, o)
		rec := newRun(o.withDefaults(), nil).owner.newRecord()
		rec.job = &jobs.Job{Size: 7, Sample: []byte{2}, Rows: 40, Full: "new", Version: "2"}
		rec.upgrade(t.Context(), old)
		if migrated := old.Size == 7; migrated != c.migrates {
			t.Errorf("%s: it migrates: %t", name, migrated)
		} else if migrated && (old.Done != 10 || old.Full != "new" || len(old.Settings) > 0) {
			t.Errorf("%s: %+v", name, old)
		}
	}

	old := &jobs.Job{Settings: map[string]string{"page": "all"}, Remove: []string{work}}
	old.Links.Sum = "old"
	rec := newRun(Request{}.withDefaults(), nil).owner.newRecord()
	rec.job = &jobs.Job{Version: "2"}
	rec.upgrade(t.Context(), old)
	if old.Links.Sum != "old" {
		t.Error("a change of the files of INPUT would go unnoticed")
	}
}

func TestOneUpdateAtATimeInStore(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.Output, g.Many.Update = g.address("out"), true
	g.pair("masks/{name}") // so the image fails without a rank
	f := g.inspect().(*folderJob)
	_, err := f.identify(f.Settings(), f.into)
	g.must(err)
	held, err := lease.Take(t.Context(), g.store.Launcher(), f.updateJournalPath(), storage.LockOptions{Initial: []byte("{}")})
	g.must(err)
	defer held.Release()

	// On a busy machine, the lease may expire. Then its holder must know.
	_, err = g.run()
	if refused := errors.Is(err, jobs.ErrRuns) && Status(err) == StatusOptions; !refused && held.Confirm() == nil {
		t.Errorf("status %d: %v", Status(err), err)
	}
}

// heads returns a head that has gone silent, and the one that has replaced it.
func (g *gallery) heads() (former, successor *jobs.Head) {
	c := jobs.Candidate{Place: Place(g.path(".heads"), g.Store), Key: hashedName("job"), Run: NewID(), Lost: func() {}}
	former, err := c.Seize(g.t.Context())
	g.must(err)
	former.End(jobs.Ending{Replaced: true})
	successor, err = c.Seize(g.t.Context())
	g.must(err)
	g.t.Cleanup(func() { successor.End(jobs.Ending{Over: true}) })
	return former, successor
}

// A head that takes over does not wait for the locks of the silent one, which can then no longer
// write to its journal.
func TestSuccessorSeizesTheLocksOfUpdates(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.failAll("a.pgm")
	g.Many.Update, g.Checkpoint.Mode = true, checkpoint.Off
	old := g.updateJournal().file
	g.must(platform.Lock(old))
	_, g.head = g.heads()
	g.expect(ImagesReport{Failed: 1})
	if st, err := old.Stat(); err != nil || st.Size() > 0 {
		t.Errorf("the job shares its journal with the former head: %v", err)
	}

	g.put(old.Name()+".new/x", "") // so the journal cannot be copied
	if _, err := g.run(); !isA[*sink.Error](err) {
		t.Errorf("the journal cannot be seized: %v", err)
	}

	g.Many.Index, g.Output = true, g.path("images.index")
	file := g.inspect().(*indexJob).file
	work, err := local.OpenWork(file.dir)
	g.must(err)
	defer work.Close()
	g.must(file.lock(t.Context()))
	file.unlock(false)
}
