package checkpoint

import (
	"context"
	"errors"
	"sync"
	"time"

	"halorun/internal/storage/mirror"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/group"
)

// mirrored is the medium of a ledger with Options.Mirror. Ranks write the same local files, and a sync uploads what is
// new instead of waiting for the disk. The head lists the store, and each file is downloaded only by the member that
// reads it.
type mirrored struct {
	of     *Ledger
	mirror *mirror.Ledger
	life   context.Context // of the uploads
	end    context.CancelFunc

	mu      sync.Mutex
	pause   time.Duration // after the latest failure; 0 once the store has worked again
	retryAt time.Time
}

// After a failure, the store is left alone for a time that doubles. A host that is cut off would
// otherwise stall each plan, and in mode All each tile.
const firstStorePause, lastStorePause = 10 * time.Second, 5 * time.Minute

// mirrorTick is how often a rank looks whether a sync is due. Otherwise a rank that has no more tiles would never
// upload its last ones.
const mirrorTick = 200 * time.Millisecond

// newMirrored begins to upload the ledger, until close.
func newMirrored(l *Ledger) *mirrored {
	o := l.options
	m := &mirrored{of: l, mirror: mirror.NewLedger(o.Store.Remote, o.Mirror, o.Dir, l.name+".")}
	m.life, m.end = context.WithCancel(context.Background())
	l.pacer.forStore()
	if o.Mode != All {
		go m.tick()
	}
	return m
}

func (m *mirrored) tick() {
	tick := time.NewTicker(mirrorTick)
	defer tick.Stop()
	for {
		select {
		case <-m.life.Done():
			return
		case <-tick.C:
		}
		if m.of.writer.Load() != nil {
			m.of.Commit(m.of.latestOutput())
		}
	}
}

func (m *mirrored) close() { m.end() }

func (m *mirrored) sync() {
	if !m.isPaused() {
		m.check(m.mirror.Push(m.life))
	}
}

func (m *mirrored) syncItems([]ledger.PageFile) {} // sync uploads them

// check reports an error of the store. Recording goes on, and a later sync uploads what is missing.
func (m *mirrored) check(err error) {
	if m.life.Err() != nil || errors.Is(err, context.Canceled) { // the launcher may have stopped the job
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.pause = 0
		return
	}
	m.pause = min(max(2*m.pause, firstStorePause), lastStorePause)
	m.retryAt = time.Now().Add(m.pause)
	m.of.report(err)
}

func (m *mirrored) isPaused() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.of.stopped.Load() || time.Now().Before(m.retryAt)
}

func (m *mirrored) list(ctx context.Context) mirror.Listing {
	if m.isPaused() {
		return nil
	}
	all, err := m.mirror.List(ctx, m.of.options.Prefix)
	if ctx.Err() == nil {
		m.check(err)
	}
	return all
}

func (m *mirrored) fetch(ctx context.Context, wanted mirror.Listing) {
	err := m.mirror.Fetch(ctx, wanted)
	if ctx.Err() == nil {
		m.check(err)
	}
}

func (m *mirrored) handOver(_ context.Context, g *group.Group) error {
	if g.IsLeaving() {
		m.sync()
	}
	return nil
}
