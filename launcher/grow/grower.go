package grow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"halorun/hostfiles"
	"halorun/internal/readable"
	"halorun/launcher/roster"
)

const (
	checkEvery = 500 * time.Millisecond
	listEvery  = time.Minute      // between calls while nothing changes
	maxPause   = 15 * time.Second // between attempts
	returnTime = 20 * time.Second // for a lost host to answer again
)

// Fleet is the part of launcher.Fleet that growing needs.
type Fleet interface {
	Add(context.Context, ...hostfiles.Host) error
	Remove(context.Context, ...hostfiles.Host) error
	Hosts() []roster.HostStatus
	IsHead(context.Context, hostfiles.Host) bool
}

// Config says how a job or a server grows. All fields are required.
type Config struct {
	Limits
	Script Script
	Notes  string // folder
	Fleet  Fleet
	Pixels func() (done, waiting float64)
	Log    *slog.Logger

	// Inherited reports whether the machines now work for another head. It may be nil. Watch makes
	// it again from Succession.
	Inherited  func() (bool, error)
	Succession []string
}

// Start grows and shrinks the fleet until stop is called, which gives all machines back.
func Start(c Config) (stop func(), err error) {
	a, err := openAccount(c.Notes, c.Script)
	if err != nil {
		return nil, fmt.Errorf("keep a note of requested machines: %w; set XDG_STATE_HOME to a writable folder", err)
	}
	a.inherited, a.succession = c.Inherited, c.Succession
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		defer a.close()
		if err := a.acquire(ctx, c.Log); err != nil {
			if !errors.Is(err, context.Canceled) {
				c.Log.Error("no machines can be requested: " + err.Error())
			}
			return
		}
		boot := a.loadBoot()
		g := &grower{Config: c, request: a.request, policy: policy{Limits: c.Limits, boot: boot}}
		g.run(ctx)
		if g.policy.boot != boot {
			a.saveBoot(g.policy.boot)
		}
		if g.asked > 0 && a.checkOwner() == nil {
			c.Log.Info("giving back " + readable.Count(g.asked, "machine"))
		}
		if err := a.release(); err != nil {
			c.Log.Error(err.Error())
		}
	})
	return func() { cancel(); running.Wait() }, nil
}

// phase is the progress of a machine. It never goes back from draining.
type phase int

const (
	working phase = iota
	joining
	draining
	drained // the provider may delete it
)

// machine is a host that the provider has printed.
type machine struct {
	hostfiles.Host
	phase     phase
	listed    bool      // in the latest answer
	ordered   bool      // the Fleet has not answered yet
	late      bool      // growing no longer waits for it
	requested time.Time // zero if unknown, and after it has joined
	deadline  time.Time // for joining
	retry     backoff
}

// backoff spaces attempts. The zero value is due.
type backoff struct {
	next  time.Time
	pause time.Duration
}

func (b *backoff) due() bool { return !time.Now().Before(b.next) }

func (b *backoff) delay() {
	b.pause = min(max(time.Second, b.pause*3/2), maxPause)
	b.next = time.Now().Add(b.pause)
}

// grower makes the machines follow the policy. Only the goroutine of run uses its fields.
type grower struct {
	Config
	request provider
	policy  policy

	machines []*machine
	arrivals arrivals
	warned   map[string]bool

	asked     int // machines requested in the latest call of the provider
	granted   int // machines requested in the latest call that has succeeded
	delivered int // usable hosts that this successful call has printed
	answered  time.Time
	calling   bool
	failure   string // of the latest call
	retry     backoff

	tasks   sync.WaitGroup
	results chan func()
}

func (g *grower) run(ctx context.Context) {
	g.results, g.warned = make(chan func()), make(map[string]bool)
	defer g.tasks.Wait()
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			g.warnUndelivered()
			return
		case apply := <-g.results:
			apply()
		case <-tick.C:
			g.check()
		}
		g.dropSurplus()
		for _, m := range g.machines {
			g.order(ctx, m)
		}
		g.call(ctx)
	}
}

// background runs a slow task, and then lets run call the function that the task returns.
func (g *grower) background(ctx context.Context, task func() func()) {
	g.tasks.Go(func() {
		apply := task()
		if ctx.Err() == nil {
			select {
			case g.results <- apply:
			case <-ctx.Done():
			}
		}
	})
}

func (g *grower) count(p phase) (n int) {
	for _, m := range g.machines {
		if m.phase == p {
			n++
		}
	}
	return n
}

func stateOf(h hostfiles.Host, all []roster.HostStatus) roster.HostState {
	if i := slices.IndexFunc(all, func(s roster.HostStatus) bool { return roster.SameHost(s.Host, h) }); i >= 0 {
		return all[i].State
	}
	return ""
}

// check notices which machines are gone, and asks the policy.
func (g *grower) check() {
	hosts, c := g.Fleet.Hosts(), check{at: time.Now()}
	if len(hosts) == 0 {
		return // a job that cannot start needs no machines
	}
	for _, m := range g.machines {
		switch state := stateOf(m.Host, hosts); {
		case m.phase == working && (state == roster.StateLost || state == roster.StateIdle):
			m.phase, m.deadline = joining, c.at.Add(returnTime)
		case m.phase == joining && !m.ordered && c.at.After(m.deadline):
			g.Log.Warn("host " + m.Name + " has not joined in time; giving it back")
			fallthrough
		case m.phase == working && state == roster.StateLeft:
			m.phase, m.retry, g.arrivals.booting = draining, backoff{}, time.Time{}
			g.policy.lose()
		}
	}
	for _, s := range hosts {
		if s.State == roster.StateWorking {
			c.hosts, c.ranks = c.hosts+1, c.ranks+len(s.Ranks)
		}
	}
	c.done, c.waiting = g.Pixels()
	g.followArrivals(c.at)
	c.machines, c.late = g.count(working), g.arrivals.late
	before := g.policy.ceiling
	g.policy.decide(c)
	if g.policy.ceiling > before {
		g.Log.Info(fmt.Sprintf("growing stops at %s: the last step brought less than half of its share; the head's disk or network may be the limit",
			readable.Count(g.policy.ceiling, "machine")))
	}
}

