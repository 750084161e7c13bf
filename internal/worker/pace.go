package worker

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Pace says how long the calls of one kind take in a process.
type Pace struct {
	Kind
	Done         int
	Sum, Longest time.Duration // of those that are done
	Running      []Call
}

// Kind is what alike calls have in common.
type Kind struct {
	Code   string // the name that messages give the code
	Reader bool
	Opens  bool // a reader opens a file
	First  bool // they are the first of their process, and so may load a model
}

// Call is one that has not ended.
type Call struct {
	Where string
	Took  time.Duration
}

// paces has the calls of this process.
var paces struct {
	sync.Mutex
	done    []Pace
	running []*timing
	trials  atomic.Int32  // trial calls that run
	awake   time.Duration // a clock that stands still while this process is suspended
	ticker  *time.Timer   // nil unless the clock runs
}

const paceStep = 100 * time.Millisecond

// tick advances the clock, and stops it if no call runs.
func tick() {
	paces.Lock()
	defer paces.Unlock()
	paces.awake += paceStep
	paces.ticker = nil
	if len(paces.running) > 0 {
		paces.ticker = time.AfterFunc(paceStep, tick)
	}
}

type timing struct {
	pace  int
	where func() string
	began time.Duration
}

// timed runs a call, and counts it in Paces.
func (p *process) timed(kind Kind, where func() string, call func() error) error {
	if p.called == nil {
		p.called = make(map[Kind]bool)
	}
	first := !p.called[kind]
	p.called[kind], kind.First = true, first
	paces.Lock()
	t := &timing{slices.IndexFunc(paces.done, func(o Pace) bool { return o.Kind == kind }), where, paces.awake}
	if t.pace < 0 {
		t.pace, paces.done = len(paces.done), append(paces.done, Pace{Kind: kind})
	}
	paces.running = append(paces.running, t)
	if paces.ticker == nil {
		paces.ticker = time.AfterFunc(paceStep, tick)
	}
	paces.Unlock()

	err := call()

	paces.Lock()
	defer paces.Unlock()
	paces.running = slices.DeleteFunc(paces.running, func(o *timing) bool { return o == t })
	if pace, took := &paces.done[t.pace], paces.awake-t.began; err == nil {
		pace.Done, pace.Sum, pace.Longest = pace.Done+1, pace.Sum+took, max(pace.Longest, took)
	}
	return err
}

// Paces describes the calls of this process so far. Loading a file and trial calls do not count.
func Paces() []Pace {
	paces.Lock()
	defer paces.Unlock()
	all := slices.Clone(paces.done)
	for _, t := range paces.running {
		all[t.pace].Running = append(all[t.pace].Running, Call{t.where(), paces.awake - t.began})
	}
	return all
}

// InTrial reports whether a trial call of this process runs.
func InTrial() bool { return paces.trials.Load() > 0 }
