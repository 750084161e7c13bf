package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/hostfiles"
	"halorun/internal/files"
	"halorun/internal/machine"
	"halorun/launcher/engine"
)

// unusedEngine returns the engine of a command that lacks --cluster and names no hosts, or nil.
func unusedEngine(c *cli.Context) *engine.Cluster {
	for _, flag := range []string{"cluster", "host", "hostfile", "spare", "join-listen", "grow"} {
		if c.String(flag) != "" {
			return nil
		}
	}
	found, _ := engine.Detect(engine.Auto, engine.This()) // nobody has asked for its variables
	return found
}

// unusedNodes returns a notice if an allocation has other nodes, and otherwise "".
func unusedNodes(k *engine.Cluster) string {
	if k == nil {
		return ""
	}
	nodes := len(k.Nodes)
	if k.NodeFile != "" {
		hosts, _ := hostfiles.Read(k.NodeFile)
		nodes = len(hosts)
	}
	if nodes < 2 {
		return ""
	}
	return fmt.Sprintf("the allocation has %d nodes, but this job runs on one machine; add --cluster auto to use them all", nodes)
}

const (
	// claimTime is how long a task claims OUTPUT at most.
	claimTime = 5 * time.Second
	// overlapTime is how long a task that has just been started claims OUTPUT at least. Otherwise a
	// small job would end before the other task has begun.
	overlapTime, justStarted = 250 * time.Millisecond, 2 * time.Second
)

// claimOutput warns if the tasks of an engine write one OUTPUT, each for itself. Arguments do not show
// that, because a script may give each task its own. So tasks 0 and 1 create the same hidden link beside
// OUTPUT, and the one that finds it there warns.
func (o *runOptions) claimOutput(log *slog.Logger) (release func()) {
	release = func() {}
	if o.unused == nil || o.unused.Task == nil || o.unused.Task.Index > 1 || o.unused.Task.Count == 1 || o.Output == "-" {
		return release
	}
	task, facts := o.unused.Task, []string{o.unused.Task.Group}
	if o.Many != nil && !o.index { // tasks may put different pictures into one folder
		input, _ := filepath.Abs(o.Input)
		facts = append(facts, input)
	}
	sum := checksum(facts...)
	link, err := files.Temporary(filepath.Clean(o.Output), [4]byte{byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)})
	if st, _ := os.Stat(o.Output); err != nil || o.Input == "@-" || st != nil && !st.IsDir() && !st.Mode().IsRegular() {
		return release
	}
	me := fmt.Sprint("task ", task.Index)
	if err = os.Symlink(me, link); errors.Is(err, fs.ErrExist) {
		if other, _ := os.Readlink(link); other != me && os.Remove(link) == nil {
			log.Warn(oneLine(fmt.Sprintf("several tasks write %s, and each computes all of it; add --cluster auto to let them share the work", o.Output)))
		}
	}
	if err != nil {
		return release
	}
	began := time.Now()
	expiry := time.AfterFunc(claimTime, func() { os.Remove(link) })
	return func() {
		for machine.Age(os.Getppid()) < justStarted && time.Since(began) < overlapTime {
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

// checksum returns a short name for some texts.
func checksum(texts ...string) uint32 { return crc32.ChecksumIEEE([]byte(strings.Join(texts, "\x00"))) }
