package main

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
)

// readsVariable reports whether a command takes a flag from its variable.
func readsVariable(command, flag string) bool {
	switch command {
	case "resume":
		return is(flag, option.OfStart) // a variable must not change a job that has begun
	case "measure", "bench scaling":
		return flag != "job" && flag != "print-job" // such a variable is meant for run and convert
	case "info":
		return flag != "table" // its table would replace that of a job
	}
	return true
}

// withVariables lets all commands read flags that were not typed from environment variables.
func withVariables(app *cli.App) {
	for name, command := range cmdline.Commands(app) {
		do := command.Action
		if do == nil || len(command.Flags) == 0 {
			continue
		}
		command.Action = func(c *cli.Context) error {
			wanted := func(flag string) bool {
				return readsVariable(name, flag) && !c.IsSet("resume-job") // a resumed job keeps its own flags
			}
			origins, err := cmdline.Environment(c, os.Getenv, wanted)
			if err != nil && !slices.Contains(reportingCommands, name) {
				return usageError{err}
			} else if err != nil {
				c.Context = context.WithValue(c.Context, mistakeKey{}, cmp.Or[error](wrongValueOf(c), usageError{err}))
			}
			c.Context = context.WithValue(c.Context, originsKey{}, origins)
			if !slices.Contains(jobCommands, name) { // these check the limits later, so that the job's report has the error
				if err := cmdline.CheckLimits(c); err != nil {
					return explain(c, usageError{err})
				}
			}
			return explain(c, do(c))
		}
	}
}

type originsKey struct{}

// originsOf returns where the values of flags that were not typed come from.
func originsOf(c *cli.Context) cmdline.Origins {
	o, _ := c.Context.Value(originsKey{}).(cmdline.Origins)
	return o
}

// explain adds the origin of a wrong flag to err, such as HALORUN_NP, unless the flag was typed.
func explain(c *cli.Context, err error) error {
	if err == nil || !isA[usageError](err) || isA[reportError](err) || isA[printedError](err) {
		return err
	}
	return usageError{originsOf(c).Explain(err)}
}

// fromVariable reports whether a flag's value comes from an environment variable, which may be set
// for many jobs.
func fromVariable(c *cli.Context, flag string) bool {
	return originsOf(c)[flag] == cmdline.Variable(flag)
}

// forThisJob reports whether a flag is set, and not by a variable, which is for all jobs.
func forThisJob(c *cli.Context, flag string) bool { return c.IsSet(flag) && !fromVariable(c, flag) }

// contradiction returns the error for two flags that exclude each other. It blames one that was not typed.
func contradiction(c *cli.Context, flag, other string) error {
	err := usage("--%s and --%s: use only one of them", flag, other)
	if originsOf(c)[flag] == "" {
		flag = other
	}
	return blame(flag, err)
}
