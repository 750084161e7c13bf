package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// faultPoint is a step at which a rank can be lost, with its stage and the number of tiles before
// it.
type faultPoint struct {
	at          string
	stage, tile int
}

var faultPoints = []faultPoint{
	{at: "join"},
	{at: "read", tile: 2},
	{at: "scatter", tile: 2},
	{at: "halo", stage: 1, tile: 2},
	{at: "compute", stage: 0, tile: 2},
	{at: "compute", stage: 1, tile: 2},
	{at: "checkpoint", stage: 0, tile: 2},
	{at: "checkpoint", stage: 1, tile: 2},
	{at: "gather", stage: 1, tile: 2},
	{at: "write", stage: 1, tile: 2},
	{at: "finish", stage: 1},
}

// rankOf is a rank of a job with size ranks.
type rankOf struct{ rank, of int }

// loss is the loss of a rank in a certain kind of job.
type loss struct {
	point      faultPoint
	what       string // kill or stop
	victim     rankOf
	format     string
	checkpoint string
	second     string // the step of the recovery at which another rank dies, if any
}

// allLosses returns all possible combinations.
func allLosses() (all []loss) {
	for i := 0; ; i++ {
		rest := i
		l := loss{
			point:      digit(&rest, faultPoints),
			what:       digit(&rest, []string{"kill", "stop"}),
			victim:     digit(&rest, []rankOf{{0, 2}, {1, 2}, {0, 3}, {1, 3}, {2, 3}, {0, 5}, {2, 5}, {4, 5}}),
			format:     digit(&rest, faultyFormats),
			checkpoint: digit(&rest, []string{"all", "off"}),
			second:     digit(&rest, []string{"", "join", "compute"}),
		}
		if rest > 0 {
			return all
		}
		if l.happens() {
			all = append(all, l)
		}
	}
}

// digit removes the last digit of a number and returns the value that it stands for.
func digit[T any](number *int, values []T) T {
	value := values[*number%len(values)]
	*number /= len(values)
	return value
}

// happens reports whether the rank reaches the fault point.
func (l loss) happens() bool {
	switch l.point.at {
	case "checkpoint":
		return l.checkpoint != "off"
	case "write":
		return l.victim.rank == 0 || l.format == "ppm" || l.format == "tif"
	}
	return true
}

// features returns what each sample must cover: each fault at each point, each format with and
// without checkpoints, and so on.
func (l loss) features() []string {
	return []string{
		fmt.Sprint(l.what, l.point),
		fmt.Sprint(l.format, l.checkpoint),
		fmt.Sprint(l.victim),
		fmt.Sprint("second", l.second),
	}
}

func (l loss) flags() []string {
	tile := l.point.tile
	if l.point.at == "scatter" && l.victim.rank == 0 {
		tile = 0 // the head sends large pieces, so there is only one
	}
	flags := []string{
		"-n", strconv.Itoa(l.victim.of), "--tile-rows", "16", "--checkpoint", l.checkpoint,
		"--inject", fmt.Sprintf("%s:rank=%d,at=%s,stage=%d,tile=%d", l.what, l.victim.rank, l.point.at, l.point.stage, tile),
	}
	if l.what == "stop" {
		flags = append(flags, "--heartbeat-timeout", "1s")
	}
	if l.second != "" {
		flags = append(flags, "--inject", fmt.Sprintf("kill:rank=%d,at=%s,epoch=2", l.victim.of-1-l.victim.rank, l.second))
	}
	return flags
}

// Whichever rank is lost at whichever step, the file has the same bytes, the exit status is 0 and
// nothing is left behind. Only tiles that were in progress or not stored are computed again.
func TestFailures(t *testing.T) {
	t.Parallel()
	for _, c := range testsample.Cover(t, allLosses(), loss.features) {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			f := newFaultyJob(t, c.format)
			if c.point.at == "scatter" {
				f.in = filepath.Join(filepath.Dir(f.in), "in.png") // with other formats, ranks read rows themselves
			}
			status, r := f.run(c.flags()...)
			f.mustBeDone(status)
			if r.Ranks[c.victim.rank].Restarts == 0 {
				t.Errorf("rank %d was not lost", c.victim.rank)
			}
			if got := harness.Redone(r); c.checkpoint == "all" && got > 4 {
				t.Errorf("%d tiles were done again: %s", got, f.stderr)
			}
			if lines := bytes.Count([]byte(f.stderr), []byte("\n")); lines != r.Restarts || r.Epochs > 1+r.Restarts || len(r.Events) != r.Restarts {
				t.Errorf("%d epochs, %d restarts, %d events: %s", r.Epochs, r.Restarts, len(r.Events), f.stderr)
			}
		})
	}
}

