package compute

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels"
)

var errBroken = errors.New("broken for a test")

// fault counts events, and lets one of them fail.
type fault struct {
	at     int64  // the number of that event, from 1; 0 for none
	cancel func() // unless nil, it is called instead, and the event succeeds
	count  atomic.Int64
}

func (f *fault) next() error {
	if f == nil || f.count.Add(1) != f.at {
		return nil
	}
	if f.cancel != nil {
		f.cancel()
		return nil
	}
	return errBroken
}

type faultyWriter struct {
	io.Writer
	fault *fault
}

func (w faultyWriter) Write(b []byte) (int, error) {
	if err := w.fault.next(); err != nil {
		return 0, err
	}
	return w.Writer.Write(b)
}

// faults has a fault for each kind of event. Each may be nil.
type faults struct{ read, call, begin, put, table *fault }

// attempt does a job from opening its file to closing it. Reads fail only after the header.
func (j job) attempt(ctx context.Context, f *file, with faults) (*result, error) {
	j.code = &code{refuse: func([]worker.Block) error { return with.call.next() }}
	o, err := j.request(ctx, f)
	if err != nil {
		return nil, err
	}
	defer o.in.Close()
	for _, f := range []*file{f, j.mask, j.labels} {
		if f != nil {
			f.fault = with.read
			defer func() { f.fault = nil }()
		}
	}
	if err := o.prepare(ctx); err != nil {
		return nil, err
	}

	r, thread := new(result), o.thread()
	thread.TileRows = 8
	if with.begin != nil {
		thread.Begin = func(int) error { return with.begin.next() }
	}
	var lines io.Writer
	if j.table {
		lines = faultyWriter{&r.lines, with.table}
	}
	put := func(y int, rows [][]byte) error { return cmp.Or(with.put.next(), r.put(y, rows)) }
	return r, thread.All(ctx, o.image, put, lines)
}

// eachFaultyJob calls test for small jobs that take all ways through the package. A job for a stack gets so many of two
// files: one with pages, and one with chunks.
func eachFaultyJob(t *testing.T, files int, test func(*testing.T, job, *file)) {
	const rows = "exec:command=a,block=8,returns=rows"
	rng := random(t)
	a := noise(rng, 2, 2, 12, 10)
	a = a.like(func(t, z, y, x int) byte { return a.at(t, z, y, x) | 1 }) // so that all chunks are stored
	mask := a.like(func(_, _, y, _ int) byte { return byte(y / 8) })
	planeJobs := []job{
		{ops: "blur"},
		{ops: "trim equalize flip:axis=y"},
		{ops: "blur exec:command=a,block=8"},
		{ops: "exec:command=a,block=8", mask: mask.plane(0).tiff(t)},
		{ops: "exec:command=a,block=8,returns=labels", table: true},
		{ops: "otsu components", table: true},
		{ops: rows, format: raster.NoImage, table: true},
	}
	stackJobs := []job{
		{ops: "exec:command=a,block=8", mask: mask.tiff(t)},
		{ops: "exec:command=a exec:command=b,halo-t=1"},
		{ops: "exec:command=a,block=whole,batch-images=4"},
		{ops: "invert dilate:size-z=3 invert"},
		{ops: "invert flip:axis=z"},
		{ops: "invert project"},
		{ops: "trim:over=volume"},
		{ops: "exec:command=a equalize dilate:size-z=3"},
		{ops: "exec:command=a,block=8,block-z=2"},
		{ops: "dilate:size-z=3 otsu components", table: true},
		{ops: "otsu:over=volume components:connectivity=6", table: true},
		{ops: rows + ",block-z=2", format: raster.NoImage, table: true},
		{format: raster.NoImage, table: true, labels: mask.tiff(t)},
	}

	plane, stacks := a.plane(0).zarr(t, 1, 8, 10), []*file{a.tiff(t), a.zarr(t, 2, 8, 10)}
	run := func(j job, f *file) { t.Run(j.ops, func(t *testing.T) { test(t, j, f) }) }
	for _, j := range planeJobs {
		run(j, plane)
	}
	for _, j := range append(stackJobs, planeJobs...) {
		for _, i := range rng.Perm(len(stacks))[:files] {
			run(j, stacks[i])
		}
	}
}

