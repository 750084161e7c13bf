package job

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/features"
	"halorun/ranks/find"
	"halorun/ranks/find/index"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

var emptyModel = sync.OnceValues(func() (*find.Model, error) { return find.Learn(nil, find.OwnSteps()) })

// newIndexGallery returns a gallery whose job updates an index of its images. The index has an
// empty model, since learning takes long.
func newIndexGallery(t *testing.T, names ...string) *gallery {
	g := newGallery(t, names...)
	g.Output, g.Ops, g.Many.Index, g.Many.Update = g.path("images.index"), nil, true, true
	g.writeIndex(find.SampleSize, index.Samples{}, names...)
	return g
}

// writeIndex writes OUTPUT as if a job had just described some images of "in". They are white in
// the index.
func (g *gallery) writeIndex(learned int, samples index.Samples, names ...string) {
	model, err := emptyModel()
	g.must(err)
	white := &features.Features{Detail: features.Detail{Width: 4, Height: 2}}
	copy(white.Miniature[:], bytes.Repeat([]byte{255}, len(white.Miniature)))
	old := &index.Index{Collection: find.Collection{Model: model}, Learned: learned}
	content := index.Content{Folder: g.path("in"), Samples: samples, Old: old}

	x := g.inspect().(*indexJob)
	x.content.Samples = samples
	for _, name := range names {
		e, err := folder.NewEntry(g.path("in/" + name))
		g.must(err)
		f, err := e.Open(g.t.Context())
		g.must(err)
		r := &folder.Record{Size: e.Size, ModTime: e.ModTime}
		r.Revisions = recipe.RevisionsOf(raster.FormatIn(f, g.Read), g.Read, x.chain, x.recipe.Format)
		r.Sample, err = e.Sample(f)
		g.must(err, f.Close())
		content.Images = append(content.Images, index.Image{
			Path: e.In, Stamp: x.stamp(r), Features: func() (*features.Features, error) { return white, nil },
		})
	}
	draft, err := os.Create(g.path(".draft"))
	g.must(err)
	g.must(content.Write(g.t.Context(), draft, g.Output), draft.Close())
	g.put(g.Output, g.read(".draft"))
}

// indexed returns the index in OUTPUT, and the names of its images.
func (g *gallery) indexed() (*index.Index, string) {
	g.t.Helper()
	x, err := index.OpenIn(g.t.Context(), g.Store, g.Output)
	g.must(err)
	defer x.Close()
	var names []string
	for n := range x.Len() {
		names = append(names, x.Name(n))
	}
	return x, strings.Join(names, " ")
}

func TestStampCoversAllThatChangesFeatures(t *testing.T) {
	t.Parallel()
	g, seen := newGallery(t), make(map[index.Stamp]string)
	g.Many.Index = true
	for name, change := range map[string]func(*folder.Record, *indexJob){
		"nothing":               func(*folder.Record, *indexJob) {},
		"the size":              func(r *folder.Record, _ *indexJob) { r.Size++ },
		"the date":              func(r *folder.Record, _ *indexJob) { r.ModTime++ },
		"the sample":            func(r *folder.Record, _ *indexJob) { r.Sample = []byte{1} },
		"a revision":            func(r *folder.Record, _ *indexJob) { r.Revisions = recipe.Revisions{"png": 1} },
		"the bands":             func(_ *folder.Record, x *indexJob) { x.content.Samples.Bands = []int{2} },
		"a tag":                 func(r *folder.Record, _ *indexJob) { r.Tag = "a" },
		"another tag":           func(r *folder.Record, _ *indexJob) { r.Tag = "b" },
		"the size of an object": func(r *folder.Record, _ *indexJob) { r.Tag, r.Size = "a", 1 },
		"the bands of an object": func(r *folder.Record, x *indexJob) {
			r.Tag, x.content.Samples.Bands = "a", []int{2}
		},
	} {
		r, x := new(folder.Record), g.inspect().(*indexJob)
		change(r, x)
		if other, found := seen[x.stamp(r)]; found {
			t.Errorf("the stamp is the same for %s and %s", name, other)
		}
		seen[x.stamp(r)] = name
	}
}

