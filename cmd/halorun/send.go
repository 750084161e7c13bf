package main

import (
	"slices"

	"github.com/urfave/cli/v2"

	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/kernels"
)

// parseSend parses --send, after the flags of checkpoints. Its paths are recorded as they are given, since
// 'halorun resume' enters the job's directory.
func (o *runOptions) parseSend(c *cli.Context) error {
	paths := c.StringSlice("send")
	switch {
	case len(paths) == 0:
		return nil
	case kernels.RunsCode(o.Ops), len(o.Ops) == 0 && c.Bool("print-job"):
	case fromVariable(c, "send"): // a variable is for all jobs
		delete(o.Checkpoint.Flags, "send")
		return nil
	default:
		return usage("--send works only with the operations python and exec")
	}
	for _, path := range paths {
		if path == "" || storage.IsAddress(path) {
			return usage("--send %.200q: name a file or folder of this machine", secret.HideName(path))
		}
	}
	o.Send = paths
	for _, flag := range append(slices.Clip(pathFlags), "job", "log-db") {
		o.Unsent = append(o.Unsent, c.String(flag))
	}
	return nil
}
