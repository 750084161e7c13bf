// Package agent is the helper of a host. It starts the host's ranks, and forwards their messages, the
// lines that they print, and how they ended. It runs in a process of its own (Run), in the launcher
// (Here), or in a process that has connected to the launcher (Offer).
package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/jobs"
	"halorun/launcher/process"
	"halorun/launcher/sent"
	"halorun/launcher/spot"
)

// StopGrace is how long ranks may take to report their results after they are told to stop.
const StopGrace = 250 * time.Millisecond

// ErrLauncherGone says that an agent has ended without being told to.
var ErrLauncherGone = errors.New("the connection to the launcher ended, or a signal stopped this agent")

// Run runs an agent process, which talks to its launcher over stdin and stdout. It returns when
// the launcher tells it to stop, or with an error when the launcher is gone. By then its ranks have
// ended. version is the version of this program.
func Run(ctx context.Context, version string) error {
	// Slurm signals a step together with its launcher, which suspends the ranks.
	if os.Getenv(control.StepVariable) != "" {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGTSTP)
	} else { // proctrack/linuxproc sends no signal to a process with a space in its name
		platform.SetName("halorun agent")
	}
	conn, err := takeStdio()
	if err != nil {
		return fmt.Errorf("agent: %w", err)
	}
	ctx, _ = signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	context.AfterFunc(ctx, conn.Close)
	// Writing to a closed stderr must not end the agent while its ranks run.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

	save := make(chan os.Signal, 1)
	signal.Notify(save, syscall.SIGUSR1)
	go tidyCache(platform.Executable())
	go sent.Prune()
	if err = Serve(process.Kernel{}, conn, version, save); err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("agent: %w", err)
	}
	return nil
}

// Serve is Run without the signals and files of a process. A value in save asks for checkpoints.
func Serve(system process.System, conn *control.Conn, version string, save chan os.Signal) error {
	a := newAgent(conn, system, system.NewSpawner(), platform.Self)
	defer a.spawner.Close()
	a.save = save
	a.watchLauncher(control.FirstWord)
	return a.serve(version)
}

// watchLauncher makes sure that the ranks end if this process dies, or if a launcher in another process
// is silent. first is how long its first message may take.
func (a *agent) watchLauncher(first time.Duration) {
	a.parentDeath = syscall.SIGKILL
	a.patience.Store(int64(first))
	go a.in.Watch(&a.patience, a.ended, func() {
		a.silence.Store(a.patience.Load())
		a.launcher.Close()
	})
}

// newAgent returns an agent whose ranks run executable.
func newAgent(conn *control.Conn, system process.System, k process.Spawner, executable string) *agent {
	a := &agent{
		launcher: conn, in: control.NewInbox(conn, system.Runnable), system: system, spawner: k, executable: executable,
		children: make(map[uint32]*child), ended: make(chan struct{}), shares: make(map[string]context.CancelFunc),
	}
	a.relays.agent = a
	return a
}

// serve handles the launcher's messages until Stop. It returns an error if the launcher is gone. In
// both cases all ranks have ended.
func (a *agent) serve(version string) error {
	go a.in.Run()
	a.send(&control.Hello{Machine: a.thisMachine(version)})
	defer a.dropStock()
	err := a.handleMessages()
	if err != nil {
		a.launcher.Close() // ranks need not wait for their output to be read
		a.endRanks(0)
	}
	return err
}

// thisMachine describes this host.
func (a *agent) thisMachine(version string) control.Machine {
	m := control.Machine{ID: a.system.NetworkID(), System: runtime.GOOS, Arch: runtime.GOARCH, Version: version, Cores: platform.CPUs()}
	m.Name, _ = os.Hostname()
	return m
}

