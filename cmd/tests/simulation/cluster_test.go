package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing/synctest"
	"time"

	"halorun/hostfiles"
	"halorun/internal/sleep"
	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/roster"
)

// cluster is the state of one attempt at a job.
type cluster struct {
	schedule
	dir      string // has the disks of all hosts
	want     reference
	hosts    []*host
	fleet    *launcher.Fleet
	began    time.Time
	job      context.Context // ends with the job
	endJob   context.CancelCauseFunc
	earlier  attempt
	crashing chan struct{} // a lock, since only one goroutine may call synctest.Wait

	mu      sync.Mutex
	changed sync.Cond // a fault or a process has ended, or a process continues
	random  *rand.Rand
	open    []*socket
	active  []*fault
	moments map[string]bool

	synced      snapshot            // of all disks
	writers     map[string]*proc    // by the name with which their checkpoints begin
	readable    map[uint32][]record // by epoch: for its next plan
	latestEpoch uint32
	ways        map[way]bool
	broken      error  // a law, while the job ran
	death       string // the kind of fault of which the head has died

	// With several heads:
	store          *remotetest.Server
	terms          map[*host]*term
	leader         *term // has made the latest attempt
	healsAt        map[*fault]time.Time
	commits        []os.FileInfo
	troubledCommit bool // the first head to commit has met a fault afterwards

	failure      error // of the job
	took         time.Duration
	report       *job.Report   // nil for a server and an SPMD program
	firstRank    time.Duration // when it was started
	timeline     []string
	events       []roster.Event
	happened     []*fault
	early        bool // a fault came before the first tile
	tiles        int
	lastFault    time.Time // when one last began or healed
	lastChange   time.Time // that, or the latest tile
	longestPause time.Duration
}

type host struct {
	number    int
	name      string
	disk      string
	crashed   snapshot // of the disk; nil unless the host must boot
	down      bool
	procs     []*proc
	listeners map[netip.AddrPort]*listener
	ports     uint16 // used so far

	sendsAt, receivesAt time.Time // when its link is free again
}

func newCluster(ctx context.Context, s schedule, dir string, want reference) *cluster {
	c := &cluster{
		schedule: s, dir: dir, want: want, fleet: launcher.NewFleet(), began: time.Now(), lastChange: time.Now(),
		random: rand.New(rand.NewPCG(s.Seed, 1)), moments: make(map[string]bool), lastFault: time.Now(),
		crashing: make(chan struct{}, 1), synced: readAll(dir), writers: make(map[string]*proc), readable: make(map[uint32][]record),
		ways: make(map[way]bool), terms: make(map[*host]*term), healsAt: make(map[*fault]time.Time),
	}
	c.job, c.endJob = context.WithCancelCause(ctx)
	c.changed.L = &c.mu
	for n := range s.Hosts + max(1, len(s.Heads)) {
		h := &host{number: n, name: fmt.Sprint("h", n), listeners: make(map[netip.AddrPort]*listener)}
		h.disk = filepath.Join(dir, h.name)
		c.hosts = append(c.hosts, h)
	}
	c.hosts[head].name = "localhost"
	c.earlier = c.findEarlier()
	return c
}

// out is the folder for the results, and jobsRoot that for the head's checkpoints.
func (c *cluster) out() string      { return filepath.Join(c.hosts[head].disk, "out") }
func (c *cluster) jobsRoot() string { return filepath.Join(c.hosts[head].disk, "halorun", "jobs") }

// entry returns a host's line of the hostfile. With a port, the launcher does not look up the name.
func (c *cluster) entry(n int) hostfiles.Host {
	h := hostfiles.Host{Name: c.hosts[n].name, Slots: c.Slots, Origin: "hostfile"}
	if n != head {
		h.Port = 22
	}
	return h
}

// note adds a line to the timeline.
func (c *cluster) note(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timeline = append(c.timeline, fmt.Sprintf("%9.4f  ", time.Since(c.began).Seconds())+fmt.Sprintf(format, args...))
}

func (c *cluster) event(e roster.Event) {
	c.note("%s: %v", e.Kind, e)
	c.mu.Lock()
	c.events = append(c.events, e)
	moment := fmt.Sprint("event ", len(c.events))
	c.mu.Unlock()
	c.reach(moment)
}

// reach starts the faults that wait for a moment of the job, if it is reached for the first time.
func (c *cluster) reach(moment string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.Faults {
		if f.After == moment && !c.moments[moment] {
			go c.cause(&f)
		}
	}
	c.moments[moment] = true
}