// An update describes the images that are new or have changed, and drops those that are gone or
// bad.
func TestUpdateOfIndex(t *testing.T) {
	t.Parallel()
	g := newIndexGallery(t, "0.pgm", "bad.pgm", "changed.pgm", "gone.pgm")
	g.forge("in/changed.pgm", g.image(7))
	g.put("in/bad.pgm", "P5 9")
	g.put("in/new.pgm", g.image(8))
	g.must(os.Remove(g.path("in/gone.pgm")))
	var skipped []string
	g.Many.Allowed.Number, g.Many.Skipped = 1, func(line string) { skipped = append(skipped, line) }
	g.expect(ImagesReport{Done: 2, Failed: 1, Resumed: 1})
	if !testfacts.StateEach(skipped, "bad.pgm") {
		t.Errorf("it has skipped %q", skipped)
	}
	if x, names := g.indexed(); names != "0.pgm changed.pgm new.pgm" || x.Skipped != 1 || x.Learned != find.SampleSize {
		t.Errorf("%s; %d were skipped; the model is of %d images", names, x.Skipped, x.Learned)
	}
	if planned := g.planned(); planned != "bad.pgm" {
		t.Errorf("the next update describes %s", planned)
	}
}

// An image that cannot be read at present stays in the index.
func TestIndexKeepsUnreadableImages(t *testing.T) {
	t.Parallel()
	g := newIndexGallery(t, "a.pgm", "bad.pgm", "busy.pgm", "private/deep/b.pgm", "removed.pgm")
	g.Many.Allowed.Number = 9
	_, err := g.runWith("commit", func(job prepared, _ context.CancelCauseFunc) {
		x := job.(*indexJob)
		clear(x.update.outcomes[1:])
		g.must(os.Remove(g.path("in/removed.pgm")))
		for name, kind := range map[string]string{"bad.pgm": folder.BadData, "busy.pgm": folder.IOError, "removed.pgm": folder.IOError} {
			x.tally.resume(&folder.Record{In: g.path("in/" + name), Out: "features", State: folder.Failed, Kind: kind})
		}
		g.must(x.queue.unreadable(g.path("in/private"), fs.ErrPermission))
	})
	g.must(err)
	if x, names := g.indexed(); names != "a.pgm busy.pgm private/deep/b.pgm" || x.Skipped != 2 {
		t.Errorf("%s; %d were skipped", names, x.Skipped)
	}
}

