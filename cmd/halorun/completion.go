package main

import (
	"cmp"
	"context"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/job/history"
	"halorun/kernels"
	"halorun/launcher/jobs"
)

func completionCommand() *cli.Command {
	return &cli.Command{
		Name: "completion", Usage: "print a script for command line completion", ArgsUsage: strings.Join(cmdline.Shells[:], "|"),
		Description: "bash: put  source <(halorun completion bash)  into ~/.bashrc\n\n" +
			"zsh:  put  source <(halorun completion zsh)  into ~/.zshrc, after compinit\n\n" +
			"fish: halorun completion fish > ~/.config/fish/completions/halorun.fish",
		Action: func(c *cli.Context) error {
			if c.NArg() != 1 {
				return usage("completion: name one shell: bash, zsh or fish")
			}
			script, err := cmdline.Script(c.Args().First())
			if err != nil {
				return usageError{err}
			}
			_, err = c.App.Writer.Write(script)
			return err
		},
	}
}

// completeName is the hidden command that the completion scripts call. Its arguments are the words
// of the command line.
const completeName = "complete"

// completeMain prints the candidates for the last word. It prints no messages, because they would
// disturb typing.
func completeMain(words []string) error {
	app := newApp()
	c := cmdline.Completer{App: app, Values: map[string]func(*cmdline.Line, string) []cmdline.Candidate{"OP": completeOps, "JOB": completeJobs}}
	return c.Complete(os.Stdout, words)
}

func completeOps(_ *cmdline.Line, typed string) (all []cmdline.Candidate) {
	for _, c := range kernels.Complete(typed) {
		all = append(all, cmdline.Candidate{Word: c.Text, Doc: c.Doc})
	}
	return all
}

// completeJobs offers resumable jobs to 'halorun resume', running ones to 'halorun hosts', and the
// latest jobs of the history to other commands.
func completeJobs(line *cmdline.Line, typed string) (all []cmdline.Candidate) {
	given := func(flag string) string { return cmp.Or(line.Flag(flag), os.Getenv(cmdline.Variable(flag))) }
	root := given("checkpoint-dir")
	if root == "" {
		var err error
		if root, err = jobs.Root(); err != nil {
			return nil
		}
	}
	var rows []history.Row
	ctx, cancel := context.WithTimeout(context.Background(), completeTimeout)
	defer cancel()
	list := func(h *history.History) (err error) {
		rows, err = history.List(ctx, h, jobs.Place{Root: root}, history.Wanted{Limit: defaultListed, Resumable: line.Command.Name == "resume"}, nil)
		return err
	}
	if line.Command.Name == "add" || line.Command.Name == "remove" {
		rows = runningJobs(ctx)
	} else if line.Command.Name == "resume" || useCompleted(ctx, given("log-db"), list) != nil {
		_ = list(nil) // without a history, offer the resumable jobs
	}
	for _, r := range rows {
		if strings.HasPrefix(r.Job, typed) {
			all = append(all, cmdline.Candidate{Word: r.Job, Doc: oneLine(r.State + ": " + summary(r))})
		}
	}
	return all
}

// completeTimeout is how long completion waits for a database.
const completeTimeout = 2 * time.Second

// useCompleted calls f with the history that the command line selects.
func useCompleted(ctx context.Context, db string, f func(*history.History) error) error {
	target, err := history.Default()
	if db != "" {
		target, err = history.ParseTarget(db)
	}
	if err != nil {
		return err
	}
	return history.Use(ctx, target, func(string) {}, f)
}
