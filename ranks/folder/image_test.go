package folder

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/ranks"
)

// Each look at an image reports why it cannot be read.
func TestLooksAtBadImages(t *testing.T) {
	dir, job := t.TempDir(), newThread(t, Job{}).job
	good, bad, missing := write(t, dir+"/a.pgm", pixel), write(t, dir+"/b.pgm", "no image"), &Entry{In: dir + "/c.pgm", Out: "a.pgm"}
	nameless := new(*good)
	nameless.Out = "a.unknown"
	ctx, planes := t.Context(), job.Read
	planes.Series = 1
	for name, look := range map[string]func(*Entry) (any, error){
		"Pages":       func(e *Entry) (any, error) { return e.Pages(ctx, planes) },
		"ChosenPages": func(e *Entry) (any, error) { return e.ChosenPages(ctx, job.Read) },
		"SeriesNames": func(e *Entry) (any, error) { return e.SeriesNames(ctx, job.Read) },
		"Corrections": func(e *Entry) (any, error) { return Corrections(ctx, job.Recipe, e) },
	} {
		if _, err := look(good); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got, err := look(bad); err == nil {
			t.Errorf("%s of a bad image: %v", name, got)
		}
		if _, err := look(missing); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s of a missing image: %v", name, err)
		}
	}
	for _, e := range []*Entry{bad, missing, nameless} {
		_, _, polygons := job.Polygons(ctx, e, nil)
		_, corrections := Corrections(ctx, job.Recipe, e)
		th := newThread(t, Job{})
		_, converting := th.convert(t, th.take(t, &headFolder{}, e)[0])
		if polygons == nil || corrections == nil || converting == nil {
			t.Errorf("%s to %s: %v, %v, %v", e.In, e.Out, polygons, corrections, converting)
		}
	}
}

func TestWhichImagesHaveOneRank(t *testing.T) {
	dir := t.TempDir()
	for about, c := range map[string]struct {
		change func(*Job, *Entry)
		want   bool
	}{
		"small":    {func(*Job, *Entry) {}, true},
		"missing":  {func(_ *Job, e *Entry) { e.In += "2" }, true},
		"large":    {func(j *Job, _ *Entry) { j.Split = 1 }, false},
		"bad":      {func(_ *Job, e *Entry) { write(t, e.In, "no image") }, false},
		"measured": {func(j *Job, _ *Entry) { j.Read.Scale = &raster.Scale{Auto: true} }, false},
		"limited":  {func(j *Job, _ *Entry) { j.Memory = 1 << 30 }, false},
		"video":    {func(j *Job, _ *Entry) { j.Encoder = 1 }, false},
		"paired":   {func(_ *Job, e *Entry) { e.In, e.With = e.In+"2", links.Partners{{}} }, false},
		"mosaic":   {func(_ *Job, e *Entry) { *e = *writeMosaic(t, dir) }, false},
		"scan":     {func(_ *Job, e *Entry) { e.In += ".nii" }, false},
		"reader":   {func(j *Job, e *Entry) { e.In, j.Read.Reader = e.In+"2", new(worker.Reader) }, false},
		"object":   {func(_ *Job, e *Entry) { e.In = "s3://b/a.pgm" }, false},
	} {
		job, e := newThread(t, Job{Options: ranks.Options{Split: 2}}).job, write(t, dir+"/a.pgm", "P5 2 1 255\nxy")
		c.change(job, e)
		if job.HasOneRank(t.Context(), e) != c.want {
			t.Errorf("%s: not %t", about, c.want)
		}
	}
}

func TestWholeFileHasAllPlanes(t *testing.T) {
	var job Job
	if job.Reading(&Entry{Whole: true}).Planes != raster.AllPlanes || job.Reading(new(Entry)).Planes != "" {
		t.Error("only a whole file must have all planes")
	}
	job.Read.Page, job.Read.LastPage = 2, 3
	if o := job.Reading(&Entry{Whole: true}); o.Planes != "" || o.LastPage != 3 {
		t.Errorf("the chosen pages are lost: %+v", o.StackOptions)
	}
}

func TestImageBeyondTheMemoryLimit(t *testing.T) {
	for _, features := range []bool{false, true} {
		th := newThread(t, Job{Features: features, ImageMemory: 1})
		th.job.Memory, th.job.Ops = 1, []string{"blur:size=3"}
		w := th.take(t, nil, write(t, t.TempDir()+"/a.pgm", pixel))[0]
		if err := th.open(t.Context(), w); !errors.Is(err, notice.NoMemory) {
			t.Errorf("features %t: %v", features, err)
		}
	}
}

// trialCode notes the images of its trial calls. Their names choose the results.
type trialCode struct{ tried []string }

func (*trialCode) Start(context.Context, []kernels.UserCode) error { return nil }

func (c *trialCode) Try(_ context.Context, _ kernels.UserCode, b worker.Block) (worker.Result, error) {
	c.tried = append(c.tried, b.Name)
	r := worker.Result{Type: dtype.Uint8, Bands: 1}
	switch b.Name {
	case "fails":
		return r, &worker.Error{Text: "fault 17"}
	case "sized":
		r.Size = "2x2"
	case "bands":
		r.Bands = 7
	}
	return r, nil
}

func (*trialCode) Call(context.Context, kernels.UserCode, []worker.Block, [][]byte) ([]worker.Result, error) {
	return nil, errFault
}

