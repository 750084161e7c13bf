package ranks

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// Hosts and cores differ in speed, and rows in cost. So a stage is computed in rounds:
//
//	ranks ── pace, now and then ──► head ── finish, or plan again ──► ranks
//
// A round is the work under one plan. A pace says how many rows a thread has done and has left, and
// in what time.
//
// If a thread is idle while another has much left, or turns wait for a slow host or link, all ranks withdraw their
// messages and prepare as for a new epoch. They keep their results, and the new plan shares the rest, on several hosts by
// their speeds.

// paceEvery times the number of members is the interval between a rank's reports of its pace, since
// the head receives them all. The interval grows to a fiftieth of the stage's time so far.
const paceEvery = 25 * time.Millisecond

// round counts the progress of a rank's threads while they follow one plan.
type round struct {
	mu    sync.Mutex
	paces []plan.Pace // by thread
	stage int
	since time.Time     // of the last count with rows left
	ended bool          // a thread has finished its rows
	news  chan struct{} // gets a value when the first thread has finished, and when the last one has

	// waits returns for how long the rank's threads have waited for a link, and the bytes that it has moved.
	waits  func() (time.Duration, int64)
	waited time.Duration // the results at the last count
	moved  int64
}

// advance counts the time until now, and some rows that a thread has finished.
func (c *round) advance(thread, rows int, starved time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &c.paces[thread]
	if p.Left <= 0 {
		return
	}
	c.countTime()
	p.Done, p.Left, p.Starved = p.Done+int64(rows), p.Left-int64(rows), p.Starved+starved
	if p.Left <= 0 && (!c.ended || !plan.HasRows(c.paces)) {
		c.ended = true
		c.news <- struct{}{}
	}
}

// currentPaces returns the paces until now.
func (c *round) currentPaces() []plan.Pace {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.countTime()
	return slices.Clone(c.paces)
}

func (c *round) countTime() {
	now, since, working := time.Now(), c.since, int64(0)
	for _, p := range c.paces {
		working += min(1, max(0, p.Left))
	}
	waited, moved := c.waits()
	for i := range c.paces {
		if p := &c.paces[i]; p.Left > 0 {
			p.Busy, c.since = p.Busy+now.Sub(since), now
			p.Starved += min((waited-c.waited)/time.Duration(working), now.Sub(since))
			p.Moved += (moved - c.moved) / working
		}
	}
	c.waited, c.moved = waited, moved
}

func (r *Rank) waits() (time.Duration, int64) {
	if !r.world.Spread() {
		return 0, 0
	}
	bytes := r.world.Crossed()
	return r.meter.Starved.Total(), max(bytes.Sent, bytes.Received)
}

// computeBalanced computes a stage, with as many plans as that takes. work does this rank's part of each.
func (r *Rank) computeBalanced(ctx context.Context, stage int, rows supplier, work func(context.Context, int, supply) error) error {
	part := func(ctx context.Context) error {
		return rows(ctx, func(ctx context.Context, from supply) error { return work(ctx, stage, from) })
	}
	began := time.Now()
	r.speeds.Alone = 0
	r.round = &round{paces: make([]plan.Pace, r.plan.Threads)}
	for again := true; again && r.plan.Needs(stage); {
		planned, paces := r.plan.Stages[stage], r.round.paces
		if r.world.Spread() { // a plan changes what a link carries
			clear(paces)
		}
		for thread := range paces {
			paces[thread].Left = int64(rowset.Set(planned.Assigned(r.world.Rank()*r.plan.Threads + thread)).Len())
		}
		r.round = &round{paces: paces, stage: stage, since: time.Now(), news: make(chan struct{}, 2), waits: r.waits}
		r.round.waited, r.round.moved = r.waits()
		var err error
		if !planned.Balanced || r.readsColumns() {
			again, err = false, part(ctx)
		} else {
			again, err = r.runRound(ctx, began, part)
		}
		if err == nil && again {
			if r.job.Memory > 0 {
				runtime.GC() // the limit has no room for the buffers of two plans
			}
			err = r.prepare(ctx, true)
		}
		if err != nil {
			return err
		}
	}
	return r.grids[stage].Rest()
}

// runRound runs work, and reports whether the head has ended it for a new plan.
func (r *Rank) runRound(ctx context.Context, began time.Time, work func(context.Context) error) (again bool, err error) {
	paceTag, verdictTag := r.world.Tag(), r.world.Tag()
	timed := func(ctx context.Context) error {
		if r.world.Spread() && r.world.Size()*r.plan.Threads <= maxLongSliceThreads {
			go lengthenTimeSlices(ctx, r.plan.Threads)
		}
		return work(ctx)
	}
	again, err = r.withdrawable(ctx, verdictTag+1, timed, func(ctx context.Context) (bool, error) {
		return r.awaitVerdict(ctx, paceTag, verdictTag, began)
	})
	if r.world.Size() > 1 {
		r.meter.Add(meter.Halo, time.Duration(r.plan.Threads)*time.Since(r.round.since))
	}
	return again, err
}

// withdrawable runs work, whose messages have the tags from first on. If await returns true, which it must do on all members, it
// ends work and drops those messages.
func (r *Rank) withdrawable(
	ctx context.Context, first comm.Tag, work func(context.Context) error, await func(context.Context) (bool, error),
) (ended bool, err error) {
	// Ranks that end early have taken different numbers of tags: more than one for each member, and a few for each thread.
	last := first + comm.Tag(r.world.Size()+16*r.job.threads()+64)
	defer r.world.SkipTags(last)

	g, ctx := errgroup.WithContext(ctx)
	working, withdraw := context.WithCancelCause(ctx)
	defer withdraw(nil)
	g.Go(func() (err error) {
		if ended, err = await(ctx); ended && err == nil {
			withdraw(comm.ErrWithdrawn)
			r.world.Discard(first, last)
		}
		return err
	})
	err = group.WaitWith(g, func() error { return group.UnlessWithdrawn(working, work(working)) })
	return ended, err
}

