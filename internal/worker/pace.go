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
	Code   string // as in messages
	Reader bool
	Opens  bool // a reader opens a file
	First  bool // they are the first of their process, and so may load a model
}

// Call is one that has not ended.
type Call struct {
	Where string
	Took  time.Duration
}

// awake is a clock that stands still while this process is suspended.
var awake = sync.OnceValue(func() *atomic.Int64 {
	const step = 100 * time.Millisecond
	clock := new(atomic.Int64)
	go func() {
		for range time.Tick(step) {
			clock.Add(int64(step))
		}
	}()
	return clock
})

// paces has the calls of this process.
var paces struct {
	sync.Mutex
	done    []Pace
	running []*timing
}

type timing struct {
	pace  int
	where func() string
	began int64
}

// timed runs a call, and counts it in Paces.
func (p *process) timed(kind Kind, where func() string, call func() error) error {
	if p.called == nil {
		p.called = make(map[Kind]bool)
	}
	first := !p.called[kind]
	p.called[kind], kind.First = true, first
	paces.Lock()
	t := &timing{slices.IndexFunc(paces.done, func(o Pace) bool { return o.Kind == kind }), where, awake().Load()}
	if t.pace < 0 {
		t.pace, paces.done = len(paces.done), append(paces.done, Pace{Kind: kind})
	}
	paces.running = append(paces.running, t)
	paces.Unlock()

	err := call()

	paces.Lock()
	defer paces.Unlock()
	paces.running = slices.DeleteFunc(paces.running, func(o *timing) bool { return o == t })
	if pace, took := &paces.done[t.pace], time.Duration(awake().Load()-t.began); err == nil {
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
		all[t.pace].Running = append(all[t.pace].Running, Call{t.where(), time.Duration(awake().Load() - t.began)})
	}
	return all
}
