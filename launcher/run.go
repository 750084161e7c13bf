package launcher

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/hostfiles"
)

// Config says what to start, and on which hosts.
type Config struct {
	Executable string   // runs as agent and ranks; "" is this program
	AgentArgs  []string // arguments with which Executable calls Agent
	RankArgs   []string // arguments with which Executable calls Attach
	Version    string   // of this program; agents must have the same

	// Hosts are the hosts that ranks may run on. Placement gives each rank's host, as an index into
	// Hosts. Without Hosts, Size ranks run on this machine.
	Hosts     []hostfiles.Host
	Placement []int
	Size      int

	Threads int    // of each rank; passed on to the ranks
	Job     string // the job's ID
	Spec    []byte // describes the work; passed on to the ranks
	// Remove lists temporary files, by absolute path. Ranks on this machine remove them if the
	// launcher dies, unless the file Keep exists: then the job can be resumed.
	Remove []string
	Keep   string
	Files  []*os.File // ranks on this machine inherit them, from descriptor 4 on
	Env    []string   // NAME=VALUE, for the ranks' environment
	Dir    string     // the ranks' working folder; "" is that of their agent
	Bind   bool       // bind each rank to its own cores

	SSH        []string // the program that connects to hosts, and its first arguments; nil is ssh
	SSHArgs    []string // more arguments, placed before our own
	OldSSH     bool     // ssh is older than 7.6, and refuses the option RemoteCommand
	RemotePath string   // where users have installed this program on the hosts; "" sends it
	// Fanout limits how many connections a host opens at a time, and how many hosts it connects to
	// in the tree; 0 is 32.
	Fanout int
	// LaunchTimeout is how long a host may be silent before its agent runs; 0 is 10 s.
	LaunchTimeout   time.Duration
	SkipUnreachable bool          // continue without hosts that cannot be reached
	Heartbeat       time.Duration // how long a running host or rank may be silent; 0 is 5 s
	MaxRestarts     int           // how often a rank may be replaced; 0: any loss ends the job
	RestartWindow   time.Duration // only restarts within this time count for MaxRestarts; 0: all
	Shrink          bool          // continue without lost ranks instead of replacing them
	Spares          []int         // indexes of Hosts that start without ranks but get an agent
	Fleet           *Fleet        // adds and removes hosts while the job runs; may be nil

	// NoticeURL is where all hosts ask for interruption notices, or "". A notice drains its host. For this
	// machine, HeadInterrupted is called instead; it must not block.
	NoticeURL       string
	HeadInterrupted func(why string)

	// Lines gets every line that a rank prints, without its newline; stream is stdout or stderr. A
	// line of more than 64 KiB arrives in pieces. Events gets events as they happen, and Notices
	// gets other messages for users. One goroutine makes all these calls, one at a time. A call
	// that blocks delays the ranks, but the context can still end the job.
	Lines   func(rank int, host, stream, line string)
	Events  func(Event)
	Notices func(string)

	// Progress gets the result that a rank would have if it ended now. It is called like Lines.
	Progress func(rank int, member uint32, host string, result []byte)
	// Excused reports whether the loss of a member does not count against MaxRestarts, because the
	// work it did is to blame and will not be tried again. Several goroutines may call it,
	// repeatedly.
	Excused func(member uint32) bool
	// Serve is called in its own goroutine for each rank process that attaches, including a head that
	// does not compute. The link connects it with the Link of that Rank, and ends when the member is
	// lost or the job ends. Run waits for these calls, but not for long if a disk hangs.
	Serve func(member uint32, link *Link)
	// HeadLost is called after the process that reads INPUT and writes OUTPUT has ended early, and
	// before another process takes over.
	HeadLost func()
	// Commit is called after all ranks have finished and before they are released. If it fails, the
	// job fails with its error.
	Commit func() error

	// Suspend gets a function to pause the job. The launcher stops the ranks, calls the function,
	// and continues the ranks when it returns.
	Suspend <-chan func()

	// StartTimeout is how long the ranks may take to attach after their agents run; 0 is 10 s and
	// 20 ms for each rank.
	StartTimeout time.Duration
}

