package main

import (
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/launcher/engine"
)

// unusedEngine returns the engine of a command that lacks --cluster and names no hosts, or nil.
func unusedEngine(c *cli.Context) *engine.Cluster {
	for _, flag := range []string{"cluster", "host", "hostfile", "spare", "join-listen", "grow"} {
		if c.String(flag) != "" {
			return nil
		}
	}
	// without --cluster, errors do not matter
	found, _ := engine.Detect(engine.Auto, engine.This())
	return found
}

const (
	// claimTime is how long a task claims OUTPUT at most.
	claimTime = 3 * time.Second
	// overlapTime is how long a task that has just been started claims OUTPUT at least. Otherwise a
	// small job would end before the other task has begun.
	overlapTime, justStarted = 250 * time.Millisecond, 2 * time.Second
)

// claimOutput warns if an engine has started several tasks without --cluster, and each writes the
// same OUTPUT. A task cannot tell this from its arguments, because a script may give each task its
// own OUTPUT. So tasks 0 and 1 both try to create the same hidden symbolic link beside OUTPUT, the
// claim. The task that finds the other's claim warns. The claim of a killed task is removed by its
// ranks, or by the next such job.
func (o *runOptions) claimOutput(log *slog.Logger) (release func()) {
	release = func() {}
	if o.unused == nil || o.unused.Task == nil || o.unused.Task.Index > 1 || o.unused.Task.Count == 1 || o.Output == "-" {
		return release
	}
	input := ""
	if o.Many != nil && !o.index { // tasks may put different images into one folder
		input, _ = platform.Abs(o.Input)
	}
	link, err := files.Temporary(platform.Clean(o.Output), files.ID("claim", input))
	if st, _ := os.Stat(o.Output); err != nil || o.Input == "@-" || st != nil && !st.IsDir() && !st.Mode().IsRegular() {
		return release
	}
	claim := func(index int) string { return fmt.Sprintf("task %d of %s", index, o.unused.Task.Group) }
	for os.Symlink(claim(o.unused.Task.Index), link) != nil {
		st, _ := os.Lstat(link)
		owner, _ := os.Readlink(link)
		if st == nil || os.Remove(link) != nil {
			return release
		} else if owner == claim(1-o.unused.Task.Index) && time.Since(st.ModTime()) < time.Minute {
			log.Warn(oneLine(fmt.Sprintf("several tasks write %s, and each computes all of it; add --cluster auto to let them share the work", o.Output)))
			return release
		}
	}
	o.Launch.Remove = []string{link}
	began := time.Now()
	expiry := time.AfterFunc(claimTime, func() { os.Remove(link) })
	return func() {
		for platform.Process(os.Getppid()).Age() < justStarted && time.Since(began) < overlapTime {
			if _, err := os.Lstat(link); err != nil {
				break
			}
			time.Sleep(overlapTime / 50) // the other task may be on another machine
		}
		if expiry.Stop() {
			_ = os.Remove(link) // the other task may have done it
		}
	}
}
