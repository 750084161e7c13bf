// Package harness starts the real programs for tests: as commands, as a server, or on a cluster of namespaces.
// A package that uses it calls Run in its TestMain.
package harness

import (
	"flag"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// Unhurried turns off progress messages, which slow jobs on a busy machine would print.
const Unhurried = "HALORUN_PROGRESS=none"

// Run sets these folders. TestsDir lasts until the last test has ended, and Root has go.mod.
var TestsDir, Root string

// Run runs the tests, and keeps their jobs out of the user's history.
func Run(m *testing.M) int {
	var err error
	if Root, err = findRoot(); err != nil {
		log.Fatal(err)
	}
	if TestsDir, err = os.MkdirTemp("", "halorun-tests-"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(TestsDir)

	os.Setenv("XDG_STATE_HOME", filepath.Join(TestsDir, "state"))
	name, value, _ := strings.Cut(Unhurried, "=")
	os.Setenv(name, value)
	os.Setenv("HALORUN_TEST_CORES", "1")

	// The tests often wait for real processes, so more of them run than there are processors. The
	// command line is parsed after this, so -parallel still works.
	if err := flag.Set("test.parallel", strconv.Itoa(runtime.NumCPU()+2)); err != nil {
		log.Fatal(err)
	}
	flag.Parse()
	killBeforeTimeout()
	return m.Run()
}

func findRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil || dir == "/" {
			return dir, err
		}
		dir = filepath.Dir(dir)
	}
}

// Instruments returns the variables by which 'make cover' and the race detector reach programs. A
// test that builds an environment from nothing adds them.
func Instruments() (env []string) {
	for _, name := range []string{"GOCOVERDIR", "GORACE", "PYTHONPATH"} {
		if value := os.Getenv(name); value != "" {
			env = append(env, name+"="+value)
		}
	}
	return env
}