// An update refuses to drop all images of an index because INPUT or an option is another.
func TestIndexOfOtherImages(t *testing.T) {
	t.Parallel()
	const refused = "refused"
	for name, c := range map[string]struct {
		change    func(*gallery)
		described string
	}{
		"the same folder": {func(*gallery) {}, ""},
		"all are new": {func(g *gallery) {
			g.must(os.RemoveAll(g.Input))
			g.put("in/c.pgm", g.image(0))
		}, "c.pgm"},
		"a copy with its date": {func(g *gallery) { g.must(os.Link(g.path("in/a.pgm"), g.path("in/c.pgm"))) }, "c.pgm"},
		"a link to the folder": {func(g *gallery) {
			g.Input = g.path("link")
			g.must(os.Symlink("in", g.Input))
		}, ""},
		"only the subfolder is left": {func(g *gallery) { g.must(os.Remove(g.path("in/a.pgm"))) }, ""},
		"another folder":             {func(g *gallery) { g.Input = filepath.Dir(g.put("other/a.pgm", g.image(0))) }, refused},
		"a renamed folder": {func(g *gallery) {
			g.Input = g.path("renamed")
			g.must(os.Rename(g.path("in"), g.Input))
		}, ""},
		"another folder, and the old one is gone": {func(g *gallery) {
			g.must(os.RemoveAll(g.Input))
			g.Input = filepath.Dir(g.put("other/a.pgm", g.image(7)))
		}, refused},
		"the folder above": {func(g *gallery) { g.Input = filepath.Dir(g.put("c.pgm", g.image(7))) }, "c.pgm"},
		"a subfolder":      {func(g *gallery) { g.Input += "/sub" }, refused},
		"a list of a part": {func(g *gallery) { g.list("in/sub/b.pgm") }, ""},
		"a list of others": {func(g *gallery) { g.list(g.put("other/a.pgm", g.image(0))) }, refused},
		"other bands":      {func(g *gallery) { g.Read.Bands = []int{1} }, refused},
	} {
		g := newIndexGallery(t, "a.pgm", "sub/b.pgm")
		c.change(g)
		if c.described != refused {
			if planned := g.planned(); planned != c.described {
				t.Errorf("%s: it describes %q", name, planned)
			}
		} else if _, err := g.plan(); Status(err) != StatusOptions || !testfacts.States(err, "images.index", "update") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestIndexKeepsItsBands(t *testing.T) {
	t.Parallel()
	g := newIndexGallery(t, "a.pgm")
	g.writeIndex(find.SampleSize, index.Samples{Bands: []int{1, 1, 1}}, "a.pgm")
	for _, bands := range [][]int{nil, {1, 1, 1}} {
		g.Read.Bands = bands
		x := g.inspect().(*indexJob)
		_, err := x.plan(t.Context())
		g.must(x.end(t.Context(), err))
		if len(x.recipe.Read.Bands) != 3 || len(x.content.Samples.Bands) != 3 {
			t.Errorf("with %v, ranks read the bands %v", bands, x.recipe.Read.Bands)
		}
	}
	g.Read.Bands = []int{1}
	old := sampleSettings(index.Samples{Bands: []int{1, 1, 1}})["bands"]
	if _, err := g.plan(); Status(err) != StatusOptions || !testfacts.States(err, "bands="+old) {
		t.Errorf("other bands: %v", err)
	}
}

// A model that has seen too few images, or only blank ones, is learned again from all.
func TestIndexNeedsANewModel(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		learned, images int
		onWhite, again  bool
	}{
		"three times as many": {learned: 1, images: 3},
		"four times as many":  {learned: 1, images: 4, again: true},
		"blank images":        {learned: 2, images: 2, onWhite: true, again: true},
	} {
		g := newIndexGallery(t, "0.pgm")
		g.writeIndex(c.learned, index.Samples{}, "0.pgm")
		for n := 1; n < c.images; n++ {
			g.put(fmt.Sprintf("in/%d.pgm", n), g.image(n))
		}
		if c.onWhite { // as an earlier release has written it
			b := []byte(strings.Replace(g.read(g.Output), `"grounds":true`, `"grounds":null`, 1))
			end := len(b) - (features.DetailBytes + len(index.Stamp{}) + crc32.Size) - crc32.Size
			binary.LittleEndian.PutUint32(b[end:], crc32.Checksum(b[:end], crc32.MakeTable(crc32.Castagnoli)))
			g.put(g.Output, string(b))
		}

		x := g.inspect().(*indexJob)
		plan, err := x.plan(t.Context())
		g.must(err)
		if again := plan.Many.Images == c.images; again != c.again {
			t.Errorf("%s: it describes %d images", name, plan.Many.Images)
		}
		x.content.Images = make([]index.Image, c.images)
		x.update.merge()
		if (x.content.Old == nil) != c.again {
			t.Errorf("%s: it keeps the model: %t", name, x.content.Old != nil)
		}
		x.update.outcomes[0] = unavailable
		x.update.merge()
		if x.content.Old == nil {
			t.Errorf("%s: it drops the model, although an old image needs it", name)
		}
		g.must(x.end(t.Context(), nil))
	}
	if (&indexUpdate{old: &index.Index{Learned: find.SampleSize}}).outgrows(1 << 30) {
		t.Error("a full sample serves any number of images")
	}
}

func TestRefusedIndexes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*gallery)
		status int
	}{
		"another file": {func(g *gallery) { g.put(g.Output, "a letter to a friend") }, StatusOptions},
		"a damaged index": {func(g *gallery) {
			g.put(g.Output, "halorun index 1\n")
		}, StatusInput},
		"a folder":         {func(g *gallery) { g.put("images.index/x", "kept") }, StatusOptions},
		"a missing folder": {func(g *gallery) { g.Output = g.path("gone/images.index") }, StatusFailed},
		"a loop of links":  {func(g *gallery) { g.must(os.Symlink(g.Output, g.Output)) }, StatusFailed},
		"a read-only store": {func(g *gallery) {
			g.Output, g.Input = g.address("images.index"), g.path("gone")
			g.store.ReadOnly = true
		}, StatusFailed},
		"a file for the work folder": {func(g *gallery) { g.put(g.inspect().(*indexJob).file.dir.Path, "") }, StatusFailed},
		"a store that hides it": {func(g *gallery) {
			g.Output, g.Many.Update = g.put(g.address("images.index"), "a letter to a friend"), false
			g.refuseRequests(func(r *http.Request) bool { return r.Method != http.MethodPut })
		}, StatusFailed},
		"another job writes it": {func(g *gallery) {
			work, err := local.OpenWork(g.inspect().(*indexJob).file.dir)
			g.must(err)
			g.t.Cleanup(work.Close)
		}, StatusOptions},
		"no job to resume": {func(g *gallery) { g.Existing = optionErrorf("", "images.index exists") }, StatusOptions},
	} {
		g := newGallery(t, "a.pgm")
		g.Output, g.Ops, g.Many.Index, g.Many.Update = g.path("images.index"), nil, true, true
		c.change(g)
		before := g.files()
		report, err := g.run()
		if Status(err) != c.status || !testfacts.States(err, "images.index") || len(report.Ranks) > 0 || !maps.Equal(g.files(), before) {
			t.Errorf("%s: status %d, %d ranks: %v", name, Status(err), len(report.Ranks), err)
		}
	}

	g := newGallery(t, "a.pgm")
	g.Output, g.Ops, g.Many.Index, g.Many.Update = g.path("images.index"), nil, true, true
	if planned := g.planned(); planned != "a.pgm" {
		t.Errorf("the first update describes %q", planned)
	}
	g.ImagesLog = g.path("gone/log")
	if _, err := g.run(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the log in a missing folder: %v", err)
	}
	g.listOnStdin("in/a.pgm")
	g.must(g.Stdin.Close())
	if _, err := g.plan(); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("an unreadable list: %v", err)
	}
}

