package folder

import (
	"context"
	"sync"

	"halorun/comm"
)

// Epoch is a member's place among the processes that are alive at the same time.
type Epoch struct {
	Context context.Context // ends when a process is lost
	Latest  context.Context // ends then, or when a planned epoch follows
	Number  uint32
	Member  uint32 // of this process, in all epochs
	Rank    int
	Host    string // of this member, as users know it
	Size    int    // includes a head that does not compute
	Ranks   int    // how many compute
	Leaving int    // as in ranks.Job
	Head    int    // on the Dispatcher's host
	Shrink  int    // as in ranks.Job
	Key     []byte

	// Join connects all members of the epoch in a world for one large picture.
	Join func(ctx context.Context) (*comm.World, error)
	// Stuck tells the launcher that this member cannot continue without another one.
	Stuck func(*comm.RankError)
	// Drained tells the launcher that this member, which leaves, has no work any more.
	Drained func()
}

func (e Epoch) isLeaving() bool { return e.Ranks-e.Leaving <= e.Rank && e.Rank < e.Ranks }

// epochs holds a member's latest epoch.
type epochs struct {
	mu     sync.Mutex
	latest *Epoch
}

func (e *epochs) get() Epoch {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.latest == nil {
		return Epoch{}
	}
	return *e.latest
}

func (m *Member) rank() int { return m.epochs.get().Rank }

// Enter makes the member part of an epoch. It must be called before Run, and again for each later
// epoch.
func (m *Member) Enter(ctx context.Context, link Link, e Epoch) error {
	m.epochs.mu.Lock()
	m.epochs.latest = &e
	m.epochs.mu.Unlock()
	return send(ctx, link, &report{Kind: tellEpoch, Epoch: &place{e.Number, e.Size, e.Ranks, e.Rank, e.Host, e.isLeaving()}})
}
