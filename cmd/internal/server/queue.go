package server

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"halorun/cmd/internal/server/store"
)

// feed passes the waiting images of a job on to the ranks.
func (s *Server) feed(j *store.Job) {
	var waiting []int
	for i, p := range j.Images {
		if p.End == nil {
			waiting = append(waiting, i)
		}
	}
	if len(waiting) == 0 {
		return
	}
	ctx, end := s.running.begin(s.ctx, j.ID)
	var left atomic.Int64
	left.Store(int64(len(waiting)))
	tasks := make([]func(), len(waiting))
	for n, i := range waiting {
		tasks[n] = func() {
			s.finish(ctx, j, i)
			if left.Add(-1) == 0 {
				end()
			}
		}
	}
	s.feeder.add(j.Client, tasks...)
}

// maxTries is how often an image is computed if the disk or the network fails each time.
const maxTries = 5

// finish computes an image of a job and records how it has ended. It tries again if only the server is
// to blame.
func (s *Server) finish(ctx context.Context, j *store.Job, image int) {
	ctx, end := s.running.begin(ctx, imageKey(j.ID, image))
	defer end()
	if !s.Store.Waits(j.ID, image) {
		return // it was cancelled or deleted
	}
	var need int64
	for try := 1; ctx.Err() == nil; try++ {
		end, err := s.produce(ctx, j, image, &need)
		if err == nil {
			if err = s.record(ctx, j, image, store.Done, end); err == nil {
				return
			}
		}
		if wrong, ok := errors.AsType[*problem](err); ok {
			end, err = store.End{Error: wrong.Detail}, nil
		}
		if ctx.Err() != nil || err != nil && s.feeder.isClosed() {
			return // it stays in the queue, unless the job was deleted
		}
		if err != nil && try >= maxTries && !passes(err) && end.Result == "" {
			s.Log.Error("an image has failed", "job", j.ID, "picture", image, "error", err)
			end, err = store.End{Error: j.Images[image].Name + ": the server could not read or write this image"}, nil
		}
		if err == nil {
			err = s.record(ctx, j, image, store.Failed, end)
		}
		if err == nil {
			return
		}
		s.Log.Warn("an image waits", "job", j.ID, "picture", image, "error", err)
		select {
		case <-time.After(s.Heartbeat):
		case <-s.feeder.closing:
			return
		case <-ctx.Done():
		}
	}
}

// record ends an image. The error is a problem if the client may not keep the result.
func (s *Server) record(ctx context.Context, j *store.Job, image int, state store.State, end store.End) error {
	release, err := s.promiseStored(ctx, j, image, end.Bytes)
	if err != nil {
		_ = os.Remove(s.Store.Result(end.Result)) // otherwise the next server removes it
		return err
	}
	defer release()
	end.Time = time.Now().UTC()
	if err = s.Store.Finish(j.ID, image, state, end); err == nil {
		s.counts.images(state).Add(1)
	}
	return err
}
