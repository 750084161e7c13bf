package job

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/version"
	"halorun/internal/worker"
	"halorun/job/listing"
	"halorun/launcher"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// gallery is a folder for jobs with many tiny images. Its Request inverts those in "in" into "out".
type gallery struct {
	Request
	t     *testing.T
	dir   string
	store *remotetest.Server // nil until address is called
	head  *jobs.Head

	mu       sync.Mutex
	messages []string // of the latest job
}

// newGallery puts different images with these names into "in".
func newGallery(t *testing.T, names ...string) *gallery {
	g := &gallery{t: t}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	g.must(err)
	g.dir = dir
	g.Request = Request{
		Input: g.path("in"), Output: g.path("out"), Many: &Many{End: '\n', Dir: dir}, Options: ranks.Options{Split: 10_000},
		Recipe: recipe.Recipe{Ops: []string{"invert"}}, Launch: launcher.Setup{Size: 1},
		Checkpoint: Checkpoint{Mode: checkpoint.Auto, Root: g.path(".jobs")}, Log: slog.New(slog.NewJSONHandler(g, nil)),
	}
	g.Scratch = dir
	for i, name := range names {
		g.put("in/"+name, g.image(i))
	}
	return g
}

func (g *gallery) must(errs ...error) {
	g.t.Helper()
	if err := errors.Join(errs...); err != nil {
		g.t.Fatal(err)
	}
}

// Write takes a line of the log.
func (g *gallery) Write(line []byte) (int, error) {
	var record struct{ Msg string }
	err := json.Unmarshal(line, &record)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.messages = append(g.messages, strings.ReplaceAll(record.Msg, g.dir+"/", ""))
	return len(line), err
}

func (g *gallery) clearLog() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.messages = nil
}

// logged returns how many messages have all facts. Their paths are relative to the gallery.
func (g *gallery) logged(facts ...string) (count int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, message := range g.messages {
		if testfacts.States(errors.New(message), facts...) {
			count++
		}
	}
	return count
}

// states reports whether an error has all facts, apart from the name of the gallery's folder.
func (g *gallery) states(err error, facts ...string) bool {
	return err != nil && testfacts.States(errors.New(strings.ReplaceAll(err.Error(), g.dir+"/", "")), facts...)
}

// image returns a PGM. All have the same size.
func (*gallery) image(seed int) string { return fmt.Sprintf("P5 4 2 255\n%08d", seed) }

// pages returns a TIFF whose pages have 2 × 2 pixels.
func (*gallery) pages(count int) string {
	const long = 4 << 16
	b := []byte("II*\x00")
	for page := range count {
		at := uint32(len(b) + 4)
		b = append(binary.LittleEndian.AppendUint32(b, at+4), byte(page), 1, 2, 3, 6, 0)
		b, _ = binary.Append(b, binary.LittleEndian, []uint32{
			256 | long, 1, 2, 257 | long, 1, 2, 258 | long, 1, 8, 262 | long, 1, 1, 273 | long, 1, at, 279 | long, 1, 4,
		})
	}
	return string(b) + "\x00\x00\x00\x00"
}

func (g *gallery) path(name string) string {
	if storage.IsAddress(name) || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(g.dir, name)
}

// address gives the gallery a store, and returns the address of a key there.
func (g *gallery) address(key string) string {
	if g.store == nil {
		g.store = remotetest.New(g.t, remotetest.S3)
		g.Store = anywhere.Store{Remote: g.store.Launcher()}
	}
	return g.store.Address(key)
}

// put writes a file or an object, and returns its full name.
func (g *gallery) put(name, content string) string {
	g.t.Helper()
	if name = g.path(name); storage.IsAddress(name) {
		g.store.Set(name, []byte(content))
	} else {
		g.must(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, []byte(content), 0o666))
	}
	return name
}

