package client

import (
	"slices"
	"sync"

	"halorun/comm"
	"halorun/launcher/control"
)

// surveys is what a rank needs to answer control.Survey.
type surveys struct {
	mu       sync.Mutex
	describe func(control.Survey) control.Activity
	inspect  func(*comm.World) control.Rest
	steps    int64 // of the previous answer
}

// Describe sets the function that says how far the rank is, and what it does. Without one, the
// rank advances as long as it sends or receives.
func (r *Rank) Describe(describe func(control.Survey) control.Activity) {
	r.surveys.mu.Lock()
	defer r.surveys.mu.Unlock()
	r.surveys.describe = describe
}

// Inspect sets the function that says why the rank has not advanced. With it, the launcher finds deadlocks.
func (r *Rank) Inspect(inspect func(*comm.World) control.Rest) {
	r.surveys.mu.Lock()
	defer r.surveys.mu.Unlock()
	r.surveys.inspect = inspect
}

func (r *Rank) answerSurvey(q control.Survey) {
	s, world := &r.surveys, r.world.Load()
	if !s.mu.TryLock() { // the previous answer still waits
		return
	}
	defer s.mu.Unlock()

	var a control.Activity
	if s.describe != nil {
		a = s.describe(q)
	} else if world != nil {
		a.Steps = world.Stats().Sent + world.Stats().Received
	}
	if world != nil && (a.Steps == s.steps || a.Load != nil) {
		a.Epoch, a.Peers = world.Epoch(), world.Peers()
		if s.inspect != nil {
			if rest := s.inspect(world); slices.Equal(a.Peers, world.Peers()) {
				a.Rest = rest
			}
		}
	}
	s.steps = a.Steps
	_ = r.conn.Send(&a) // a broken stream ends listen as well
}
