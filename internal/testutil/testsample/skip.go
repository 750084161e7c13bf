package testsample

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Skip skips a test that this machine or user cannot run. 'make test' lists such tests at its end, from the
// file that HALORUN_TEST_SKIPPED names.
func Skip(t testing.TB, why ...any) {
	t.Helper()
	if f, err := os.OpenFile(os.Getenv("HALORUN_TEST_SKIPPED"), os.O_WRONLY|os.O_APPEND, 0); err == nil {
		fmt.Fprintf(f, "%s: %s\n", fmt.Sprint(why...), t.Name())
		f.Close()
	}
	t.Skip(why...) // because the machine or user lacks what the caller names
}

// Need skips a test unless this machine has these tools: programs, patterns of files, or modules
// of Debian's Python, as in python:numpy. Under make, the test fails instead, because 'make tools'
// must install every tool.
func Need(t testing.TB, tools ...string) {
	t.Helper()
	for _, tool := range tools {
		files, _ := filepath.Glob(strings.Replace(tool, "python:", "/usr/lib/python3/dist-packages/", 1))
		if _, err := exec.LookPath(tool); err != nil && files == nil {
			end := t.Skip // because plain 'go test' must pass without 'make tools'
			if os.Getenv("HALORUN_TEST_SKIPPED") != "" {
				end = t.Fatal
			}
			end(tool, "is missing; run 'make tools'")
		}
	}
}

// Slow declares a long test. Runs with -short skip it: those of 'make test' under the race detector, and
// the samples for other processors.
func Slow(t testing.TB) {
	if testing.Short() {
		t.Skip("too long for -short") // because a run without -short covers it
	}
}

// AnyProcessor declares that a test does not depend on the instruction set. The samples for other
// processors skip it.
func AnyProcessor(t testing.TB) {
	if os.Getenv("HALORUN_TEST_SAMPLE") != "" {
		t.Skip("the same on all processors") // because the run on this machine's processor covers it
	}
}

// NotIn skips a test in some samples for other processors, except in 'make test-long'. The samples are
// avx2, go, purego, nehalem and neon.
func NotIn(t testing.TB, samples ...string) {
	if !Long() && slices.Contains(samples, os.Getenv("HALORUN_TEST_SAMPLE")) {
		t.Skip("not in this sample") // because other runs cover the same code
	}
}