// forge replaces the content of a file, but not its date. It repeats that until the clock of the
// file system has advanced, so that the time of the last change differs.
func (g *gallery) forge(name, content string) {
	old, err := os.Stat(g.path(name))
	g.must(err)
	for now := old; platform.ChangeTime(now).Equal(platform.ChangeTime(old)); {
		g.must(os.Chtimes(g.put(name, content), old.ModTime(), old.ModTime()))
		now, err = os.Stat(g.path(name))
		g.must(err)
	}
}

// read returns "" for a missing file or object.
func (g *gallery) read(name string) string {
	b, _ := os.ReadFile(g.path(name))
	if storage.IsAddress(name) {
		b, _, _ = g.store.Object(name)
	}
	return string(b)
}

// files returns the contents of all files that are not hidden.
func (g *gallery) files() map[string]string {
	all := make(map[string]string)
	g.must(fs.WalkDir(os.DirFS(g.dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !strings.Contains("/"+name, "/.") {
			all[name] = g.read(name)
		}
		return err
	}))
	return all
}

// list makes INPUT a list of these names.
func (g *gallery) list(names ...string) {
	g.Many.List = g.put("list.txt", strings.Join(names, "\n"))
	g.Input = "@" + g.Many.List
}

// listOnStdin makes INPUT a list on stdin.
func (g *gallery) listOnStdin(names ...string) {
	stdin, err := os.Open(g.put("list.txt", strings.Join(names, "\n")))
	g.must(err)
	g.t.Cleanup(func() { stdin.Close() })
	g.Input, g.Many.List, g.Stdin = "@-", "-", stdin
}

// pair gives each image the partner that a pattern names.
func (g *gallery) pair(pattern string) {
	g.Ops, g.Read.With = []string{"calc:expr=b1+p"}, []raster.With{{Name: "p", File: g.path(pattern), Shown: pattern}}
}

// measure gives the job a table of objects.
func (g *gallery) measure(table string) {
	g.Ops, g.Format, g.Table = []string{"threshold:value=48", "components"}, "npy", g.path(table)
	g.must(ParseTable(&g.Request, &g.Table))
}

func (g *gallery) run() (*Report, error) {
	g.clearLog()
	return Role{Head: g.head}.Run(g.t.Context(), g.Request)
}

// expect runs a job, which must fail only if images do.
func (g *gallery) expect(want ImagesReport) *Report {
	g.t.Helper()
	report, err := g.run()
	if report.Images == nil || *report.Images != want || (err != nil && (want.Failed == 0 || !isA[*ImagesFailed](err))) {
		g.t.Fatalf("%v; the images: %+v, want %+v; %q", err, report.Images, want, g.messages)
	}
	return report
}

func (g *gallery) plan() (*Plan, error) {
	g.clearLog()
	return MakePlan(g.t.Context(), g.Request)
}

// planned returns the base names of the inputs that a job would compute.
func (g *gallery) planned() string {
	g.t.Helper()
	plan, err := g.plan()
	g.must(err)
	var names []string
	for _, image := range plan.Many.Outputs {
		names = append(names, filepath.Base(image.Input))
	}
	return strings.Join(names, " ")
}

// inspect returns the job before its first step.
func (g *gallery) inspect() prepared {
	g.t.Helper()
	g.clearLog()
	r := newRun(g.withDefaults(), func(error) {})
	r.owner.head = g.head
	job, err := r.inspect(g.t.Context())
	g.must(err)
	return job
}

// runWith runs a job, and calls a function before the step "compute" or "commit".
func (g *gallery) runWith(step string, before func(job prepared, stop context.CancelCauseFunc)) (*Report, error) {
	g.t.Helper()
	g.clearLog()
	ctx, stop := context.WithCancelCause(g.t.Context())
	defer stop(nil)
	r := newRun(g.withDefaults(), stop)
	r.owner.head = g.head
	usage := r.watch(ctx)
	job, err := r.inspect(ctx)
	g.must(err)
	working, err := job.begin(ctx)
	g.must(err)

	if step == "compute" {
		before(job, stop)
	}
	if err = job.compute(working); err == nil {
		if step == "commit" {
			before(job, stop)
		}
		err = job.commit(working)
	}
	return r.report, r.conclude(ctx, usage, job.end(working, err))
}

