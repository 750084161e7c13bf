package testsample

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// modeVariable is "quick" in 'make test', which uses no tools beyond Go, and so is the same on every machine. It is
// "check" in 'make check', which installs all tools. Without it, tests use the tools that they find.
const modeVariable = "HALORUN_TEST_MODE"

// Quick reports whether 'make test' runs the tests.
func Quick() bool { return os.Getenv(modeVariable) == "quick" }

// Need calls Missing unless this machine has these tools: programs, patterns of files, or modules
// of Debian's Python, as in python:numpy.
func Need(t testing.TB, tools ...string) {
	t.Helper()
	for _, tool := range tools {
		if Quick() || !installed(tool) {
			Missing(t, tool)
		}
	}
}

// PeerMark is in the output of a test that calls Peer, and SlowMark in that of one that Slow skips.
const (
	PeerMark = "compares with "
	SlowMark = "too long for -short"
)

// Peer is Need for a program with whose results a test compares Halorun's. Tests of the core may need no others.
func Peer(t testing.TB, tools ...string) {
	t.Helper()
	t.Log(PeerMark + strings.Join(tools, ", "))
	Need(t, tools...)
}

func installed(tool string) bool {
	files, _ := filepath.Glob(strings.Replace(tool, "python:", "/usr/lib/python3/dist-packages/", 1))
	_, err := exec.LookPath(tool)
	return err == nil || files != nil
}

// Missing skips a test that lacks a tool. In 'make check' the test fails instead.
func Missing(t testing.TB, tool string) {
	t.Helper()
	if os.Getenv(modeVariable) == "check" {
		t.Fatalf("needs %s; add it to .ci/tools", tool)
	}
	t.Skipf("needs %s, which 'make check' provides", tool) // because Go alone must be enough
}

// ShowMark begins output that the summary of a run shows although the test passes.
const ShowMark = "summary: "

// SkipMark begins the message of Skip. The summary of a run lists these tests.
const SkipMark = "cannot run here: "

// Skip skips a test that cannot run here. The test finds that out by trying, not by asking for its user:
// root in a container may do less than root elsewhere.
func Skip(t testing.TB, why ...any) {
	t.Helper()
	t.Skip(SkipMark + fmt.Sprint(why...)) // because the machine or user lacks what the caller names
}

// Linux is Skip for a test that needs more than POSIX, such as /proc or /dev/full.
func Linux(t testing.TB) {
	t.Helper()
	if runtime.GOOS != "linux" {
		Skip(t, "it needs Linux")
	}
}

// Slow declares a long test. Runs with -short skip it: 'make test', the run under the race detector, and
// the samples for other processors.
func Slow(t testing.TB) {
	if testing.Short() {
		t.Skip(SlowMark) // because a run without -short covers it
	}
}

// SlowIfRacing is Slow for a law, which 'make test' must run.
func SlowIfRacing(t testing.TB) {
	if Racing() {
		Slow(t)
	}
}

// AnyProcessor declares that a test does not depend on the instruction set. The samples for other
// processors skip it.
func AnyProcessor(t testing.TB) {
	if os.Getenv("HALORUN_TEST_SAMPLE") != "" {
		t.Skip("the same on all processors") // because the run on this machine's processor covers it
	}
}

// Racing reports whether the tests run under the race detector.
func Racing() bool {
	build, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
