package transport

import (
	"context"
	"slices"
	"sync"
)

const (
	// seeds is to how many hosts the launcher sends the program before any host waits for a source.
	seeds = 4
	// maxFailures is how many more fetches may fail than succeed. Then the launcher supplies all hosts.
	maxFailures = 3
	// maxSources is how many sources a host tries before the launcher supplies it.
	maxSources = 2
)

// jobFiles is the content of a transfer of the job's files. That of a program is its machine.
const jobFiles = "files"

// sources decides where the hosts of a job get the program from, or its files. Each host that has
// them serves one other at a time, so that their number doubles in the time of one copy.
type sources struct {
	mu       sync.Mutex
	changed  *sync.Cond
	seeds    int                  // that remain
	free     map[string][]*Holder // by content
	running  map[string]int       // transfers, by content; each may add a source
	failures int                  // of fetches, less their successes
}

func newSources(seeds int) *sources {
	s := &sources{seeds: seeds, free: make(map[string][]*Holder), running: make(map[string]int)}
	s.changed = sync.NewCond(&s.mu)
	return s
}

// add adds a source. If it has needed a transfer, that must end afterwards.
func (s *sources) add(content string, h *Holder) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free[content] = append(slices.DeleteFunc(s.free[content], (*Holder).isLost), h)
	s.changed.Broadcast()
}

// transfer supplies one host. The caller calls next for each attempt, and then end.
type transfer struct {
	*sources
	content string
	tries   int     // how many more sources it may try
	runs    bool    // an attempt is under way
	from    *Holder // of that attempt; nil for the launcher
	port    *port   // of from
}

func (s *sources) newTransfer(content string, canFetch bool) *transfer {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &transfer{sources: s, content: content}
	if canFetch && s.seeds <= 0 {
		t.tries = maxSources
	}
	s.seeds--
	return t
}

// next gives up the previous attempt, and returns where the host can fetch, or nil for the launcher.
func (t *transfer) next(ctx context.Context, s *Setup) (*port, error) {
	for {
		t.end(false)
		if err := t.choose(ctx); err != nil || t.from == nil {
			return nil, err
		}
		t.port = t.from.listen(ctx, s, t.content)
		if t.port != nil {
			return t.port, nil
		}
	}
}

// choose begins an attempt. It waits only for other transfers, which end if they do not advance.
func (t *transfer) choose(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.changed.Broadcast()
	})()
	t.mu.Lock()
	defer t.mu.Unlock()

	for ; t.tries > 0 && t.failures < maxFailures; t.changed.Wait() {
		t.free[t.content] = slices.DeleteFunc(t.free[t.content], (*Holder).isLost)
		if free := t.free[t.content]; len(free) > 0 {
			t.from, t.free[t.content] = free[0], free[1:]
			t.tries--
			break
		}
		if t.running[t.content] == 0 {
			break
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	t.runs = true
	t.running[t.content]++
	return nil
}

// end ends the attempt, if there is one. A host's first failure is blamed on its source, which is not
// used again. After another one, the host itself is more likely at fault.
func (t *transfer) end(succeeded bool) {
	if t == nil || !t.runs {
		return
	}
	if t.port != nil {
		t.port.close()
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.from != nil && succeeded:
		t.failures--
		fallthrough
	case t.from != nil && t.tries == 0:
		t.free[t.content] = append(t.free[t.content], t.from)
	case !succeeded: // also for the launcher, since other hosts have waited in vain
		t.failures++
	}
	t.running[t.content]--
	t.runs, t.from, t.port = false, nil, nil
	t.changed.Broadcast()
}
