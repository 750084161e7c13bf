package launcher

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"halorun/comm"
	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/launcher/agent"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/roster"
	"halorun/launcher/sent"
	"halorun/launcher/transport"
)

// Config says what to start, and on which hosts.
type Config struct {
	Executable string   // runs as agent and ranks; "" is this program
	AgentArgs  []string // arguments with which Executable calls agent.Run
	RankArgs   []string // arguments with which Executable calls client.Attach
	Version    string   // of this program; agents must have the same

	System process.System // nil is process.Kernel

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
	Send   *sent.Set  // files that each host gets before its ranks start; may be nil

	Name string // of this machine, if it is not among Hosts; "" is its hostname
	// Via returns the transport to a host of an engine, or nil for ssh. It may be nil.
	Via func(hostfiles.Host) transport.Transport

	SSH        []string // the program that connects to hosts, and its first arguments; nil is ssh
	SSHArgs    []string // more arguments, placed before our own
	RemotePath string   // where users have installed this program on the hosts; "" sends it
	// Ports and Interface say where agents may listen to pass the program and Send on: a range of
	// ports, and an interface, an address or a network.
	Ports, Interface string
	// Fanout limits how many connections a host opens at a time, and how many hosts it connects to
	// in the tree; 0 is 32.
	Fanout int
	// LaunchTimeout is how long a host may be silent before its agent runs; 0 is 10 s.
	LaunchTimeout   time.Duration
	SkipUnreachable bool          // continue without hosts that cannot be reached
	Heartbeat       time.Duration // how long a running host or rank may be silent; 0 is 5 s
	MaxRestarts     int           // how often a rank may be replaced; 0: any loss ends the job
	RestartWindow   time.Duration // only restarts within this time count for MaxRestarts; 0: all
	RestartsInRow   bool          // only restarts without progress between them count; see Measure
	Shrink          bool          // continue without lost ranks instead of replacing them
	KeepSlots       bool          // continue without lost ranks that find no free slot
	FixedSize       bool          // replace lost ranks however crowded the hosts are, and add none when a lost host returns
	OutageWait      time.Duration // see roster.Config
	Spares          []int         // indexes of Hosts that start without ranks but get an agent
	Fleet           *Fleet        // adds and removes hosts while the job runs; may be nil

	// BeginAfter is how long the first host that is ready waits for the others. Those then join the
	// running job, so ranks must follow planned epochs. With 0, the job waits for all hosts. Without
	// SkipUnreachable, a late host can still fail the job, so nothing may be published before Compute returns.
	BeginAfter time.Duration
	// Started gets the hosts of the start when none is late any more. It is called like Lines.
	Started func([]HostResult)

	SpareCheck *SpareCheck // may be nil

	// NoticeURL is where all hosts ask for interruption notices, or "". A notice drains its host. For this
	// machine, HeadInterrupted is called instead; it must not block.
	NoticeURL       string
	HeadInterrupted func(why string)

	// Lines gets every line that a rank prints, without its newline; stream is stdout or stderr. A
	// line of more than 64 KiB arrives in pieces. Events gets events as they happen, and Notices
	// gets other messages for users. One goroutine makes all these calls, one at a time. A call
	// that blocks delays the ranks, but the context can still end the job.
	Lines   func(rank int, host, stream, line string)
	Events  func(roster.Event)
	Notices func(notice.Text)
	// Unsplit gives Lines the bytes of a stream as they are written, with their newlines, instead of lines.
	Unsplit bool

	// Waiting often gets roster.Roster.Standstill. It must not block.
	Waiting func(line string)
	// Progress gets the result that a rank would have if it ended now. It is called like Lines.
	Progress func(rank int, member uint32, host string, result []byte)
	// Measure gets the latest results of a lost member and of all members. It returns how much of the job is
	// done, in any unit, and whether the lost member has finished any work.
	Measure func(lost []byte, all [][]byte) (done float64, worked bool)
	// Traffic counts the bytes that Serve has exchanged with a member.
	Traffic func(member uint32) comm.Stats
	// Blame gets the failures that the caller has retried on another member.
	Blame <-chan roster.Blame
	// Excused reports whether the loss of a member does not count against MaxRestarts, because the
	// work it did is to blame and will not be tried again. Several goroutines may call it,
	// repeatedly.
	Excused func(member uint32) bool
	// Serve is called in its own goroutine for each rank process that attaches, including a head that
	// does not compute. The link connects it with the Link of that Rank, and ends when the member is
	// lost or the job ends. Run waits for these calls, but not for long if a disk hangs.
	Serve func(member uint32, link *control.Link)
	// Answer answers each call of client.Rank.Ask, in its own goroutine. ctx ends when the rank's host is lost or the
	// job ends.
	Answer func(ctx context.Context, question []byte) []byte
	// HeadLost is called after the process that reads INPUT and writes OUTPUT has ended early, and
	// before another process takes over.
	HeadLost func()

	// Suspend gets a function to pause the job. The launcher stops the ranks, calls the function,
	// and continues the ranks when it returns.
	Suspend <-chan func()

	// Save gets a signal on which all ranks write their checkpoints to the disk. SIGUSR1 to an agent does
	// the same. Saving is then called; it must not block.
	Save   <-chan os.Signal
	Saving func()

	// StartTimeout is how long the job waits for ranks while none of them starts or attaches. Each rank
	// adds 20 ms. 0 is LaunchTimeout, but at least DefaultLaunchTimeout.
	StartTimeout time.Duration
}