func (c *Config) setDefaults() {
	if c.Fanout == 0 {
		c.Fanout = 32
	}
	if c.LaunchTimeout == 0 {
		c.LaunchTimeout = 10 * time.Second
	}
	if c.Heartbeat == 0 {
		c.Heartbeat = 5 * time.Second
	}
	if c.Fleet == nil {
		c.Fleet = NewFleet()
	}
	if len(c.SSH) == 0 {
		c.SSH = []string{"ssh"}
	}
}

func (c *Config) executable() string {
	if c.Executable == "" {
		return self
	}
	return c.Executable
}

// Kind is what an event means for the job, as one word for programs.
type Kind string

const (
	RankReplaced  Kind = "replaced"  // a new process does the work of a lost rank
	RankDropped   Kind = "dropped"   // the remaining ranks do the work of a lost rank
	AgentLost     Kind = "lost"      // a host without ranks is lost
	HostUnreached Kind = "unreached" // a host that was to take over ranks; another attempt follows
	HostArriving  Kind = "arriving"
	HostJoined    Kind = "joined"
	HostRefused   Kind = "refused" // a host that was arriving has failed
	HostDraining  Kind = "draining"
	HostLeft      Kind = "left"
	JobFailed     Kind = "failed"
	JobSuspended  Kind = "suspended"
	JobResumed    Kind = "resumed"
)

type Event struct {
	Time   time.Time `json:"time"`
	Kind   Kind      `json:"kind"`
	Cause  Cause     `json:"cause"` // of a loss or failure; otherwise ""
	Member uint32    `json:"member"`
	Rank   int       `json:"rank"`
	Host   string    `json:"host"`
	What   string    `json:"what"`
	Action string    `json:"action"` // what the launcher did about it
}

// String returns what happened and what follows, on one line.
func (e Event) String() string {
	text := strings.TrimSpace(e.What)
	if e.Action != "" {
		text += "; " + e.Action
	}
	return text
}

// Planned reports whether the event is a step of a host that joins or leaves on purpose.
func (e Event) Planned() bool {
	return e.Kind == HostArriving || e.Kind == HostJoined || e.Kind == HostDraining || e.Kind == HostLeft
}

// Result says how the job ended, as far as that is known.
type Result struct {
	Epochs, Restarts int
	Ranks            []RankResult // by rank
	Head             *RankResult  // the source and sink, if it is not a rank
	Hosts            []HostResult // the hosts with ranks, as in Config, and this machine
	Events           []Event
}

// RankResult says how one rank ended. If several members were this rank, the fields from Member to
// MaxRSSBytes, Status and Signal describe the last one.
type RankResult struct {
	Rank        int
	Member      uint32
	Host        string
	PID         int // 0 if it was not started
	Threads     int
	CPUs        []int // that it was bound to, if any
	MaxRSSBytes int64
	Result      []byte         // what the rank gave to Done or Fail
	Lost        []Lost         // its earlier members
	Restarts    int            // how many of Lost ended before they had finished their epoch
	LostSeconds float64        // from each loss until all ranks were connected again
	Status      int            // the exit status of the process
	Signal      syscall.Signal // that ended the process; 0 if it exited
}

// Lost is an earlier member of a rank.
type Lost struct {
	Member  uint32
	First   uint32 // its first epoch
	Numbers []int  // its rank number in each epoch, starting with First
	Result  []byte // the last one that it reported
}

// HostResult says how an attempt to reach a host ended.
type HostResult struct {
	hostfiles.Host
	Local     bool          // this machine, which needs no connection
	Err       error         // why the host has no agent
	Connected time.Duration // how long it took until the agent ran
	Sent      int           // bytes of the program that was sent to the host
	Name      string        // the host's own name
	Arch      string        // its GOARCH
	Version   string        // of the program on the host
	ClockSkew time.Duration // the host's clock minus ours
}

