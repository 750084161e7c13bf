package ranks

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"halorun/comm"

	"golang.org/x/sync/errgroup"
)

// Hosts differ in speed, and rows in cost. So a stage is computed in rounds:
//
//	ranks ── pace, now and then ──► head ── finish, or plan again ──► ranks
//
// If a rank is idle while another has much left, all withdraw their messages and prepare as for a new
// epoch. They keep their results, and the new plan shares the rest by their speeds.

// pace is a rank's progress in a stage.
type pace struct {
	Done, Left    int64         // rows: of all rounds, and of this one
	Busy, Starved time.Duration // in all rounds; of that, waiting for INPUT from the head
	Moving        time.Duration // of Busy; see meter.moving
}

// speed returns rows a second. A rank that has not finished a row yet is about to.
func (p pace) speed() float64 {
	return float64(max(1, p.Done)) / max(p.Busy, time.Microsecond).Seconds()
}

const (
	// A new plan stops all ranks and repeats some decoding. So it must save a tenth of a stage's time,
	// leastGain, and planCosts times as long as the last plan took.
	gainShare = 10
	planCosts = 3
	leastGain = 250 * time.Millisecond
	paceEvery = 25 * time.Millisecond // for each member, since the head hears all; later a fiftieth of the time so far
)

// gain returns how much sooner a stage ends if all ranks share what is left, and when it ends otherwise.
// A rank's last few rows cannot be shared, and an interrupted rank repeats the work of as many.
func gain(paces []pace, few int64) (sooner, end time.Duration) {
	var left, speed, longest float64
	for _, p := range paces {
		if p.Busy > 0 {
			left, speed = left+float64(p.Left+min(p.Left, few)), speed+p.speed()
			// Before its first rows of blocks are done, a rank seems much slower than it is.
			longest = max(longest, float64(p.Left-few)*p.Busy.Seconds()/float64(max(1, p.Done, few)))
		}
	}
	seconds := func(s float64) time.Duration { return time.Duration(min(s, 1e9) * float64(time.Second)) }
	return seconds(longest - left/speed), seconds(longest)
}

// ripe reports whether a new plan need not wait for ranks that have nearly finished. Interrupting them would
// cost more than their last rows.
func ripe(paces []pace, few int64) bool {
	idle, near := 0, 0
	for _, p := range paces {
		if p.Left == 0 {
			idle++
		} else if p.Left <= min(few, p.Done/4) {
			near++
		}
	}
	return 2*near < idle
}

// headBound reports whether the ranks wait for a head that has no time to spare. Their speeds then only
// tell whom it has served first, and a new plan adds to its work.
func headBound(paces []pace, head int) bool {
	var all pace
	for _, p := range paces {
		all.Done, all.Busy, all.Starved = all.Done+p.Done, all.Busy+p.Busy, all.Starved+p.Starved
	}
	fed := slices.ContainsFunc(slices.Delete(slices.Clone(paces), head, head+1), func(p pace) bool { return p.Starved < p.Busy/20 })
	return !fed && all.Starved > all.Busy/4 && (paces[head].Busy == 0 || paces[head].speed() < 1.5*all.speed())
}

// weights returns the shares of the ranks in the next plan. Those that had no rows count as average.
func weights(paces []pace) []float64 {
	all, sum, n := make([]float64, len(paces)), 0.0, 0.0
	for i, p := range paces {
		if p.Busy > 0 {
			all[i], sum, n = p.speed(), sum+p.speed(), n+1
		}
	}
	for i := range all {
		all[i] = cmp.Or(all[i], sum/n)
	}
	return all
}

// round counts a rank's progress while it follows one plan.
type round struct {
	mu sync.Mutex
	pace
	stage int
	moved time.Duration // meter.moving before the stage
	since time.Time
	idle  chan struct{} // closed when no row is left
}

// advance counts finished rows and the time until now.
func (c *round) advance(rows int, starved time.Duration) pace {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.Left > 0 {
		c.Done, c.Left, c.Busy, c.since = c.Done+int64(rows), c.Left-int64(rows), c.Busy+now.Sub(c.since), now
		c.Starved += starved
		if c.Left == 0 {
			close(c.idle)
		}
	}
	return c.pace
}

