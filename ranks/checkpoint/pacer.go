package checkpoint

import (
	"time"

	"halorun/internal/sleep"
)

const (
	// syncEvery is the shortest interval between syncs in mode Auto. After each sync, the
	// disk is also left alone for syncPause times as long as the sync took.
	syncEvery = 5 * time.Second
	syncPause = 40
	// An upload delays no other write, and everything since the last one is lost with the machine.
	uploadEvery = 3 * time.Second
	uploadPause = 4
)

// Pacer runs syncs at intervals in the background.
type Pacer struct {
	auto   bool
	least  time.Duration // in mode Auto: the shortest pause
	factor time.Duration // and the pause for each unit of time of a sync

	mu    sleep.Mutex
	last  time.Time
	pause time.Duration // until the next sync
}

// NewPacer returns a Pacer for a mode of Options. every is the interval for mode Every.
func NewPacer(mode string, every time.Duration) *Pacer {
	p := &Pacer{auto: mode == Auto, least: syncEvery, factor: syncPause, last: time.Now(), pause: syncEvery}
	if mode == Every {
		p.pause = every
	}
	return p
}

// forStore adapts a new Pacer to syncs that are uploads.
func (p *Pacer) forStore() {
	if p.auto {
		p.least, p.factor, p.pause = uploadEvery, uploadPause, uploadEvery
	}
}

// Go starts sync in the background, unless it is too early or the previous call is still running.
func (p *Pacer) Go(sync func()) {
	if !p.mu.TryLock() {
		return
	}
	if time.Since(p.last) < p.pause {
		p.mu.Unlock()
		return
	}
	go func() {
		defer p.mu.Unlock()
		began := time.Now()
		sync()
		p.last = time.Now()
		if p.auto {
			p.pause = max(p.least, p.factor*p.last.Sub(began))
		}
	}()
}

// Hold waits for a running call and prevents new ones until release is called.
func (p *Pacer) Hold() (release func()) {
	p.mu.Lock()
	return p.mu.Unlock
}
