package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/job"
)

type (
	report       = job.Report
	rankReport   = job.RankReport
	imagesReport = job.ImagesReport
	imageLine    = job.ImageLine
)

// TestMain lets the test binary act as halorun when it is started by that name, as its agents and
// ranks are.
func TestMain(m *testing.M) {
	testscript.Main(harnessed{m}, map[string]func(){"halorun": main})
}

type harnessed struct{ m *testing.M }

func (h harnessed) Run() int { return harness.Run(h.m) }

// TestScripts runs the scripts in testdata/script. Each script is a user's session.
func TestScripts(t *testing.T) { runScripts(t, "*", "/usr/bin/python3") }

// runScripts runs the scripts whose names match a pattern. They get python as $PYTHON.
func runScripts(t *testing.T, pattern, python string) {
	files, _ := filepath.Glob("testdata/script/" + pattern + ".txtar") // testscript fails without files
	images, err := filepath.Abs("../../testdata")
	if err != nil {
		t.Fatal(err)
	}
	guards := t.TempDir()
	harness.WriteProgram(t, guards+"/ssh", []byte("#!/bin/sh\necho 'a script needs an --ssh of its own' >&2; exit 255\n"))
	path := filepath.Dir(harness.Program(t)) + ":" + guards + ":" + os.Getenv("PATH")
	testscript.Run(t, testscript.Params{
		Files: files,
		Setup: func(e *testscript.Env) error {
			e.Setenv("PICTURES", images)
			e.Setenv("XDG_STATE_HOME", filepath.Join(e.WorkDir, ".state"))
			e.Setenv("PATH", path)
			e.Setenv("PYTHON", python)
			e.Vars = append(e.Vars, harness.Instruments()...)
			e.Values["t"] = e.T()
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"status": status0, "names": names, "clean": clean, "need": need, "slow": slow,
		},
	})
}

// need implements "need tool...", as testsample.Need does.
func need(ts *testscript.TestScript, _ bool, tools []string) {
	testsample.Need(ts.Value("t").(testing.TB), tools...)
}

// slow implements "slow", as testsample.Slow does.
func slow(ts *testscript.TestScript, _ bool, _ []string) {
	testsample.Slow(ts.Value("t").(testing.TB))
}

// status0 implements "status N command args...": the exit status must be N and stdout empty. If N
// is not 0, stderr must be one line.
func status0(ts *testscript.TestScript, neg bool, args []string) {
	want, err := strconv.Atoi(args[0])
	if neg || err != nil {
		ts.Fatalf("usage: status N command args...")
	}
	err = ts.Exec(args[1], args[2:]...)
	got := 0
	if exit, ok := err.(*exec.ExitError); ok {
		got = exit.ExitCode()
	} else if err != nil {
		ts.Fatalf("%v", err)
	}
	stderr := ts.ReadFile("stderr")
	if got != want {
		ts.Fatalf("exit status %d, want %d", got, want)
	}
	waiting := strings.Count(stderr, "halorun: starting, ") // a slow machine prints progress first
	if lines := bytes.Count([]byte(stderr), []byte("\n")) - waiting; want != 0 && lines != 1 {
		ts.Fatalf("%d lines on stderr, want 1", lines)
	}
	if out := ts.ReadFile("stdout"); out != "" {
		ts.Fatalf("stdout is not empty")
	}
}

// names implements "names fact...": the stderr of the last command must contain each fact, such as
// a file, a flag or a limit, in any order. Tests do not check the wording of messages.
func names(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: names fact...")
	}
	stderr := ts.ReadFile("stderr")
	for _, fact := range args {
		if !strings.Contains(stderr, fact) {
			ts.Fatalf("stderr lacks %q", fact)
		}
	}
}

// clean implements "clean dir": the folder must have no temporary files.
func clean(ts *testscript.TestScript, neg bool, args []string) {
	entries, err := os.ReadDir(ts.MkAbs(args[0]))
	ts.Check(err)
	for _, e := range entries {
		if left, _ := filepath.Match(".*halorun-*", e.Name()); left {
			ts.Fatalf("%s is left behind", e.Name())
		}
	}
}