// newHostResult describes an attempt to reach a host. a may be nil.
func newHostResult(h hostfiles.Host, a *agentProcess, err error) HostResult {
	r := HostResult{Host: h, Err: err}
	if a != nil {
		r.Connected, r.Sent, r.Name, r.Arch, r.Version = a.connected, a.sent, a.machine.Name, a.machine.Arch, a.machine.Version
	}
	return r
}

const (
	// causeTime is how long an error that another failure may have caused waits for that failure.
	causeTime = 300 * time.Millisecond
	// exitTime is how long ranks may take to exit after all have finished.
	exitTime = 2 * time.Second
	// stopTime is how long agents may take to end their ranks and themselves before they are
	// killed.
	stopTime = stopGrace + killTime + 150*time.Millisecond
	// lastTime is how long killed agents and connections may take to end.
	lastTime = 500 * time.Millisecond
)

// Run starts the ranks and returns when all have finished or when one has failed. The error is a
// *HostError, *StartError, *RankFailed or *RankDied, or the context's cause. When Run returns, all
// processes on this machine have ended. Processes on other hosts have been told to end or have lost
// their connection, which also ends them. The result is never nil.
func Run(ctx context.Context, c Config) (*Result, error) {
	c.setDefaults()
	name, err := os.Hostname()
	if len(c.Hosts) == 0 {
		c.Hosts, c.Placement = []hostfiles.Host{{Name: name}}, make([]int, max(0, c.Size))
	}
	if err == nil && len(c.Placement) == 0 {
		err = errors.New("no ranks to start")
	}
	if err != nil {
		return &Result{}, &StartError{Rank: AgentRank, Host: name, Err: err}
	}
	c.Fleet.restore(ctx, &c)
	l := &launch{
		config: &c, spawner: newSpawner(), binaries: findBinaries(c.executable()), reporter: newReporter(),
		connecting: make(chan struct{}, c.Fanout), events: make(chan event, 4*len(c.Hosts)+64),
		sshDefaults: sync.OnceValue(func() sshSettings { return c.askSSH(ctx, "-F", "none", "--", "host") }),
	}
	defer l.spawner.close()
	crew, result, err := l.startAgents(ctx, name)
	j := newJob(l, crew, result)
	if err == nil {
		err = j.follow(ctx)
	}
	j.finish(ctx)
	return j.result, err
}

// crew are the agents of a job.
type crew struct {
	hosts  []hostfiles.Host // Config.Hosts, and those that were added
	agents []*agentProcess
	of     []*agentProcess // by index of hosts; nil for hosts that were not reached
	head   *agentProcess   // the agent on this machine; nil while it is being replaced

	isLocal   []bool         // by index of hosts: the host is this machine
	failed    []bool         // by index of hosts: the host was not reached
	here      hostfiles.Host // this machine
	hereLabel string
}

// startAgents starts an agent on this machine and on every host that gets a rank.
func (l *launch) startAgents(ctx context.Context, name string) (*crew, *Result, error) {
	c := l.config
	used := make([]bool, len(c.Hosts))
	for _, h := range slices.Concat(c.Placement, c.Spares) {
		used[h] = true
	}
	var hosts []hostfiles.Host // where agents start; this machine comes first
	local := l.localHosts(ctx, used)
	here := hostfiles.Host{Name: name}
	for i, h := range c.Hosts {
		if local[i] {
			here = h
			break
		}
	}
	hosts = append(hosts, here)
	at := make([]int, len(c.Hosts)) // index in hosts, by index of Config.Hosts
	for i, h := range c.Hosts {
		if used[i] && !local[i] {
			at[i] = len(hosts)
			hosts = append(hosts, h)
		}
	}
	agents, errs := l.connect(ctx, hosts)
	cr, result := &crew{hosts: slices.Clone(c.Hosts), of: make([]*agentProcess, len(c.Hosts)), failed: make([]bool, len(c.Hosts)), head: agents[0]}, &Result{}
	for i, a := range agents {
		r := newHostResult(hosts[i], a, errs[i])
		r.Local = i == 0
		if a != nil {
			cr.agents = append(cr.agents, a)
		}
		result.Hosts = append(result.Hosts, r)
	}
	for i := range c.Hosts {
		if used[i] {
			cr.of[i] = agents[at[i]]
			cr.failed[i] = cr.of[i] == nil && errs[at[i]] != errLate
		}
	}
	cr.shareLabels()
	cr.isLocal, cr.here, cr.hereLabel = local, here, here.Name
	if cr.head != nil {
		cr.hereLabel = cr.head.label
	}
	return cr, result, l.checkReached(ctx, hosts, l.requiredErrors(ctx, hosts, errs))
}

