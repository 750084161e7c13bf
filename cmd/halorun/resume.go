package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/pythonenv"
	"halorun/internal/storage"
	"halorun/job"
	"halorun/job/migrations"
	"halorun/kernels"
	"halorun/launcher/engine"
	"halorun/launcher/jobs"
)

// resumeCommand has the flags of run. Flags that are not given keep the job's values.
func resumeCommand() *cli.Command {
	flags := slices.DeleteFunc(slices.Clone(jobFlags()), func(f option.Flag) bool { return f.Name == "job" || f.Name == "print-job" })
	timeout := option.Flag{
		Name: "timeout", Value: time.Duration(0), Usage: "stop the job after `D`, such as 90s or 10m; 0 removes the job's timeout",
		Default: "that of the job",
	}
	return &cli.Command{
		Name: "resume", Usage: "continue an unfinished job", ArgsUsage: "JOB",
		Description: "'halorun jobs' lists all JOBs. All flags of 'halorun convert' are allowed, or those of 'halorun measure' or 'halorun index' for their jobs; flags that are not given keep the job's values.",
		Flags:       cmdline.Declare(withOwn(flags, timeout)),
		Action: onCluster(func(c *cli.Context) error {
			if c.NArg() != 1 {
				return usage("name one JOB: halorun resume [flags] JOB; 'halorun jobs' lists all jobs")
			}
			place, err := jobsPlace(c)
			if err != nil {
				return err
			}
			j, err := place.Load(c.Context, c.Args().First())
			if isA[*jobs.StoreError](err) {
				return fmt.Errorf("--checkpoint-dir: %w", err)
			} else if err != nil {
				return usageError{loadError(place.Root, c.Args().First(), err)}
			} else if j.Query {
				return usage("job %s reads a URL whose query was not recorded; repeat its command with --resume and the whole URL", j.ID)
			}
			given := flagsOf(c)
			private, _ := jobs.Root()
			shared := place.Root != private
			if shared && j.Foreign {
				var omitted string
				j.Hosts = nil
				if j.Flags, omitted = flagsFromStore(j.Flags, given, flagNames(c)); omitted != "" && !c.Bool("quiet") {
					fmt.Fprintf(os.Stderr, "halorun: job %s continues without %s: such flags are not taken from a store, or from a record that other users can write; give them again to use them\n", j.ID, omitted)
				}
				if err := checkStoredTable(j.ID, j.Output, j.Flags["table"]); err != nil && given["table"] == nil {
					return err
				}
			}
			args := resumed(j, given, clusterOf(c) != nil)
			bringsCode := slices.ContainsFunc(namesWith(option.Code), func(name string) bool { return len(j.Flags[name]) > 0 })
			if kernels.RunsCode(j.OpenOps()) || bringsCode {
				if err := prepareStoredCode(j, shared || j.Foreign, args); err != nil {
					return err
				}
			}
			for _, asked := range []string{"dry-run", "json", "standby"} { // these apply only to this command, not to the job
				if c.Bool(asked) {
					args = slices.Insert(args, 2, "--"+asked)
				}
			}
			ctx := c.Context
			if !c.IsSet("host") && !c.IsSet("hostfile") && clusterOf(c) == nil {
				ctx = withKeptHosts(ctx, j)
			}
			return c.App.RunContext(ctx, args)
		}),
	}
}

// resumed returns the command line that continues job j with the flags in given. granted says that
// an engine provides the hosts.
func resumed(j *jobs.Job, given map[string][]string, granted bool) []string {
	flags := migrations.Flags(j)
	if flags["host"] != nil || flags["hostfile"] != nil {
		delete(flags, "cluster") // it had no effect
	} else if flags["cluster"] != nil && flags["cluster"][0] != engine.Off {
		flags["cluster"] = []string{engine.Auto} // the job may continue under another engine, or none
	}
	if given["host"] != nil || given["hostfile"] != nil || granted {
		for _, name := range namesWith(option.Placement) {
			delete(flags, name)
		}
	}
	if changed, _ := watchedEdit(j); changed {
		delete(flags, "np") // it was chosen for other hosts
	}
	if flags["notice-url"] != nil && flags["skip-unreachable"] == nil {
		flags["skip-unreachable"] = []string{"true"} // hosts may have been taken away
	}
	maps.Copy(flags, given)
	if slices.Equal(flags["timeout"], []string{"0s"}) {
		delete(flags, "timeout")
	}
	command, files := "convert", []string{"--", j.Input, j.Output}
	if j.Index {
		command = "index"
	} else if isMeasuring(j) {
		_, labels, _ := strings.Cut(j.Flags["with"][0], "=")
		command, files = "measure", slices.Insert(files, 2, labels)
		if given["with"] == nil { // otherwise measure refuses the flag
			delete(flags, "with")
		}
	}
	args := []string{"halorun", command, "--resume", "--resume-job=" + j.ID}
	return slices.Concat(args, asArguments(flags), files, j.OpenOps())
}

// asArguments returns flags as --NAME=VALUE, sorted by name.
func asArguments(flags map[string][]string) (args []string) {
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		for _, value := range flags[name] {
			args = append(args, "--"+name+"="+value)
		}
	}
	return args
}

// flagsOf returns the flags that were given, by name, with absolute paths.
func flagsOf(c *cli.Context) map[string][]string {
	flags, has := make(map[string][]string), cmdline.Typed(c)
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		if !has(name) || is(name, option.Once) {
			continue
		}
		values := valuesOf(c, name)
		switch name {
		case "provider":
			values[0] = absoluteProvider(values[0])
		case "python":
			values[0] = absProgram(values[0])
		case "with":
			values = absolutePartners(values)
		}
		if len(values) == 1 {
			values[0] = withFile(name, values[0], absolutePattern)
		}
		if name == "log-db" {
			values[0] = absoluteDatabase(values[0])
		}
		isWord := (name == "report" && values[0] == "-") || (name == "python-env" && pythonenv.IsAuto(values[0]))
		if is(name, option.Path) && values[0] != "" && !isWord {
			if abs, err := storage.Abs(values[0]); err == nil {
				values = []string{storage.Public(abs)}
			}
		}
		flags[name] = values
	}
	return flags
}

func flagNames(c *cli.Context) (names []string) {
	for _, f := range c.Command.Flags {
		names = append(names, f.Names()[0])
	}
	return names
}

// jobsPlace returns the folder of resumable jobs that the command line selects.
func jobsPlace(c *cli.Context) (p jobs.Place, err error) {
	stores := storesOf(cmp.Or(contextWith(c, "login"), c))
	p = job.Place("", stores.Store)
	if given(c, "checkpoint-dir") && value(c, "checkpoint-dir") != "" {
		dir := value(c, "checkpoint-dir")
		p.Root, err = rulesOf(dir).checkpointRoot(dir, stores.Admit)
	} else {
		p.Root, err = jobs.Root()
	}
	return p, err
}
