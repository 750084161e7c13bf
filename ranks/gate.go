package ranks

import (
	"context"
	"sync"
	"time"
)

// Gate lets the work of an epoch end between two tiles. Every member closes its Gate. When all have
// done so, they end the context of Run, and continue in the next epoch without any loss. A nil Gate is
// always open.
type Gate struct {
	mu     sync.Mutex
	inside int // tiles that are being computed, and 1 until the plan is known
	closed bool
	empty  chan struct{} // closed when the gate is closed and nothing is inside
}

// NewGate returns the Gate for one call of Run.
func NewGate() *Gate { return &Gate{inside: 1, empty: make(chan struct{})} }

// gateTime is how long Close waits. A tile may wait for rows of a rank that has failed.
const gateTime = 10 * time.Second

// Close lets no thread begin another tile, and waits for the tiles that have begun. Meanwhile and
// afterwards, the rank sends other ranks the rows that they need.
func (g *Gate) Close(ctx context.Context) {
	g.mu.Lock()
	if !g.closed && g.inside == 0 {
		close(g.empty)
	}
	g.closed = true
	g.mu.Unlock()
	select {
	case <-g.empty:
	case <-ctx.Done():
	case <-time.After(gateTime):
	}
}

// enter begins a tile. At a closed gate it waits for the end of ctx.
func (g *Gate) enter(ctx context.Context) error {
	if g == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	g.mu.Lock()
	if !g.closed {
		g.inside++
		g.mu.Unlock()
		return nil
	}
	g.mu.Unlock()
	<-ctx.Done()
	return context.Cause(ctx)
}

func (g *Gate) leave() {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
	if g.closed && g.inside == 0 {
		close(g.empty)
	}
}