// An image borrows the trial of an earlier one only if that must hold for it, too.
func TestWhichTrialsAreBorrowed(t *testing.T) {
	dir := t.TempDir()
	contents := map[string]string{"colour": "P6 1 1 255\nxyz", "deep": "P5 1 1 65535\nxy", "wide": "P5 2 1 255\nxy"}
	for _, c := range []struct{ options, images, tried string }{
		{"", "a wide colour deep b", "a colour deep"},
		{"", "a own", "a own"},
		{"", "fails a", "fails a"},
		{"", "bands a b", "bands a"},
		{"", "sized a", "sized a"},
		{",batch-images=2", "sized a wide", "sized wide"},
	} {
		code := new(trialCode)
		job := Job{Workers: code}
		job.Ops = []string{"exec:command=a,block=whole" + c.options}
		th := newThread(t, job)
		for name := range strings.FieldsSeq(c.images) {
			e := write(t, dir+"/"+name, contents[name]+pixel)
			e.Out, e.OwnTrial = "a.png", name == "own"
			w := th.take(t, nil, e)[0]
			for range 2 { // a retry calls no code
				err := th.open(t.Context(), w)
				if errors.As(err, new(*worker.Error)) != slices.Contains([]string{"fails", "bands"}, name) {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		if got := strings.Join(code.tried, " "); got != c.tried {
			t.Errorf("%+v: tried %s", c, got)
		}
	}
}

func TestImageGetsItsOwnTrialOnce(t *testing.T) {
	for _, c := range []struct {
		differs, borrowed bool
		tries             int
	}{{true, true, 2}, {true, false, 1}, {false, true, 1}} {
		d, tries := newDispatcher(t, Job{}, 1), 0
		for s := join(t, d, "a")[0]; tries < 3 && s.ask(t) != nil; tries++ {
			s.finish(&Record{N: 1, State: Failed, Differs: c.differs, Borrowed: c.borrowed})
		}
		if tries != c.tries || len(d.Recorded()) != 1 {
			t.Errorf("%+v: %d tries", c, tries)
		}
	}
}

// All pages of a file are of the listed version. A whole file may have changed since.
func TestFileChangesAfterTheListing(t *testing.T) {
	for _, part := range []Entry{{}, {Page: 1}, {Polygon: raster.Polygon{Name: "a"}}} {
		th, e := newThread(t, Job{}), write(t, t.TempDir()+"/a.pgm", pixel)
		e.Page, e.Polygon = part.Page, part.Polygon
		now := write(t, e.In, pixel+"\n")
		w := th.take(t, nil, e)[0]
		must(t, fromHead{}.open(t.Context(), th, w))
		err := th.inspect(t.Context(), w)
		if isPart := part.Page > 0 || part.Polygon.Name != ""; errors.Is(err, storage.ErrChanged) != isPart || w.size != now.Size {
			t.Errorf("%+v: size %d, %v", e.Source(), w.size, err)
		}
	}
}

// A fresh record counts in the next attempt. That of a deep image names its operations.
func TestRecordDescribesTheInput(t *testing.T) {
	dir := t.TempDir()
	deep := write(t, dir+"/deep.pgm", "P5 1 1 65535\nxy")
	for _, e := range []*Entry{write(t, dir+"/a.pgm", pixel), writeMosaic(t, dir), deep} {
		th := newThread(t, Job{})
		th.job.Read.Depth = raster.DepthKeep
		w := th.take(t, nil, e)[0]
		must(t, th.open(t.Context(), w))
		if r := w.record(Done); !r.Counts(t.Context(), e, NoOutputs()) || (r.Chain != "") != (e == deep) || r.OutWidth != 1 {
			t.Errorf("%+v", r)
		}
	}
}

// With fewer images than ranks, the ranks share the blocks of each image for the user's code.
func TestFewImagesAreShared(t *testing.T) {
	in := write(t, t.TempDir()+"/a.pgm", "P5 64 64 255\n"+strings.Repeat("x", 64*64))
	for _, c := range []struct {
		op     string
		among  int
		large  int64
		shared bool
	}{
		{"exec:command=a,block=16", 1, DefaultLarge, true}, {"exec:command=a,block=16", 0, DefaultLarge, false},
		{"exec:command=a,block=16", 1, 1 << 20, false}, {"exec:command=a,block=64", 1, DefaultLarge, false},
		{"exec:command=a,block=whole", 1, 1, false}, {"invert", 1, DefaultLarge, false},
	} {
		job := Job{Workers: new(trialCode), Options: ranks.Options{Split: c.large}}
		job.Ops = []string{c.op}
		th, e := newThread(t, job), new(*in)
		th.epochs.latest.Ranks, e.Among = 4, c.among
		w := th.take(t, nil, e)[0]
		if err := th.open(t.Context(), w); err != nil || (w.large != nil) != c.shared {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// A file that changes after its header was read is opened again, so no output mixes two versions.
func TestFileChangesWhileItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		th, e := newThread(t, Job{}), write(t, t.TempDir()+"/a.pgm", "P5 2 1 255\nab")
		w := th.take(t, nil, e)[0]
		must(t, th.open(t.Context(), w))
		now := write(t, e.In, "P5 1  2 255\nxy")
		_, _ = w.file.ReadAt(make([]byte, 1), 0) // a decoder may ignore the error
		if err := w.readFailure(nil); !isTransient(err) {
			t.Errorf("a read of the new version: %v", err)
		}

		th.computeWithRetries(w, th.Member.compute)
		must(t, w.err)
		if r := w.record(Done); !strings.HasSuffix(string(w.out.outputBuffer.small(t.Context())), "xy") || r.Height != 2 {
			t.Errorf("%+v", r)
		} else if !r.Counts(t.Context(), now, NoOutputs()) {
			t.Error("the record is not that of the new version")
		}
	})
}
