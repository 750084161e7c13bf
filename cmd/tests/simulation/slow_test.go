package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/testutil/testfacts"
	"halorun/launcher/roster"
)

// tileBytes is what a rank reads and writes for a tile.
const tileBytes = 3000

// steady is a Factor with which a host must keep its share.
const steady = 3

func (f *fault) isSlowness() bool {
	return f.Kind == slowProcessor || f.Kind == slowDisk || f.Kind == slowLink
}

// drawSlowness makes a host other than the head slow for good.
func (s *schedule) drawSlowness(r *rand.Rand) fault {
	f := fault{
		Kind: oneOf(r, slowProcessor, slowDisk, slowLink), Hosts: []int{1 + r.IntN(max(1, s.Hosts-2))},
		After: oneOf(r, "first tile", "first tile", "half", "most", "last tile"), At: between(r, s.Pace/100, s.Pace),
	}
	if f.Kind == slowLink {
		f.Rate = oneOf(r, 40, 100, 400)
	} else {
		f.Factor = oneOf(r, steady, 10, 50, 500)
	}
	return f
}

// drawSlowHost gives a job with at least two workers only one fault: hosts that stay slow, a host that stalls, or a
// slow link of the head.
func (s *schedule) drawSlowHost(r *rand.Rand) {
	if s.Kind == "spmd" || s.Kind == "server" {
		s.Kind = oneOf(r, "decoded", "entries", "zarr", "folder", "stack", "volume")
	}
	s.Hosts = max(s.Hosts, 3)
	s.Spare = s.Spare && s.Hosts > 3
	f := s.drawSlowness(r)
	switch r.IntN(6) {
	case 0, 1:
		s.Pace *= oneOf[time.Duration](r, 1, 4)
		f.Factor, f.For = min(500, 500*f.Factor), between(r, 3*time.Second, time.Minute)
	case 2:
		s.Kind = oneOf(r, s.Kind, "unequal")
		f = fault{Kind: slowLink, Hosts: []int{head}, OneWay: true, After: oneOf(r, "first tile", "half"), Rate: oneOf(r, 1000, 3000)}
	case 3:
		workers := slices.DeleteFunc(s.placed(), func(n int) bool { return n == head })
		f.Rate = min(f.Rate, 40) // together, they must be slower than a healthy link
		healthy := 1
		if f.Kind != slowLink && !s.IdleHead { // if all links are slow, that of the head may be to blame
			healthy = 0
		}
		f.Hosts = workers[:1+r.IntN(max(1, len(workers)-healthy))]
	}
	if s.Kind == "stack" || s.Kind == "volume" { // a new epoch waits only so long for a plane or a box of eight tiles
		s.Pace = min(s.Pace, time.Second)
	}
	s.Faults = []fault{f}
}

// slowness returns a fault of some kind that a host has now, or the zero fault. The caller holds c.mu.
func (c *cluster) slowness(kind string, hosts ...*host) fault {
	for _, f := range c.active {
		if f.Kind == kind && slices.ContainsFunc(hosts, func(h *host) bool { return slices.Contains(f.Hosts, h.number) }) {
			return *f
		}
	}
	return fault{}
}

// tlsBytes is about what each end sends in the handshake of TLS.
const tlsBytes = 1000

// linkRate returns the bytes a second of a slow link, or 0. The rates are scaled to a job's tiny images.
// The messages of ssh and the handshake of TLS have their real sizes, so they get only that link's delay.
func (s *socket) linkRate() int {
	if s.control || (s.owner.Encrypt && s.arrived < tlsBytes) {
		return 0
	}
	f := s.slowLink()
	if !f.OneWay {
		return f.Rate
	}
	senders := 0 // all hosts share the link to the head
	for _, o := range s.owner.open {
		if !o.control && o.queued > 0 && o.slowLink().Rate > 0 {
			senders++
		}
	}
	return max(packetsPerSecond, f.Rate/max(1, senders))
}

// slowLink returns the fault on a socket's way, or the zero fault.
func (s *socket) slowLink() fault {
	if s.owner.host == s.peer.owner.host {
		return fault{}
	}
	f := s.owner.slowness(slowLink, s.owner.host, s.peer.owner.host)
	if f.OneWay && s.peer.owner.host.number != head {
		return fault{}
	}
	return f
}

// spendTile lets the time of a tile pass: on a processor, and then waiting for a slow disk.
func (p *proc) spendTile() {
	p.changeWork(+1, 0)
	sleep.For(p.ctx, p.Pace)
	p.lag(slowProcessor)
	isCostly := func(f *fault) bool { return f.Kind == slow && f.Hosts[0] == p.host.number }
	p.await(func() bool { return !p.stopped && !slices.ContainsFunc(p.active, isCostly) })

	p.changeWork(-1, +1)
	p.lag(slowDisk)
	p.changeWork(0, -1)
}

