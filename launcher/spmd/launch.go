package spmd

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/version"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
	"halorun/launcher/signals"
	"halorun/launcher/spmd/program"
)

var (
	ranksFlag    = flag.Int("n", 0, "start `N` processes, called ranks (default: one per core or slot)")
	hostFlag     = flag.String("host", "", "run on the hosts in `LIST`, such as a:2,b:2 (2 slots each) or vm[01-16]")
	hostfileFlag = flag.String("hostfile", "", "run on the hosts listed in `FILE`, in the syntax of Open MPI or MPICH")
	sshFlag      = flag.String("ssh", "ssh", "connect with `PROGRAM`, which must accept ssh's arguments")
)

// startTime is for what a rank does before Main.
const startTime = 10 * time.Minute

// launch starts the ranks, and returns when they have ended.
func launch() error {
	dir, _ := os.Getwd() // without it, ranks stay in their agent's folder
	c := launcher.Config{
		AgentArgs: []string{agentArgument}, RankArgs: os.Args[1:], Env: []string{rankVariable + "=1"},
		Version: version.Build(), Threads: 1, Spec: []byte(dir), StartTimeout: startTime,
		Events: printEvent, Notices: say,
	}
	if err := applyFlags(&c); err != nil {
		return usageError{err}
	}
	program.Configure(&c)
	debug.SetGCPercent(20) // dropped steps would otherwise double the memory

	signals.IgnoreClosedPipes()
	ctx, watcher, stop := signals.Watch(context.Background(), 0, slog.New(slog.DiscardHandler), progress.NewConsole(os.Stderr))
	defer stop()
	c.Suspend = watcher.Suspend
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	c.Lines = func(_ int, _, stream, line string) {
		if err := printLine(stream, line); err != nil {
			fail(err)
		}
	}

	var err error
	watcher.RunSuspendable(ctx, func() { _, err = launcher.Run(ctx, c) })
	return cmp.Or(err, context.Cause(ctx)) // the last lines may fail after the ranks have finished
}

// applyFlags sets the number of ranks, their hosts, and the ssh command.
func applyFlags(c *launcher.Config) (err error) {
	for _, arg := range c.RankArgs {
		if !utf8.ValidString(arg) { // ranks would get other bytes
			return fmt.Errorf("argument %q: use valid UTF-8", arg)
		}
	}

	given := make(map[string]bool)
	flag.Visit(func(f *flag.Flag) { given[f.Name] = true })
	c.SSH = strings.Fields(*sshFlag)

	var parser hostfiles.Parser
	switch n := *ranksFlag; {
	case given["n"] && (n < 1 || n > roster.MaxRanks):
		return fmt.Errorf("-n %d: the number of ranks must be 1 to %d", n, roster.MaxRanks)
	case len(c.SSH) == 0:
		return errors.New("--ssh: name a program")
	case given["hostfile"] && given["host"]:
		return errors.New("--hostfile and --host: use only one of them")
	case given["hostfile"]:
		c.Hosts, err = parser.Read(*hostfileFlag)
	case given["host"]:
		c.Hosts, err = parser.ParseList(*hostFlag)
	default:
		c.Size = cmp.Or(n, platform.CPUs())
		return nil
	}
	if err != nil {
		return err
	}
	if parser.Notice != "" {
		say(notice.Quote(parser.Notice))
	}

	c.Placement, err = hostfiles.Place(c.Hosts, *ranksFlag, hostfiles.BySlot, false)
	c.Size = len(c.Placement)
	if c.Size > roster.MaxRanks {
		return fmt.Errorf("the hosts have %d slots, but the limit is %d ranks; use -n", c.Size, roster.MaxRanks)
	}
	return err
}

type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

func (usageError) ExitStatus() int { return control.StatusUsage }

// errUnread says that the reader of stdout has closed it.
var errUnread = signals.Stopped{Signal: syscall.SIGPIPE}

// printLine fails only for stdout, which may carry the program's results.
func printLine(stream, line string) error {
	if stream != "stdout" {
		fmt.Fprintln(os.Stderr, line)
		return nil
	}
	_, err := fmt.Println(line)
	if errors.Is(err, syscall.EPIPE) {
		return errUnread
	}
	return err
}

func printEvent(e roster.Event) {
	if e.Remedied() {
		say(e.Text())
	}
}
