package agent

import (
	"syscall"
	"time"

	"halorun/launcher/control"
)

// readyTime is how long a rank may take to prepare for being stopped.
const readyTime = 200 * time.Millisecond

// pause is the state of a suspension.
type pause struct {
	ready map[uint32]bool // members that are ready to be stopped
	all   chan struct{}   // closed when all members are ready
}

// suspend stops the ranks as soon as they are ready.
func (a *agent) suspend() {
	a.patience.Store(0) // a stopped launcher sends nothing
	a.limit.Store(0)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pausing != nil {
		return
	}
	p := &pause{ready: make(map[uint32]bool), all: make(chan struct{})}
	a.pausing = p
	for _, c := range a.children {
		c.out.Post(&control.Suspend{})
	}
	if len(a.children) == 0 {
		close(p.all)
	}
	go func() {
		select {
		case <-p.all:
		case <-time.After(readyTime):
		}
		a.mu.Lock()
		if a.pausing == p {
			for _, c := range a.children {
				c.SignalGroup(syscall.SIGSTOP)
			}
		}
		a.mu.Unlock()
		a.send(&control.Suspended{})
	}()
}

// readyToPause notes that a rank is ready to be stopped.
func (a *agent) readyToPause(c *child) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.pausing
	if p == nil || p.ready[c.member] {
		return
	}
	p.ready[c.member] = true
	if len(p.ready) == len(a.children) {
		close(p.all)
	}
}

// resume continues the ranks.
func (a *agent) resume() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pausing = nil
	for _, c := range a.children {
		c.SignalGroup(syscall.SIGCONT)
		c.out.Post(&control.Resume{})
	}
}
