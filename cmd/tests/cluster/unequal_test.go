package cluster

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/launcher/control"
)

// removePython makes hosts fresh ones, without an interpreter.
func removePython(l *harness.Lab, hosts ...string) {
	for _, host := range hosts {
		l.Run(host, "sh", "-ec", `for python in $(realpath -eq /usr/bin/python3* /usr/local/bin/python3*); do mount -n --bind /dev/null $python; done`)
	}
}

// A job ends with the right bytes if a mount of one host fails or hangs, and a line names that
// host.
func TestClusterBadMounts(t *testing.T) {
	t.Parallel()
	type fault struct {
		name, folder, job string
		state, spared     int32
	}
	var all []fault
	for _, state := range []int32{fails, hangs} {
		for _, f := range []fault{
			{name: "INPUT from the start", folder: "in", job: "in/many/0.ppm out/a.png invert"},
			{name: "INPUT", folder: "in", job: "in/a.zarr out/a.npy invert", spared: 8},
			{name: "checkpoints", folder: "kept", job: "--checkpoint all --checkpoint-dir kept in/many/0.ppm out/a.png invert"},
			{name: "saved chunks", folder: "kept", job: "--checkpoint all --checkpoint-dir kept --block 64 in/a.zarr out/a.dzi", spared: 30},
			{name: "OUTPUT", folder: "out", job: "--block 64 in/many/0.ppm out/a.dzi", spared: 8},
			{name: "scratch", folder: "kept", job: "--scratch-dir kept --memory 96MiB in/many/0.ppm out/a.ppm resize:800% transpose resize:5%"},
			{name: "large input", folder: "in", job: "--split-pixels 1 --format npy in/*.zarr out/many invert", spared: 8},
			{name: "many inputs", folder: "in", job: "--inject slow:at=write in/many out/many invert"},
			{name: "many outputs", folder: "out", job: "--inject slow:at=write in/many out/many invert", spared: 1},
		} {
			f.name, f.state = f.name+map[int32]string{fails: " fails", hangs: " hangs"}[state], state
			all = append(all, f)
		}
	}
	features := func(f fault) []string { return []string{f.folder, fmt.Sprint(f.state)} }

	for _, f := range testsample.Cover(t, all, features) {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			l := harness.NewInstalledLab(t, 3)
			l.Run("h1", "mkdir", "-p", l.Shared("in/many"), l.Shared("out"), l.Shared("want"), l.Shared("kept"))
			teststack.Zarr{Shape: [4]int{1, 1, 1024, 256}, Chunk: [4]int{1, 1, 32, 64}}.Write(t, l.Shared("in/a.zarr"))
			for i := range 60 {
				l.Write(l.Shared(fmt.Sprintf("in/many/%d.ppm", i)), harness.Image(1+1000>>i, 1200, 3), 0o644)
			}
			args := func(hosts, out string) []string {
				paths := strings.NewReplacer("in/", l.Shared("in")+"/", "out/", l.Shared(out)+"/", "kept", l.Shared("kept"))
				return append([]string{"run", "--host", hosts}, strings.Fields(paths.Replace(f.job))...)
			}
			l.Must("h1", append(args("h1", "want"), "--quiet")...)

			m := newMount(l, "h3", l.Shared(f.folder))
			m.spared.Store(f.spared)
			m.state.Store(f.state)
			e := l.HalorunWith(harness.Lenient, "h1", args("h3,h2", "out")...)
			t.Log(e.Stderr)
			if e.Status != 0 {
				t.Fatalf("status %d", e.Status)
			}
			if struck := m.spared.Load() < 0; struck && !strings.Contains(e.Stderr, "h3") {
				t.Error("no line names the host")
			}
			if strings.Contains(e.Stderr, "h2 is set aside") {
				t.Error("a sound host is set aside")
			}
			l.Run("h1", "diff", "-r", l.Shared("want"), l.Shared("out"))
		})
	}
}

func TestClusterLooksOnlyAtWhatItReads(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 2)
	in := teststack.Zarr{Shape: [4]int{1, 1, 256, 256}, Chunk: [4]int{1, 1, 8, 8}}.Write(t, l.Shared("a.zarr"))
	m := newMount(l, "h2", in)
	l.Must("h1", "run", "--quiet", "--host", "h2", in, "a.npy", "crop:width=16,height=16")
	if looks := m.looks.Load(); looks == 0 || looks > 200 {
		t.Errorf("%d look-ups for 4 of 1,024 chunks", looks)
	}
}

// --python may name a sent file, also in 'hosts check'.
func TestClusterSentInterpreter(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	removePython(l, "h3")
	l.Write(l.Path("h1", "/root/site-python"), []byte("#!/bin/sh\nexec /usr/bin/python3 \"$@\"\n"), 0o755)

	e := l.HalorunWith(harness.Lenient, "h1", "hosts", "check", "--json", "--host", "h2,h3", "--send", "site-python", "--python", "./site-python")
	var c check
	if err := json.Unmarshal([]byte(e.Stdout), &c); err != nil || e.Status != control.StatusStart || len(c.Hosts) != 3 {
		t.Fatalf("%v: %+v", err, e)
	}
	for _, h := range c.Hosts {
		if found := h.Python != "" && h.NumPy != ""; found != (h.Host == "h2") {
			t.Errorf("%+v", h)
		}
	}
}
