package main

import (
	"cmp"

	"github.com/urfave/cli/v2"

	"halorun/internal/option"
	"halorun/internal/pythonenv"
	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/job"
)

// parseSend parses --send and --python-env, after the flags of checkpoints. The paths of --send are
// recorded as they are given, since 'halorun resume' enters the job's directory.
func (o *runOptions) parseSend(c *cli.Context) error {
	given := map[string][]string{"send": c.StringSlice("send")}
	if archive := c.String("python-env"); archive != "" {
		given["python-env"] = []string{archive}
	}
	for _, flag := range []string{"send", "python-env"} {
		switch {
		case len(given[flag]) == 0, o.runsCode(), len(o.Ops) == 0 && c.Bool("print-job"):
		case flag == "python-env" && pythonenv.NamesNeeds(c.String(flag)) && job.WritesVideo(&o.Request, c.String("output-name")):
		case fromVariable(c, flag): // a variable is for all jobs
			delete(o.Checkpoint.Flags, flag)
			delete(given, flag)
		default:
			return wrongFlag(flag, " works only with the operations python and exec, or with --reader")
		}
		for _, path := range given[flag] {
			if path == "" || storage.IsAddress(path) {
				return wrongFlag(flag, " %.200q: name a file or folder of this machine", secret.HideName(path))
			}
		}
	}

	o.Send, o.PythonEnv = given["send"], cmp.Or(given["python-env"]...)
	o.BasePython = basePython(c)
	if pythonenv.NamesNeeds(o.PythonEnv) && c.IsSet("python") && o.Checkpoint.Flags != nil {
		o.Checkpoint.Flags["python"] = []string{o.BasePython} // not an ignored variable
	}
	if len(o.Send) == 0 {
		return nil
	}
	for _, flag := range append(namesWith(option.Path), "job", "log-db") {
		o.Unsent = append(o.Unsent, c.String(flag))
	}
	return nil
}
