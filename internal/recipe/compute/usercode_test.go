package compute

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/kernels"
)

// returning returns a trial call with the given result.
func returning(k recipe.Kind) func(context.Context, Trial) (recipe.Kind, error) {
	return func(context.Context, Trial) (recipe.Kind, error) { return k, nil }
}

func TestTrialCallGetsBlockOfTheJob(t *testing.T) {
	a := noise(random(t), 2, 3, 20, 20)
	for _, ops := range []string{
		"exec:command=a,block=8,halo=3",
		"blur crop:x=2,y=1 exec:command=a,block=8,halo=3",
		"equalize exec:command=a,block=whole",
		"exec:command=a,block=8,halo=1,block-z=2,halo-z=1",
		"dilate:size-z=3 exec:command=a,block=8,block-z=2",
	} {
		for i, f := range a.files(t, random(t)) {
			c := new(code)
			job{ops: ops, code: c}.run(t, f)

			isTried := func(b worker.Block) bool {
				return slices.Equal(b.Corner(), c.trials[0].Corner()) && bytes.Equal(b.Samples, c.trials[0].Samples)
			}
			if len(c.trials) != 1 || !slices.ContainsFunc(slices.Concat(c.calls...), isTried) {
				t.Errorf("%s on file %d: none of %d trial calls got a block of the job", ops, i, len(c.trials))
			}
		}
	}
}

// A trial call after a decision gets zeros. If it fails, the error says how to do without it.
func TestFailingTrialCall(t *testing.T) {
	f := noise(random(t), 1, 1, 20, 20).pgm(t)
	for before, advised := range map[string]bool{"equalize": true, "blur": false} {
		c := &code{refuse: func([]worker.Block) error { return &worker.Error{Text: "failed", Cause: errBroken} }}
		o := job{ops: before + " exec:command=a,block=8", code: c}.unprepared(t, f)

		err := o.prepare(t.Context())
		if !errors.Is(err, errBroken) || testfacts.States(err, "type=", "bands=") != advised {
			t.Errorf("after %s: %v", before, err)
		}
	}
}

// The operations between two calls may not suit what the first one returns.
func TestTrialResultThatTheChainRefuses(t *testing.T) {
	o := job{ops: "exec:command=a,block=whole crop:x=15 exec:command=b"}.open(t, noise(random(t), 1, 1, 20, 20).pgm(t))
	o.Results = nil

	_, err := TryAll(t.Context(), o.Request, o.in, returning(recipe.Kind{Bands: 1, Size: "10x10"}))
	if !errors.As(err, new(*recipe.UsageError)) {
		t.Errorf("error %v", err)
	}
}

// An error names its page. A result of another kind is the fault of that page, and not of the code.
func TestErrorOfOnePage(t *testing.T) {
	f := noise(random(t), 1, 4, 8, 8).tiff(t)
	for _, differs := range []bool{false, true} {
		c := &code{refuse: func(blocks []worker.Block) error {
			if blocks[0].Page == 3 {
				return &worker.Error{Text: "failed", Differs: differs}
			}
			return nil
		}}
		o := job{ops: "exec:command=a", code: c}.open(t, f)

		err := o.thread().All(t.Context(), o.image, new(result).put, nil)
		if !testfacts.States(err, "page 3") {
			t.Errorf("differs %v: the page is missing in %v", differs, err)
		}
		if errors.As(err, new(*raster.InputError)) != differs {
			t.Errorf("differs %v: an error of type %T", differs, err)
		}
	}
}

func TestRefusedTrialCall(t *testing.T) {
	for ops, f := range map[string]*file{
		"exec:command=a,block=whole":              blank(t, 1, 1, 1<<19, 1<<19),
		"exec:command=a,block=65536,block-z=1000": blank(t, 1, 1000, 1<<15, 1<<15),
	} {
		c := new(code)
		o := job{ops: ops, code: c}.unprepared(t, f)
		if _, err := o.caller.Try(t.Context(), o.Request, o.in); !errors.As(err, new(*recipe.UsageError)) {
			t.Errorf("%s: %v", ops, err)
		}
		if len(c.trials) > 0 {
			t.Errorf("%s got a block that no host can hold", ops)
		}
	}
}

// masking is code that returns masked arrays, although its trial call did not.
type masking struct{ code }

func (m *masking) Call(ctx context.Context, u kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
	returned, err := m.code.Call(ctx, u, blocks, results)
	for i := range returned {
		returned[i].Masked = true
	}
	return returned, err
}

// An image that uses the trial call of another one notices if its own would have given it a nodata value.
func TestBorrowedTrialCall(t *testing.T) {
	o := job{ops: "exec:command=a,block=8"}.open(t, noise(random(t), 1, 1, 16, 16).pgm(t))
	thread := o.thread()
	thread.Caller.Borrowed = true
	o.run(t, thread)

	thread.Caller.Workers = new(masking)
	err := thread.All(t.Context(), o.image, new(result).put, nil)
	if e, ok := errors.AsType[*worker.Error](err); !ok || !e.Differs {
		t.Errorf("error %v", err)
	}
}