// updateJournal opens the journal that an update of the gallery would use.
func (g *gallery) updateJournal() *imageJournal {
	f := g.inspect().(*folderJob)
	_, err := f.identify(f.Settings(), f.into)
	g.must(err, os.MkdirAll(f.resultsFolder, 0o777))
	j := &imageJournal{id: f.id, attempt: NewID()}
	j.file, err = os.OpenFile(f.updateJournalPath(), os.O_RDWR|os.O_CREATE, 0o666)
	g.must(err)
	g.t.Cleanup(func() { j.close() })
	g.must(j.read())
	return j
}

// records returns the latest record of each image in that journal, sorted by input and page.
func (g *gallery) records() (all []folder.Record) {
	for r := range g.updateJournal().earlier.All {
		all = append(all, *r)
	}
	slices.SortFunc(all, func(a, b folder.Record) int { return 1000*strings.Compare(a.In, b.In) + a.Page - b.Page })
	return all
}

// record appends an attempt with some records to a journal.
func (g *gallery) record(j *imageJournal, records ...folder.Record) {
	log, err := journal.Open(j.file, j.id)
	g.must(err)
	g.must(folder.Begin(log, j.attempt, platform.Boot(), version.Exact()))
	for _, r := range records {
		b, err := json.Marshal(r)
		g.must(err, log.Append(b))
	}
}

