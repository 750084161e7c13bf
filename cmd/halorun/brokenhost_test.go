package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/codec/npy"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/launcher/roster"
)

// A broken rank changes no byte, also if it has INPUT and OUTPUT. A broken function is called twice for its block.
func TestBrokenRank(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	in := harness.Image(700, 1000, 3) // a block needs several messages
	want := harness.ResultOf(t, in, "png", "invert")
	for _, fault := range []string{"0", "1,batch=2", "350+350"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			f := newFaultyJob(t, "png")
			for name, content := range map[string][]byte{"in.ppm": in, "f.py": []byte(harness.BrokenFunction)} {
				if err := os.WriteFile(filepath.Join(f.dir, name), content, 0o666); err != nil {
					t.Fatal(err)
				}
			}
			status, r := f.command("run", "-n", "2", "--python", "/usr/bin/python3", "--max-restarts", "0", "--report", "r.json",
				"in.ppm", f.out, "python:file=@f.py,block=350,args="+fault)
			aside := harness.EventsOf(r, roster.SetAside)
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

// countedLoads notes each load. Its calls are long enough that a new plan meets one.
const countedLoads = `import time
open("loads", "a").write("x")
def f(block):
    time.sleep(0.1)
    return block
`

func TestInterpretersOfAStackOutliveAPlan(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	planes := string(npy.BeginShape(dtype.Uint8, []int{18, 8, 8})) + strings.Repeat("x", 18*8*8)
	e := folderWith(t, map[string]string{"in.npy": planes, "f.py": countedLoads})
	status, _, _, stderr := e.run("convert", "-n", "3", "--axes", "zyx", "--python", "/usr/bin/python3", "--on-failure", "shrink",
		"--inject", "kill:rank=2,at=compute,tile=2", "in.npy", "out.npy", "python:file=@f.py,function=f")
	if status != 0 || !strings.Contains(stderr, "killed") {
		t.Fatalf("status %d: %s", status, stderr)
	}
	if loads, _ := os.ReadFile(filepath.Join(e.dir, "loads")); len(loads) != 3 {
		t.Errorf("3 ranks have loaded the code %d times", len(loads))
	}
}
