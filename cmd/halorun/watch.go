package main

import (
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/platform"
	"halorun/internal/version"
	"halorun/job"
	"halorun/job/history"
	"halorun/launcher/observe"
	"halorun/launcher/observe/messages"
)

// thisProcess describes a job or a server that this process begins now.
func thisProcess(id string) observe.Job {
	dir, _ := platform.Abs(".")
	return observe.Job{ID: id, Run: id, Command: history.RedactArgs(os.Args), Dir: dir, Version: version.Build(), Began: time.Now()}
}

// originOf returns what a report says about the command. It has no more secrets than the history.
func originOf(c *cli.Context) job.Origin {
	o := job.Origin{Command: history.RedactArgs(os.Args), Flags: make(map[string][]string)}
	has := cmdline.Typed(c)
	for _, name := range flagNames(c) {
		if !has(name) {
			continue
		}
		for _, value := range valuesOf(c, name) {
			o.Flags[name] = append(o.Flags[name], history.RedactArgs([]string{"--" + name, value})[1])
		}
	}
	return o
}

// watch creates the job's board, which records all messages, including those that are not printed.
func (o *runOptions) watch(report *job.Report) {
	about := thisProcess(report.Job)
	about.Input, about.Output, about.Ops, about.Size = o.Input, o.Output, history.RedactArgs(o.Ops), report.Size
	if o.Checkpoint.ID != "" {
		about.ID = o.Checkpoint.ID // the job that is resumed
	}
	for _, h := range o.Launch.Placement {
		if name := o.Launch.Hosts[h].Name; !slices.Contains(about.Hosts, name) {
			about.Hosts = append(about.Hosts, name)
		}
	}
	o.Board = observe.NewBoard(about)
	o.userLog = o.Log
	o.Events, o.Lines = o.event, o.reporter.line
	o.Log = slog.New(slog.NewMultiHandler(o.Log.Handler(), messages.Board(o.Board)))
	if !o.dryRun || o.reporter.stream != nil { // a JSON stream always has a begin and an end
		o.reporter.begin(o.Board)
	}
}
