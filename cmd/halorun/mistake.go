package main

import (
	"os"
	"slices"
	"strconv"
	"time"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/version"
	"halorun/job"
	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
)

// jobCommands run a job that has a report.
var jobCommands = []string{"convert", "run", "measure", "resume", "index"}

// printAsJSON prints an error of jobCommands as JSON if the command line or environment asks for
// JSON. It is for errors found before the job has its own output.
func printAsJSON(args []string, err error) error {
	if err == nil || isA[printedError](err) || isA[*job.Unread](err) || len(args) < 2 || !slices.Contains(jobCommands, args[1]) {
		return err
	}
	asked := flagLookup(args)
	s := &reporter{console: progress.NewConsole(os.Stderr), mode: progress.Never, format: asked("log-format")}
	job := job.Request{ID: job.NewID()}
	report := job.NewReport()
	board := observe.NewBoard(observe.Job{ID: report.Job, Run: report.Job, Version: version.Build(), Began: time.Now()})
	if asked("progress") == string(progress.JSON) {
		s.mode, s.stream = progress.JSON, progress.NewStream(os.Stderr)
		s.begin(board)
	}
	report.End(err)
	return s.end(board, report, err)
}

// flagLookup returns a function that looks up the value of a flag, even if the command line has
// mistakes.
func flagLookup(args []string) func(name string) string {
	line := cmdline.Scan(newApp(), args[1:])
	variable := func(name string) string { return os.Getenv(cmdline.Variable(name)) }
	quiet, _ := strconv.ParseBool(line.Flag("quiet"))
	if _, loud := line.Lookup("verbose"); line.Flag("quiet") == "" && !loud {
		quiet, _ = strconv.ParseBool(variable("quiet"))
	}
	return func(name string) string {
		value, ok := line.Lookup(name)
		if !ok && !(quiet && name == "progress") { // --quiet overrides HALORUN_PROGRESS
			value = variable(name)
		}
		return value
	}
}
