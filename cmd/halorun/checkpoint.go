package main

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/hostfiles"
	"halorun/job"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
)

// parseCheckpoint parses the flags that say which checkpoints a job stores, and whether it resumes an earlier one.
func parseCheckpoint(c *cli.Context, hosts []hostfiles.Host) (o job.Checkpoint, err error) {
	switch mode := c.String("checkpoint"); mode {
	case "auto":
		o.Mode = checkpoint.Auto
	case "all":
		o.Mode = checkpoint.All
	case "off":
		o.Mode = checkpoint.Off
	default:
		seconds, err := strconv.ParseFloat(strings.TrimSuffix(mode, "s"), 64)
		if err != nil || !(seconds > 0 && seconds < 1e6) {
			return o, wrongFlag("checkpoint", " %q: use auto, off, all or a number of seconds", mode)
		}
		o.Mode, o.Every = checkpoint.Every, time.Duration(seconds*float64(time.Second))
	}
	o.Full = c.String("verify-input") == "full"
	o.Standby = c.Bool("standby") && c.Command.Name != "serve"
	o.Resume, o.ID, o.Flags = c.Bool("resume") || o.Standby, c.String("resume-job"), flagsOf(c)
	maps.DeleteFunc(o.Flags, isSecret) // the flags are stored with the job
	if c.IsSet("hostfile") {
		o.Hosts = hostsToKeep(hosts)
	}
	if o.Standby && o.Mode == checkpoint.Off {
		return o, wrongFlag("standby", " needs checkpoints; omit option checkpoint off")
	} else if o.Resume && o.Mode == checkpoint.Off {
		return o, wrongFlag("resume", " needs checkpoints; omit option checkpoint off")
	}
	if o.Root = c.String("checkpoint-dir"); o.Root != "" {
		o.Shared = true
		o.Root, err = rulesOf(o.Root).checkpointRoot(o.Root, storesOf(c).Admit)
		rulesOf(o.Root).restrictRecord(&o)
		return o, err
	}
	root, err := jobs.Root()
	if err != nil && o.Mode != checkpoint.Off {
		o.Mode = checkpoint.Off // without a folder, run the job without checkpoints, unless --checkpoint was given
		if c.IsSet("checkpoint") {
			return o, err
		}
	}
	o.Root = root
	return o, nil
}