// A job that cannot succeed starts no rank and changes no file.
func TestRefusedBatches(t *testing.T) { // not in parallel, since a job on one image stops all readers of the process
	const vrt = `<VRTDataset rasterXSize="4" rasterYSize="2"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">source.pgm</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`
	for name, c := range map[string]struct {
		change  func(*gallery)
		status  int
		facts   string
		planned bool // a plan is refused, too
	}{
		"an unknown operation": {func(g *gallery) { g.Ops = []string{"nonsense"} }, StatusOptions, "nonsense", true},
		"an unknown format":    {func(g *gallery) { g.Format = "doc" }, StatusOptions, "doc", true},
		"compression alone":    {func(g *gallery) { g.Compression = "lzw" }, StatusOptions, "compression", true},
		"an unknown field":     {func(g *gallery) { g.Many.Name = "{nonsense}" }, StatusOptions, "output-name", true},
		"a missing file to send": {func(g *gallery) {
			g.Ops, g.Send = []string{"exec:command=cat"}, []string{g.path("model")}
		}, StatusOptions, "model", true},
		"a reader without Python": {func(g *gallery) {
			g.Read.Reader = &worker.Reader{Name: "@/reader.py", Python: g.path("python")}
		}, StatusStart, "python", true},
		"frames without Python": {func(g *gallery) {
			g.Read.Reader, g.Many.Pages = &worker.Reader{Name: "video", Python: g.path("python")}, true
		}, StatusStart, "python", true},

		"a missing folder":     {func(g *gallery) { g.Input = g.path("gone") }, StatusInput, "gone", true},
		"a missing list":       {func(g *gallery) { g.Many.List = g.path("gone.txt") }, StatusInput, "gone.txt", true},
		"a folder as the list": {func(g *gallery) { g.Many.List = g.path("in") }, StatusInput, "in", true},
		"a zero in the list":   {func(g *gallery) { g.list("in/a.pgm", "in/b\x00") }, StatusInput, "list.txt null", true},
		"an empty list":        {func(g *gallery) { g.list() }, StatusInput, "list.txt", true},
		"no match":             {func(g *gallery) { g.Input = g.path("in/*.png") }, StatusInput, "*.png", true},
		"only arrays":          {func(g *gallery) { g.Input = filepath.Dir(g.put("arrays/a.npy", "")) }, StatusInput, "**/*.npy", true},
		"only other files":     {func(g *gallery) { g.Input = filepath.Dir(g.put("films/a.mp4", "x")) }, StatusInput, "mp4", true},
		"all are excluded": {func(g *gallery) {
			g.list("in/a.pgm")
			g.Exclude, _ = listing.ParseExclusions([]string{"*.pgm"})
		}, StatusInput, "exclude", true},
		"no group": {func(g *gallery) {
			g.Input = g.path("gone/{well}_{z}.pgm")
			g.Groups, g.Read.Along = listing.ParseGrouping(g.Input, ""), "z"
		}, StatusInput, "gone", true},

		"outputs replace the inputs": {func(g *gallery) { g.Output = g.Input }, StatusOptions, "a.pgm", true},
		"outputs replace a list":     {func(g *gallery) { g.Output = g.dir; g.list("in/a.pgm") }, StatusOptions, "a.pgm", true},
		"outputs replace groups": {func(g *gallery) {
			g.Input, g.Output, g.Many.Name = g.path("in/{well}.pgm"), g.Input, "b.pgm"
			g.Groups = listing.ParseGrouping(g.Input, "")
		}, StatusOptions, "b.pgm", true},
		"a folder in the way, and fail-fast": {func(g *gallery) {
			g.Many.FailFast = true
			g.put("out/b.pgm/x", "kept")
		}, StatusOptions, "b.pgm", false},
		"a missing partner, and fail-fast": {func(g *gallery) {
			g.Many.FailFast = true
			g.pair("masks/{name}")
			g.put("masks/a.pgm", g.image(0))
		}, StatusOptions, "b.pgm", false},

		"the table is the list of failures": {func(g *gallery) { g.measure("out/failed.tsv") }, StatusOptions, "failed.tsv", true},
		"the table is an input":             {func(g *gallery) { g.measure("in/b.pgm") }, StatusOptions, "b.pgm", false},
		"the table is an output":            {func(g *gallery) { g.measure("out/b.npy") }, StatusOptions, "b.npy", false},
		"the table is a link to an input": {func(g *gallery) {
			g.must(os.Symlink(g.path("in/b.pgm"), g.path("t.txt")))
			g.measure("t.txt")
		}, StatusOptions, "t.txt b.pgm", false},
		"the table is a source of an input": {func(g *gallery) {
			g.list("in/a.pgm", g.put("c.vrt", vrt))
			g.measure(g.put("source.pgm", g.image(0)))
		}, StatusOptions, "source.pgm c.vrt", false},
		"the table is a partner": {func(g *gallery) {
			g.pair("masks/{name}")
			g.put("masks/a.pgm", g.image(0))
			g.Table = g.put("masks/b.pgm", g.image(0))
		}, StatusOptions, "masks/b.pgm", false},
		"the table is the shared partner": {func(g *gallery) {
			g.Table = g.put("flat.pgm", g.image(0))
			g.pair("flat.pgm")
		}, StatusOptions, "flat.pgm", false},
		"a later table is the shared partner": {func(g *gallery) {
			g.measure("masks/{stem}.txt")
			g.pair(g.put("masks/b.txt", g.image(0)))
		}, StatusOptions, "masks/b.txt", false},
		"the table of a later page is its partner": {func(g *gallery) {
			g.Input, g.Many.Pages = filepath.Dir(g.put("stacks/s.tif", g.pages(2))), true
			g.measure("masks/{page}.txt")
			g.pair(g.put("masks/2.txt", g.image(0)))
		}, StatusOptions, "masks/2.txt", false},
		"two images have one table": {func(g *gallery) {
			g.put("in/b.pnm", g.image(2))
			g.Many.Name = "{name}.{ext}"
			g.measure("tables/{stem}.csv")
		}, StatusOptions, "b.pgm b.pnm b.csv", false},
		"a file for the tables": {func(g *gallery) {
			g.put("tables", "x")
			g.measure("tables/{stem}.csv")
		}, StatusFailed, "tables", false},
		"a store refuses the table": {func(g *gallery) {
			g.measure(g.address("t.csv"))
			g.store.ReadOnly = true
		}, StatusFailed, "t.csv", false},

		"OUTPUT in a missing folder": {func(g *gallery) { g.Output = g.path("gone/out") }, StatusFailed, "gone/out", false},
		"an update in a missing folder": {func(g *gallery) {
			g.Output, g.Many.Update = g.path("gone/out"), true
		}, StatusFailed, "gone/out", false},
		"the log in a missing folder": {func(g *gallery) { g.ImagesLog = g.path("gone/log") }, StatusFailed, "gone/log", false},
		"an unknown job": {func(g *gallery) {
			g.Checkpoint.Resume, g.Checkpoint.ID = true, "0badc0de"
		}, StatusOptions, "0badc0de", false},
		"the job runs": {func(g *gallery) {
			g.ID = "0badc0de"
			unlock, err := jobs.Lock(g.Checkpoint.Root, g.ID)
			g.must(err)
			g.t.Cleanup(unlock)
		}, StatusOptions, "0badc0de", false},
		"another update runs": {func(g *gallery) {
			g.Many.Update = true
			g.must(platform.Lock(g.updateJournal().file))
		}, StatusOptions, "update out", false},
		"the journal is a folder": {func(g *gallery) {
			g.Many.Update = true
			name := g.updateJournal().file.Name()
			g.must(os.Remove(name), os.Mkdir(name, 0o777))
		}, StatusFailed, listing.UpdatesName, false},
		"the journal is a loop of links": {func(g *gallery) {
			g.Many.Update = true
			name := g.updateJournal().file.Name()
			g.must(os.Remove(name), os.Symlink(name, name))
		}, StatusFailed, listing.UpdatesName, true},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGallery(t, "a.pgm", "b.pgm")
			c.change(g)
			before, facts := g.files(), strings.Fields(c.facts)
			report, err := g.run()
			if Status(err) != c.status || !g.states(err, facts...) || len(report.Ranks) > 0 {
				t.Errorf("status %d, %d ranks: %v", Status(err), len(report.Ranks), err)
			}
			if c.planned {
				if _, err := g.plan(); Status(err) != c.status || !g.states(err, facts...) {
					t.Errorf("the plan has the status %d: %v", Status(err), err)
				}
			}
			if after := g.files(); !maps.Equal(after, before) {
				t.Errorf("the files are now %q", after)
			}
		})
	}
}

