package folder

import (
	"context"
	"errors"
	"fmt"
	"time"

	"halorun/comm"
	"halorun/ranks"
	"halorun/ranks/raster"
)

// newLargeJob returns the job in which all members compute a large picture.
func (m *Member) newLargeJob(w *work) (*largeJob, error) {
	j, r, out, size := m.job, m.job.recipe(w.Entry), w.picture.Output, m.epochs.get().Size
	r.Read, r.Ops = j.reading(w.Entry), w.picture.Ops
	l := &largeJob{Entry: w.Entry, Record: w.record(Done), Job: ranks.Job{
		Input: ranks.File{Path: w.In}, Output: ranks.File{Name: w.Out}, Recipe: r,
		TileRows: j.TileRows, Threads: j.lanes(), Fsync: j.durable(), Memory: j.Limit, Scratch: j.Scratch,
	}}
	l.Record.Rank = m.rank()
	l.Bytes, _ = out.Size()
	if j.Limit == 0 { // the limit for the garbage collector
		l.Job.Memory = max(j.Memory+ranks.ProgramBytes, l.Job.MinMemory(w.picture, size))
	}
	if err := l.Job.FitMemory(w.picture, size); err != nil {
		return nil, &memoryError{err}
	}
	return l, nil
}

// memoryError says that a picture needs more memory than it may use.
type memoryError struct{ error }

func (e *memoryError) Unwrap() error { return e.error }

// runLarge computes this member's part of a large picture until the Dispatcher ends it.
func (m *Member) runLarge(ctx context.Context, l *largeJob, over <-chan *order) {
	epoch := m.epochs.get()
	alive, lost := context.WithCancel(ctx) // ends with the epoch
	defer lost()
	mine, cancel := context.WithCancel(alive) // ends with the picture
	defer cancel()
	type part struct {
		world *comm.World
		err   error
	}
	done := make(chan part, 1)
	go func() {
		var p part
		v := verdict{Failed: failed(l.Entry, errEpoch), Echo: true, Gone: true}
		if epoch.Number == l.Epoch {
			stop := context.AfterFunc(epoch.Context, lost)
			var damage raster.Damage
			p.err = l.Entry.limit(mine, 0, func(ctx context.Context) (err error) {
				p.world, damage, err = m.runPart(alive, ctx, &epoch, l)
				return err
			})
			stop()
			v = m.verdict(l, p.err)
			v.Damage = damage
			// The epoch ends a moment before mine does. A later epoch ends only the attempt to connect.
			ended := mine.Err() != nil || epoch.Context.Err() != nil || p.world == nil && epoch.Latest.Err() != nil
			v.Echo = v.Echo || p.err != nil && ended
			v.Gone = v.Echo && epoch.Latest.Err() != nil
		}
		_ = send(ctx, m.link, &report{Kind: tellVerdict, Verdict: &v}) // an error means that the link has ended
		done <- p
	}()
	var o *order
	select {
	case o = <-over:
	case <-ctx.Done():
		o = new(order)
	}
	if !o.Keep {
		cancel()
	}
	p := <-done
	if broken := new(comm.RankError); o.Stuck && errors.As(p.err, &broken) {
		epoch.Stuck(broken)
	}
	if p.world != nil {
		p.world.Abandon()
	}
}

// yield lets the lanes finish their present tiles of a large picture, and tells the Dispatcher.
func (m *Member) yield(ctx context.Context, gate *ranks.Gate) {
	gate.Close(ctx)
	_ = send(ctx, m.link, &report{Kind: tellYielded}) // an error means that the link has ended
}

// share returns what this member has of the present large picture.
func (m *Member) share() *ranks.Rank {
	m.meter.mu.Lock()
	defer m.meter.mu.Unlock()
	if m.meter.share == nil {
		m.meter.share = ranks.New(time.Now(), m.probe)
	}
	return m.meter.share
}

// forgetLarge drops what this member has of a large picture.
func (m *Member) forgetLarge() {
	m.meter.mu.Lock()
	r := m.meter.share
	m.meter.addShare(&m.meter.large)
	m.meter.share = nil
	m.meter.mu.Unlock()
	if r != nil {
		r.Close()
	}
}

var errEpoch = fmt.Errorf("another epoch has begun: %w", context.Canceled)

// runPart computes this member's part of a large picture in a world made for it, which the caller
// must abandon. All members must join, even if the picture is over by then.
func (m *Member) runPart(alive, ctx context.Context, epoch *Epoch, l *largeJob) (world *comm.World, damage raster.Damage, err error) {
	world, err = epoch.Join(alive)
	if err != nil {
		return nil, 0, fmt.Errorf("connect all ranks for a large picture: %w", err)
	}
	job := l.Job
	job.Ranks, job.Head, job.Leaving, job.Shrink = epoch.Ranks, epoch.Head, epoch.Leaving, epoch.Shrink
	job.Drained = func() { _ = send(ctx, m.link, &report{Kind: tellHanded}) } // after an error, the next epoch tells it
	if l.Share {
		job.Threads = max(1, job.Threads-1)
		half := m.job.Memory / 2
		if err := m.memory.Acquire(ctx, half); err != nil {
			return world, 0, context.Cause(ctx)
		}
		defer m.memory.Release(half)
	}
	m.atPicture(l.Entry)
	r := m.share()
	defer m.follow(ctx, l.Entry, r)()
	err = r.Run(ctx, world, epoch.Key, job)
	return world, r.Result().Damage, err
}

// verdict returns what the Dispatcher needs to know about the end of this member's part.
func (m *Member) verdict(l *largeJob, err error) verdict {
	if err == nil {
		return verdict{}
	}
	var lost *comm.RankError
	var out *ranks.OutputError
	v := verdict{Failed: failed(l.Entry, err)}
	switch {
	case errors.As(err, &out):
		v.Fatal = m.job.fatal(err) != nil
	case errors.As(err, &lost), errors.Is(err, context.Canceled):
		v.Echo = true
	}
	return v
}
