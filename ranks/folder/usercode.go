package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/kernels"
)

// findCode sets j.code and j.images.
func (j *Job) findCode() {
	if kernels.RunsCode(j.Ops) {
		j.code = j.Chain()
	}
	for _, c := range j.code.UserCode() {
		j.images = max(j.images, c.Images)
	}
}

// callsWhole reports whether the user's code gets whole images.
func (j *Job) callsWhole() bool {
	return slices.ContainsFunc(j.code.UserCode(), func(c kernels.UserCode) bool { return c.Block == 0 })
}

// caller returns the Caller of an image.
func (j *Job) caller(w *work) compute.Caller {
	if j.code == nil {
		return compute.Caller{}
	}
	return compute.Caller{Workers: j.Workers, Name: path.Base(storage.Public(w.In)), Page: j.Reading(w.Entry).Page, Borrowed: w.borrowed, Call: w.call}
}

// startCode waits until this rank has loaded the user's code, or the other ranks have finished all images.
func (m *Member) startCode(ctx context.Context) error {
	if m.job.code == nil {
		return nil
	}
	started := make(chan error, 1)
	go func() { started <- m.job.Workers.Start(ctx, m.job.code.UserCode()) }()
	select {
	case err := <-started:
		return err
	case <-m.ended:
		return nil
	}
}

// Trial is what the trial calls have found for one kind of input.
//
// A trial call runs the user's code once to learn the type and the bands of its result. An image
// borrows a Trial if it uses that of an earlier image instead of making its own calls.
type Trial struct {
	Input   recipe.Kind   `json:"input"`
	Results []recipe.Kind `json:"results"`
}

// trials has a rank's first Trial for each kind of input.
type trials struct {
	mu    sync.Mutex // held during a trial, so that other threads do not repeat it
	known map[trialKey]*Trial
}

// trialKey has all that decides which kind of block the operations before python or exec produce.
type trialKey struct {
	recipe.Kind
	alpha, mask, nodata, narrowed bool
	format, partners              string
	block                         kernels.Shape // zero unless batches have results with a size of their own
}

// planWithTrial plans an image whose operations need a Trial. Later images borrow the Trial, unless
// its results have made this image fail, or have a size of their own.
func (m *Member) planWithTrial(ctx context.Context, w *work, assumed *recipe.Image) error {
	in, all := w.reader.Info(), &m.trials
	key := trialKey{recipe.Kind{Type: in.Type, Bands: in.Channels}, in.Alpha, in.Mask == metadata.MaskIsAlpha, in.Nodata != "", in.Narrowed, w.request.Format, fmt.Sprint(in.With), kernels.Shape{}}
	if grids := assumed.Grids(); len(grids) > 0 {
		w.block = grids[0].In
	}
	sized := key
	sized.block = w.block
	typical := in.Stack == nil || len(in.Stack.Forms) == 1 // the key holds for all planes
	all.mu.Lock()
	defer all.mu.Unlock()
	if w.trialErr != nil {
		return w.trialErr
	}
	if w.trial == nil && !w.OwnTrial && typical {
		w.trial = cmp.Or(all.known[sized], all.known[key])
		w.borrowed = w.trial != nil
	}
	if w.trial == nil {
		results, err := m.try(ctx, w, assumed)
		if err != nil {
			return err
		}
		w.trial = &Trial{key.Kind, results}
	}
	w.request.Results = w.trial.Results
	p, err := compute.Describe(w.request, w.reader)
	if err == nil {
		err = m.plan(w, p)
	}
	switch {
	case err == nil && slices.ContainsFunc(w.trial.Results, func(k recipe.Kind) bool { return k.Size != "" }):
		delete(all.known, key)
		if m.job.images > 0 && typical {
			all.known[sized] = w.trial
		}
	case err == nil && typical && all.known[key] == nil:
		all.known[key] = w.trial
	case err != nil && !errors.Is(err, notice.NoMemory):
		// Other code may return what OUTPUT can hold, and an image's own trial may find another
		// size.
		err = &worker.Error{Text: notice.TextOf(err), Differs: w.borrowed && m.job.callsWhole()}
	}
	return err
}

// try makes the trial calls for an image.
func (m *Member) try(ctx context.Context, w *work, assumed *recipe.Image) ([]recipe.Kind, error) {
	// An assumed result shows whether the blocks fit into the memory. Other errors may not hold for the real one.
	if err := m.plan(w, assumed); errors.Is(err, notice.NoMemory) {
		return nil, err
	}
	w.image, w.large = nil, nil
	release, err := m.reserve(ctx, w)
	if err != nil {
		return nil, err
	}
	defer release()
	results, err := m.job.caller(w).Try(ctx, w.request, w.reader)
	if errors.As(err, new(*worker.Error)) {
		w.trialErr = err
	}
	return results, err
}

// blameCode completes the record of an image on which the user's code has failed.
func (r *Record) blameCode(err *worker.Error) {
	first, rest := err.Words().Cut("\n")
	r.Kind, r.Reason = KindOf(notice.BlameOf(err).Kind), reason(first.Err())
	r.Traceback, r.Differs = rest.String(), err.Differs
}

// retryWithOwnTrial queues an image again, for a trial of its own, if it has failed because its
// result differs from a borrowed Trial. A job for this image alone would have accepted that result.
// retryWithOwnTrial reports whether it has queued the image. d.mu must be held.
func (d *Dispatcher) retryWithOwnTrial(t *ticket, r *Record) bool {
	if !r.Differs || !r.Borrowed || t.OwnTrial {
		return false
	}
	e := *t.Entry // an order may still refer to the old one
	e.OwnTrial = true
	t.Entry, t.job = &e, nil
	d.requeue(t)
	return true
}