// Without a folder for the journal, a job ends before it computes anything.
func TestBatchWithoutTemporaryFolder(t *testing.T) {
	g := newGallery(t, "a.pgm")
	g.Checkpoint.Mode = checkpoint.Off
	t.Setenv("TMPDIR", g.path("gone"))
	if report, err := g.run(); !errors.Is(err, fs.ErrNotExist) || !testfacts.States(err, "TMPDIR") || len(report.Ranks) > 0 {
		t.Errorf("%d ranks: %v", len(report.Ranks), err)
	}
}

// The record of a job may fail, as on a full disk. The images are computed anyway.
func TestBatchOutlastsItsJournal(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.ID = "0badc0de"
	g.put(".jobs/0badc0de/"+journalName+"/x", "")
	g.expect(ImagesReport{Done: 1})
	if g.logged(journalName) != 1 {
		t.Errorf("the log: %q", g.messages)
	}
}

// With a limit on memory, images on their way to or from a store take a part of it.
func TestMemoryForTransfers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change    func(*gallery)
		transfers bool
	}{
		"on a disk":      {func(*gallery) {}, false},
		"from a store":   {func(g *gallery) { g.Input = g.address("in") }, true},
		"to a store":     {func(g *gallery) { g.Output = g.address("out") }, true},
		"a list of URLs": {func(g *gallery) { g.list(g.address("in/a.pgm")) }, true},
	} {
		g := newGallery(t)
		g.Memory = 1 << 30
		c.change(g)
		f := g.inspect().(*folderJob)
		f.journal = new(imageJournal)
		if g.Many.List != "" {
			f.inputs.addresses = 1
		}
		j := f.ranksJob()
		if (j.Transit > 0) != c.transfers || j.Transit+j.ImageMemory != folder.ImageMemoryOf(g.Memory) {
			t.Errorf("%s: %d bytes for images, %d for transfers", name, j.ImageMemory, j.Transit)
		}
	}
}

