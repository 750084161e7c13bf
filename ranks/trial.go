package ranks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/worker"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// A trial call finds the type and the bands of the result of python or exec. WithResults writes them into the
// operation's text.

// trial is a trial call.
type trial struct {
	Code  kernels.UserCode
	Block worker.Block
}

// Kind is the type and the number of bands of a picture, or of a result of python or exec.
type Kind struct {
	Type  dtype.Type `json:"type"`
	Bands int        `json:"bands"`
}

// UsageError says that the job's options do not suit what a trial call has found.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

// WithResults returns the operations in which each python and exec without type and bands has the next of results.
func WithResults(ops []string, results []Kind) []string {
	ops = slices.Clone(ops)
	for i := range ops {
		if len(results) == 0 || !kernels.RunsCode(ops[i:i+1]) {
			continue
		}
		if one, _ := kernels.Parse(ops[i : i+1]); one.Untried() == 0 { // Describe reports the error
			ops[i], results = one[0].Returning(results[0].Type, results[0].Bands).Open(), results[1:]
		}
	}
	return ops
}

// Try makes a trial call for each python and exec without type and bands.
func (c Caller) Try(ctx context.Context, ops []string, in *raster.Reader) ([]Kind, error) {
	return tryAll(ctx, ops, in, c.try)
}

func (c Caller) try(ctx context.Context, t trial) (found Kind, err error) {
	t.Block.Name, t.Block.Page = c.Name, c.Page
	found.Type, found.Bands, err = c.Workers.Try(ctx, t.Code, t.Block)
	if e, ok := errors.AsType[*worker.Error](err); ok && !slices.ContainsFunc(t.Block.Samples, func(b byte) bool { return b != 0 }) {
		line, _, _ := strings.Cut(e.Text, "\n")
		e.Text = line + " (the trial call got only zeros; type= and bands= spare it)" + e.Text[len(line):]
	}
	return found, err
}

func tryAll(ctx context.Context, ops []string, in *raster.Reader, try func(context.Context, trial) (Kind, error)) (results []Kind, err error) {
	chain, _ := kernels.Parse(ops) // Describe reports the error
	for i := range chain {
		if chain[i:].Untried() != 0 {
			continue
		}
		code := chain[i:].UserCode()[0]
		block, err := trialBlock(ctx, WithResults(ops[:i], results), code, in)
		if err != nil {
			return nil, err
		}
		found, err := try(ctx, trial{code, block})
		if err != nil {
			return nil, err
		}
		results = append(results, found)
	}
	return results, nil
}

// trialBlock returns the first block after the given operations. If they need the whole picture or run code,
// its samples are 0.
func trialBlock(ctx context.Context, ops []string, code kernels.UserCode, in *raster.Reader) (worker.Block, error) {
	p, err := describePart(ops, in)
	if err != nil {
		return worker.Block{}, &UsageError{err}
	}
	last := p.stages[len(p.stages)-1]
	g := kernels.NewGrid(code, last.Out, last.OutPixel)
	corner := kernels.Shape{Width: min(g.Width+code.Halo, g.In.Width), Height: min(g.Height+code.Halo, g.In.Height), Channels: g.In.Channels}
	rows := newRows(corner.Height, corner.RowBytes())
	if len(p.stages) == 1 && !p.runsCode() {
		if p, err = describePart(append(slices.Clip(ops), fmt.Sprintf("crop:width=%d,height=%d", corner.Width, corner.Height)), in); err == nil {
			err = p.Alone(ctx, in, func(y int, part [][]byte) error { return copyRows(rows[y:], part) }, nil)
		}
		if err != nil {
			return worker.Block{}, err
		}
	}
	block, err := grid.First(ctx, kernels.NewGrid(code, corner, g.InPixel), func(y int, dst [][]byte) error { return copyRows(dst, rows[y:]) })
	block.PictureWidth, block.PictureHeight = g.In.Width, g.In.Height
	return block, err
}

func copyRows(dst, src [][]byte) error {
	for i := range min(len(dst), len(src)) {
		copy(dst[i], src[i])
	}
	return nil
}

// prepareCode starts the job's code on all ranks. The head gets the results of the trial calls, or nil
// if none are needed. If it does not compute, rank 0 makes these calls.
func (r *Rank) prepareCode(ctx context.Context) (results []Kind, err error) {
	if !kernels.RunsCode(r.job.Ops) {
		return nil, nil
	}
	chain, _ := kernels.Parse(r.job.Ops) // Describe reports the error
	ranks := r.job.ranks(r.world.Size())
	// A later member starts the code with its first block, so that other ranks do not wait while it loads a model.
	if r.world.Rank() < ranks && r.world.Epoch() == firstEpoch && r.plans == 0 {
		err = r.job.Caller.Workers.Start(ctx, chain.UserCode())
	}
	if err != nil || chain.Untried() < 0 {
		return nil, err
	}
	tag, try := r.tag(), r.job.Caller.try
	if r.job.Head == ranks && r.world.Rank() == 0 {
		return nil, r.serveTrials(ctx, tag)
	} else if r.job.Head == ranks {
		try = func(ctx context.Context, t trial) (Kind, error) { return r.requestTrial(ctx, tag, t) }
	}
	if results = r.tried; r.isHead() && results == nil {
		results, err = tryAll(ctx, r.job.Ops, r.source.Reader, try)
	}
	if err == nil && r.world.Rank() == ranks {
		err = r.world.Send(ctx, 0, tag)
	}
	return results, err
}

func (r *Rank) requestTrial(ctx context.Context, tag comm.Tag, t trial) (found Kind, err error) {
	samples := t.Block.Samples
	t.Block.Samples = nil
	b, _ := json.Marshal(t) // it has only numbers and texts
	if err = r.world.Send(ctx, 0, tag, b); err == nil {
		err = r.world.Send(ctx, 0, tag, samples)
	}
	if err == nil {
		b, err = r.world.RecvBytes(ctx, 0, tag, maxNotice)
	}
	if err == nil {
		err = json.Unmarshal(b, &found)
	}
	return found, err
}

// serveTrials answers requestTrial until the head sends an empty message.
func (r *Rank) serveTrials(ctx context.Context, tag comm.Tag) error {
	for {
		b, err := r.world.RecvBytes(ctx, r.job.Head, tag, maxNotice)
		if err != nil || len(b) == 0 {
			return err
		}
		var t trial
		if err := json.Unmarshal(b, &t); err != nil {
			return err
		}
		if t.Block.Samples, err = r.world.RecvBytes(ctx, r.job.Head, tag, math.MaxInt); err != nil {
			return err
		}
		found, err := r.job.Caller.try(ctx, t)
		if err != nil {
			return err
		}
		b, _ = json.Marshal(found)
		if err := r.world.Send(ctx, r.job.Head, tag, b); err != nil {
			return err
		}
	}
}

// describeTried describes the picture after the trial calls, and checks what the launcher could only assume.
func (r *Rank) describeTried(o inputOffer) (err error) {
	r.job.Ops = WithResults(r.job.Ops, o.Tried)
	if r.picture == nil {
		if err := r.describe(o); err != nil {
			return &UsageError{err}
		}
		r.mu.Lock()
		r.tried = o.Tried
		r.mu.Unlock()
	}
	// More ranks need a little more memory, which must not end a job that has begun.
	if err := r.job.FitMemory(r.picture, r.job.ranks(r.world.Size())); err != nil && r.world.Epoch() == firstEpoch {
		return &UsageError{err}
	}
	return nil
}