// balanced computes a stage. work does this rank's part of the present plan.
func (r *Rank) balanced(ctx context.Context, key []byte, stage int, work func(context.Context) error) error {
	began, moved := time.Now(), r.meter.moving()
	for r.round = new(round); r.plan.needs(stage); {
		plan, mine := r.plan.Stages[stage], r.round.pace
		mine.Left = int64(plan.rowsToCount(r.world.Rank(), r.plan.Lanes))
		r.round = &round{pace: mine, stage: stage, moved: moved, since: time.Now(), idle: make(chan struct{})}
		if !plan.Balanced || r.readsColumns() {
			return work(ctx)
		}
		if again, err := r.runRound(ctx, plan, began, work); err != nil || !again {
			return err
		}
		if err := r.prepare(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// runRound runs work, and reports whether the head has ended it for a new plan.
func (r *Rank) runRound(ctx context.Context, plan StagePlan, began time.Time, work func(context.Context) error) (again bool, err error) {
	// Ranks that end early have taken different numbers of tags.
	paceTag, verdictTag, lastTag := r.tag(), r.tag(), r.tags+roundTags
	g, ctx := errgroup.WithContext(ctx)
	working, withdraw := context.WithCancelCause(ctx)
	defer withdraw(nil)
	if r.world.Size()*r.plan.Lanes <= mostCrowd {
		go lengthenTimeSlices(working, r.plan.Lanes)
	}
	g.Go(func() (err error) {
		if again, err = r.awaitVerdict(ctx, paceTag, verdictTag, plan, began); again {
			withdraw(comm.ErrWithdrawn)
			r.world.Discard(verdictTag+1, lastTag)
		}
		return err
	})
	err = waitWith(g, func() error { return unlessWithdrawn(working, work(working)) })
	r.tags = lastTag
	r.meter.add(halo, time.Duration(r.plan.Lanes)*time.Since(r.round.since))
	return again, err
}

// roundTags is more than the tags of a round: one for each member, and a few for each lane.
const roundTags = 1 << 17

// unlessWithdrawn returns err unless it only says that ctx was withdrawn.
func unlessWithdrawn(ctx context.Context, err error) error {
	if context.Cause(ctx) == comm.ErrWithdrawn && (errors.Is(err, comm.ErrWithdrawn) || errors.Is(err, context.Canceled)) {
		return nil
	}
	return err
}

// rankPace is a message to the head's judge.
type rankPace struct {
	rank int
	pace
}

// awaitVerdict tells the head this rank's pace until the head says whether to plan again.
func (r *Rank) awaitVerdict(ctx context.Context, paceTag, verdictTag comm.Tag, plan StagePlan, began time.Time) (again bool, err error) {
	g, ctx := errgroup.WithContext(ctx)
	telling, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	heard := make(chan rankPace)
	hear := func(rank int, p pace) error {
		select {
		case heard <- rankPace{rank, p}:
			return nil
		case <-telling.Done():
			return context.Cause(telling)
		}
	}
	g.Go(func() error { return unlessWithdrawn(telling, r.tellPace(telling, paceTag, hear)) })
	for m := 0; r.isHead() && m < r.world.Size(); m++ {
		if m != r.job.Head {
			g.Go(func() error { return unlessWithdrawn(telling, r.hearPace(telling, paceTag, m, hear)) })
		}
	}
	g.Go(func() (err error) {
		verdict := []byte{0}
		if !r.isHead() {
			_, err = r.world.Recv(ctx, r.job.Head, verdictTag, verdict)
		} else if r.judge(ctx, heard, plan, began) {
			verdict[0] = 1
		}
		for m := 0; err == nil && r.isHead() && m < r.world.Size(); m++ {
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

// tellPace reports this rank's pace until no row is left. On the head it calls hear.
func (r *Rank) tellPace(ctx context.Context, tag comm.Tag, hear func(int, pace) error) (err error) {
	for {
		p := r.round.advance(0, 0)
		p.Moving = r.meter.moving() - r.round.moved
		if r.isHead() {
			err = hear(r.job.Head, p)
		} else {
			b, _ := binary.Append(nil, binary.LittleEndian, p) // its size is fixed
			err = r.world.Send(ctx, r.job.Head, tag, b)
		}
		if err != nil || p.Left == 0 {
			return err
		}
		select {
		case <-time.After(max(paceEvery*time.Duration(r.world.Size()), p.Busy/50)):
		case <-r.round.idle:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (r *Rank) hearPace(ctx context.Context, tag comm.Tag, from int, hear func(int, pace) error) (err error) {
	p := pace{Left: 1}
	for b := make([]byte, binary.Size(p)); err == nil && p.Left > 0; {
		if _, err = r.world.Recv(ctx, from, tag, b); err == nil {
			_, _ = binary.Decode(b, binary.LittleEndian, &p) // b has its size
			err = hear(from, p)
		}
	}
	return err
}

// mostRepeated is the share of a distant INPUT that new plans may read again, unless they halve a stage's time.
const mostRepeated = 0.1

// repeats returns about which share of a distant INPUT ranks would read again after a new plan: the rows of
// blocks that they are in, and what they have requested ahead.
func (r *Rank) repeats(paces []pace, few int64) (share float64) {
	const ahead = 2 << 20 // bytes of a lane
	if r.picture.Distant == 0 || r.round.stage > 0 {
		return 0
	}
	for _, p := range paces {
		if p.Left > 0 {
			share += float64(few)/float64(r.picture.stages[0].Out.Height) + float64(r.plan.Lanes*ahead)/float64(r.picture.Distant)
		}
	}
	return share
}

// judge waits until all ranks are idle, or until a new plan is worth its cost, which it then reports.
func (r *Rank) judge(ctx context.Context, heard <-chan rankPace, plan StagePlan, began time.Time) bool {
	paces, known := make([]pace, r.world.Size()), make(map[int]bool)
	least := cmp.Or(r.probe.Gain, max(leastGain, planCosts*r.planning))
	few := int64(r.plan.Lanes * max(plan.TileRows, plan.BlockRows*3/2)) // a lane would decode these again
	// A new plan waits until a rank has finished its rows, so that each round makes progress.
	var finished time.Time
	for busy := len(paces); busy > 0; {
		select {
		case p := <-heard:
			paces[p.rank], known[p.rank] = p.pace, true
			if p.Left == 0 {
				busy--
				if finished.IsZero() && len(union(plan.lanesOf(p.rank, r.plan.Lanes)...)) > 0 {
					finished = time.Now()
				}
			}
		case <-ctx.Done():
			return false
		}
		if finished.IsZero() || busy == 0 || len(known) < len(paces) || time.Since(began) < least {
			continue
		}
		if g := r.picture.stages[r.round.stage].Grid(); g != nil {
			if worthStealing(paces, int64(g.Height), time.Since(finished), least) {
				return true
			}
			continue
		}
		sooner, end := gain(paces, few)
		share, repeated := time.Duration(gainShare), r.repeated+r.repeats(paces, few)
		if repeated > mostRepeated {
			share = 2
		}
		if sooner > max(least, (time.Since(began)+end)/share) && ripe(paces, few) && !headBound(paces, r.job.Head) || r.probe.Gain < 0 {
			r.weights, r.repeated = weights(paces), repeated
			return true
		}
	}
	return false
}
