package cluster

import (
	"bytes"
	"os"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/roster"
)

// A broken host fails no image. It is set aside for a spare, which also helps if the host is the only one.
func TestClusterBrokenHost(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	in := harness.Image(40, 40, 3)
	want := harness.ResultOf(t, in, "ppm", "invert")
	if err := os.Mkdir(l.Shared("in"), 0o777); err != nil {
		t.Fatal(err)
	}
	names := []string{"a.ppm", "b.ppm", "c.ppm", "d.ppm"}
	for _, name := range names {
		l.Write(l.Shared("in/"+name), in, 0o644)
	}
	l.Write(l.Shared("f.py"), []byte(harness.BrokenFunction), 0o644)
	l.Write(l.Path("h2", "/tmp/broken-gpu"), nil, 0o644)
	run := func(hosts, in, out string) {
		e := l.Halorun("h1", "run", "--python", "/usr/bin/python3", "--host", hosts, "--spare", "h3", "--report", l.Shared("r.json"),
			l.Shared(in), l.Shared(out), "python:file=@"+l.Shared("f.py")+",block=16,args=host")
		r := l.Report()
		aside, arriving := harness.EventsOf(r, roster.SetAside), harness.EventsOf(r, roster.HostArriving)
		if e.Status != 0 || len(aside) != 1 || aside[0].Host != "h2" || len(arriving) != 1 || arriving[0].Host != "h3" {
			t.Fatalf("%s: %+v", hosts, e)
		}
	}
	run("h1,h2", "in", "out")
	run("h2", "in/a.ppm", "out/alone.ppm")
	for _, name := range append(names, "alone.ppm") {
		if !bytes.Equal(l.Read("h1", l.Shared("out/"+name)), want) {
			t.Errorf("%s has other bytes", name)
		}
	}

	// The same for a disk that fails.
	e := l.Halorun("h1", "run", "--host", "h1,h3", "--threads", "1", "--inject", "eio:rank=1,at=write", l.Shared("in"), l.Shared("again"), "invert")
	if e.Status != 0 {
		t.Errorf("%+v", e)
	}
}