// A job that is stopped queues nothing more, and says why it has ended.
func TestStoppedBatch(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	ctx, stop := context.WithCancelCause(t.Context())
	why := errors.New("enough")
	stop(why)
	if _, err := MakePlan(ctx, g.Request); err != why {
		t.Errorf("the plan: %v", err)
	}

	f := g.inspect().(*folderJob)
	q := &queue{listPass: newListPass(ctx, f.inputs, f.conversion, nil), tally: new(tally)}
	if err := q.addFile(ctx, f, g.path("in/a.pgm"), "a.pgm", nil); err != why || q.lister.Listed() > 0 {
		t.Errorf("a file: %v, %d images", err, q.lister.Listed())
	}
	if err := q.addEntries(ctx, f, "a.pgm", []*folder.Entry{{}}, nil); err != why {
		t.Errorf("a page: %v", err)
	}
}

// A folder that cannot be read counts as a failed image, or ends a job with FailFast.
func TestUnreadableSubfolder(t *testing.T) {
	t.Parallel()
	for _, failFast := range []bool{false, true} {
		g := newGallery(t)
		g.Many.FailFast = failFast
		f := g.inspect().(*folderJob)
		counts, err := newTally(t.Context(), f.Request, f)
		g.must(err)
		q := &queue{listPass: &listPass{inputList: f.inputs}, tally: counts}
		err = q.unreadable(g.path("in/private"), fs.ErrPermission)
		if errors.Is(err, fs.ErrPermission) != failFast || (counts.sum().Failed == 1 && counts.count() == 1) == failFast {
			t.Errorf("fail-fast %t: %v, %+v", failFast, err, counts.sum())
		}
	}
}

// Ranks have begun before a list on stdin ends, so whatever is wrong with an image fails only that
// one.
func TestStreamedListGoesOn(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm", "b.pgm")
	g.pair("masks/{name}")
	g.Many.Dir, g.Many.Name, g.Many.FailFast = g.Input, "all.pgm", true
	g.put("masks/b.pgm", g.image(0))
	g.listOnStdin("a.pgm", "b.pgm")
	g.expect(ImagesReport{Failed: 2}) // a.pgm has no partner, but has the name that b.pgm wants
}

func TestListsThatCannotBeRead(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.Many.List = g.path("gone.txt")
	if _, err := g.plan(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing list: %v", err)
	}
	g.listOnStdin()
	if _, err := g.plan(); Status(err) != StatusInput || !testfacts.States(err, "stdin") {
		t.Errorf("an empty list: %v", err)
	}
	g.listOnStdin("a.pgm")
	g.must(g.Stdin.Close())
	if _, err := g.plan(); Status(err) != StatusInput || !errors.Is(err, fs.ErrClosed) {
		t.Errorf("an unreadable list: %v", err)
	}
}

// A job fails if its log of images is incomplete.
func TestImagesLogIsComplete(t *testing.T) {
	t.Parallel()
	full := errors.New("full")
	for name, file := range map[string]*brittleLog{"the first write": {write: full}, "closing": {close: full}} {
		l := &imagesLog{file: file, stop: func() {}}
		l.write(&folder.Record{In: "a"}, "", nil)
		l.write(&folder.Record{In: "b"}, "", nil)
		if err := l.close(); !errors.Is(err, full) || (file.write != nil && file.writes > 1) {
			t.Errorf("%s fails: %v after %d writes", name, err, file.writes)
		}
	}

	g := newGallery(t, "a.pgm")
	g.put("out/a.pgm/x", "")
	_, err := g.runWith("compute", func(job prepared, _ context.CancelCauseFunc) {
		job.(*folderJob).tally.imagesLog = &imagesLog{file: &brittleLog{close: full}, stop: func() {}}
	})
	if !errors.Is(err, full) {
		t.Errorf("the job ends with %v", err)
	}
}

// brittleLog is a file whose calls return the given errors.
type brittleLog struct {
	write, close error
	writes       int
}

func (f *brittleLog) Write(b []byte) (int, error) {
	f.writes++
	return len(b), f.write
}

func (f *brittleLog) Close() error { return f.close }

