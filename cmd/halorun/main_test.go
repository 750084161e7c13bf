package main

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"halorun/internal/testutil/testsample"
	"halorun/launcher/job"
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
	testscript.Main(apart{m}, map[string]func(){"halorun": main})
}

// apart gives the tests their own folder and keeps their jobs out of the user's history.
type apart struct{ *testing.M }

// testsDir is that folder. sourceDir is the folder of this package, because tests may change the
// working folder.
var testsDir, sourceDir string

func (a apart) Run() int {
	dir, err := os.MkdirTemp("", "halorun-tests-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	testsDir = dir
	if sourceDir, err = os.Getwd(); err != nil {
		panic(err)
	}
	os.Setenv("XDG_STATE_HOME", filepath.Join(dir, "state"))
	name, value, _ := strings.Cut(unhurried, "=")
	os.Setenv(name, value)
	// The tests often wait for real processes, so more of them run than there are processors. Run
	// parses the command line after this, so -parallel still works.
	if err := flag.Set("test.parallel", strconv.Itoa(runtime.NumCPU()+2)); err != nil {
		panic(err)
	}
	return a.M.Run()
}

// unhurried turns off progress messages, which slow jobs on a busy machine would print.
const unhurried = "HALORUN_PROGRESS=none"

// builtProgram returns the path of the program, built as users build it.
var builtProgram = sync.OnceValues(func() (string, error) {
	built, err := buildPrograms()
	if err != nil {
		return "", err
	}
	return built.install("bin")
})

// racingProgram is builtProgram with this test binary as launcher and ranks. Under any other name than
// halorun, it would run the tests again.
var racingProgram = sync.OnceValues(func() (string, error) {
	built, err := buildPrograms()
	if err != nil {
		return "", err
	}
	if built.whole, err = os.ReadFile("/proc/self/exe"); err != nil {
		return "", err
	}
	path, err := built.install("racing")
	return path, errors.Join(err, os.Remove(path+"-rank"))
})

// install writes the programs into a new folder of testsDir, and returns the path of halorun.
func (p programs) install(folder string) (string, error) {
	path := filepath.Join(testsDir, folder, "halorun")
	if err := os.Mkdir(filepath.Dir(path), 0o777); err != nil {
		return "", err
	}
	// A child started at the same time would inherit the open file, and Linux does not run a
	// program that is open for writing.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return path, errors.Join(installProgram(path, p.whole), os.WriteFile(path+"-rank", p.ranks, 0o777), os.WriteFile(path+"-codec", p.codec, 0o777),
		os.WriteFile(path+".notices", p.notices, 0o666))
}

// installProgram writes a program in small pieces. After one large write the kernel would map it in huge pages, and
// count nearly all of it as the memory of each process.
func installProgram(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o777)
	if err != nil {
		return err
	}
	for ; len(content) > 0 && err == nil; content = content[min(len(content), 128<<10):] {
		_, err = f.Write(content[:min(len(content), 128<<10)])
	}
	return errors.Join(err, f.Close())
}

// testedProgram returns the path of the program that most tests start. It is built as users build
// it. In long tests it is this test binary, so that the race detector covers it.
func testedProgram(t testing.TB) string {
	t.Helper()
	find := builtProgram
	if testsample.Long() {
		find = racingProgram
	}
	path, err := find()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// TestScripts runs the scripts in testdata/script. Each script is a user's session.
func TestScripts(t *testing.T) {
	images, err := filepath.Abs("../../testdata")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Dir(testedProgram(t)) + string(filepath.ListSeparator) + os.Getenv("PATH")
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(e *testscript.Env) error {
			e.Setenv("PICTURES", images)
			e.Setenv("XDG_STATE_HOME", filepath.Join(e.WorkDir, ".state"))
			e.Setenv("PATH", path)
			e.Values["t"] = e.T()
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"status": status0, "names": names, "clean": clean, "need": need,
		},
	})
}

// need implements "need tool...", as testsample.Need does.
func need(ts *testscript.TestScript, _ bool, tools []string) {
	testsample.Need(ts.Value("t").(testing.TB), tools...)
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
	if lines := bytes.Count([]byte(stderr), []byte("\n")); want != 0 && lines != 1 {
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

// halorun returns a command that runs the program. If the test fails, the program's stderr is
// logged.
func halorun(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	c := exec.Command(testedProgram(t), args...)
	c.Args[0] = "halorun"
	var stderr bytes.Buffer
	c.Stderr = &stderr
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%v: %s", args, stderr.String())
		}
	})
	return c
}