// rankPace is a message to the head's judge.
type rankPace struct {
	rank    int
	threads []plan.Pace
}

// awaitVerdict tells the head this rank's pace until the head says whether to plan again.
func (r *Rank) awaitVerdict(ctx context.Context, paceTag, verdictTag comm.Tag, began time.Time) (again bool, err error) {
	g, ctx := errgroup.WithContext(ctx)
	telling, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	heard := make(chan rankPace)
	hear := func(rank int, p []plan.Pace) error {
		select {
		case heard <- rankPace{rank, p}:
			return nil
		case <-telling.Done():
			return context.Cause(telling)
		}
	}
	g.Go(func() error { return group.UnlessWithdrawn(telling, r.sendPaces(telling, began, paceTag, hear)) })
	for m := 0; r.world.IsHead() && m < r.world.Size(); m++ {
		if m != r.job.Head {
			g.Go(func() error { return group.UnlessWithdrawn(telling, r.receivePaces(telling, paceTag, m, hear)) })
		}
	}
	g.Go(func() (err error) {
		verdict := []byte{0}
		if !r.world.IsHead() {
			_, err = r.world.Recv(ctx, r.job.Head, verdictTag, verdict)
		} else if r.judge(ctx, heard, began) {
			verdict[0] = 1
		}
		for m := 0; err == nil && r.world.IsHead() && m < r.world.Size(); m++ {
			if m != r.job.Head {
				err = r.world.Send(ctx, m, verdictTag, verdict)
			}
		}
		stop(comm.ErrWithdrawn)
		r.world.Discard(paceTag, paceTag)
		again = verdict[0] == 1
		return err
	})
	err = g.Wait()
	return again, err
}

// sendPaces reports this rank's pace until no row is left. On the head it calls hear.
func (r *Rank) sendPaces(ctx context.Context, began time.Time, tag comm.Tag, hear func(int, []plan.Pace) error) (err error) {
	for {
		p := r.round.currentPaces()
		ahead := max(0, min(int64(r.grids[r.round.stage].Ahead()), p[0].Left-1)) // rows end long after their calls
		p[0].Done, p[0].Left = p[0].Done+ahead, p[0].Left-ahead
		if r.world.IsHead() {
			err = hear(r.job.Head, p)
		} else {
			err = sendFixed(ctx, r.world.World, r.job.Head, tag, p)
		}
		if err != nil || !plan.HasRows(p) {
			return err
		}
		select {
		case <-time.After(max(paceEvery*time.Duration(r.world.Size()), time.Since(began)/50)):
		case <-r.round.news:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (r *Rank) receivePaces(ctx context.Context, tag comm.Tag, from int, hear func(int, []plan.Pace) error) (err error) {
	for {
		p := make([]plan.Pace, r.plan.Threads)
		if err = receiveInto(ctx, r.world.World, from, tag, p); err == nil {
			err = hear(from, p)
		}
		if err != nil || !plan.HasRows(p) {
			return err
		}
	}
}

// judge waits until all ranks are idle, or until a new plan is worth its cost, which it then reports.
func (r *Rank) judge(ctx context.Context, heard <-chan rankPace, began time.Time) (again bool) {
	p, stage := r.part.Image, r.round.stage
	j := plan.Judge{
		Plan: r.plan, Stage: stage, Of: p.Stages[stage], Head: r.job.Head, Ranks: r.world.Staying(), Remote: r.world.Remote(),
		Planning: r.planning, Least: r.probe.Gain, Measured: r.speeds,
	}
	height := float64(j.Of.Out.Height)
	j.Weights, j.RowBytes = r.weights, float64(j.Of.In.RowBytes())*float64(j.Of.In.Height)/height
	if stage == 0 {
		j.RemoteBytes, j.RowBytes = p.RemoteBytes, sentSize(r.image, r.inputBytes())/float64(r.image.Rows())
	}
	if planned := r.plan.Stages[stage]; planned.InTurn { // each tile has a halo
		j.RowBytes *= 1 + float64(tilesize.Halo(j.Of))/float64(planned.TileRows)
	}
	if stage == p.LastStage() {
		j.RowBytes = max(j.RowBytes, returnedSize(r.image)/float64(r.image.Rows()))
	}
	planned, before := r.plan.Stages[stage], OwnUsage()
	own := planned.RowsOf(r.job.Head, r.plan.Threads).Len()
	onlyByEstimate := j.Remote != nil && r.speeds.Weights == nil && r.measuredCost == 0 && own == j.Of.Out.Height
	for {
		select {
		case pace := <-heard:
			if onlyByEstimate && pace.rank == r.job.Head {
				used, done := OwnUsage().Minus(before), plan.Done(pace.threads)
				if r.isUnderestimated(used, done/height) {
					r.speeds.Alone = done / used.AgeSeconds
					return true
				}
			}
			if stage == 0 && !p.Direct {
				j.Decoder.Rows = float64(r.input.reader().Decoded()) / float64(p.PixelsRead()) * height
				j.Decoder.Spent = r.input.reader().Spent()
			}
			switch j.Hear(pace.rank, pace.threads, time.Since(began)) {
			case plan.Again:
				r.speeds = j.Measured
				return true
			case plan.Finish:
				return false
			}
		case <-ctx.Done():
			return false
		}
	}
}
