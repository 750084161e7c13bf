package main

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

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
	app := newApp()
	command := app.Command(args[1])
	if command == nil {
		command = new(cli.Command)
	}
	typed := make(map[string]string)
	for rest := flagsFirst(app, args)[2:]; len(rest) > 0 && rest[0] != "--"; rest = rest[1:] {
		name, value, given := strings.Cut(strings.TrimLeft(rest[0], "-"), "=")
		switch {
		case given:
		case !takesValue(command, rest[0]):
			value = "true"
		case len(rest) > 1:
			rest = rest[1:]
			value = rest[0]
		}
		if name == "v" {
			name = "verbose"
		}
		typed[name] = value
	}
	variable := func(name string) string { return os.Getenv(cmdline.Variable(name)) }
	quiet, _ := strconv.ParseBool(typed["quiet"])
	if _, loud := typed["verbose"]; typed["quiet"] == "" && !loud {
		quiet, _ = strconv.ParseBool(variable("quiet"))
	}
	return func(name string) string {
		value, ok := typed[name]
		if !ok && !(quiet && name == "progress") { // --quiet overrides HALORUN_PROGRESS
			value = variable(name)
		}
		return value
	}
}
