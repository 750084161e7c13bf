package ranks

import (
	"context"
	"encoding/json"
	"math"

	"halorun/comm"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/kernels"
	"halorun/ranks/group"
)

// prepareCode starts the job's code on all ranks. The head gets the results of the trial calls, or nil
// if none are needed. If it does not compute, rank 0 makes these calls.
func (r *Rank) prepareCode(ctx context.Context) (results []recipe.Kind, err error) {
	if !kernels.RunsCode(r.job.Ops) {
		return nil, nil
	}
	chain := r.job.Chain()
	ranks := r.world.Ranks
	// A later member starts the code with its first block, so that other ranks do not wait while it loads a model.
	if r.world.Rank() < ranks && r.world.Epoch() == firstEpoch && r.plans == 0 {
		err = r.job.Caller.Workers.Start(ctx, chain.UserCode())
	}
	if err != nil || chain.Untried() < 0 || r.job.Results != nil {
		return nil, err
	}
	tag, try := r.world.Tag(), r.job.Caller.TryBlock
	if r.job.Head == ranks && r.world.Rank() == 0 {
		return nil, serveTrials(ctx, r.world, tag, r.job.Caller)
	} else if r.job.Head == ranks {
		try = func(ctx context.Context, t compute.Trial) (recipe.Kind, error) {
			return requestTrial(ctx, r.world, tag, t)
		}
	}
	if results = r.tried; r.world.IsHead() && results == nil {
		results, err = compute.TryAll(ctx, r.job.Recipe, r.input.source.Reader, try)
	}
	if err == nil && r.world.Rank() == ranks {
		err = r.world.Send(ctx, 0, tag)
	}
	return results, err
}

// describeTried describes the image after the trial calls, and checks what the launcher could only assume.
func (r *Rank) describeTried(o inputOffer) (err error) {
	r.job.Results = o.Tried
	if r.image == nil {
		if err := r.describe(o); err != nil {
			return &recipe.UsageError{Err: err}
		}
		r.mu.Lock()
		r.tried = o.Tried
		r.mu.Unlock()
	}
	// More ranks need a little more memory, which must not end a job that has begun.
	if err := r.job.FitMemory(r.image, r.world.Ranks); err != nil && r.world.Epoch() == firstEpoch {
		return &recipe.UsageError{Err: err}
	}
	return nil
}

func requestTrial(ctx context.Context, w *group.Group, tag comm.Tag, t compute.Trial) (found recipe.Kind, err error) {
	samples := t.Block.Samples
	t.Block.Samples = nil
	b, _ := json.Marshal(t) // it has only numbers and texts
	if err = w.Send(ctx, 0, tag, b); err == nil {
		err = w.Send(ctx, 0, tag, samples)
	}
	if err == nil {
		b, err = w.RecvBytes(ctx, 0, tag, group.MaxValue)
	}
	if err == nil {
		err = json.Unmarshal(b, &found)
	}
	return found, err
}

// serveTrials answers requestTrial until the head sends an empty message.
func serveTrials(ctx context.Context, w *group.Group, tag comm.Tag, c compute.Caller) error {
	for {
		b, err := w.RecvBytes(ctx, w.Head, tag, group.MaxValue)
		if err != nil || len(b) == 0 {
			return err
		}
		var t compute.Trial
		if err := json.Unmarshal(b, &t); err != nil {
			return err
		}
		if t.Block.Samples, err = w.RecvBytes(ctx, w.Head, tag, math.MaxInt); err != nil {
			return err
		}
		found, err := c.TryBlock(ctx, t)
		if err != nil {
			return err
		}
		b, _ = json.Marshal(found)
		if err := w.Send(ctx, w.Head, tag, b); err != nil {
			return err
		}
	}
}
