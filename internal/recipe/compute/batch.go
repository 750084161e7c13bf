package compute

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/internal/spill"
	"halorun/internal/worker"
	"halorun/kernels"
)

// With batch-images, a thread computes the images of a window up to their calls, and makes those
// calls in batches. Each image then goes on by itself, and finds its call answered.

// Call is an image's part of a batch.
type Call struct {
	Alone bool // its batch is known to fail

	watcher *kernels.Watcher
	stage   int
	input   frameWindow
	code    kernels.UserCode
	block   *worker.Block // nil after the answer, or if a mask leaves the image out

	answered bool
	samples  []byte
	result   worker.Result
	err      error
}

var errDeferred = errors.New("the call waits for its batch")

// exchange replaces Workers.Call. It keeps the block, or returns the answer if there is one.
func (c *Call) exchange(_ context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
	if c.answered {
		copy(results[0], c.samples)
		return []worker.Result{c.result}, c.err
	}
	c.code, c.block = code, new(blocks[0])
	c.block.Samples = bytes.Clone(c.block.Samples)
	return nil, errDeferred
}

// deferCall returns the Call of a stage whose input is t.window.
func (t Thread) deferCall(ctx context.Context, p *recipe.Image, stage int) (*Call, error) {
	t.Caller.Call = &Call{watcher: t.Watcher, stage: stage, input: t.window}
	blocks := t.Caller.NewGrid(ctx, plane{image: p}.part(), stage, t.Watcher)
	defer blocks.Close()
	run := blocks.Start(rowset.Set{rowset.One(0)}, nil)
	defer run.End()

	err := run.Load(ctx, t.window.read, false)
	if err == nil {
		err = run.Work(ctx)
	}
	if err != nil && err != errDeferred {
		return nil, err
	}
	return t.Caller.Call, nil
}

// NextCall computes a single plane from t.Caller.Call, or else from t.Input, up to its next code
// with batch-images. There must be such code.
func (t Thread) NextCall(ctx context.Context, p *recipe.Image) (*Call, error) {
	stage := 0
	if c := t.Caller.Call; c != nil {
		stage, t.window = c.stage+1, c.input
	}
	stage += slices.IndexFunc(p.Stages[stage:], recipe.SpansImages)

	in := p.Stages[stage].Grid().In
	held := spill.InMemory(make([]byte, in.Height*in.RowBytes()))
	t = t.forPlane(t.decoding(p, 0))
	if err := t.allStages(ctx, plane{image: p.BeforeCode(stage)}.part(), kernels.Rows{Hi: in.Height}, into(held)); err != nil {
		return nil, err
	}
	t.window = frameWindow{held}
	return t.deferCall(ctx, p, stage)
}

// CallBatches answers the calls of a window. Those of one shape make a batch, in their order.
func CallBatches(ctx context.Context, w Workers, window []*Call) {
	var shapes []string
	batches := make(map[string][]*Call)
	for _, c := range window {
		b := c.block
		if b == nil {
			continue
		}
		shape := fmt.Sprintln(b.Height, b.Width, b.Bands, b.Type, b.With, b.Zoomed, c.code.Bands, c.code.Type)
		if batches[shape] == nil {
			shapes = append(shapes, shape)
		}
		batches[shape] = append(batches[shape], c)
	}
	for _, shape := range shapes {
		first := batches[shape][0]
		size := first.code.Images
		if first.Alone {
			size = 1
		}
		for batch := range slices.Chunk(batches[shape], size) {
			callBatch(ctx, w, batch)
		}
	}
}

// callBatch calls the code again for each image if it fails, so that a bad image fails by itself.
func callBatch(ctx context.Context, w Workers, batch []*Call) {
	blocks, samples := make([]worker.Block, len(batch)), make([][]byte, len(batch))
	for i, c := range batch {
		blocks[i] = *c.block
		samples[i] = make([]byte, worker.ResultBytes(c.code, *c.block))
	}
	results, err := w.Call(ctx, batch[0].code, blocks, samples)
	for i, c := range batch {
		if err == nil {
			c.samples, c.result = samples[i], results[i]
		} else if len(batch) > 1 && errors.As(err, new(*worker.Error)) {
			callBatch(ctx, w, batch[i:i+1])
		} else {
			c.err = err
		}
		c.block, c.answered = nil, true
	}
	if err != nil && !slices.ContainsFunc(batch, func(c *Call) bool { return c.err != nil }) {
		reason, _, _ := strings.Cut(err.Error(), "\n")
		batch[0].watcher.Note("a batch failed, but each of its images succeeded alone: " + reason)
	}
}

// batchWindow is the planes of a stack whose calls of one operation make batches.
type batchWindow struct {
	kernels.Rows
	code int // counts the python and exec before that operation
}

// batchWindowOf returns the window that the image p of a plane needs, which may be empty.
func (s *stack) batchWindowOf(p *recipe.Image, plane int) (w batchWindow) {
	if stage := p.HeldStage(); stage >= 0 && p.Stages[stage].Grid().Code.Images > 0 {
		size := s.image.BatchImages()
		w.Lo = plane - plane%size
		w.Hi = min(w.Lo+size, s.Input.Count)
		w.code = len(p.BeforeCode(stage).Grids())
	}
	return w
}

// upTo returns the image of a plane without the stages after a window's code.
func (s *stack) upTo(w batchWindow, plane int) *recipe.Image {
	p := *s.Plane(plane).InOrder()
	for len(p.Grids()) > w.code+1 {
		p.Stages = p.Stages[:len(p.Stages)-1]
	}
	return &p
}

// callOf returns the answered Call of a plane. It computes the whole window, whichever of its planes
// the thread has, so that no batch depends on the plan.
func (s *stack) callOf(ctx context.Context, outer *Thread, w batchWindow, plane int) (*Call, error) {
	kept := outer.frames
	calls := kept.calls[w]
	for n := w.Lo + len(calls); n < w.Hi; n++ {
		t := *outer
		p, err := t.describe(s.upTo(w, n), n)
		if err != nil {
			return nil, err
		}
		err = s.withFrames(ctx, outer, t, p, n, func(t Thread) error {
			c, err := t.deferCall(ctx, p, p.HeldStage())
			calls = append(calls, c)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	CallBatches(ctx, outer.Caller.Workers, calls)

	kept.calls[w] = calls
	kept.callUses[w]--
	if kept.callUses[w] == 0 {
		delete(kept.calls, w)
	}
	return calls[plane-w.Lo], nil
}
