// Command halorun filters and converts images with many processes on one or many machines.
//
// This package parses and checks command lines. Its comments use these terms:
//
// A rank is a worker process, and the launcher starts and watches the ranks. The fleet is the set
// of hosts, which may change while a job runs. An engine is a scheduler such as Slurm or
// Kubernetes. It provides either an allocation, which is a list of nodes, or tasks, which are
// copies of this command that it has started. Task 0 runs the command for all tasks.
//
// A store is an object store, and an address is a name such as s3://BUCKET/KEY or a URL. To admit a
// name is to check it and to take its secrets out. A partner is a further input, such as that of
// --with. A stack is an image of several pages or planes.
//
// A job's record holds its arguments and flags for 'halorun resume'. Its board (observe.Board)
// collects its progress and messages. A mistake is an error in the command line. A variable is an
// environment variable that sets a flag. Since a variable may be set for all jobs, it is often
// ignored where the typed flag would be a mistake.
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/machine"
	"halorun/internal/raster/codec"
	"halorun/internal/version"
	"halorun/internal/worker"
	"halorun/job"
	"halorun/job/history"
	"halorun/job/member"
	"halorun/launcher/grow"
)

// workingCommands start threads, and so must first check that they may.
var workingCommands = []string{"convert", "run", "measure", "resume", "index", "serve", "view", "join", "bench", "find", "label"}

func main() {
	if do := member.Main(os.Args); do != nil {
		os.Exit(status(do(context.Background())))
	}
	if len(os.Args) > 1 && os.Args[1] == completeName {
		os.Exit(status(completeMain(os.Args[2:])))
	}
	if len(os.Args) > 1 && os.Args[1] == grow.WatcherName {
		os.Exit(status(grow.Watch(os.Args[2:], inheritedAfterDeath)))
	}
	if len(os.Args) > 1 && os.Args[1] == history.CourierName {
		os.Exit(status(history.Deliver(os.Args[2:])))
	}
	if len(os.Args) > 1 && slices.Contains(workingCommands, os.Args[1]) {
		if err := cmp.Or(machine.CheckAddresses(0), machine.CheckThreads(machine.RuntimeThreads)); err != nil {
			os.Exit(status(err))
		}
		machine.DelayCollection()
		machine.FitQuota()
	}
	cli.HelpPrinter = func(w io.Writer, template string, data any) { newGuide().Print(w, template, data) }
	app, out := newApp(os.Args[1:]...), newStdout(os.Args)
	app.Writer = out
	args, err := checkTyped(app, os.Args)
	if args != nil {
		err = app.RunContext(context.WithValue(context.Background(), mistakeKey{}, err), flagsFirst(app, args))
	}
	codec.Stop()
	worker.CloseReaders()
	if err == nil {
		err = out.finish()
	}
	os.Exit(status(printAsJSON(os.Args, err)))
}

// newApp builds the command line program. If args call halorun convert or run, it builds only that command, so
// that small jobs start sooner. --version needs none.
func newApp(args ...string) *cli.App {
	commands := []func() *cli.Command{
		convertCommand, runCommand, measureCommand, resumeCommand, jobsCommand, logsCommand, topCommand, serveCommand, indexCommand, findCommand, labelCommand,
		infoCommand, viewCommand, opsCommand, hostsCommand, joinCommand, benchCommand, schemaCommand, completionCommand, manCommand,
	}
	for i, name := range []string{"convert", "run"} {
		if len(args) > 0 && args[0] == name {
			commands = commands[i : i+1]
		}
	}
	if slices.Equal(args, []string{"--version"}) {
		commands = nil
	}

	app := &cli.App{
		Name:    "halorun",
		Usage:   "distributed batch image processing, in the style of MPI",
		Version: fmt.Sprintf("%s (commit %s)", version.Release, version.Commit()),
		Description: "'halorun help NAME' explains a command, operation, flag or format, with all its rules. For other words, it searches " +
			"tasks, operations and flags.\n\n'halorun man | man -l -' shows the whole reference. --version prints the version. " +
			"Each flag can be set by an environment variable, such as HALORUN_TILE_ROWS for --tile-rows.",
		HideHelpCommand:           true,
		UseShortOptionHandling:    false,
		DisableSliceFlagSeparator: true, // values may contain commas
		Action: func(c *cli.Context) error {
			switch {
			case !c.Args().Present():
				return cli.ShowAppHelp(c)
			case c.Args().First() == "version": // as many programs have it
				cli.ShowVersion(c)
				return nil
			case c.Args().First() == "help":
				return help(c, c.Args().Tail())
			}
			return unknownCommand(c.App, c.Args().Slice())
		},
		OnUsageError:   onUsageError,
		ExitErrHandler: func(*cli.Context, error) {}, // main prints errors
	}
	for _, command := range commands {
		c := command()
		app.Commands = append(app.Commands, c)
		c.HideHelpCommand = true // an INPUT may be a file named help
	}
	for _, c := range cmdline.Commands(app) {
		c.OnUsageError = onUsageError
	}
	withVariables(app)
	return app
}

func onUsageError(c *cli.Context, err error, _ bool) error {
	name := "halorun"
	if c.Command != nil && c.Command.Name != "" && c.Command.Name != name {
		name = c.Command.HelpName
	}
	return usage("%v; 'halorun help%s' lists all flags", err, strings.TrimPrefix(name, "halorun"))
}

// status prints err unless it is nil or was already printed, and returns the exit status for it.
func status(err error) int {
	if err == nil {
		return exitDone
	}
	switch {
	case isA[*job.Unread](err), isA[printedError](err): // like other tools, print nothing when the reader closes stdout
	default:
		fmt.Fprintf(os.Stderr, "halorun: %s\n", message(err))
	}
	return job.Status(err)
}

// withoutArguments makes the action of a command refuse all arguments.
func withoutArguments(command string, do cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.Args().Present() {
			return usage("%s takes no arguments, not %q", command, c.Args().First())
		}
		return do(c)
	}
}
