package ranks

import (
	"context"
	"errors"

	"halorun/comm"
	"halorun/ranks/checkpoint"
)

// Epoch is a member's place among the processes that are alive at the same time.
type Epoch struct {
	Context context.Context // ends when a process is lost
	Latest  context.Context // ends then, or when a planned epoch follows
	Planned bool            // no process is lost, so the work of the epoch before goes on
	Key     []byte

	// Ranks members compute, of which the last Leaving only hand over their work. Head is the
	// member that has INPUT and OUTPUT. Shrink is how often the height of tiles is halved.
	Ranks, Leaving, Head, Shrink int
	Crowded                      []int // see Job

	// Join connects all members of the epoch in a new world.
	Join func(context.Context) (*comm.World, error)
	// Linked and Fence return when all members of a planned epoch have called them.
	Linked, Fence func(context.Context) error
	// Lose tells a world which rank is lost, if any, so that calls that wait for a rank end at once.
	Lose func(*comm.World)

	// These tell the launcher that this member
	Joined  func() error          // works in this epoch,
	Drained func()                // leaves and has no work any more,
	CutOff  func(error)           // works without a store or a mount,
	Stuck   func(*comm.RankError) // has lost its link to another one,
	Quit    func(error)           // must be replaced by a new process.
}

// Recovers reports whether a later epoch continues the work that has ended with err. It asks the launcher
// for that epoch if necessary.
func (e Epoch) Recovers(err error) bool {
	lost, broken := errors.AsType[*comm.RankError](err)
	switch {
	case err == nil:
		return false
	case e.Context.Err() != nil, e.Latest.Err() != nil && (broken || errors.Is(err, context.Canceled)):
	case broken:
		e.Stuck(lost)
	case errors.Is(err, checkpoint.ErrNotRestored):
		e.Quit(err)
	default:
		return false
	}
	return true
}

// EpochRunner takes a member's work on one image from epoch to epoch. A turn is the work in one epoch. The
// zero value has had no turn.
type EpochRunner struct {
	ctx   context.Context
	stop  context.CancelFunc
	world *comm.World
	gate  *Gate
	ended chan struct{}
}

// Enter connects to the members of an epoch, and starts work, which calls Rank.Run. If the epoch is
// planned, the turn before it runs until all members are connected and have finished their present tiles.
func (t *EpochRunner) Enter(e Epoch, job Job, work func(context.Context, *comm.World, Job)) error {
	if !e.Planned {
		t.End()
	}
	world, err := e.Join(e.Latest)
	if err != nil {
		return err
	}
	if e.Planned {
		err = e.Linked(e.Latest)
		if t.world != nil {
			t.gate.Close(t.ctx)
		}
		err = errors.Join(err, e.Fence(e.Latest))
	}
	if err == nil {
		t.End()
		err = e.Joined()
	}
	if err != nil {
		world.Abandon()
		return err
	}
	t.ctx, t.stop = context.WithCancel(e.Context)
	t.world, t.gate, t.ended = world, NewGate(), make(chan struct{})
	context.AfterFunc(t.ctx, func() { e.Lose(world) })
	world.OnBroken(e.Stuck)
	job.Head, job.Ranks, job.Leaving, job.Shrink, job.Drained, job.Gate = e.Head, e.Ranks, e.Leaving, e.Shrink, e.Drained, t.gate
	job.CutOff = e.CutOff
	job.Crowded = e.Crowded
	go func() {
		defer close(t.ended)
		defer t.stop() // nobody needs to wait at the gate any more
		work(t.ctx, world, job)
	}()
	return nil
}

// Stop stops the present turn and waits for its work. The connections stay: other ranks may still read
// what this rank has sent, and would report a broken connection as its failure.
func (t *EpochRunner) Stop() {
	if t.world != nil {
		t.stop()
		<-t.ended
	}
}

// End stops the present turn and closes its connections.
func (t *EpochRunner) End() {
	t.Stop()
	if t.world != nil {
		t.world.Abandon()
		t.world = nil
	}
}