// DefaultLaunchTimeout is the default of Config.LaunchTimeout.
const DefaultLaunchTimeout = 10 * time.Second

// DefaultHeartbeat is the default of Config.Heartbeat.
const DefaultHeartbeat = 5 * time.Second

// OutageWait is enough for a switch to restart, or for the maintenance of a cloud machine.
const OutageWait = time.Minute

func (c *Config) setDefaults() {
	if c.Fanout == 0 {
		c.Fanout = 32
	}
	if c.LaunchTimeout == 0 {
		c.LaunchTimeout = DefaultLaunchTimeout
	}
	c.StartTimeout = cmp.Or(c.StartTimeout, max(c.LaunchTimeout, DefaultLaunchTimeout))
	if c.Heartbeat == 0 {
		c.Heartbeat = DefaultHeartbeat
	}
	if c.Fleet == nil {
		c.Fleet = NewFleet()
	}
	c.System = cmp.Or[process.System](c.System, process.Kernel{})
	c.Executable = cmp.Or(c.Executable, platform.Self)
}

// Result says how the job ended, as far as that is known.
type Result struct {
	roster.Summary
	Hosts  []HostResult // the hosts with ranks, and this machine
	Events []roster.Event
}

// HostResult says how an attempt to reach a host ended.
type HostResult struct {
	hostfiles.Host
	Local     bool          // this machine, which needs no connection
	Err       error         // why the host has no agent
	Connected time.Duration // how long it took until the agent ran
	Sent      int           // bytes of the program that this machine sent to the host
	Fetched   bool          // the program came from another host instead
	Name      string        // the host's own name
	Arch      string        // its GOARCH
	Machine   string        // the same for all names of one machine
	Cores     int
	Version   string        // of the program on the host
	ClockSkew time.Duration // the host's clock minus ours
	Files     transport.Delivered
}

// newHostResult describes an attempt to reach a host. a may be nil.
func newHostResult(h hostfiles.Host, a *agentProcess, err error) HostResult {
	r := HostResult{Host: h, Err: err}
	if a != nil {
		r.Connected, r.Sent, r.Name, r.Arch, r.Version = a.Connected, a.Sent, a.Machine.Name, a.Machine.Arch, a.Machine.Version
		r.Machine, r.Cores = a.Machine.ID, a.Machine.Cores
		r.Fetched, r.Files = a.Fetched, a.delivered
	}
	return r
}

const (
	// stopTime is how long agents may take to end their ranks and themselves before they are
	// killed.
	stopTime = agent.StopGrace + process.KillTime + 150*time.Millisecond
	// lastTime is how long killed agents and connections may take to end.
	lastTime = 500 * time.Millisecond
)

// Run starts the ranks and returns when all have finished or when one has failed. The error is a
// *HostError, *StartError, *RankFailed or *RankDied, or the context's cause. When Run returns, all
// processes on this machine have ended. Processes on other hosts have been told to end or have lost
// their connection, which also ends them. The result is never nil.
func Run(ctx context.Context, c Config) (*Result, error) {
	ranks, err := Compute(ctx, c)
	return ranks.release(err)
}

// Ranks are the processes of a job, after they have finished or one has failed.
type Ranks struct {
	job *job // nil if none was started
	ctx context.Context
}

// Compute is the first half of Run. It returns while the ranks still wait, so that they remove Config.Remove if this
// process dies during its commit. The caller must call Release, also after an error.
func Compute(ctx context.Context, c Config) (Ranks, error) {
	c.setDefaults()
	name, err := os.Hostname()
	if len(c.Hosts) == 0 {
		c.Hosts, c.Placement = []hostfiles.Host{{Name: name}}, make([]int, max(0, c.Size))
	}
	if err == nil && len(c.Placement) == 0 {
		err = errors.New("no ranks to start")
	}
	if err != nil {
		return Ranks{}, &roster.StartError{Rank: roster.AgentRank, Host: name, Err: err}
	}

	c.Fleet.restore(ctx, &c)
	j, err := newLaunch(ctx, &c).start(ctx, cmp.Or(c.Name, name))
	if err == nil {
		j.checkSpares(j.working)
		err = j.follow(j.step(j.working, roster.Begin{}))
	}
	return Ranks{j, ctx}, err
}

// Release is the second half of Run. failure is the error of Compute or of the commit. If it is nil, the ranks remove
// their checkpoints before they end, and the context can no longer fail the job.
func (r Ranks) Release(failure error) (*Result, error) {
	if failure == nil {
		r.job.committed = true
	}
	return r.release(failure)
}

func (r Ranks) release(failure error) (*Result, error) {
	j := r.job
	if j == nil {
		return &Result{}, failure
	}
	defer j.setup.Spawner.Close()

	if failure == nil {
		j.noticeSilentHosts(r.ctx)
		j.roster.Committed(time.Now())
		failure = j.follow(j.do(j.working, j.afterCommit))
	}
	j.stopWorking()
	j.finish(r.ctx)
	return j.result, failure
}
