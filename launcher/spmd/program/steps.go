package program

import (
	"cmp"
	"math"
	"os"
	"slices"
	"sort"
	"sync"
	"time"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/readable"
	"halorun/internal/scratch"
	"halorun/internal/spill"
	"halorun/launcher/control"
)

// stepMemory is how many bytes of steps the launcher keeps in memory. The rest goes to a scratch file.
const stepMemory = 128 << 20

// steps has what ranks have saved. It lives in the launcher, so it outlasts all other hosts.
//
// A step is complete when all ranks have saved it in one epoch. The first record of a later epoch
// drops all incomplete steps. So a step never mixes two calls of the function, and no late record
// of an old epoch changes the step that some ranks have restored.
type steps struct {
	say   func(notice.Text)
	store spill.Allocator

	mu       sync.Mutex
	epoch    uint32
	complete []part   // the newest complete step, by rank; nil if there is none
	ahead    [][]part // by rank: its incomplete steps, in ascending order
	latest   []int64  // the step that each rank has saved last in this epoch

	aheadSince time.Time // of the first save after the latest complete step; zero if there is none
	warned     bool
}

// part is a record in the store.
type part struct {
	header
	pieces []spill.Region
}

func newSteps(ranks int, say func(notice.Text)) *steps {
	s := &steps{say: say, ahead: make([][]part, ranks), latest: make([]int64, ranks)}
	s.store.Limit = stepMemory
	s.store.Create = scratch.ForAllocator(scratch.In(os.Getenv(option.Variable("scratch-dir"))))
	return s
}

// serve answers the records of one process until its link ends. It returns only errors of the store.
func (s *steps) serve(link *control.Link) error {
	l := stepLink{link: link}
	for {
		r, err := l.recv()
		if err != nil {
			return nil
		}
		r, err = s.answer(r)
		if err != nil || l.send(r) != nil {
			return err
		}
	}
}

// answer returns the data that a rank asks for. For a save, it returns only the rank's highest step.
func (s *steps) answer(r record) (record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Epoch > s.epoch {
		s.warnIfAhead(fewSteps)
		s.dropUpTo(math.MaxInt64)
		s.epoch = r.Epoch
		clear(s.latest)
	}
	switch {
	case r.Step == noStep && s.complete != nil:
		return s.complete[r.Rank].read()
	case r.Step == noStep, r.Epoch < s.epoch:
	case r.Step < s.latest[r.Rank]:
		r.Step = s.latest[r.Rank]
	default:
		s.keep(r)
	}
	return record{header: r.header}, nil
}

// read returns a copy, since the store reuses its memory.
func (p part) read() (record, error) {
	r := record{header: p.header}
	var buffer []byte
	for _, region := range p.pieces {
		piece, err := region.All(&buffer)
		if err != nil {
			return r, err
		}
		r.pieces = append(r.pieces, slices.Clone(piece))
	}
	return r, nil
}

func (s *steps) keep(r record) {
	p := part{header: r.header}
	for _, piece := range r.pieces {
		p.pieces = append(p.pieces, s.hold(piece))
	}
	mine := s.ahead[r.Rank]
	at, _ := find(mine, r.Step)
	s.free(mine[at:]) // a rank may save its latest step again
	s.ahead[r.Rank], s.latest[r.Rank] = append(mine[:at], p), r.Step

	s.aheadSince = cmp.Or(s.aheadSince, time.Now())
	if s.lacking(r.Step) == nil {
		s.completeStep(r.Step)
	} else if !s.store.Fits(pieceBytes) {
		s.warnIfAhead(fewSteps)
	} else if time.Since(s.aheadSince) > aheadTime {
		s.warnIfAhead(manySteps)
	}
}

// hold stores a piece. Without a scratch file it stays in memory, which may well be enough.
func (s *steps) hold(piece []byte) spill.Region {
	region, err := s.store.Keep(piece)
	if err != nil {
		why, _ := notice.TextOf(err).Cut("; ")
		s.say(notice.Textf("%s, so further steps of spmd.Save stay in memory; name another folder with option scratch-dir", why))
		s.store.SetLimit(math.MaxInt64 / 2)
		return s.hold(piece)
	}
	return region
}

func find(parts []part, step int64) (at int, found bool) {
	return slices.BinarySearchFunc(parts, step, func(p part, step int64) int { return cmp.Compare(p.Step, step) })
}

// lacking returns the ranks that have not saved an incomplete step.
func (s *steps) lacking(step int64) (ranks []int) {
	for rank, parts := range s.ahead {
		if _, found := find(parts, step); !found {
			ranks = append(ranks, rank)
		}
	}
	return ranks
}

func (s *steps) completeStep(step int64) {
	if s.complete == nil || step >= s.complete[0].Step { // a new call of the function may save an early step again
		s.free(s.complete)
		s.complete = nil
		for _, parts := range s.ahead {
			at, _ := find(parts, step)
			s.complete = append(s.complete, parts[at])
			parts[at].pieces = nil
		}
	}
	s.dropUpTo(step)
}

func (s *steps) dropUpTo(step int64) {
	for rank, parts := range s.ahead {
		end := sort.Search(len(parts), func(i int) bool { return parts[i].Step > step })
		s.free(parts[:end])
		s.ahead[rank] = parts[end:]
	}
	s.aheadSince = time.Time{}
}

func (s *steps) free(parts []part) {
	for _, p := range parts {
		for _, region := range p.pieces {
			s.store.Free(region)
		}
	}
	clear(parts)
}

// In a right program, too, a rank may be ahead. So the warning needs fewSteps that are dropped or fill
// the memory, or manySteps that have waited for aheadTime.
const (
	fewSteps, manySteps = 3, 10
	aheadTime           = 10 * time.Second
)

// warnIfAhead warns once if a rank has at least so many incomplete steps.
func (s *steps) warnIfAhead(steps int) {
	rank := slices.IndexFunc(s.ahead, func(parts []part) bool { return len(parts) >= steps })
	if rank < 0 || s.warned {
		return
	}
	s.warned = true
	first := s.ahead[rank][0].Step
	s.say(notice.Textf("rank %d has saved %s that cannot be restored, since rank %d has not saved step %d; "+
		"call spmd.Save for the same steps on all ranks, with nil if a rank has no state",
		rank, readable.Count(len(s.ahead[rank]), "step"), s.lacking(first)[0], first))
}

// finish is called after all ranks have returned.
func (s *steps) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.complete == nil {
		s.warnIfAhead(1)
	}
	s.warnIfAhead(fewSteps)
}

// measure is launcher.Config.Measure. A newly saved step is progress, however briefly the lost rank ran.
func (s *steps) measure([]byte, [][]byte) (done float64, worked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.complete == nil {
		return 0, true
	}
	return float64(s.complete[0].Step), true
}