// lag lets the time pass that a fault adds to a tile.
func (p *proc) lag(kind string) {
	for times := 1; ; times++ {
		p.mu.Lock()
		factor := p.slowness(kind, p.host).Factor
		p.mu.Unlock()
		if times >= factor || !sleep.For(p.ctx, p.Pace) {
			return
		}
	}
}

// work is what the kernel knows of a process. cluster.mu guards it.
type work struct {
	platform.Demand
	computing, writing int // threads
	since              time.Time
}

func (p *proc) changeWork(computing, writing int) platform.Demand {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &p.work
	if w.computing > 0 {
		w.Ran += time.Since(w.since)
	}
	if writing < 0 {
		w.Read, w.Written = w.Read+tileBytes/2, w.Written+tileBytes/2
	}
	w.computing, w.writing, w.since, w.File = w.computing+computing, w.writing+writing, time.Now(), ""
	if w.writing > 0 {
		w.File = "OUTPUT"
	}
	return w.Demand
}

// Demand makes the head of a job that Waits seem busy, so that no host is ever examined.
func (p *proc) Demand() platform.Demand {
	if p.Waits {
		return platform.Demand{Ran: time.Since(p.began)}
	}
	return p.changeWork(0, 0)
}

func (p *proc) Speed(int) float64 {
	sleep.For(p.ctx, 400*time.Millisecond)
	p.mu.Lock()
	defer p.mu.Unlock()
	return 1 / float64(max(1, p.slowness(slowProcessor, p.host).Factor))
}

// setAside returns the hosts that were set aside as slow.
func (c *cluster) setAside() (hosts []string) {
	for _, e := range c.eventsOf(roster.SetAside) {
		if e.Cause == roster.Slow {
			hosts = append(hosts, e.Host)
		}
	}
	return hosts
}

// hasOnlyLeftDelayedHosts reports whether all lost ranks were set aside on hosts whose answers took seconds.
// The manual counts such a link as slow.
func (c *cluster) hasOnlyLeftDelayedHosts() bool {
	for _, e := range slices.Concat(c.eventsOf(roster.RankReplaced), c.eventsOf(roster.RankDropped)) {
		n := slices.IndexFunc(c.hosts, func(h *host) bool { return h.name == e.Host })
		delays := func(f *fault) bool { return f.Kind == delay && (f.lies(n, head) || f.lies(head, n)) }
		if e.Cause != roster.Slow || !slices.ContainsFunc(c.happened, delays) {
			return false
		}
	}
	return true
}

// checkSlowHost checks both laws for a job whose only fault is slowness.
func (c *cluster) checkSlowHost(t *testing.T) error {
	if len(c.Faults) != 1 || !c.Faults[0].isSlowness() || c.Starts != nil {
		return nil
	}
	f, aside := c.Faults[0], c.setAside()
	isHealthy := func(name string) bool {
		return !slices.ContainsFunc(f.Hosts, func(n int) bool { return c.hosts[n].name == name })
	}
	mustWait := f.Factor == steady
	switch {
	case c.failure != nil || c.report.Restarts > 0:
		return fmt.Errorf("a slow host has cost %d restarts, and the job ends with %v", c.report.Restarts, c.failure)
	case f.Hosts[0] == head: // if the others have finished before, nothing shows which end of a link is slow
		return c.checkAgainstWaiting(t)
	case slices.ContainsFunc(aside, isHealthy), mustWait && aside != nil:
		return fmt.Errorf("hosts were set aside without need: %v", aside)
	case mustWait:
		return nil
	case f.For > 0:
		return c.checkAgainstWaiting(t)
	}
	return c.checkAgainstDeath(t)
}

// checkAgainstDeath is the first law: slow hosts cost little more than dead ones.
func (c *cluster) checkAgainstDeath(t *testing.T) error {
	f, killed := c.Faults[0], c.schedule
	killed.Faults = nil
	for _, n := range f.Hosts {
		killed.Faults = append(killed.Faults, fault{Kind: powerOff, After: f.After, At: f.At, Hosts: []int{n}})
	}
	dead, _, broken := run(t, killed, c.want)
	if broken == nil && dead.failure == nil && c.took > dead.took*5/4+20*time.Second {
		return fmt.Errorf("the job took %v, but only %v if the slow hosts are killed", c.took, dead.took)
	}
	return broken
}

