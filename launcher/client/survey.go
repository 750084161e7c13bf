package client

import (
	"sync"

	"halorun/launcher/control"
)

// surveys is what a rank needs to answer control.Survey.
type surveys struct {
	mu       sync.Mutex
	describe func() control.Activity
	steps    int64 // of the previous answer
}

// Describe sets the function that says how far the rank is, and what it does. Without one, the
// rank advances as long as it sends or receives.
func (r *Rank) Describe(describe func() control.Activity) {
	r.surveys.mu.Lock()
	defer r.surveys.mu.Unlock()
	r.surveys.describe = describe
}

func (r *Rank) answerSurvey() {
	s, world := &r.surveys, r.world.Load()
	if !s.mu.TryLock() { // the previous answer still waits
		return
	}
	defer s.mu.Unlock()

	var a control.Activity
	if s.describe != nil {
		a = s.describe()
	} else if world != nil {
		a.Steps = world.Stats().Sent + world.Stats().Received
	}
	if world != nil && a.Steps == s.steps {
		a.Epoch, a.Peers = world.Epoch(), world.Peers()
	}
	s.steps = a.Steps
	_ = r.conn.Send(&a) // a broken stream ends listen as well
}