// A rank that dies repeatedly ends the job, without a hang. Finished tiles are kept.
func TestTooManyRestarts(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	flags := []string{"-n", "3", "--tile-rows", "16", "--checkpoint", "all", "--max-restarts", "3"}
	for i, at := range []string{"compute", "join", "join", "compute"} {
		flags = append(flags, "--inject", fmt.Sprintf("kill:rank=1,at=%s,epoch=%d", at, i+1))
	}
	status, r := f.run(flags...)
	if status != exitRanks || r.Ranks[1].Restarts != 3 || r.Restarts != 3 || r.Epochs != 4 {
		t.Errorf("status %d, %d restarts, %d epochs: %s", status, r.Restarts, r.Epochs, f.stderr)
	}
	f.mustMention("rank 1", "--max-restarts")
	if _, err := os.Stat(f.out); err == nil {
		t.Error("the output is there")
	}
	status, r = f.run("-n", "2", "--resume")
	f.mustBeDone(status)
	if harness.Restored(r) == 0 {
		t.Error("nothing was restored")
	}
}

// A rank is replaced even if the kernel does not let it be killed.
func TestFrozenRank(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	const root = "/sys/fs/cgroup/freezer"
	if err := unix.Access(root, unix.W_OK); err != nil {
		// A frozen process behaves like one that waits for a dead disk or network file system.
		// There is no other way to simulate that.
		testsample.Skip(t, "cannot freeze processes with cgroups of version 1: ", err)
	}
	f := newFaultyJob(t, "ppm")
	group := filepath.Join(root, fmt.Sprintf("halorun-test-%d", os.Getpid()))
	if err := os.Mkdir(group, 0o755); err != nil { // a container may see the hierarchy but not change it
		testsample.Skip(t, "no cgroups: ", err)
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(group, name), []byte(text), 0o644); err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(func() {
		write("freezer.state", "THAWED")
		harness.Eventually(t, "the rank is gone", func() bool { return os.Remove(group) == nil })
	})
	var r report
	done := make(chan int)
	go func() {
		var status int
		status, r = f.run("-n", "3", "--tile-rows", "16", "--heartbeat-timeout", "1s", "--inject", "stop:rank=1,at=compute,tile=1")
		done <- status
	}()
	write("cgroup.procs", strconv.Itoa(f.stoppedRank(1)))
	write("freezer.state", "FROZEN")
	status := <-done
	if got, err := os.ReadFile(f.out); status != 0 || err != nil || !bytes.Equal(got, f.want) {
		t.Errorf("status %d, %v, %s", status, err, f.stderr)
	}
	if r.Ranks[1].Restarts == 0 {
		t.Errorf("rank 1 was not replaced: %+v", r.Events)
	}
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	f.mustMention("rank 1", host, "1s")
}

// The shortest heartbeat timeout finds a rank that hangs. The job succeeds even if a busy machine
// delays heartbeats.
func TestShortestHeartbeat(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "png")
	status, r := f.run("-n", "5", "--tile-rows", "4", "--heartbeat-timeout", "300ms", "--max-restarts", "100", "--inject", "stop:rank=3,at=compute,tile=2")
	f.mustBeDone(status)
	if r.Ranks[3].Restarts == 0 {
		t.Errorf("rank 3 was not replaced: %s", f.stderr)
	}
}

// With --on-failure shrink, the other ranks take over the rows of a lost rank. Only the head and
// the last rank are replaced.
func TestShrink(t *testing.T) {
	t.Parallel()
	for i, c := range []struct {
		n       string
		inject  []string
		dropped int
	}{
		{"3", []string{"kill:rank=1,at=compute,tile=1"}, 1},
		{"3", []string{"kill:rank=1,at=compute,tile=1", "kill:rank=1,at=compute,tile=1,epoch=2"}, 2},
		{"2", []string{"kill:rank=0,at=write,tile=1"}, 0}, // the head is replaced
		{"1", []string{"kill:rank=0,at=write,tile=1"}, 0},
	} {
		f := newFaultyJob(t, []string{"png", "ppm"}[i%2])
		flags := []string{"-n", c.n, "--tile-rows", "16", "--on-failure", "shrink"}
		for _, in := range c.inject {
			flags = append(flags, "--inject", in)
		}
		status, r := f.run(flags...)
		f.mustBeDone(status)
		dropped := 0
		for _, rank := range r.Ranks {
			if rank.KernelPath == "" { // its last process was lost before it could report
				dropped++
			}
		}
		if dropped != c.dropped {
			t.Errorf("%v: %d ranks were dropped, not %d: %+v", flags, dropped, c.dropped, r.Events)
		}
	}
}

// Data is written to a stream only once, even if the process that wrote it is replaced.
func TestStreamOutlivesItsHead(t *testing.T) {
	t.Parallel()
	type stream struct{ format, at string }
	var all []stream
	for _, format := range []string{"ppm", "png", "jpg"} {
		for _, at := range []string{"write,tile=9", "compute,tile=3", "finish"} {
			all = append(all, stream{format, at})
		}
	}
	for _, s := range testsample.Cover(t, all, func(s stream) []string { return []string{s.format, s.at} }) {
		f := newFaultyJob(t, s.format)
		cmd := harness.Command(t, slices.Concat([]string{
			"run", "-n", "3", "--tile-rows", "16", "--format", s.format, "--inject", "kill:rank=0,at=" + s.at,
			"--inject", "kill:rank=0,epoch=2,at=write,tile=2", f.in, "-",
		}, harness.FaultyOps)...)
		got, err := cmd.Output()
		if err != nil || !bytes.Equal(got, f.want) {
			t.Errorf("%+v: %v, the right bytes: %t", s, err, bytes.Equal(got, f.want))
		}
	}
}