// dropSurplus drains the machines beyond the wanted number, and keeps those that have worked
// longest. It forgets drained machines that the provider no longer lists.
func (g *grower) dropSurplus() {
	g.machines = slices.DeleteFunc(g.machines, func(m *machine) bool { return m.phase == drained && !m.listed })
	slices.SortStableFunc(g.machines, func(a, b *machine) int { return int(a.phase - b.phase) })
	for _, m := range g.machines[min(g.policy.wanted, len(g.machines)):] {
		if m.phase < draining {
			m.phase, m.retry = draining, backoff{}
		}
	}
}

// order asks the Fleet for the change that a machine waits for. The job's events report failures.
func (g *grower) order(ctx context.Context, m *machine) {
	from := m.phase
	if m.ordered || !m.retry.due() || from == working || from == drained {
		return
	}
	change, needless, to := g.Fleet.Add, roster.ErrWorking, working
	if from == draining {
		change, needless, to = g.Fleet.Remove, roster.ErrNoPart, drained
	}
	m.ordered = true
	g.background(ctx, func() func() {
		err := change(ctx, m.Host)
		return func() {
			m.ordered = false
			switch {
			case m.phase != from:
			case err == nil, errors.Is(err, needless), errors.Is(err, roster.ErrHead):
				m.phase, m.retry = to, (backoff{})
				if to == working {
					g.arrived(m)
				}
			default:
				m.retry.delay()
			}
		}
	})
}

// call runs the provider in the background if the wanted number has changed. It repeats the call
// with growing pauses until the wanted machines work and the drained ones are removed, and then
// every listEvery unless none are wanted. It does nothing during another call or a Fleet.Remove.
func (g *grower) call(ctx context.Context) {
	var remove []*machine
	var names []string
	needed := 0 // with a lower number, the provider would delete a host that is not drained
	for _, m := range g.machines {
		switch {
		case m.phase == drained:
			remove, names = append(remove, m), append(names, m.Name)
		case m.phase == draining && m.ordered:
			return // one call for all
		case m.listed:
			needed++
		}
	}
	wanted := max(g.policy.wanted, min(needed, g.asked))
	settled := g.failure == "" && remove == nil && g.count(working) == wanted
	switch {
	case g.calling:
		return
	case wanted != g.asked:
		g.Log.Info(fmt.Sprintf("asking the provider for %s instead of %d", readable.Count(wanted, "machine"), g.asked))
		g.retry, g.arrivals.booting, g.arrivals.awaited = backoff{}, time.Time{}, time.Time{}
		if wanted > g.asked {
			g.arrivals.booting = time.Now()
		}
	case !g.retry.due(), settled && (wanted == 0 || time.Since(g.answered) < listEvery):
		return
	case g.failure != "" && !g.arrivals.booting.IsZero() && needed < wanted:
		g.arrivals.booting = time.Now() // an outage of the provider is not boot time
	}
	g.asked, g.calling = wanted, true
	g.background(ctx, func() func() {
		hosts, err := g.request(ctx, wanted, names)
		var heads []hostfiles.Host
		for _, h := range hosts {
			if stateOf(h, g.Fleet.Hosts()) == "" && g.Fleet.IsHead(ctx, h) {
				heads = append(heads, h)
			}
		}
		return func() { g.answer(hosts, heads, remove, err) }
	})
}

// answer handles the end of a call. A failed call changes nothing. heads are other names of the head.
func (g *grower) answer(hosts, heads []hostfiles.Host, removed []*machine, err error) {
	g.calling, g.answered = false, time.Now()
	g.retry.delay()
	if err != nil {
		if err.Error() != g.failure {
			g.Log.Warn(err.Error() + "; trying again")
		}
		g.failure = err.Error()
		return
	}
	g.failure, g.granted, g.delivered = "", g.asked, len(hosts)
	// If such a name is printed again, it may belong to a new machine.
	g.machines = slices.DeleteFunc(g.machines, func(m *machine) bool { return slices.Contains(removed, m) })
	for _, m := range g.machines {
		before := len(hosts)
		hosts = slices.DeleteFunc(hosts, func(h hostfiles.Host) bool { return roster.SameHost(h, m.Host) })
		if m.listed = len(hosts) < before; !m.listed {
			m.phase = max(m.phase, draining)
		}
	}
	all := g.Fleet.Hosts()
	for _, h := range hosts {
		isHead := func(s roster.HostStatus) bool { return s.Head && roster.SameHost(s.Host, h) }
		what := "already belongs to the job" // so it is not ours to remove
		switch state := stateOf(h, all); {
		case slices.Contains(heads, h), slices.ContainsFunc(all, isHead):
			what = "is the head itself"
		case state == "", state == roster.StateLeft, state == roster.StateLost:
			g.machines = append(g.machines, g.newMachine(h))
			continue
		}
		g.delivered--
		g.warnOnce(fmt.Sprintf("the provider's host %s %s and does not count; let %s print only the machines that it has created", h.Name, what, g.Script.Path))
	}
}