// takeStdio returns the control stream on stdin and stdout. From then on, anything printed to
// stdout goes to stderr.
func takeStdio() (*control.Conn, error) {
	// Only stdin tells who started this process: srun --unbuffered makes stdout a terminal of its own.
	var st unix.Stat_t
	if unix.Fstat(0, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFIFO && st.Mode&unix.S_IFMT != unix.S_IFSOCK {
		return nil, fmt.Errorf("stdin is not a pipe or socket: %w", process.ErrByHand)
	}
	// A terminal that translates newlines is a person's, and must stay in blocking mode.
	if t, err := platform.Terminal(1); err == nil && t.Oflag&unix.OPOST != 0 {
		return nil, fmt.Errorf("stdout is a terminal: %w", process.ErrByHand)
	}
	in, err := process.TakeDescriptor(0, "stdin")
	if err != nil {
		return nil, err
	}
	out, err := process.TakeDescriptor(1, "stdout")
	if err != nil {
		in.Close()
		return nil, err
	}
	conn := control.NewConn(in, out)
	if err := unix.Dup2(2, 1); err != nil {
		conn.Close()
		return nil, fmt.Errorf("point stdout to stderr: %w", err)
	}
	return conn, nil
}

// agent is the state of an agent process.
type agent struct {
	launcher *control.Conn
	in       *control.Inbox
	patience atomic.Int64 // how long the launcher may be silent, in ns; 0 means no limit
	silence  atomic.Int64 // how long it had been silent when this agent gave it up, in ns; or 0
	limit    atomic.Int64 // how long a rank may be silent, in ns
	ponged   time.Time
	system   process.System
	spawner  process.Spawner
	begun    atomic.Bool    // the launcher has announced an epoch
	save     chan os.Signal // gets SIGUSR1; nil in the launcher, which handles that itself
	refused  notice.Text    // why the launcher does not let this host join

	executable  string         // the program of the ranks
	parentDeath syscall.Signal // that the kernel sends to ranks when this process dies
	files       Files
	shares      map[string]context.CancelFunc // end each control.Share, by its token
	stock       *stock                        // nil unless the job has files to send

	relays  relays
	running sync.WaitGroup // the goroutines of all children
	ended   chan struct{}  // closed when everything has ended after a Stop

	mu       sync.Mutex
	children map[uint32]*child // by member ID; removed when the process has ended
	pausing  *pause            // set while the job is suspended
	ooms     int               // how many of platform.OOMKills have been attributed to a rank
}

// handleMessages handles the launcher's messages until all processes have ended after a Stop.
func (a *agent) handleMessages() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stopping := false
	for {
		var m control.Message
		var ok bool
		select {
		case <-a.ended:
			return nil
		case <-a.save:
			if a.begun.Load() {
				go a.send(&control.Save{})
			}
			continue
		case m, ok = <-a.in.Messages:
		}
		if !ok {
			return a.whyClosed()
		}
		if limit := time.Duration(a.limit.Load()); limit > 0 && time.Since(a.ponged) > limit/3 {
			a.pong(0) // on a slow line, the ping waits behind images
		}
		switch m := m.(type) {
		case *control.Ping:
			a.ping(m)
		case *control.Share:
			a.share(ctx, m)
		case *control.Files:
			a.takeFiles(m)
		case *control.Fetch:
			a.fetchFiles(m)
		case *control.Unpack:
			a.answerStock(func(*control.Stock) error { return a.stock.Unpack() })
		case *control.Start:
			if !a.begun.Swap(true) && m.NoticeURL != "" {
				go a.watchNotices(ctx, m.NoticeURL)
			}
			a.start(m)
		case *control.Table, *control.Gone, *control.Release, *control.Save, *control.Survey:
			a.toRanks(m)
		case *control.Retire:
			a.kill(m.Member)
		case *control.Data, *control.Credit:
			if member := *control.MemberOf(m); member != control.FilesMember {
				a.toRank(member, m)
			} else if err := a.stock.link.Deliver(m); err != nil {
				return fmt.Errorf("invalid message from the launcher: %w", err)
			}
		case *control.Answer:
			a.toRank(m.Member, m)
		case *control.Paired:
			a.toRank(m.Member, m)
		case *control.Piece:
			a.toRank(m.Member, m)
		case *control.Tunnel:
			a.toRank(m.Member, m)
		case *control.Suspend:
			a.suspend()
		case *control.Resume:
			a.resume()
		case *control.Open, *control.Input, *control.Kill:
			a.relays.handle(m)
		case *control.Stop:
			if !stopping {
				stopping, a.refused = true, m.Refused
				go func() {
					defer close(a.ended)
					a.endRanks(StopGrace)
				}()
			}
		default:
			return fmt.Errorf("unexpected message from the launcher: %T", m)
		}
	}
}

// send sends the launcher a message. It ignores errors: handleMessages notices a broken stream.
func (a *agent) send(m control.Message) { _ = a.launcher.Send(m) }

func (a *agent) ping(p *control.Ping) {
	a.patience.Store(p.Timeout)
	a.limit.Store(p.Ranks)
	a.pong(time.Now().UnixNano())
}

// pong answers in the background, because handleMessages must not block on a full stream.
func (a *agent) pong(clock int64) {
	a.ponged = time.Now()
	go a.send(&control.Pong{Clock: clock})
}

