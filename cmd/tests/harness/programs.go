package harness

import (
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"halorun/internal/testutil/testsample"
)

// Program returns the path of the halorun that most tests start. That is Built, but under the race
// detector a program that has it too, and that also runs the ranks.
func Program(t testing.TB) string {
	t.Helper()
	if testsample.Racing() {
		return must(t, buildRacing)
	}
	return Built(t)
}

// Built returns the path of halorun as users build it, with the two other programs beside it.
func Built(t testing.TB) string {
	t.Helper()
	return must(t, Build)
}

// Static is Built for a test that needs programs without a C library, as make builds them.
func Static(t testing.TB) string {
	t.Helper()
	testsample.Linux(t)
	program := Built(t)
	for _, suffix := range suffixes {
		f, err := elf.Open(program + suffix)
		if err != nil {
			t.Fatal(err)
		}
		dynamic := f.Section(".interp") != nil
		f.Close()
		if dynamic {
			testsample.Missing(t, "the static programs of 'make build'")
		}
	}
	return program
}

// POSIX returns the path of a halorun that takes the POSIX way, as on macOS.
func POSIX(t testing.TB) string {
	t.Helper()
	program := os.Getenv("HALORUN_TEST_POSIX_PROGRAM")
	if program == "" {
		testsample.Missing(t, "the programs of 'make build-posix'")
	}
	return program
}

func must(t testing.TB, build func() (string, error)) string {
	t.Helper()
	program, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// suffixes follow "halorun" in the names of the programs.
var suffixes = []string{"", "-rank", "-codec"}

// Build is Built without a test. It takes the programs that make names in HALORUN_TEST_PROGRAM. Otherwise it
// builds them with the environment of 'go test', so that the packages are in the build cache already.
var Build = sync.OnceValues(func() (string, error) {
	built := os.Getenv("HALORUN_TEST_PROGRAM")
	if built == "" {
		built = filepath.Join(TestsDir, "linked", "halorun")
		if err := goBuild(nil, "-o", filepath.Dir(built)+"/", "./cmd/halorun", "./cmd/halorun-rank", "./cmd/halorun-codec"); err != nil {
			return "", err
		}
	}

	program := filepath.Join(TestsDir, "bin", "halorun")
	err := os.Mkdir(filepath.Dir(program), 0o777)
	for _, suffix := range suffixes {
		err = errors.Join(err, copyProgram(built+suffix, program+suffix))
	}
	return program, err
})

var buildRacing = sync.OnceValues(func() (string, error) {
	built, err := Build()
	if err != nil {
		return "", err
	}
	program := filepath.Join(TestsDir, "racing", "halorun")
	if err := goBuild([]string{"CGO_ENABLED=1"}, "-race", "-o", program, "./cmd/halorun"); err != nil {
		return "", err
	}
	return program, os.Link(built+"-codec", program+"-codec")
})

func goBuild(env []string, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour) // it may compile all packages
	defer cancel()
	cmd := exec.CommandContext(ctx, "go", append([]string{"build", "-buildvcs=false", "-ldflags=-s -w"}, args...)...)
	cmd.Dir, cmd.WaitDelay = Root, Patience
	cmd.Env = slices.Concat(startEnvironment, env)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return listSources()
}

// startEnvironment leads to the user's build cache, even while a test has changed HOME.
var startEnvironment = os.Environ()

// listSources reads all folders of the source. 'go test' notices that, and does not take a cached
// result after a change in a package that only the programs import.
func listSources() error {
	return filepath.WalkDir(Root, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || (e.IsDir() && e.Name() == ".git") {
			return fs.SkipDir
		}
		return nil
	})
}

// copyProgram writes a program in small pieces. After one large write the kernel would map it in huge pages, and
// count nearly all of it as the memory of each process.
func copyProgram(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}

	// A child started at the same time would inherit the open file, and Linux does not run a
	// program that is open for writing.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE, 0o777)
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(content, 128<<10) {
		if _, err = f.Write(piece); err != nil {
			break
		}
	}
	return errors.Join(err, f.Close())
}
