// Package posix runs the laws with programs that take the POSIX way, and that cannot see /proc or
// /sys. The usual programs give the expected bytes.
package posix

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

func TestMain(m *testing.M) { harness.Run(m) }

// withoutProc returns the words that run a command while /proc and /sys are empty.
func withoutProc(t *testing.T, command ...string) []string {
	t.Helper()
	testsample.Need(t, "unshare", "mount")
	words := []string{"unshare", "--mount"}
	if exec.Command("unshare", "--mount", "true").Run() != nil {
		words = append(words, "--map-root-user")
	}
	words = append(words, "sh", "-c", `mount -t tmpfs none /sys && mount -t tmpfs none /proc && exec "$@"`, "sh")
	if out, err := exec.Command(words[0], append(words[1:], "true")...).CombinedOutput(); err != nil {
		testsample.Skip(t, "this user cannot hide /proc: ", string(out))
	}
	return append(words, command...)
}

// folder has inputs, the folders want and got for results, and tmp for temporary files.
type folder struct{ harness.Folder }

func newFolder(t *testing.T) folder {
	t.Parallel()
	f := folder{harness.NewFolder(t, 5)}
	f.Write("in.ppm", harness.NoisyImage(300, 400, 1))
	for _, name := range []string{"want", "got", "tmp"} {
		f.Check(os.Mkdir(f.Path(name), 0o777))
	}
	f.Env = []string{"HALORUN_PYTHON=/usr/bin/python3"}
	return f
}

// command prepares the program of the POSIX way. OUT in the line stands for the folder got.
func (f folder) command(line string) *exec.Cmd {
	args := strings.Fields(strings.ReplaceAll(line, "OUT", "got"))
	words := append(withoutProc(f.T, harness.POSIX(f.T)), args...)
	c := exec.Command(words[0], words[1:]...)
	c.Dir = f.Dir
	c.Env = slices.Concat(os.Environ(), f.Env, []string{"XDG_STATE_HOME=" + f.Path("state"), "TMPDIR=" + f.Path("tmp")})
	return c
}

func (f folder) run(status int, line string) { harness.Follow(f.T, f.command(line)).MustExit(status) }

// mustEqual checks that got has the files that the usual program writes for a line, and that nothing
// else is left.
func (f folder) mustEqual(line string) {
	f.Helper()
	f.Run(0, strings.ReplaceAll(line, "OUT", "want"))
	f.mustBeClean()
	if want := f.files("want"); len(want) == 0 || !maps.EqualFunc(f.files("got"), want, bytes.Equal) {
		f.Errorf("%q differ from %q", slices.Sorted(maps.Keys(f.files("got"))), slices.Sorted(maps.Keys(want)))
	}
}

func (f folder) files(name string) map[string][]byte {
	all := map[string][]byte{}
	_ = fs.WalkDir(os.DirFS(f.Path(name)), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			all[path], _ = os.ReadFile(f.Path(name + "/" + path)) // a temporary file may be gone
		}
		return nil
	})
	return all
}

// processes returns the command lines of the processes that work in the folder, by their IDs.
func (f folder) processes() map[int]string {
	all := map[int]string{}
	names, _ := filepath.Glob("/proc/[0-9]*")
	for _, name := range names {
		if dir, _ := os.Readlink(name + "/cwd"); dir == f.Dir {
			pid, _ := strconv.Atoi(filepath.Base(name))
			line, _ := os.ReadFile(name + "/cmdline")
			all[pid] = string(line)
		}
	}
	return all
}

func (f folder) mustBeClean() {
	f.Helper()
	if !harness.Within(harness.Patience, func() bool { return len(f.processes()) == 0 }) {
		f.Fatalf("processes are left: %#v", f.processes())
	}
	if left := slices.AppendSeq(harness.Temporaries(f.T, f.Path("got")), maps.Keys(f.files("tmp"))); len(left) > 0 {
		f.Errorf("temporary files are left: %q", left)
	}
}