// start brings this host's ranks into an epoch. Running ranks learn their new numbers, missing
// ranks are started, and ranks that do not belong to the epoch are killed. Ranks that cannot be
// started are reported.
func (a *agent) start(s *control.Start) {
	cpus := make([][]int, len(s.Ranks))
	if s.Bind {
		cpus = assignCores(platform.Cores(), len(s.Ranks), s.Threads)
	}
	go jobs.SweepEnded(s.Ended)
	runs := a.enterEpoch(s)
	tooFew := checkThreads(len(s.Ranks)-len(runs), s.Threads)
	for i, r := range s.Ranks {
		if runs[r.Member] {
			continue
		}
		err := tooFew
		if err == nil {
			err = a.startRank(s, r, cpus[i])
		}
		if err != nil {
			a.send(&control.Exited{Member: r.Member, Error: notice.TextOf(err)})
		}
	}
}

// checkThreads returns an error if this host does not allow the threads of more ranks. The agent needs
// one to wait for each rank.
func checkThreads(ranks, threads int) error {
	err := machine.CheckThreads(ranks * (machine.RuntimeThreads + threads + 1))
	if err != nil && ranks > 1 {
		err = notice.Errorf("%w, or use fewer ranks (option np)", err)
	}
	return err
}

// enterEpoch tells running ranks about the epoch, and returns which members run. After a loss it
// kills the others. Otherwise they work in the previous epoch until they are retired.
func (a *agent) enterEpoch(s *control.Start) (runs map[uint32]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	runs = make(map[uint32]bool)
	for _, r := range s.Ranks {
		if c := a.children[r.Member]; c != nil {
			runs[r.Member] = true
			c.out.Post(a.welcome(s, r))
		}
	}
	for member, c := range a.children {
		if !runs[member] && !s.Planned && !slices.Contains(s.Parked, member) {
			c.SignalGroup(syscall.SIGKILL)
		}
	}
	return runs
}

func (a *agent) welcome(s *control.Start, r control.Assigned) *control.Welcome {
	return &control.Welcome{
		Job: s.Job, Epoch: s.Epoch, Rank: r.Rank, Member: r.Member, Seat: r.Seat, Hosts: s.Hosts, Size: s.Size, Head: s.Head, Files: len(a.files.Inherited),
		Threads: s.Threads, Key: s.Key, Spec: s.Spec, Shrink: s.Shrink, Remove: a.files.Remove, Keep: a.files.Keep, Leaving: s.Leaving, Planned: s.Planned,
		Crowded: s.Crowded,
	}
}

func (a *agent) toRanks(m control.Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.children {
		c.out.Post(m)
	}
}

// toRank sends a message to one rank, if it still runs.
func (a *agent) toRank(member uint32, m control.Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.children[member]; c != nil {
		c.out.Post(m)
	}
}

func (a *agent) kill(member uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if c := a.children[member]; c != nil {
		c.SignalGroup(syscall.SIGKILL)
	}
}

// killRanks kills all ranks and the processes that they started.
func (a *agent) killRanks() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.children {
		c.SignalGroup(syscall.SIGKILL)
	}
}

// endRanks ends all ranks. It tells them to stop, and kills those that still run after grace.
// Connections to the agents of other hosts end when those agents do, or are killed as well.
func (a *agent) endRanks(grace time.Duration) {
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		a.running.Wait()
		if grace == 0 {
			a.relays.kill()
		}
		a.relays.ending.Wait()
	}()
	if grace > 0 {
		a.toRanks(&control.Stop{})
		select {
		case <-gone:
			return
		case <-time.After(grace):
		}
	}
	a.killRanks()
	if grace == 0 {
		a.relays.kill()
	}
	select {
	case <-gone:
		return
	case <-time.After(process.KillTime):
	}
	a.relays.kill()
}

// watchNotices tells the launcher when the cloud is about to take this host away.
func (a *agent) watchNotices(ctx context.Context, url string) {
	kind, err := spot.Await(ctx, url, func(text string) { a.send(&control.Warning{Text: text}) })
	if err == nil {
		a.send(&control.Interruption{Why: "got an interruption notice (" + kind + ")"})
	}
}

// whyClosed explains the end of the launcher's messages.
func (a *agent) whyClosed() error {
	if errors.Is(a.in.Broken, control.ErrProtocol) {
		return fmt.Errorf("invalid message from the launcher: %w", a.in.Broken)
	}
	if silence := time.Duration(a.silence.Load()); silence > 0 {
		return fmt.Errorf("%w: no sign of life for %v", ErrLauncherGone, silence)
	}
	return ErrLauncherGone
}