// someEvents returns the numbers of up to so many events that a fault has counted, spread over all of them.
func someEvents(t *testing.T, f *fault, most int) (all []int64) {
	count := int(f.count.Load())
	for _, place := range testsample.Places(t, count, max(1, ceilDiv(count, most))) {
		all = append(all, int64(place+1))
	}
	return all
}

func mustBeClosed(t *testing.T, files ...*file) {
	t.Helper()
	for _, f := range files {
		if f != nil && f.open.Load() != 0 {
			t.Fatalf("%d objects of %s are open", f.open.Load(), f.root)
		}
	}
}

// A job may do without a read that fails, such as one ahead. It never gives another result instead of the error.
func TestFailingRead(t *testing.T) {
	t.Parallel()
	eachFaultyJob(t, 2, func(t *testing.T, j job, f *file) {
		all := new(fault)
		want, err := j.attempt(t.Context(), f, faults{read: all})
		must(t, err)

		for _, at := range someEvents(t, all, 6) {
			got, err := j.attempt(t.Context(), f, faults{read: &fault{at: at}})
			if err == nil && !got.equals(want) {
				t.Fatalf("read %d failed, and the job gave another result", at)
			}
			if err != nil && !errors.Is(err, errBroken) {
				t.Fatalf("read %d failed, and the job returned: %v", at, err)
			}
			mustBeClosed(t, f, j.mask, j.labels)
		}
	})
}

func TestFailingCallback(t *testing.T) {
	t.Parallel()
	eachFaultyJob(t, 1, func(t *testing.T, j job, f *file) {
		all := faults{call: new(fault), begin: new(fault), put: new(fault), table: new(fault)}
		_, err := j.attempt(t.Context(), f, all)
		must(t, err)

		for _, kind := range []struct {
			name   string
			events *fault
			only   func(*fault) faults
		}{
			{"call", all.call, func(f *fault) faults { return faults{call: f} }},
			{"Begin", all.begin, func(f *fault) faults { return faults{begin: f} }},
			{"put", all.put, func(f *fault) faults { return faults{put: f} }},
			{"write", all.table, func(f *fault) faults { return faults{table: f} }},
		} {
			for _, at := range someEvents(t, kind.events, 1) {
				if _, err := j.attempt(t.Context(), f, kind.only(&fault{at: at})); !errors.Is(err, errBroken) {
					t.Fatalf("%s %d failed, and the job returned: %v", kind.name, at, err)
				}
				mustBeClosed(t, f, j.mask, j.labels)
			}
		}
	})
}

// A job that is cancelled at any time returns that error, unless its result is complete.
func TestCancelledJob(t *testing.T) {
	t.Parallel()
	everywhere := func(f *fault) faults { return faults{f, f, f, f, f} }
	eachFaultyJob(t, 1, func(t *testing.T, j job, f *file) {
		all := new(fault)
		want, err := j.attempt(t.Context(), f, everywhere(all))
		must(t, err)

		for _, at := range someEvents(t, all, 2) {
			ctx, cancel := context.WithCancel(t.Context())
			got, err := j.attempt(ctx, f, everywhere(&fault{at: at, cancel: cancel}))
			cancel()
			if err == nil && !got.equals(want) {
				t.Fatalf("cancelled at event %d, the job gave another result", at)
			}
			if err != nil && !errors.Is(err, context.Canceled) {
				t.Fatalf("cancelled at event %d, the job returned: %v", at, err)
			}
			mustBeClosed(t, f, j.mask, j.labels)
		}
	})
}