// A job may take hours. Whatever has happened meanwhile, it replaces only the index that it has
// read, and only by a whole one.
func TestLastChecksOfIndex(t *testing.T) {
	t.Parallel()
	why := errors.New("enough")
	for name, c := range map[string]struct {
		inStore   bool
		meanwhile func(*gallery, *indexJob, context.CancelCauseFunc)
		is        func(error) bool
	}{
		"the job is stopped": {false, func(_ *gallery, _ *indexJob, stop context.CancelCauseFunc) {
			stop(why)
		}, func(err error) bool { return err == why }},
		"another file has its name": {false, func(g *gallery, _ *indexJob, _ context.CancelCauseFunc) {
			g.must(os.Rename(g.put("letter", "a letter to a friend"), g.Output))
		}, isA[*OptionError]},
		"features are missing": {false, func(g *gallery, x *indexJob, _ context.CancelCauseFunc) {
			x.collect(&folder.Record{In: g.path("in/b.pgm"), Out: "gone", State: folder.Done})
		}, func(err error) bool { return isA[*sink.Error](err) && errors.Is(err, fs.ErrNotExist) }},
		"another job has written it": {true, func(g *gallery, _ *indexJob, _ context.CancelCauseFunc) {
			g.put(g.Output, g.read(g.Output)+"x")
		}, isA[*OptionError]},
	} {
		g := newIndexGallery(t, "a.pgm")
		if c.inStore {
			g.Output = g.address("images.index")
			g.writeIndex(find.SampleSize, index.Samples{}, "a.pgm")
		}
		var before string
		_, err := g.runWith("commit", func(job prepared, stop context.CancelCauseFunc) {
			job.(*indexJob).content.Samples.Bands = []int{1} // so that the new index differs
			c.meanwhile(g, job.(*indexJob), stop)
			before = g.read(g.Output)
		})
		if !c.is(err) || g.read(g.Output) != before {
			t.Errorf("%s: %v; OUTPUT is unchanged: %t", name, err, g.read(g.Output) == before)
		}
	}
}

