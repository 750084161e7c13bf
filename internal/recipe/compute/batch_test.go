package compute

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"halorun/internal/worker"
	"halorun/kernels"
)

const inBatches = "exec:command=a,block=whole,batch-images=3,type=uint8,bands=1"

func (c *code) batchSizes() (sizes []int) {
	for _, call := range c.calls {
		sizes = append(sizes, len(call))
	}
	return sizes
}

// waiting is an image of a folder, whose call waits for its batch.
type waiting struct {
	opened
	thread Thread
}

// callWindow computes some images up to their call, and makes the calls.
func callWindow(t *testing.T, c *code, alone bool, images ...array) (all []waiting) {
	var calls []*Call
	for _, a := range images {
		w := waiting{opened: job{ops: "dilate:size=3 " + inBatches + " flip:axis=y", code: c}.open(t, a.pgm(t))}
		w.thread = w.opened.thread()
		w.thread.Watcher = new(kernels.Watcher)

		call, err := w.thread.NextCall(t.Context(), w.image)
		must(t, err)
		call.Alone, w.thread.Caller.Call = alone, call
		all, calls = append(all, w), append(calls, call)
	}
	CallBatches(t.Context(), c, calls)
	return all
}

func TestBatchesOfImages(t *testing.T) {
	rng := random(t)
	var images []array
	for _, width := range []int{5, 7, 5, 5, 7, 5} {
		images = append(images, noise(rng, 1, 1, 6, width))
	}

	for alone, want := range map[bool][]int{false: {3, 1, 2}, true: {1, 1, 1, 1, 1, 1}} {
		c := new(code)
		for i, w := range callWindow(t, c, alone, images...) {
			if !bytes.Equal(w.run(t, w.thread).samples(), upsideDown(inverted(dilated(images[i], 1))).samples) {
				t.Errorf("alone %v: image %d is wrong", alone, i)
			}
		}
		if !slices.Equal(c.batchSizes(), want) {
			t.Errorf("alone %v: batches of %v", alone, c.batchSizes())
		}
	}
}

func TestFailingBatch(t *testing.T) {
	ofCode := &worker.Error{Cause: errBroken}
	flat := func(v byte) array { return painted(1, 1, 4, 4, func(_, _, _, _ int) byte { return v }) }
	isSecond := func(b worker.Block) bool { return b.Samples[0] == 2 }
	for _, c := range []struct {
		name    string
		fails   func([]worker.Block) bool
		err     error
		failed  []bool
		batches []int
		notices int
	}{
		{"bad image", func(b []worker.Block) bool { return slices.ContainsFunc(b, isSecond) }, ofCode, []bool{false, true, false},
			[]int{3, 1, 1, 1}, 0},
		{"too large", func(b []worker.Block) bool { return len(b) > 1 }, ofCode, []bool{false, false, false}, []int{3, 1, 1, 1}, 1},
		{"no process", func([]worker.Block) bool { return true }, errBroken, []bool{true, true, true}, []int{3}, 0},
	} {
		user := &code{refuse: func(blocks []worker.Block) error {
			if c.fails(blocks) {
				return c.err
			}
			return nil
		}}
		var failed []bool
		notices := 0
		for _, w := range callWindow(t, user, false, flat(1), flat(2), flat(3)) {
			failed = append(failed, errors.Is(w.thread.All(t.Context(), w.image, new(result).put, nil), errBroken))
			notices += len(w.thread.Watcher.Findings().Notices())
		}

		if !slices.Equal(failed, c.failed) {
			t.Errorf("%s: failed %v", c.name, failed)
		}
		if !slices.Equal(user.batchSizes(), c.batches) {
			t.Errorf("%s: batches of %v", c.name, user.batchSizes())
		}
		if notices != c.notices {
			t.Errorf("%s: %d notices", c.name, notices)
		}
	}
}

func TestNextCallReportsFailingRead(t *testing.T) {
	f := noise(random(t), 1, 1, 8, 8).zarr(t, 1, 4, 8)
	o := job{ops: inBatches}.open(t, f)
	f.fault = &fault{at: 1}
	if _, err := o.thread().NextCall(t.Context(), o.image); !errors.Is(err, errBroken) {
		t.Errorf("error %v", err)
	}
}

// A thread that has only the middle plane of a window makes the batch of the whole window.
func TestBatchDoesNotDependOnThePlan(t *testing.T) {
	c := new(code)
	o := job{ops: inBatches, code: c}.open(t, noise(random(t), 7, 1, 4, 4).tiff(t))
	part, thread := NewLayout(o.image).Next(State{Ranks: 1, Threads: 1}), o.thread()
	thread.TileRows = 4
	must(t, thread.Compute(t.Context(), part, 0, []kernels.Rows{{Lo: 4 * 4, Hi: 5 * 4}}, discard))

	var pages []int
	for _, b := range slices.Concat(c.calls...) {
		pages = append(pages, b.Page)
	}
	if len(c.calls) != 1 || !slices.Equal(pages, []int{4, 5, 6}) {
		t.Errorf("%d calls with the pages %v", len(c.calls), pages)
	}
}

func TestTwoCallsOfOneImage(t *testing.T) {
	a, c := noise(random(t), 1, 1, 6, 5), new(code)
	o := job{ops: inBatches + " dilate:size=3 " + inBatches, code: c}.open(t, a.pgm(t))
	thread := o.thread()
	for range 2 {
		call, err := thread.NextCall(t.Context(), o.image)
		must(t, err)
		CallBatches(t.Context(), c, []*Call{call})
		thread.Caller.Call = call
	}

	if !bytes.Equal(o.run(t, thread).samples(), inverted(dilated(inverted(a), 1)).samples) {
		t.Error("wrong samples")
	}
	if len(c.calls) != 2 {
		t.Errorf("%d calls", len(c.calls))
	}
}