// Whichever listing of a store fails, the job does not take what it has seen for all.
func TestBatchNeedsWholeListings(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prefix string
		change func(*gallery)
		is     func(error) bool
	}{
		"inputs":          {"in/", func(*gallery) {}, isA[*raster.InputError]},
		"numbered inputs": {"in/", func(g *gallery) { g.Many.Name = "{n}.pgm" }, isA[*raster.InputError]},
		"groups": {"in/", func(g *gallery) {
			g.Input += "/{well}.pgm"
			g.Groups = listing.ParseGrouping(g.Input, "")
		}, isA[*raster.InputError]},
		"a stack":  {"in/", func(g *gallery) { g.Many, g.Read.Along, g.Output = nil, "z", g.path("out.npy") }, isA[*raster.InputError]},
		"an index": {"in/", func(g *gallery) { g.Many.Index, g.Ops = true, nil }, isA[*raster.InputError]},
		"outputs":  {"out/", func(g *gallery) { g.Format = "zarr" }, isA[*sink.Error]},
	} {
		g := newGallery(t)
		g.Input, g.Output = g.address("in"), g.address("out")
		g.put(g.address("in/a.pgm"), g.image(0))
		g.put(g.address("in/b.pgm"), g.image(1))
		broken := errors.New("broken")
		g.breakListing(c.prefix, broken)
		c.change(g)
		if _, err := g.plan(); !errors.Is(err, broken) || !c.is(err) {
			t.Errorf("%s: the plan ends with %v", name, err)
		}
		if _, err := g.run(); !errors.Is(err, broken) || !c.is(err) {
			t.Errorf("%s: the job ends with %v", name, err)
		}
	}
}

// breakListing ends each listing of a prefix with an error, after its objects.
func (g *gallery) breakListing(prefix string, err error) {
	service := brokenListing{g.store.Service(), g.address(prefix), err}
	g.Store.Remote = remote.New(web.New(), func(context.Context, string) (remote.Service, error) { return service, nil })
}

type brokenListing struct {
	remote.Service
	prefix string
	err    error
}

func (s brokenListing) List(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for info, err := range s.Service.List(ctx, prefix, shallow) {
			if !yield(info, err) {
				return
			}
		}
		if strings.HasPrefix(prefix, s.prefix) {
			yield(storage.Info{}, s.err)
		}
	}
}

// Ranks begin before a store's listing ends only if no name of an output can still change, and no
// output can replace a later input.
func TestWhenImagesNeedTheWholeList(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change       func(*gallery)
		whole, waits bool // the first image follows the whole list; ranks wait for the last image
	}{
		"a prefix":           {change: func(*gallery) {}},
		"numbered outputs":   {change: func(g *gallery) { g.Many.Name = "{n}.pgm" }, whole: true},
		"INPUT is in OUTPUT": {change: func(g *gallery) { g.Output = g.address("") }, whole: true},
		"partners in OUTPUT": {change: func(g *gallery) { g.pair(g.address("out/p-{name}")) }, whole: true, waits: true},
		"a list": {change: func(g *gallery) {
			g.Many.List = g.put(g.address("list"), g.address("in/a/b.pgm\n")+g.address("in/a.pgm\n"))
		}, whole: true},
	} {
		g := newGallery(t)
		g.Input, g.Output = g.address("in"), g.address("out")
		g.put(g.address("in/a.pgm"), g.image(0))
		g.put(g.address("in/a/b.pgm"), g.image(1))
		c.change(g)
		f := g.inspect().(*folderJob)
		l := newListPass(t.Context(), f.inputs, f.conversion, nil)
		defer l.close()
		var names []string
		g.must(f.each(t.Context(), l, func(_, name string) error {
			names = append(names, filepath.Base(name))
			return nil
		}, nil))
		if whole := l.addresses == 2; whole != c.whole || l.startsEarly == c.waits {
			t.Errorf("%s: it has read the whole list first: %t; ranks start early: %t", name, whole, l.startsEarly)
		}
		if c.whole && !slices.Equal(names, []string{"b.pgm", "a.pgm"}) {
			t.Errorf("%s: the order %q is not that of a disk", name, names)
		}
	}
}