// checkAgainstWaiting is the second law: going on without a host that recovers costs little more than waiting for it.
func (c *cluster) checkAgainstWaiting(t *testing.T) error {
	if c.setAside() == nil {
		return nil
	}
	patient := c.schedule
	patient.Waits = true
	waited, _, broken := run(t, patient, c.want)

	// Go's scheduler can decide whether there is a new plan, and so which rows the fault meets.
	const mostTries = 50
	for try := 1; try < mostTries && broken == nil && waited.plansBeforeFault() != c.plansBeforeFault(); try++ {
		waited, _, broken = run(t, patient, c.want)
	}

	switch {
	case broken != nil:
		return broken
	case waited.setAside() != nil:
		return fmt.Errorf("the job that was to wait has set aside %v", waited.setAside())
	case c.took > waited.took*11/10+10*time.Second:
		return fmt.Errorf("the job took %v for %d tiles, but only %v for %d if it waits", c.took, c.tiles, waited.took, waited.tiles)
	}
	return nil
}

func (c *cluster) plansBeforeFault() int {
	before, _, _ := strings.Cut(strings.Join(c.timeline, "\n"), "FAULT")
	return strings.Count(before, "plan of epoch")
}

func TestOneLineSaysWhatWasSlow(t *testing.T) {
	for word, f := range map[string]fault{
		"processor": {Kind: slowProcessor, Factor: 50}, "disk": {Kind: slowDisk, Factor: 50}, "link": {Kind: slowLink, Rate: 40},
	} {
		f.Hosts = []int{2}
		c := simulate(t, plain("stream", f))
		told := slices.DeleteFunc(slices.Clone(c.events), func(e roster.Event) bool { return e.Routine })
		if len(told) != 1 || !testfacts.States(told[0].Text().Err(), "h2", word) {
			t.Errorf("%s: the events are %v", word, told)
		}
	}
}

func TestHostsStayIfAllAreSlow(t *testing.T) {
	for _, kind := range []string{slowProcessor, slowDisk} {
		s := plain("halo", fault{})
		s.IdleHead, s.Faults = true, nil
		for n := 1; n < s.Hosts; n++ {
			s.Faults = append(s.Faults, fault{Kind: kind, After: "half", Hosts: []int{n}, Factor: 10 * n})
		}
		if c := simulate(t, s); c.setAside() != nil {
			t.Errorf("%s: %v were set aside", kind, c.setAside())
		}
	}
}

func TestStalledHostKeepsItsWork(t *testing.T) {
	for kind, pace := range map[string]time.Duration{"threshold": 4 * time.Second, "stack": 4 * time.Second, "volume": time.Second} {
		s := plain(kind, fault{Kind: slowProcessor, Factor: 500, Hosts: []int{2}, For: time.Minute})
		s.Pace = pace
		c := simulate(t, s)
		if c.setAside() == nil || len(c.eventsOf(roster.RankReplaced))+len(c.eventsOf(roster.RankDropped)) > 0 {
			t.Errorf("%s: the events are %v", kind, c.events)
		}
	}
}

func TestSlowLinkOfTheHeadCostsNoHost(t *testing.T) {
	s := plain("unequal", fault{Kind: slowLink, Hosts: []int{head}, OneWay: true, Rate: 300})
	s.IdleHead, s.Faults[0].After = true, "first tile"
	if c := simulate(t, s); c.setAside() != nil {
		t.Errorf("%v were set aside", c.setAside())
	}
}

func TestTwoSlowHostsOfThree(t *testing.T) {
	s := plain("halo", fault{Kind: slowProcessor, Factor: 500, Hosts: []int{2, 3}})
	s.IdleHead = true
	if c := simulate(t, s); len(c.setAside()) != 2 {
		t.Errorf("the events are %v", c.events)
	}
}

func TestSlowHostReturnsAfterItsRecovery(t *testing.T) {
	s := plain("decision", fault{Kind: slowProcessor, Factor: 50, Hosts: []int{2}, For: 4 * time.Minute})
	s.Pace, s.Faults[0].After = time.Minute, "first tile"
	if c := simulate(t, s); c.setAside() == nil || len(c.eventsOf(roster.HostJoined)) == 0 {
		t.Errorf("the events are %v", c.events)
	}
}

func TestRemovingWaitsForNoSlowHost(t *testing.T) {
	for _, kind := range []string{"halo", "folder"} {
		s := plain(kind, fault{Kind: slowProcessor, Factor: 500, Hosts: []int{2}})
		s.Pace, s.Faults[0].After = 10*time.Second, "first tile"
		s.Faults = append(s.Faults, fault{Kind: leave, After: "first tile", At: time.Second, Hosts: []int{2}})
		c := simulate(t, s)
		if left := c.eventsOf(roster.HostLeft); len(left) != 1 || left[0].Time.Sub(c.lastFault) > 12*time.Second {
			t.Errorf("%s: the events are %v", kind, c.events)
		}
	}
}
