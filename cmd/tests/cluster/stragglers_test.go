package cluster

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/control"
	"halorun/launcher/roster"
)

// stuckOnHost is a function that does not load, or does not return, while its host has a file.
const stuckOnHost = `
import os, time

def wait(name):
    while os.path.exists(name):
        time.sleep(0.05)

wait("/tmp/slow-import")
if os.path.exists("/tmp/bad-import"):
    raise ImportError("no driver")

def invert(block):
    wait("/tmp/slow-call")
    return 255 - block
`

// stragglerJob returns a job on h2 and h3, and the result that it must write to out.ppm.
func stragglerJob(l *harness.Lab, t *testing.T, flags ...string) (args []string, want []byte) {
	in := harness.Image(64, 64, 3)
	l.Write(l.Shared("in.ppm"), in, 0o644)
	l.Write(l.Shared("model.py"), []byte(stuckOnHost), 0o644)
	args = append([]string{"run", "--python", "/usr/bin/python3", "--host", "h2,h3", "--report", l.Shared("r.json")}, flags...)
	args = append(args, l.Shared("in.ppm"), l.Shared("out.ppm"), "python:function=invert,block=16,file=@"+l.Shared("model.py"))
	return args, harness.ResultOf(t, in, "ppm", "invert")
}

// h2 also makes the trial call.
func TestClusterSlowCallCostsOnlyItsHost(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	args, want := stragglerJob(l, t, "--max-restarts", "0")
	l.Write(l.Path("h2", "/tmp/slow-call"), nil, 0o644)

	e := l.HalorunWith(harness.Lenient, "h1", args...)
	aside := harness.EventsOf(l.Report(), roster.SetAside)
	if e.Status != 0 || len(aside) != 1 || aside[0].Host != "h2" || aside[0].Cause != roster.Slow {
		t.Fatalf("%+v", e)
	}
	if !bytes.Equal(l.Read("h1", l.Shared("out.ppm")), want) {
		t.Error("the result has other bytes")
	}
	l.MustBeClean("h1", "h2", "h3")
}

func TestClusterSlowImportMakesAHostLate(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	args, want := stragglerJob(l, t, "--resume")
	l.Write(l.Path("h2", "/tmp/slow-import"), nil, 0o644)
	l.Write(l.Path("h2", "/tmp/bad-import"), nil, 0o644)

	// The host fails only when the other one has written all rows.
	go func() {
		harness.Within(harness.HangTime, func() bool { return hasDraft(l, want) })
		os.Remove(l.Path("h2", "/tmp/slow-import"))
	}()
	e := l.HalorunWith(harness.Lenient, "h1", args...)
	if e.Status != control.StatusStart || !strings.Contains(e.Stderr, "halorun resume") || !strings.Contains(e.Stderr, "--skip-unreachable") {
		t.Fatalf("%+v", e)
	}

	l.Write(l.Path("h2", "/tmp/slow-import"), nil, 0o644)
	e = l.HalorunWith(harness.Lenient, "h1", "resume", "--skip-unreachable", l.Report().Job)
	if e.Status != 0 || !bytes.Equal(l.Read("h1", l.Shared("out.ppm")), want) {
		t.Fatalf("%+v", e)
	}
	l.MustBeClean("h1", "h2", "h3")
}

// hasDraft reports whether the draft of out.ppm has some content.
func hasDraft(l *harness.Lab, content []byte) bool {
	entries, _ := os.ReadDir(l.Dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), ".out.ppm") {
			draft, _ := os.ReadFile(l.Shared(e.Name()))
			return bytes.Equal(draft, content)
		}
	}
	return false
}

// BenchmarkStragglers prints the times of a job on three hosts, of which one dies or becomes slow, for
// Halorun and dask.distributed. It has the needs of BenchmarkBesideDask.
func BenchmarkStragglers(b *testing.B) {
	const cores, limit = 0.5, 2 * time.Minute
	l, python, script := newDaskLab(b, 3)
	reboot := func() {
		l.Heal("h3")
		for _, host := range []string{"h1", "h2", "h3"} {
			l.Throttle(host, cores)
			l.PowerOff(host)
			l.PowerOn(host)
			l.Throttle(host, cores)
		}
	}
	convert := func(input string) time.Duration {
		defer os.RemoveAll(l.Shared("out.zarr"))
		began := time.Now()
		cmd := l.Throttled("h1", l.Exe, "convert", "--host", "h1,h2,h3", "--python", python, l.Shared(input), l.Shared("out.zarr"), daskFunction+script)
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		return time.Since(began)
	}

	// Both programs return the seconds of their work, and cause a fault at some time of it.
	halorun := func(fault func(), at time.Duration) float64 {
		reboot()
		start := min(convert("tiny.zarr"), convert("tiny.zarr"))
		time.AfterFunc(start+at, fault)
		return (convert("function.zarr") - start).Seconds()
	}
	dask := func(fault func(), at time.Duration) float64 {
		reboot()
		cmd := l.Throttled("h1", python, script, "run", "function", l.Address("h1"), l.Address("h2"), l.Address("h3"))
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		defer cmd.Wait()
		defer reboot()

		lines, seconds := bufio.NewReader(out), math.Inf(1)
		lines.ReadString('\n')
		time.AfterFunc(at, fault)
		defer time.AfterFunc(limit, func() { out.Close() }).Stop()
		if _, err := fmt.Fscan(lines, &seconds); err != nil && !errors.Is(err, os.ErrClosed) {
			b.Fatal(err)
		}
		return seconds
	}

	fmt.Println("\n| the third host | Halorun | dask |\n| --- | --- | --- |")
	var third time.Duration // of the healthy job
	for _, state := range []struct {
		name  string
		fault func()
	}{
		{"healthy", func() {}},
		{"dead", func() { l.Cut("h3") }},
		{"50 times slower", func() { l.Throttle("h3", cores/50) }},
		{"the same, but only for 8 s", func() {
			l.Throttle("h3", cores/50)
			time.AfterFunc(8*time.Second, func() { l.Throttle("h3", cores) })
		}},
	} {
		own, peer := halorun(state.fault, third), dask(state.fault, third)
		third = cmp.Or(third, time.Duration(own/3*float64(time.Second)))
		cell := fmt.Sprintf("%.1f s", peer)
		if math.IsInf(peer, 1) {
			cell = fmt.Sprintf("over %.0f s", limit.Seconds())
		}
		fmt.Printf("| %s | %.1f s | %s |\n", state.name, own, cell)
	}
}
