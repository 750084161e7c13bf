package ranks

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"sync"

	"halorun/comm"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/kernels"
	"halorun/ranks/group"
)

// prepareCode starts the job's code on all ranks. The head gets the results of the trial calls, or nil
// if none are needed.
func (r *Rank) prepareCode(ctx context.Context) (results []recipe.Kind, err error) {
	if !kernels.RunsCode(r.job.Ops) {
		return nil, nil
	}
	chain := r.job.Chain()
	load := sync.OnceValue(func() error {
		// A later member starts the code with its first block, so that other ranks do not wait
		// while it loads a model.
		if r.world.Rank() >= r.world.Ranks || r.world.Epoch() != firstEpoch || r.plans > 0 {
			return nil
		}
		return r.job.Caller.Workers.Start(ctx, chain.UserCode())
	})
	if chain.Untried() < 0 || r.job.Results != nil {
		return nil, load()
	}

	tag, trier := r.world.Tag(), r.trier()
	if !r.world.IsHead() {
		if err = load(); err == nil && r.world.Rank() == trier {
			err = serveTrials(ctx, r.world, tag, r.job.Caller)
		}
		return nil, err
	}

	// All ranks wait for the trial, so the head reads its block while the code loads.
	go load()
	if results = r.tried; results == nil {
		results, err = compute.TryAll(ctx, r.job.request(), r.input.source.Reader, func(ctx context.Context, t compute.Trial) (recipe.Kind, error) {
			if trier != r.job.Head {
				return requestTrial(ctx, r.world, trier, tag, t)
			}
			if err := load(); err != nil {
				return recipe.Kind{}, err
			}
			return r.job.Caller.TryBlock(ctx, t)
		})
	}
	if err == nil && trier != r.job.Head {
		err = r.world.Send(ctx, trier, tag)
	}
	return results, cmp.Or(load(), err)
}

// trier returns the rank that makes the trial calls. If the head's host has one, the block crosses no link.
func (r *Rank) trier() int {
	for rank := range r.world.Staying() {
		if r.world.BesideHead(rank) {
			return rank
		}
	}
	return 0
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

func requestTrial(ctx context.Context, w *group.Group, trier int, tag comm.Tag, t compute.Trial) (found recipe.Kind, err error) {
	samples := t.Block.Samples
	t.Block.Samples = nil
	b, _ := json.Marshal(t) // it has only numbers and texts
	if err = w.Send(ctx, trier, tag, b); err == nil {
		err = w.Send(ctx, trier, tag, samples)
	}
	if err == nil {
		b, err = w.RecvBytes(ctx, trier, tag, group.MaxValue)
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
