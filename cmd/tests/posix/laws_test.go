package posix

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/job"
	"halorun/launcher/roster"
)

// A compressed OUTPUT would have too few tiles for the faults.
const (
	edges   = "--compression none in.ppm OUT/a.tif blur edges"
	objects = "--compression none --table OUT/a.csv in.ppm OUT/a.tif gray threshold:200 components"
)

func (f folder) report() (r job.Report) {
	f.Check(json.Unmarshal(f.Read("r.json"), &r))
	return r
}

func TestSameBytes(t *testing.T) {
	for name, line := range map[string]string{
		"in place": "in.ppm OUT/a.ppm median:5",
		"stream":   "--fsync in.ppm OUT/a.png blur",
		"zarr":     "--fsync --overwrite in.ppm OUT/a.ome.zarr blur",
		"codec":    "alpha.avif OUT/a.webp invert",
		"table":    objects,
		"folder":   "--fsync --overwrite --table OUT/a.csv --format tif photos OUT/all gray otsu components",
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolder(t)
			f.Check(os.Symlink(harness.Root+"/cmd/halorun-codec/testdata/alpha.avif", f.Path("alpha.avif")))
			for _, ranks := range []string{"", "-n 3 "} { // the second job replaces the result
				f.run(0, "run "+ranks+line)
				f.mustEqual("run " + line)
			}
		})
	}
}

func TestKilledRanks(t *testing.T) {
	for _, fault := range []string{"rank=0,at=compute,tile=1", "rank=1,at=compute,tile=1", "rank=0,at=table"} {
		t.Run(fault, func(t *testing.T) {
			f := newFolder(t)
			f.run(0, "run -n 3 --tile-rows 16 --report r.json --inject kill:"+fault+" "+objects)
			if len(harness.EventsOf(f.report(), roster.RankReplaced)) == 0 {
				t.Error("no rank was lost")
			}
			f.mustEqual("run " + objects)
		})
	}
}

func TestResume(t *testing.T) {
	f := newFolder(t)
	const flags = "run -n 2 --tile-rows 16 --checkpoint all "
	f.run(-1, flags+"--inject kill:at=rename "+edges)
	harness.Eventually(t, "the ranks have ended", func() bool { return len(f.processes()) == 0 })

	f.run(0, flags+"--resume --report r.json "+edges)
	if harness.Restored(f.report()) == 0 {
		t.Error("no tile was restored")
	}
	f.mustEqual("run " + edges)
}

// The user's program has a child, ignores signals, and never answers.
func TestNoOrphans(t *testing.T) {
	for name, c := range map[string]struct {
		flags  string
		ranks  int    // at least
		victim string // the start of a command line; its processes die with the launcher
		signal syscall.Signal
	}{
		"launcher alone":  {ranks: 1},
		"launcher":        {flags: "-n 2", ranks: 2},
		"stopped ranks":   {"-n 2", 2, "halorun\x00rank", syscall.SIGSTOP},
		"and its keepers": {"-n 2", 2, "halorun-keeper", syscall.SIGKILL},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFolder(t)
			harness.WriteProgram(t, f.Path("hang"), []byte("#!/bin/sh\ntrap '' TERM HUP\nsleep 600 &\n: >started$HALORUN_RANK\nwait\n"))
			launcher := harness.Follow(t, f.command("run --checkpoint off "+c.flags+" in.ppm OUT/a.png exec:command=./hang,block=64"))

			harness.Eventually(t, "the program runs on each rank", func() bool {
				started, _ := filepath.Glob(f.Path("started*"))
				return len(started) >= c.ranks
			})

			victims := f.processes()
			maps.DeleteFunc(victims, func(_ int, line string) bool { return c.victim == "" || !strings.HasPrefix(line, c.victim) })
			for pid := range victims {
				for _, child := range harness.ChildrenOf(pid) {
					delete(victims, child) // a watcher that is just starting has its parent's command line
				}
			}
			for pid := range victims {
				_ = syscall.Kill(pid, c.signal) // it may have ended
			}
			_ = launcher.Process.Kill() // it may have given up
			f.mustBeClean()
		})
	}
}

func TestFunctions(t *testing.T) {
	testsample.Need(t, "python:numpy")
	for name, op := range map[string]string{"python": "python:file=@my-model.py,block=whole", "exec": "exec:command=./copy"} {
		t.Run(name, func(t *testing.T) {
			f := newFolder(t)
			// macOS starts the processes of a pool by spawn.
			f.Write("my-model.py", []byte(`import multiprocessing
def _invert(block):
    return 255 - block
def f(block):
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        return pool.apply_async(_invert, (block,)).get(240)
`))
			harness.WriteProgram(t, f.Path("copy"), []byte("#!/bin/sh\ngrep -q { $HALORUN_INFO && grep -q { $HALORUN_INFO && cat\n"))
			f.run(0, "run -n 2 in.ppm OUT/a.png "+op)
			f.mustEqual("run in.ppm OUT/a.png " + op)
		})
	}
}

func TestVideo(t *testing.T) {
	testsample.Need(t, "ffmpeg", "python:av")
	f := newFolder(t)
	f.Check(exec.Command("ffmpeg", "-f", "lavfi", "-i", "testsrc=size=64x48:duration=0.4", f.Path("in.mp4")).Run())
	f.run(0, "convert in.mp4 OUT/a.mp4 invert")
	f.mustEqual("convert in.mp4 OUT/a.mp4 invert")
}

func TestServer(t *testing.T) {
	f := newFolder(t)
	s := harness.NewServer(t, f.Path("data"), "-n", "2")
	line := strings.Join(s.Cmd.Args[1:], " ")
	s.Cmd = f.command(line)
	s.Await()

	in := f.Read("in.ppm")
	if got := s.Must("POST", "/v1/convert?op=edges&format=png", in); !bytes.Equal(got, harness.ResultOf(t, in, "png", "edges")) {
		t.Error("the result differs")
	}
	s.Kill()
	f.mustBeClean()
}

func TestHeadOfOrdinaryHosts(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 3)
	in := harness.NoisyImage(300, 400, 1)
	want := harness.ResultOf(t, in, "png", "blur", "edges")
	l.Run("h1", "mkdir", "/tmp/photos")
	l.Write(l.Path("h1", "/tmp/photos/a.ppm"), in, 0o666)
	for _, suffix := range []string{"", "-rank"} {
		harness.ShareProgram(t, harness.POSIX(t)+suffix, l.Path("h1", "/tmp/halorun"+suffix))
	}

	ordinary := "--remote-path " + l.Exe
	for result, line := range map[string]string{
		"/tmp/a.png":     ordinary + " --inject kill:rank=1,at=compute /tmp/photos/a.ppm /tmp/a.png",
		"/tmp/all/a.png": ordinary + " --format png /tmp/photos /tmp/all",
		"/tmp/sent.png":  "/tmp/photos/a.ppm /tmp/sent.png",
	} {
		words := withoutProc(t, strings.Fields("/tmp/halorun run --host h2,h3 "+line+" blur edges")...)
		head := l.Command("h1", words[0], words[1:]...)
		head.Env = append(head.Env, harness.Lenient...)
		harness.Follow(t, head).MustExit(0)
		if !bytes.Equal(l.Read("h1", result), want) {
			t.Errorf("%s differs", result)
		}
		l.MustBeClean("h1", "h2", "h3")
	}
}
