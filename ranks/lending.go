package ranks

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/rowset"
	"halorun/internal/worker/grid"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// A rank that has begun all its calls of user code borrows those of others, one at a time:
//
//	borrower ── idle ──► head ── borrow from L ──► borrower      lender ── batch, samples ──► borrower
//	                       └──── lend to B ──────► lender        lender ◄─ result ─────────── borrower
//
// The borrower records the result, and keeps it until the lender has used it. So the loss of either costs only the calls
// that it has begun.
//
// A rank whose link is its limit neither lends nor borrows: samples would load that link even more.

// lending is a rank's state as a lender and a borrower, for one plan of a stage.
type lending struct {
	world *group.Group
	meter *meter.Meter
	probe meter.Probe
	stage int
	run   *grid.Run
	round *round
	// The tags of messages to the head, from it, to a borrower and from it.
	idle, order, lent, returned comm.Tag
	// The head's messages to itself.
	ownIdle  chan idle
	ownOrder chan order
}

// idle is the message with which a rank tells the head that it has no call to make.
type idle struct {
	Former  int32 // the rank whose calls have all begun: at first the sender, and then its lender
	Borrows bool
}

// order is the head's message to a rank.
type order struct {
	Kind, Rank int32
}

// Kinds of orders.
const (
	lendTo = iota
	borrowFrom
	stopBorrowing // no further order follows
)

// loan is the message with which a lender announces a batch: the blocks for one call of user code.
// The batch's samples follow in the next message.
type loan struct {
	Batch    int64 // -1 if the lender has no more
	Released int64 // the first batch whose result the lender may still need
}

// lend starts this member's calls of a stage, its own ones and those that it borrows. calls has the
// number of calls that each rank has left.
func (r *Rank) lend(ctx context.Context, g *errgroup.Group, stage int, run *grid.Run, calls []int) {
	w := r.world
	l := &lending{
		world: w, meter: r.meter, probe: r.probe, stage: stage, run: run, round: r.round,
		idle: w.Tag(), order: w.Tag(), lent: w.Tag(), returned: w.Tag(),
		ownIdle: make(chan idle, 1), ownOrder: make(chan order, 2*w.Size()),
	}
	if r.plan.Stages[stage].KeepsCalls {
		clear(calls)
	}
	if w.IsHead() {
		l.match(ctx, g, plan.NewLenders(calls))
	}
	if w.Rank() < w.Staying() {
		lenders := make(chan int, 1)
		g.Go(func() error { return l.followOrders(ctx, g, lenders) })
		g.Go(func() error { return l.work(ctx, lenders) })
	}
}