// localHosts reports which of the hosts are this machine.
func (l *launch) localHosts(ctx context.Context, used []bool) []bool {
	if len(l.config.Hosts) > 1 || l.config.Hosts[0].Origin != "" {
		l.names = thisMachineNames()
	}
	local := make([]bool, len(used))
	var g errgroup.Group
	g.SetLimit(64)
	for i, h := range l.config.Hosts {
		if used[i] {
			g.Go(func() error {
				local[i] = h.Origin == "" && len(used) == 1 || l.names.isThisMachine(ctx, h)
				return nil
			})
		}
	}
	_ = g.Wait() // the functions return no error
	return local
}

// shareLabels gives agents on the same machine the same label, so that their ranks count as being
// on one host.
func (c *crew) shareLabels() {
	first := make(map[string]string)
	for _, a := range c.agents {
		if label, ok := first[a.machine.ID]; ok {
			a.label = label
		} else {
			first[a.machine.ID] = a.label
		}
	}
}

// requiredErrors returns the errors of hosts that the job needs. Errors of spare hosts only become
// notices.
func (l *launch) requiredErrors(ctx context.Context, hosts []hostfiles.Host, errs []error) []error {
	errs = slices.Clone(errs)
	for i, err := range errs {
		if i > 0 && err != nil && l.isSpare(hosts[i]) {
			switch err {
			case errGivenUp:
			case errLate:
				l.notice(ctx, "spare host %s does not answer; the job starts without it, and tries it again when another host is lost", hosts[i])
			default:
				l.notice(ctx, "spare %v", err)
			}
			errs[i] = nil
		}
	}
	return errs
}

// isSpare reports whether a host starts without ranks.
func (l *launch) isSpare(host hostfiles.Host) bool {
	return !slices.ContainsFunc(l.config.Placement, func(h int) bool { return l.config.Hosts[h] == host })
}

// checkReached returns an error if the job cannot start because hosts were not reached.
func (l *launch) checkReached(ctx context.Context, hosts []hostfiles.Host, errs []error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errs[0] != nil {
		return errs[0] // nothing works without this machine's agent
	}
	var failed []error
	for _, err := range errs {
		if err != nil && err != errGivenUp {
			failed = append(failed, err)
		}
	}
	switch {
	case len(failed) == 0:
		return nil
	case !l.config.SkipUnreachable:
		return joinHostErrors(failed)
	}
	for _, err := range failed {
		l.notice(ctx, "%v", err)
	}
	l.notice(ctx, "continuing without %d of %d hosts", len(failed), len(l.config.Hosts))
	return nil
}

// joinHostErrors puts the errors of several hosts on one line: the first in full, and the names of
// the other hosts.
func joinHostErrors(failed []error) error {
	if len(failed) == 1 {
		return failed[0]
	}
	var others []string
	for _, err := range failed[1:] {
		var h *HostError
		if errors.As(err, &h) && len(others) < 10 {
			others = append(others, h.Host)
		}
	}
	if more := len(failed) - 1 - len(others); more > 0 {
		others = append(others, fmt.Sprintf("%d more", more))
	}
	return fmt.Errorf("%w; also unreachable: %s ('halorun hosts check' shows the reason for each)", failed[0], strings.Join(others, ", "))
}