func TestNoTileAfterCancellation(t *testing.T) {
	a := noise(random(t), 1, 3, 40, 10)
	for _, c := range []struct {
		ops string
		in  array
	}{{"invert", a.plane(0)}, {"equalize", a}, {"dilate:size-z=3", a}} {
		o := job{ops: c.ops}.open(t, c.in.tiff(t))
		thread, tiles := o.thread(), 0
		thread.TileRows = 4
		ctx, cancel := context.WithCancelCause(t.Context())

		err := thread.All(ctx, o.image, func(int, [][]byte) error {
			tiles++
			cancel(errBroken)
			return nil
		}, nil)
		cancel(nil)
		if !errors.Is(err, errBroken) || tiles != 1 {
			t.Errorf("%s: %d tiles, and the error %v", c.ops, tiles, err)
		}
	}
}

// oneWayScratch returns a Maker of scratch files that are open only for reading, or only for writing.
func oneWayScratch(t *testing.T, flag int) scratch.Maker {
	path := filepath.Join(t.TempDir(), "scratch")
	return func() (*os.File, error) { return os.OpenFile(path, flag|os.O_CREATE, 0o600) }
}

// brokenScratch has Makers whose files fail at each step of their life.
func brokenScratch(t *testing.T) map[string]scratch.Maker {
	return map[string]scratch.Maker{
		"create": scratch.In(filepath.Join(t.TempDir(), "missing")),
		"write":  oneWayScratch(t, os.O_RDONLY),
		"read":   oneWayScratch(t, os.O_WRONLY),
	}
}

// A decision beyond its budget gives the same result from a scratch file, or reports the failure of that file.
func TestDecisionInScratchFile(t *testing.T) {
	f := noise(random(t), 1, 2, 300, 200).tiff(t)
	for _, ops := range []string{"invert equalize", "blur flip:axis=y", "otsu:over=volume"} {
		o := job{ops: ops}.open(t, f)
		within := func(create scratch.Maker) Thread {
			thread := o.thread()
			thread.Budget = kernels.Room{Bytes: 1, Scratch: func() (kernels.Scratch, error) { return scratch.New(create) }}
			return thread
		}
		if !o.run(t, within(scratch.In(t.TempDir()))).equals(o.run(t, o.thread())) {
			t.Errorf("%s: a scratch file changes the result", ops)
		}

		for step, create := range brokenScratch(t) {
			err := within(create).All(t.Context(), o.image, new(result).put, nil)
			if !errors.As(err, new(*scratch.Error)) {
				t.Errorf("%s cannot %s its scratch file, and returns: %v", ops, step, err)
			}
		}
	}
}

// A flip along z keeps its planes in a scratch file, and so do frames beyond the user's limit.
func TestFailingScratchFile(t *testing.T) {
	f := noise(random(t), 5, 2, 150, 100).tiff(t)
	for _, ops := range []string{"flip:axis=z", "exec:command=a,block=16,halo-t=2,type=uint8,bands=1"} {
		o := job{ops: ops}.unprepared(t, f)
		o.Memory, o.Scratch = 1, filepath.Join(t.TempDir(), "missing")
		must(t, o.prepare(t.Context()))

		err := o.thread().All(t.Context(), o.image, new(result).put, nil)
		if !errors.As(err, new(*scratch.Error)) {
			t.Errorf("%s: %v", ops, err)
		}
	}
}

// Without a Budget, the decision of a volume uses the job's scratch folder beyond the limit of its Part.
func TestVolumeInScratchFolder(t *testing.T) {
	o := job{ops: "otsu:over=volume"}.unprepared(t, noise(random(t), 1, 2, 300, 200).tiff(t))
	o.Scratch = filepath.Join(t.TempDir(), "missing")
	must(t, o.prepare(t.Context()))
	part, thread := NewLayout(o.image).Next(State{Ranks: 1, Threads: 1}), o.thread()
	part.decisionBytes = 1

	err := thread.allStages(t.Context(), part, part.todo()[0], discard)
	if !errors.As(err, new(*scratch.Error)) {
		t.Errorf("error %v", err)
	}
}

// Looking for empty space reads one pixel of it.
func TestFailingReadOfEmptySpace(t *testing.T) {
	f := spot().zarr(t, 1, 32, 32)
	o := job{ops: "invert"}.unprepared(t, f)
	f.fault = &fault{at: 1}
	if err := o.prepare(t.Context()); !errors.Is(err, errBroken) {
		t.Errorf("error %v", err)
	}
}