// compute lets the time of a tile pass.
func (p *proc) compute() {
	p.mu.Lock()
	p.tiles++
	tile, all := p.tiles, p.want.tiles
	p.endPause()
	if p.leader != nil {
		p.leader.worked = true
	}
	p.mu.Unlock()
	for moment, at := range map[string]int{"first tile": 1, "half": all / 2, "most": all * 4 / 5, "last tile": all} {
		if tile == at {
			p.note("%s", moment)
			p.reach(moment)
		}
	}

	p.spendTile()
}

// endPause ends a time in which no tile has begun, and no fault has begun or healed. The caller holds c.mu.
func (c *cluster) endPause() {
	if c.job.Err() == nil && !slices.ContainsFunc(c.active, func(f *fault) bool { return f.Kind == slow || f.isSlowness() }) {
		c.longestPause = max(c.longestPause, time.Since(c.lastChange)-c.Pace)
	}
	c.lastChange = time.Now()
}

// cause begins a fault at its time, and heals it.
func (c *cluster) cause(f *fault) {
	if !sleep.For(c.job, f.At) {
		return
	}
	if f.Kind == powerOff || f.Kind == killAll { // no file may change during a snapshot
		c.crashing <- struct{}{}
		synctest.Wait()
		<-c.crashing
		if c.job.Err() != nil {
			return
		}
	}
	c.note("FAULT %+v", *f)
	c.mu.Lock()
	c.endPause()
	c.active, c.happened = append(c.active, f), append(c.happened, f)
	c.lastFault, c.early = time.Now(), c.early || c.tiles == 0 || c.Starts != nil
	c.healsAt[f] = time.Now().Add(f.For)
	heal := c.apply(f)
	c.mu.Unlock()
	if heal == nil {
		heal = func() {}
	} else if f.For == 0 {
		return
	} else {
		time.Sleep(f.For) // on synctest's clock
		c.note("HEALED %s %v", f.Kind, f.Hosts)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.endPause()
	c.active, c.lastFault = slices.DeleteFunc(c.active, func(o *fault) bool { return o == f }), time.Now()
	heal()
	c.changed.Broadcast()
}

// crash ends all processes of a host. The caller holds c.mu.
func (c *cluster) crash(h *host, f *fault) {
	switch {
	case h.down:
		return
	case f.Kind == powerOff:
		h.down, h.crashed = true, c.cutPower(h, f)
	default:
		h.crashed = readAll(h.disk)
	}
	for _, p := range h.procs {
		for _, s := range p.sockets {
			if h.down {
				s.fail(syscall.ENETDOWN)
			}
		}
		p.signal(syscall.SIGKILL)
	}
}

// apply does what a fault does at its beginning. It returns nil for a fault that takes no time.
func (c *cluster) apply(f *fault) (heal func()) {
	h := c.hosts[f.Hosts[0]]
	victims := slices.DeleteFunc(slices.Clone(h.procs), func(p *proc) bool { return p.role != f.Role })
	switch {
	case f.Kind == kill && len(victims) > 0:
		victims[f.Victim%len(victims)].signal(syscall.SIGKILL)
	case f.Kind == stop && len(victims) > 0:
		p := victims[f.Victim%len(victims)]
		p.signal(syscall.SIGSTOP)
		return func() { p.signal(syscall.SIGCONT) }
	case f.Kind == oneEnd:
		for _, s := range c.open {
			if f.lies(s.owner.host.number, s.peer.owner.host.number) && (f.SSH || !s.control) {
				s.fail(syscall.ETIMEDOUT)
			}
		}
	case f.killsHead():
		for _, n := range f.Hosts {
			c.crash(c.hosts[n], f)
		}
		c.death = f.Kind
		c.endJob(errHeadDied)
	case f.Kind == powerOff && !h.down:
		c.crash(h, f)
		return func() { c.boot(h) }
	case f.Kind == join && c.Kind != "spmd":
		go func() { c.note("added %s: %v", h.name, c.fleet.Add(c.job, c.entry(h.number))) }()
	case f.Kind == leave && c.Kind != "spmd":
		go func() { c.note("removed %s: %v", h.name, c.fleet.Remove(c.job, c.entry(h.number))) }()
	case f.Kind == headKilled, f.Kind == headTerminated:
		c.strike(f)
	case f.Kind == headPaused:
		return c.pause(f)
	case f.Peers != nil, f.Kind == slow, f.isSlowness(), c.Heads != nil:
		return func() {}
	}
	return nil
}