// match finds a lender for each idle rank.
func (l *lending) match(ctx context.Context, g *errgroup.Group, lenders *plan.Lenders) {
	var mu sync.Mutex // keeps stopBorrowing after each lendTo
	answer := func(rank int, said idle) (more bool, err error) {
		mu.Lock()
		defer mu.Unlock()
		lender, ok := lenders.Next(int(said.Former))
		if !ok || !said.Borrows {
			return false, l.sendOrder(ctx, rank, order{Kind: stopBorrowing})
		}
		if err := l.sendOrder(ctx, lender, order{lendTo, int32(rank)}); err != nil {
			return false, err
		}
		return true, l.sendOrder(ctx, rank, order{borrowFrom, int32(lender)})
	}
	for rank := range l.world.Staying() {
		g.Go(func() error {
			for more := true; more; {
				said, err := l.receiveIdle(ctx, rank)
				if err == nil {
					more, err = answer(rank, said)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// followOrders follows the head's orders. It passes on the lenders for this rank.
func (l *lending) followOrders(ctx context.Context, g *errgroup.Group, lenders chan<- int) error {
	for {
		o, err := l.receiveOrder(ctx)
		switch {
		case err != nil:
			return err
		case o.Kind == lendTo:
			g.Go(func() error { return l.lendTo(ctx, int(o.Rank)) })
		case o.Kind == borrowFrom:
			lenders <- int(o.Rank)
		default:
			close(lenders)
			return nil
		}
	}
}

// work makes this rank's calls.
func (l *lending) work(ctx context.Context, lenders <-chan int) error {
	err := l.run.Work(ctx)
	for lender, more := l.world.Rank(), true; more && err == nil; {
		if err = l.sendIdle(ctx, lender); err != nil {
			break
		}
		select {
		case lender, more = <-lenders:
			if more {
				err = l.borrowFrom(ctx, lender)
			}
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	return err
}

// lendTo lends batches to a rank until none is left.
func (l *lending) lendTo(ctx context.Context, borrower int) error {
	announce := func(batch int) error {
		return sendFixed(ctx, l.world.World, borrower, l.lent, loan{int64(batch), int64(l.run.Released())})
	}
	for {
		batch, ok, err := l.run.Lend(ctx, l.isFed, func(batch int, samples []byte) error {
			if err := announce(batch); err != nil {
				return err
			}
			return l.world.Send(ctx, borrower, l.lent, samples)
		})
		if err == nil && !ok {
			return announce(-1)
		}
		var result []byte
		if err == nil {
			result, err = l.world.RecvBytes(ctx, borrower, l.returned, math.MaxInt)
		}
		if err != nil {
			return fmt.Errorf("lend blocks of stage %d: %w", l.stage, err)
		}
		if err := l.run.Put(batch, result); err != nil {
			return err
		}
	}
}

// isFed reports whether this rank has seldom waited for its link so far.
func (l *lending) isFed() bool {
	return l.world.BesideHead(l.world.Rank()) || !l.round.currentPaces()[0].IsStarved()
}

// borrowFrom computes batches of another rank until it has none left.
func (l *lending) borrowFrom(ctx context.Context, lender int) error {
	var kept []int
	for {
		next, err := receiveFixed[loan](ctx, l.world.World, lender, l.lent)
		if err != nil {
			return err
		}
		for ; len(kept) > 0 && kept[0] < int(next.Released); kept = kept[1:] {
			if err := l.run.Forget(rowset.One(kept[0])); err != nil {
				return err
			}
		}
		if next.Batch < 0 {
			return nil // the lender may still be lost, so the rest stays; grid.Grid.Rest takes it out of memory
		}
		kept = append(kept, int(next.Batch))
		if err := l.borrow(ctx, lender, int(next.Batch)); err != nil {
			return err
		}
	}
}

// borrow receives the samples of a batch, and returns its result to the lender.
func (l *lending) borrow(ctx context.Context, lender, batch int) error {
	samples, err := l.world.RecvBytes(ctx, lender, l.lent, math.MaxInt)
	if err != nil {
		return err
	}
	stop := l.meter.Time(meter.Compute)
	err = l.run.Compute(ctx, batch, samples)
	stop()
	if err != nil {
		return err
	}
	l.meter.Worked()
	l.probe.Step("compute", l.stage)
	return l.run.Give(ctx, batch, func(result []byte) error { return l.world.Send(ctx, lender, l.returned, result) })
}

func (l *lending) sendIdle(ctx context.Context, former int) error {
	said := idle{int32(former), l.isFed()}
	if l.world.IsHead() {
		l.ownIdle <- said
		return nil
	}
	return sendFixed(ctx, l.world.World, l.world.Head, l.idle, said)
}

func (l *lending) receiveIdle(ctx context.Context, rank int) (idle, error) {
	if rank == l.world.Head {
		return receiveOwn(ctx, l.ownIdle)
	}
	return receiveFixed[idle](ctx, l.world.World, rank, l.idle)
}

func (l *lending) sendOrder(ctx context.Context, rank int, o order) error {
	if rank == l.world.Head {
		l.ownOrder <- o
		return nil
	}
	return sendFixed(ctx, l.world.World, rank, l.order, o)
}

func (l *lending) receiveOrder(ctx context.Context) (order, error) {
	if l.world.IsHead() {
		return receiveOwn(ctx, l.ownOrder)
	}
	return receiveFixed[order](ctx, l.world.World, l.world.Head, l.order)
}

func receiveOwn[T any](ctx context.Context, from <-chan T) (v T, err error) {
	select {
	case v = <-from:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	return v, err
}

// sendFixed sends a value of a fixed size.
func sendFixed(ctx context.Context, w *comm.World, to int, tag comm.Tag, v any) error {
	b, _ := binary.Append(nil, binary.LittleEndian, v) // its size is fixed
	return w.Send(ctx, to, tag, b)
}

// receiveFixed receives what sendFixed sends.
func receiveFixed[T any](ctx context.Context, w *comm.World, from int, tag comm.Tag) (v T, err error) {
	err = receiveInto(ctx, w, from, tag, &v)
	return v, err
}

// receiveInto receives a value of a fixed size into v, which is a pointer or a slice.
func receiveInto(ctx context.Context, w *comm.World, from int, tag comm.Tag, v any) error {
	b := make([]byte, binary.Size(v))
	_, err := w.Recv(ctx, from, tag, b)
	if err == nil {
		_, _ = binary.Decode(b, binary.LittleEndian, v) // b has its size
	}
	return err
}
