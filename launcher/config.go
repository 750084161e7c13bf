package launcher

import (
	"cmp"
	"context"
	"os"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/roster"
	"halorun/launcher/sent"
	"halorun/launcher/transport"
)

// Config says what to start, and how the caller takes part. All its functions and channels may be nil.
type Config struct {
	Setup

	AgentArgs []string // arguments with which Executable calls agent.Run
	RankArgs  []string // arguments with which Executable calls client.Attach
	Version   string   // of this program; agents must have the same

	Threads int        // of each rank; passed on to the ranks
	Job     string     // the job's ID
	Spec    []byte     // describes the work; passed on to the ranks
	Keep    string     // if this file exists, the job can be resumed, and the files of Remove stay
	Files   []*os.File // ranks on this machine inherit them, from descriptor 4 on
	Send    *sent.Set  // files that each host gets before its ranks start; may be nil

	// BeginAfter is how long the first host that is ready waits for the others. Those then join the
	// running job, so ranks must follow planned epochs. With 0, the job waits for all hosts. Without
	// SkipUnreachable, a late host can still fail the job, so nothing may be published before Compute returns.
	BeginAfter time.Duration
	SpareCheck *SpareCheck // may be nil

	Watchers
	Services
	Signals
	roster.Judges
}

// Setup is what users choose: where ranks run, how hosts are reached, and what happens if one is lost.
type Setup struct {
	Executable string         // runs as agent and ranks; "" is this program
	System     process.System // nil is process.Kernel

	// Hosts are the hosts that ranks may run on. Placement gives each rank's host, as an index into
	// Hosts. Without Hosts, Size ranks run on this machine.
	Hosts     []hostfiles.Host
	Placement []int
	Size      int
	Spares    []int  // indexes of Hosts that start without ranks but get an agent
	Fleet     *Fleet // adds and removes hosts while the job runs; may be nil
	Name      string // of this machine, if it is not among Hosts; "" is its hostname

	Remove []string // absolute paths of temporary files, which ranks on this machine remove if the launcher dies
	Env    []string // NAME=VALUE, for the ranks' environment
	Dir    string   // the ranks' working folder; "" is that of their agent
	Bind   bool     // bind each rank to its own cores

	// Engine, unless nil, returns the transport to one of its hosts, or nil for ssh.
	Engine interface {
		Via(hostfiles.Host) transport.Transport
	}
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
	LaunchTimeout time.Duration
	// NoticeURL is where all hosts ask for interruption notices, or "". A notice drains its host.
	NoticeURL string

	// A Heartbeat of 0 is 5 s. A StartTimeout of 0 is LaunchTimeout, but at least DefaultLaunchTimeout.
	roster.Policy
}

// Watchers learn what happens. One goroutine calls all but Waiting, one at a time. A call that blocks delays
// the ranks, but the context can still end the job.
type Watchers struct {
	// Started gets the hosts of the start when none is late any more.
	Started func([]HostResult)
	// Lines gets every line that a rank prints, without its newline; stream is stdout or stderr. A
	// line of more than 64 KiB arrives in pieces.
	Lines func(rank int, host, stream, line string)
	// Unsplit gives Lines the bytes of a stream as they are written, with their newlines, instead of lines.
	Unsplit bool
	Events  func(roster.Event)
	Notices func(notice.Text) // other messages for users
	// Progress gets the result that a rank would have if it ended now.
	Progress func(rank int, member uint32, host string, result []byte)
	// Waiting often gets roster.Roster.Standstill. It must not block.
	Waiting func(line string)
}

// Services are the caller's part of the work.
type Services struct {
	// Serve is called in its own goroutine for each rank process that attaches, including a head that
	// does not compute. The link connects it with the Link of that Rank, and ends when the member is
	// lost or the job ends. Run waits for these calls, but not for long if a disk hangs.
	Serve func(member uint32, link *control.Link)
	// Blame gets the failures that Serve has retried on another member.
	Blame <-chan roster.Blame
	// Answer answers each call of client.Rank.Ask, in its own goroutine. ctx ends when the rank's host is lost or the
	// job ends.
	Answer func(ctx context.Context, question []byte) []byte
	// HeadLost is called after the process that reads INPUT and writes OUTPUT has ended early, and
	// before another process takes over.
	HeadLost func()
}

// Signals come from outside the job.
type Signals struct {
	// Suspend gets a function to pause the job. The launcher stops the ranks, calls the function,
	// and continues the ranks when it returns.
	Suspend <-chan func()

	// Save gets a signal on which all ranks write their checkpoints to the disk. SIGUSR1 to an agent does
	// the same. Saving is then called; it must not block.
	Save   <-chan os.Signal
	Saving func()

	// HeadInterrupted is called for a notice from NoticeURL about this machine. It must not block.
	HeadInterrupted func(why string)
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
