package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/launcher/roster"
)

// brokenFunction inverts a block. It fails on the rank that args names, on a host with the file /tmp/broken-gpu if
// args is "host", and everywhere at the block that args names. It records its calls in the folder of its file.
const brokenFunction = `import os
def f(block, info):
    x, y = (info.x, info.y) if block.ndim < 4 else (info.x[0], info.y[0])
    rank, place = os.environ["HALORUN_RANK"], f"{x}+{y}"
    with open(os.path.join(os.path.dirname(__file__), "calls"), "a") as calls:
        calls.write(f"{place} {rank}\n")
    if info.args in (rank, place) or info.args == "host" and os.path.exists("/tmp/broken-gpu"):
        raise RuntimeError("uncorrectable")
    return 255 - block
`

// eventsOf returns the events of one kind.
func eventsOf(r report, kind roster.Kind) []roster.Event {
	return slices.DeleteFunc(slices.Clone(r.Events), func(e roster.Event) bool { return e.Kind != kind })
}

// A broken rank changes no byte, also if it has INPUT and OUTPUT. A broken function is called twice for its block.
func TestBrokenRank(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	in := testImage(700, 1000, 3) // a block needs several messages
	want := runs(t, in, "png", "invert")
	for _, fault := range []string{"0", "1,batch=2", "350+350"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			f := newFaultyJob(t, "png")
			for name, content := range map[string][]byte{"in.ppm": in, "f.py": []byte(brokenFunction)} {
				if err := os.WriteFile(filepath.Join(f.dir, name), content, 0o666); err != nil {
					t.Fatal(err)
				}
			}
			status, r := f.command("run", "-n", "2", "--python", "/usr/bin/python3", "--max-restarts", "0", "--report", "r.json",
				"in.ppm", f.out, "python:file=@f.py,block=350,args="+fault)
			aside := eventsOf(r, roster.SetAside)
			calls, _ := os.ReadFile(filepath.Join(f.dir, "calls"))
			if !strings.Contains(fault, "+") {
				f.want = want
				f.mustBeDone(status)
				// The other rank may take all blocks before the broken one fails a second time.
				repeated := bytes.Count(calls, []byte(" "+fault[:1]+"\n")) > 1
				if (len(aside) == 1 && fmt.Sprint(aside[0].Rank) == fault[:1]) != repeated || r.Restarts != 0 {
					t.Errorf("%d restarts, events %+v", r.Restarts, r.Events)
				}
				return
			}
			once := func(rank string) bool { return bytes.Count(calls, []byte(fault+" "+rank+"\n")) == 1 }
			if status != exitFailed || len(aside) > 0 || strings.Count(f.stderr, "Traceback") != 1 || !once("0") || !once("1") {
				t.Errorf("status %d: %s\ncalls: %s", status, f.stderr, calls)
			}
		})
	}
}

// Without --max-restarts, a job survives any number of losses if it advances between them.
func TestRestartsWithProgress(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	flags := []string{"-n", "1", "--tile-rows", "16", "--checkpoint", "all", "--threads", "1"}
	for epoch := 1; epoch <= 5; epoch++ {
		flags = append(flags, "--inject", fmt.Sprintf("kill:at=compute,tile=3,epoch=%d", epoch))
	}
	status, r := f.run(flags...)
	f.mustBeDone(status)
	if r.Restarts != 5 {
		t.Errorf("%d restarts", r.Restarts)
	}
}

// A broken host fails no image. It is set aside for a spare, which also helps if the host is the only one.
func TestClusterBrokenHost(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := newInstalledLab(t, 3)
	in := testImage(40, 40, 3)
	want := runs(t, in, "ppm", "invert")
	if err := os.Mkdir(l.shared("in"), 0o777); err != nil {
		t.Fatal(err)
	}
	names := []string{"a.ppm", "b.ppm", "c.ppm", "d.ppm"}
	for _, name := range names {
		l.write(l.shared("in/"+name), in, 0o644)
	}
	l.write(l.shared("f.py"), []byte(brokenFunction), 0o644)
	l.write(l.Path("h2", "/tmp/broken-gpu"), nil, 0o644)
	run := func(hosts, in, out string) {
		e := l.halorun("h1", "run", "--python", "/usr/bin/python3", "--host", hosts, "--spare", "h3", "--report", l.shared("r.json"),
			l.shared(in), l.shared(out), "python:file=@"+l.shared("f.py")+",block=16,args=host")
		r := l.report()
		aside, arriving := eventsOf(r, roster.SetAside), eventsOf(r, roster.HostArriving)
		if e.status != 0 || len(aside) != 1 || aside[0].Host != "h2" || len(arriving) != 1 || arriving[0].Host != "h3" {
			t.Fatalf("%s: %+v", hosts, e)
		}
	}
	run("h1,h2", "in", "out")
	run("h2", "in/a.ppm", "out/alone.ppm")
	for _, name := range append(names, "alone.ppm") {
		if !bytes.Equal(l.read("h1", l.shared("out/"+name)), want) {
			t.Errorf("%s has other bytes", name)
		}
	}

	// The same for a disk that fails.
	e := l.halorun("h1", "run", "--host", "h1,h3", "--threads", "1", "--inject", "eio:rank=1,at=write", l.shared("in"), l.shared("again"), "invert")
	if e.status != 0 {
		t.Errorf("%+v", e)
	}
}
