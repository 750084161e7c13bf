package member

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"halorun/comm"
	"halorun/launcher"
	"halorun/ranks"
)

// turn is a rank's work on one picture in one epoch.
type turn struct {
	world *comm.World
	gate  *ranks.Gate
	stop  context.CancelFunc
	ended chan struct{}
}

// runOne does the work of a rank on one picture, epoch after epoch. It returns launcher.ErrReleased if
// all ranks have finished.
func runOne(self *launcher.Rank, inject *injector, r *program) error {
	failed, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	var running *turn
	defer func() { running.wait() }()
	for epoch := self.Membership; ; {
		if !epoch.Planned {
			running.end()
		}
		inject.enter(epoch)
		if world, err := changeOver(self, epoch, r.spec, running); err == nil {
			running = r.begin(self, epoch, world, fail)
		} else if err := r.conclude(self, epoch, err); err != nil {
			return err
		}
		select {
		case <-epoch.Latest().Done():
		case <-failed.Done():
			return context.Cause(failed)
		}
		var err error
		if epoch, err = epoch.Next(self); err != nil {
			return err
		}
	}
}

// changeOver connects to the other ranks of an epoch. If the epoch is planned, the turn before it runs
// until all ranks are connected and have finished their present tiles. before may be nil.
func changeOver(self *launcher.Rank, epoch *launcher.Membership, spec Spec, before *turn) (*comm.World, error) {
	config, err := spec.Network.config(self, epoch)
	if err != nil {
		return nil, err
	}
	ctx := epoch.Context()
	world, err := comm.Join(ctx, config)
	if err != nil {
		return nil, joinFailed{err}
	}
	if epoch.Planned {
		err = epoch.Linked(ctx)
		if before != nil {
			before.gate.Close(ctx)
		}
		if err = errors.Join(err, epoch.Fence(ctx)); err != nil {
			world.Abandon()
			return nil, err
		}
		before.end()
	}
	self.OnPause(world.Suspend)
	return world, epoch.Joined()
}

// begin starts a turn. fail gets an error with which this process must end.
func (p *program) begin(self *launcher.Rank, epoch *launcher.Membership, world *comm.World, fail func(error)) *turn {
	ctx, stop := context.WithCancel(epoch.Context())
	t := &turn{world: world, gate: ranks.NewGate(), stop: stop, ended: make(chan struct{})}
	// If a rank is lost, calls that wait for any rank end at once.
	context.AfterFunc(ctx, func() {
		if gone, ok := errors.AsType[*launcher.Gone](context.Cause(ctx)); ok {
			world.Lose(max(gone.Rank, 0), gone)
		}
	})
	job := p.spec.Job
	job.Head, job.Ranks, job.Leaving, job.Shrink, job.Gate = epoch.Head, epoch.Ranks, epoch.Leaving, epoch.Shrink, t.gate
	job.Drained = func() { tellDrained(self, p) }
	if self.Files == 0 {
		job = job.Elsewhere()
	}
	go func() {
		defer close(t.ended)
		err := p.one.Run(ctx, world, epoch.Key, job)
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if err := p.conclude(self, epoch, err); err != nil {
			fail(err)
		}
	}()
	return t
}

// end ends a turn, which may be nil or have ended. The connections last until then: other ranks may
// still read what this rank has sent, and would report a broken connection as its failure.
func (t *turn) end() {
	if t != nil {
		t.wait()
		t.world.Abandon()
	}
}

// wait stops the work of a turn, which may be nil, and waits until it has reported its result.
func (t *turn) wait() {
	if t != nil {
		t.stop()
		<-t.ended
	}
}

// errReported ends a process after it has told the launcher of its failure.
var errReported = errors.New("the launcher knows of the failure")

// conclude tells the launcher how the work in an epoch has ended. After an error, this process must end.
func (p *program) conclude(self *launcher.Rank, epoch *launcher.Membership, err error) error {
	result, _ := json.Marshal(p.result())
	over := epoch.Context().Err() != nil || epoch.Latest().Err() != nil && isConsequence(err)
	var lost *comm.RankError
	switch {
	case err == nil:
		err = epoch.Done(result)
	case over && self.Context().Err() == nil:
		return nil // the launcher already knows
	case errors.As(err, &lost):
		status := launcher.StatusRanks
		if lost.Op == comm.JoinWith {
			status = launcher.StatusStart
		}
		err = epoch.Stuck(lost.Rank, errors.Is(lost, comm.ErrLost), status, lost.Error())
	case errors.Is(err, ranks.ErrNotRestored):
		return err // a new process will replace this one
	default:
		return cmp.Or(epoch.Fail(status(err), Cause(err).Error(), result, isConsequence(err)), errReported)
	}
	if epoch.Context().Err() != nil {
		return nil
	}
	return err
}
