package spmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"halorun/hostfiles"
	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/version"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/engine"
	"halorun/launcher/observe/messages"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
	"halorun/launcher/scheduler"
	"halorun/launcher/signals"
	"halorun/launcher/spmd/program"
)

// startTime is for what a rank does before Main.
const startTime = 10 * time.Minute

// process is the program in any of its roles.
type process struct {
	*options
	stderr *output
}

func newProcess() *process {
	p := &process{newOptions(), newOutput(os.Stderr, true, func(error) {})}
	p.Say = func(_ slog.Level, text notice.Text) { p.say(text) }
	return p
}

// launch runs the job once, also if a scheduler has started several tasks. It returns the exit status.
func (p *process) launch() int {
	if err := p.parse(); err != nil {
		return p.status(notice.Usage.Wrap(err))
	}
	k := scheduler.Open(context.Background(), p.Options)
	if k != nil && k.Follows() {
		status, err := k.Follow(context.Background(), "")
		return cmp.Or(p.status(err), status)
	}

	c, err := p.configure(k)
	if err == nil {
		err = p.run(c)
	}
	status := p.status(err)
	if k != nil && k.Conductor != nil {
		k.Conductor.End(status)
	}
	return status
}

// configure turns the options into a job. k may be nil.
func (p *process) configure(k *scheduler.Cluster) (c launcher.Config, err error) {
	p.say(p.ignoredFlag())
	dir, _ := platform.Abs(".") // without it, ranks stay in their agent's folder
	c = launcher.Config{AgentArgs: []string{agentArgument}, RankArgs: os.Args[1:], Version: version.Build(), Threads: 1}
	c.SSH, c.Heartbeat, c.LaunchTimeout, c.StartTimeout = strings.Fields(*sshFlag), p.Network.Heartbeat, p.LaunchTimeout, startTime
	c.Spec, _ = json.Marshal(spec{[]byte(dir), p.Network}) // it has only plain fields

	if err := c.UseNetwork(p.Network); err != nil {
		return c, err
	}
	if c.Env, err = launcher.Environment(p.exported); err != nil {
		return c, err
	}
	c.Env = append(c.Env, rankVariable+"=1")

	if k != nil {
		if p.Ranks, err = k.Ranks(p.Ranks); err != nil {
			return c, err
		}
		c.Hosts, c.Engine, c.Name, c.Threads = k.Hosts, k, k.Here, k.RankThreads
	} else if p.Engine == "" {
		p.say(unusedScheduler())
	}
	if err := p.place(&c); err != nil {
		return c, notice.Usage.Wrap(err)
	}
	return c, nil
}

// unusedScheduler returns a notice for a job that ignores the nodes or tasks of a scheduler, and otherwise "".
func unusedScheduler() notice.Text {
	k, _ := engine.Detect(engine.Auto, engine.This())   // without option cluster, errors do not matter
	if k != nil && k.Task != nil && k.Task.Index == 1 { // a pod does not know how many there are
		return notice.Textf("%s has started several tasks, and each runs a whole job; "+
			"use option cluster=auto for one job, or option cluster=off for separate ones", k.Engine)
	}
	return scheduler.UnusedNodes(k)
}

// place sets the number of ranks, and their hosts.
func (p *process) place(c *launcher.Config) (err error) {
	var parser hostfiles.Parser
	switch {
	case p.isTyped("hostfile"):
		c.Hosts, err = parser.Read(*hostfileFlag)
	case p.isTyped("host"):
		c.Hosts, err = parser.ParseList(*hostFlag)
	case c.Hosts == nil:
		c.Size = cmp.Or(p.Ranks, platform.CPUs())
		return nil
	}
	if err != nil {
		return err
	}
	p.say(notice.Quote(parser.Notice))

	c.Placement, err = hostfiles.Place(c.Hosts, p.Ranks, hostfiles.BySlot, p.oversubscribe)
	c.Size = len(c.Placement)
	if c.Size > roster.MaxRanks {
		return fmt.Errorf("the hosts have %d slots, but the limit is %d ranks; use -n", c.Size, roster.MaxRanks)
	}
	return err
}

// run starts the ranks, and returns when they have ended.
func (p *process) run(c launcher.Config) (err error) {
	debug.SetGCPercent(20) // the messages of saved steps would otherwise double the memory
	signals.IgnoreClosedPipes()
	ctx, watcher, stop := signals.Watch(context.Background(), 0, slog.New(slog.DiscardHandler), progress.NewConsole(os.Stderr))
	defer stop()
	c.Suspend = watcher.Suspend

	// Only stdout can fail the job, since it may carry the program's results.
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	stdout := newOutput(os.Stdout, progress.IsTerminal(os.Stdout), func(err error) {
		if errors.Is(err, syscall.EPIPE) {
			err = errUnread
		}
		fail(err)
	})
	streams := map[string]*output{"stdout": stdout, "stderr": p.stderr}
	c.Unsplit, c.Notices = true, p.say
	c.Lines = func(rank int, _, stream, text string) { streams[stream].write(rank, text) }
	c.Events = func(e roster.Event) {
		if e.Remedied() {
			p.say(e.Text())
		}
	}

	watcher.RunSuspendable(ctx, func() { err = program.Launch(ctx, c) })

	// After a signal, a reader of stdout that has stalled must not keep this process alive.
	flushing, flushed := context.WithCancel(context.Background())
	defer context.AfterFunc(ctx, func() { time.AfterFunc(patience, flushed) })()
	go func() {
		defer flushed()
		stdout.flush("")
		if err := files.CheckClose(os.Stdout); err != nil {
			fail(fmt.Errorf("write stdout: %w", err))
		}
		p.stderr.flush("")
	}()
	<-flushing.Done()
	return cmp.Or(err, context.Cause(ctx)) // the last bytes may fail after the ranks have finished
}

// errUnread says that the reader of stdout has closed it.
var errUnread = signals.Stopped{Signal: syscall.SIGPIPE}

// status prints an error, if there is one, and returns the exit status.
func (p *process) status(err error) int {
	if err == nil {
		return 0
	}
	if !errors.Is(err, errUnread) {
		p.say(notice.TextOf(err))
	}
	if failed, ok := errors.AsType[*roster.RankFailed](err); ok && failed.Traceback != "" {
		fmt.Fprintln(os.Stderr, failed.Traceback)
	}
	if errors.Is(err, notice.Usage) {
		return roster.ExitStatus(err, control.StatusUsage)
	}
	return roster.ExitStatus(err, control.StatusFailed)
}

// say prints a line, unless text is empty.
func (p *process) say(text notice.Text) {
	if text != "" {
		p.stderr.flush(fmt.Sprintf("%s: %s\n", filepath.Base(os.Args[0]), messages.OneLine(p.worded(text))))
	}
}
