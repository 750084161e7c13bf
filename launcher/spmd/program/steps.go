package program

import (
	"maps"
	"sync"

	"halorun/launcher/control"
)

// steps has what ranks have saved. It lives in the launcher, so it outlasts all other hosts.
//
// A step is complete when all ranks have saved it in one epoch. The first record of a later epoch
// drops all incomplete steps. So a step never mixes two calls of the function, and no late record
// of an old epoch changes the step that some ranks have restored.
type steps struct {
	ranks int

	mu         sync.Mutex
	epoch      uint32
	complete   map[int32]record           // the newest complete step, by rank
	incomplete map[int64]map[int32]record // by step and rank
	latest     map[int32]int64            // the step that each rank has saved last in this epoch
}

// serve answers the records of one process until its link ends.
func (s *steps) serve(_ uint32, link *control.Link) {
	l := stepLink{link: link}
	for {
		r, err := l.recv()
		if err != nil || l.send(s.answer(r)) != nil {
			return
		}
	}
}

// answer returns the data that a rank asks for. For a save, it returns only the rank's highest step.
func (s *steps) answer(r record) record {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Epoch > s.epoch {
		s.epoch, s.incomplete, s.latest = r.Epoch, make(map[int64]map[int32]record), make(map[int32]int64)
	}
	switch {
	case r.Step == noStep && s.complete != nil:
		return s.complete[r.Rank]
	case r.Step == noStep, r.Epoch < s.epoch:
	case r.Step < s.latest[r.Rank]:
		r.Step = s.latest[r.Rank]
	default:
		s.keep(r)
	}
	return record{header: r.header}
}

func (s *steps) keep(r record) {
	if s.incomplete[r.Step] == nil {
		s.incomplete[r.Step] = make(map[int32]record)
	}
	parts := s.incomplete[r.Step]
	parts[r.Rank], s.latest[r.Rank] = r, r.Step
	if len(parts) == s.ranks {
		if r.Step >= s.complete[0].Step { // a new call of the function may save an early step again
			s.complete = parts
		}
		maps.DeleteFunc(s.incomplete, func(step int64, _ map[int32]record) bool { return step <= r.Step })
	}
}

// measure is launcher.Config.Measure. A newly saved step is progress, however briefly the lost rank ran.
func (s *steps) measure([]byte, [][]byte) (done float64, worked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return float64(s.complete[0].Step), true
}