// An index is replaced whole or not at all: on a disk, with one request, and in parts.
func TestIndexIsWrittenWhole(t *testing.T) {
	t.Parallel()
	const old = "the old index"
	content, broken := strings.Repeat("0123456789", 300), errors.New("broken")
	for way, faults := range map[string][]string{
		"disk":                   {"none", "content", "work folder", "lease"},
		"request":                {"none", "content", "work folder", "lease", "upload", "changed", "removed"},
		"parts":                  {"none", "content", "lease", "upload"},
		"parts with a condition": {"none", "lease", "upload", "changed", "removed", "unreadable"},
	} {
		for _, fault := range faults {
			g := newGallery(t)
			g.Output, g.Many.Index = g.path("images.index"), true
			if way != "disk" {
				g.Output = g.address("images.index")
			}
			info, err := g.Store.Describe(t.Context(), g.put(g.Output, old))
			g.must(err)
			x := g.inspect().(*indexJob)
			g.must(x.file.lock(t.Context()))
			defer x.file.work.Close()

			var want error
			var condition remote.Condition
			if way == "request" || way == "parts with a condition" {
				condition.Tag = info.Tag
			}
			switch fault {
			case "content":
				want = broken
			case "lease":
				want = lease.ErrLost
				takeOver := g.lend(x.owner)
				if !strings.HasPrefix(way, "parts") {
					takeOver()
				}
				g.refuseRequests(func(r *http.Request) bool {
					if r.URL.Query().Has("part") {
						takeOver()
					}
					return false
				})
			case "upload":
				want = fs.ErrPermission
				g.refuseRequests(func(r *http.Request) bool { return r.Method == http.MethodPut && r.URL.Query().Get("part") != "1" })
			case "changed":
				want = remote.ErrCondition
				g.put(g.Output, "of another job")
			case "removed":
				want = remote.ErrCondition
				g.must(g.Store.Remove(t.Context(), g.Output))
			case "unreadable":
				want = fs.ErrPermission
				g.refuseRequests(func(r *http.Request) bool { return r.Method != http.MethodPut })
			case "work folder":
				want = fs.ErrNotExist
				g.must(os.RemoveAll(x.file.dir.Path))
			}

			after, drafts := g.read(g.Output), x.newDrafts(nil, nil)
			if way == "parts with a condition" { // which only an index of gigabytes needs
				file, openErr := os.Open(g.put("whole", content))
				g.must(openErr)
				defer file.Close()
				size := int64(len(content))
				err = x.file.uploadParts(t.Context(), drafts, file, storage.Options{Size: size, Most: size + 1}, condition)
			} else {
				err = x.file.place.write(t.Context(), x.file, drafts, condition, func(f *os.File) error {
					if _, err := f.WriteString(content); err != nil || fault != "content" {
						return err
					}
					return broken
				})
			}
			if want == nil {
				after = content
			}
			if !errors.Is(err, want) || g.read(g.Output) != after || (x.file.over && want != nil) {
				t.Errorf("%s, fault %s: %v; OUTPUT is %.20q", way, fault, err, g.read(g.Output))
			}
			if g.store != nil && fault != "lease" && g.store.Uploads() > 0 { // a successor aborts them
				t.Errorf("%s, fault %s: an upload stays", way, fault)
			}
			if way == "request" && g.store.Counts().Parts > 0 {
				t.Errorf("fault %s: only a single request makes the store check the condition", fault)
			}
		}
	}
}

// The features stay as long as a job can be resumed with them.
func TestWorkFolderOfIndex(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ inherited, over, resumable, replaced, stays bool }{
		{},
		{resumable: true, stays: true},
		{inherited: true, stays: true},
		{inherited: true, over: true},
		{replaced: true, stays: true},
	} {
		g := newGallery(t)
		g.Many.Index = true
		f := g.inspect().(*indexJob).file
		if c.inherited {
			g.put(f.dir.Path+"/features", "")
		}
		g.must(f.lock(t.Context()))
		if f.over = c.over; c.replaced {
			f.owner.head, _ = g.heads()
		}
		f.unlock(c.resumable)
		if _, err := os.Stat(f.dir.Path); (err == nil) != c.stays {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// An index that has not reached the disk does not replace the old one.
func TestIndexIsSyncedBeforeItsCommit(t *testing.T) {
	t.Parallel()
	g := newIndexGallery(t, "a.pgm")
	old := g.read(g.Output)
	r, w, err := os.Pipe()
	g.must(err)
	defer r.Close()
	defer w.Close()
	becomePipe := func(f *os.File) error { return unix.Dup2(int(w.Fd()), int(f.Fd())) } // which closes, but does not sync

	_, _ = g.runWith("compute", func(job prepared, stop context.CancelCauseFunc) {
		defer stop(errors.New("enough"))
		err := diskOutput{}.write(t.Context(), job.(*indexJob).file, nil, remote.Condition{}, becomePipe)
		if err == nil || g.read(g.Output) != old {
			t.Errorf("the index was replaced: %v", err)
		}
	})
}

// A job is identified by the full name of its INPUT, so it cannot begin without one.
func TestIndexFromARemovedWorkingFolder(t *testing.T) {
	g := newIndexGallery(t, "a.pgm")
	g.Input, g.Many.Update = "../in", false
	old := g.read(g.Output)
	g.must(os.Mkdir(g.path("gone"), 0o777))
	t.Chdir(g.path("gone"))
	g.must(os.Remove(g.path("gone")))
	if _, err := g.run(); !errors.Is(err, fs.ErrNotExist) || g.read(g.Output) != old {
		t.Errorf("the job has ended with %v", err)
	}
}