// The report and the log of images count each file once, and say what has become of each page.
func TestTallyOfPages(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.put("in/a.tif", g.pages(2))
	g.put("in/b.tif", g.pages(1))
	g.Many.Pages, g.Many.Update, g.ImagesLog = true, true, g.path("log")
	size := int64(len(g.pages(2) + g.pages(1)))
	if plan, err := g.plan(); err != nil || plan.Many.Bytes != size {
		t.Fatalf("%v: %+v", err, plan)
	}
	for _, c := range []struct {
		state string
		want  ImagesReport
		bytes int64
	}{{"done", ImagesReport{Done: 3}, size}, {"resumed", ImagesReport{Resumed: 3}, 0}} {
		if report := g.expect(c.want); report.BytesBefore != c.bytes || (len(report.Ranks) > 0) != (c.want.Done > 0) {
			t.Errorf("%s: %d bytes, %d ranks", c.state, report.BytesBefore, len(report.Ranks))
		}
		for text := range strings.Lines(g.read("log")) {
			var line ImageLine
			g.must(json.Unmarshal([]byte(text), &line))
			if line.State != c.state || line.OutputWidth != 2 {
				t.Errorf("%s: %+v", c.state, line)
			}
		}
	}
}

// If the temporary folder is gone, the images are not to blame for their failures.
func TestTemporaryFolderIsRemovedMeanwhile(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.failAll("a.pgm")
	g.Many.Allowed.Number = 1
	_, err := g.runWith("compute", func(job prepared, _ context.CancelCauseFunc) {
		f := job.(*folderJob)
		f.queue.needsRanks, f.temp = true, g.path("gone")
	})
	if err == nil || isA[*ImagesFailed](err) || !g.states(err, "out") {
		t.Error(err)
	}
}

// Drafts stay only if a later attempt can use them.
func TestDraftsAfterABatch(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		mode  string
		end   error // nil lets the job finish, with a failed image
		stays bool
	}{
		"finished":                     {mode: checkpoint.Auto},
		"stopped":                      {mode: checkpoint.Auto, end: interrupted{"shuts down"}, stays: true},
		"stopped, without checkpoints": {mode: checkpoint.Off, end: errors.New("enough")},
		"taken over":                   {mode: checkpoint.Off, end: &TakenOver{"the job"}, stays: true},
	} {
		g := newGallery(t, "a.pgm")
		g.failAll("a.pgm")
		g.Checkpoint.Mode = c.mode
		ctx, stop := context.WithCancelCause(t.Context())
		defer stop(nil)
		f := g.inspect().(*folderJob)
		ctx, err := f.begin(ctx)
		g.must(err)
		draft, err := f.drafts.localDraft(g.path("out/large.pgm"), [32]byte{1})
		g.must(err)
		g.put(draft, "half")
		if keeps := f.dispatcher.Keeper != nil; keeps != (c.mode != checkpoint.Off) {
			t.Errorf("%s: the record gets the drafts of large images: %t", name, keeps)
		}

		if err = c.end; err != nil {
			stop(err)
			err = f.summarize(ctx, err)
		} else if err = f.compute(ctx); err == nil {
			err = f.commit(ctx)
		}
		if err = f.end(ctx, err); err == nil || (g.read(draft) != "") != c.stays {
			t.Errorf("%s: %v; the draft is %q", name, err, g.read(draft))
		}
	}
}

// A machine that shuts down loses its cache, so the journal must prove which outputs are on the disk.
func TestInterruptedBatchIsSynced(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.Checkpoint.Mode = checkpoint.Auto
	f := g.inspect().(*folderJob)
	ctx, err := f.begin(t.Context())
	g.must(err)
	err = f.summarize(ctx, interrupted{"shuts down"})
	defer f.end(ctx, err)
	if records := g.read(f.journal.file.Name()); !strings.Contains(records, `"synced":true`) {
		t.Errorf("the journal has %q", records)
	}
}
