package transport

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/platform"
	"halorun/internal/readable"
	"halorun/internal/testutil/testsample"
	"halorun/internal/version"
	"halorun/launcher/process"
)

// Any login shell can pass the script on to sh, and sh can parse it.
func TestAgentScript(t *testing.T) {
	b := findBinaries(platform.Self)
	b.list = append(b.list, newBinary("linux-arm64", platform.Self))
	for _, script := range []func() (string, error){
		func() (string, error) { return b.agentScript([]string{"agent"}, false) },
		func() (string, error) { return b.agentScript([]string{"agent"}, true) },
		func() (string, error) { return findBinaries(platform.Self).agentScript([]string{"agent"}, false) },
		func() (string, error) { return remoteScript("/opt/h/halorun", []string{"agent"}), nil },
	} {
		text, err := script()
		if err != nil {
			t.Fatal(err)
		}
		if strings.ContainsAny(text, "\n'!") {
			t.Errorf("%s", text)
		}
		for _, shell := range []string{"sh", "bash"} {
			if out, err := exec.Command(shell, "-n", "-c", text).CombinedOutput(); err != nil && !errors.Is(err, exec.ErrNotFound) {
				t.Errorf("%s: %v: %s", shell, err, out)
			}
		}
	}
}

// sink is a program that calls a function for each write to its stdin.
type sink struct {
	process.Program
	onWrite func()
}

func (s sink) Stdin() io.WriteCloser { return s }
func (s sink) Close() error          { return nil }

func (s sink) Write(b []byte) (int, error) {
	s.onWrite()
	return len(b), nil
}

// The time in which the head compresses the program does not count as the host's silence.
func TestPackingIsNotTimed(t *testing.T) {
	s := Setup{Timeout: time.Hour}.Sending("/dev/null")
	one, timer := s.binaries.list[0], time.NewTimer(s.Timeout)
	one.packed["zstd"] = func() ([]byte, error) {
		if timer.Stop() {
			t.Error("the timer runs while the head compresses")
		}
		return []byte("program"), nil
	}
	mustRun := func() {
		if !timer.Reset(s.Timeout) {
			t.Error("the timer does not run while the head waits for the host")
		}
	}
	a := &attempt{Agent: Agent{Program: sink{onWrite: mustRun}}}
	if err := s.supply(t.Context(), a, one.machine, "zstd", false, timer); err != nil || a.Sent != len("program") {
		t.Errorf("%d bytes were sent: %v", a.Sent, err)
	}
	mustRun()
}

func TestQuoted(t *testing.T) {
	for _, s := range []string{"", "a b", "it's", `"$HOME" \n`, "'"} {
		out, err := exec.Command("sh", "-c", "printf %s "+readable.Quote(s)).Output()
		if err != nil || string(out) != s {
			t.Errorf("%q becomes %q, %v", s, out, err)
		}
	}
}

func TestMissingLibraryIsNamed(t *testing.T) {
	for e, want := range map[*AgentEnded]bool{
		{status: 1, stderr: []string{"/lib64/libc.so.6: version `GLIBC_2.34' not found"}}: true,
		{status: notFound, stderr: []string{"sh: halorun: not found"}, sent: true}:        true,
		{status: notFound, stderr: []string{"sh: /opt/halorun: not found"}}:               false,
		{status: notExecutable, stderr: []string{"Permission denied"}, sent: true}:        false,
	} {
		if strings.Contains(e.Error(), "make build") != want {
			t.Error(e)
		}
	}
}

// scriptHost is a home folder with its own PATH. The program that it is sent only prints "ran".
type scriptHost struct {
	*testing.T
	home     string
	binaries *binaries
	reports  int // of parts that have arrived
}

func newScriptHost(t *testing.T, unpackers ...string) *scriptHost {
	testsample.Need(t, unpackers...)
	home := t.TempDir()
	program := filepath.Join(home, "program")
	err := errors.Join(os.Mkdir(home+"/bin", 0o777), os.WriteFile(program, []byte("#!/bin/sh\necho ran\n"), 0o666))
	checksum := "sha256sum"
	if _, missing := exec.LookPath(checksum); missing != nil {
		checksum = "shasum"
	}
	for _, tool := range append(strings.Fields("cat chmod head mkdir mktemp mv rm uname "+checksum), unpackers...) {
		path, missing := exec.LookPath(tool)
		err = errors.Join(err, missing, os.Symlink(path, filepath.Join(home, "bin", tool)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return &scriptHost{T: t, home: home, binaries: findBinaries(program)}
}

// start runs the agent's script and answers as the head does. It returns the compression in which the program was
// sent, if any, the last line of stdout, and stderr.
func (h *scriptHost) start(verify bool) (sent, last, stderr string) {
	h.Helper()
	script, err := h.binaries.agentScript(nil, verify)
	cmd := exec.Command("/bin/sh", "-c", script)
	var said strings.Builder
	cmd.Env, cmd.Stderr = []string{"HOME=" + h.home, "PATH=" + h.home + "/bin"}, &said
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(err, inErr, outErr, cmd.Start()); err != nil {
		h.Fatal(err)
	}
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		last = lines.Text()
		if last == "halorun receiving" {
			h.reports++
		}
		if words := strings.Fields(last); len(words) == 5 && words[1] == "staging" {
			sent = words[3]
			_, _ = h.binaries.list[0].send(stdin, sent, func() {}) // a host that has failed reads no more
		}
	}
	_ = cmd.Wait() // the last line has the result
	return sent, last, said.String()
}

// A host gets the program once, in the best compression that it can unpack.
func TestProgramIsSentOnce(t *testing.T) {
	for want, unpackers := range map[string][]string{"zstd": {"gzip", "zstd"}, "gzip": {"gzip"}, "cat": nil} {
		h := newScriptHost(t, unpackers...)
		for i, want := range []string{want, "", ""} {
			sent, last, stderr := h.start(i == 2)
			if sent != want || last != "ran" {
				t.Errorf("with %q, start %d: sent as %q, want %q; %s %s", unpackers, i, sent, want, last, stderr)
			}
		}
	}
}

func TestJobsThatStartTogetherSendTheProgramOnce(t *testing.T) {
	h := newScriptHost(t, "ln", "ls", "readlink", "sleep")
	var jobs sync.WaitGroup
	var copies atomic.Int32
	for range 8 {
		own := *h
		jobs.Go(func() {
			sent, last, stderr := own.start(false)
			if sent != "" {
				copies.Add(1)
			}
			if last != "ran" {
				t.Error(last, stderr)
			}
		})
	}
	jobs.Wait()
	if copies.Load() != 1 {
		t.Errorf("%d copies", copies.Load())
	}
}

// The launcher sees only what ssh has taken, so the host says what has arrived.
func TestHostReportsEachPartOfTheProgram(t *testing.T) {
	h := newScriptHost(t)
	for _, tool := range []string{"tee", "wc"} {
		path, err := exec.LookPath(tool)
		if err := errors.Join(err, os.Symlink(path, h.home+"/bin/"+tool)); err != nil {
			t.Fatal(err)
		}
	}
	program := "#!/bin/sh\necho ran\nexit\n" + strings.Repeat("#\n", 5<<19)
	if err := os.WriteFile(h.home+"/program", []byte(program), 0o666); err != nil {
		t.Fatal(err)
	}
	if _, last, stderr := h.start(false); last != "ran" || h.reports < 4 {
		t.Errorf("%d reports for 5 MiB; %s %s", h.reports, last, stderr)
	}
}

func TestDamagedProgramIsSentAgain(t *testing.T) {
	h := newScriptHost(t)
	h.start(false)
	for _, damage := range []string{
		"dd if=/dev/null bs=1 seek=15 of=", ": >", "echo echo hi >", "chmod 600 ", "head -c 19 /dev/urandom >",
		"dd if=/dev/zero bs=1 seek=10 count=4 conv=notrunc of=",
	} {
		cached, _ := filepath.Glob(h.home + "/.cache/halorun/*/*")
		if len(cached) != 1 {
			t.Fatalf("the cache has %q", cached)
		}
		out, err := exec.Command("sh", "-c", damage+cached[0]).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", damage, err, out)
		}
		sent, last, stderr := h.start(true)
		if sent == "" || last != "ran" {
			t.Errorf("%s: sent as %q; %s %s", damage, sent, last, stderr)
		}
	}
}

func TestCacheIsNoFolder(t *testing.T) {
	h := newScriptHost(t)
	if err := os.WriteFile(h.home+"/.cache", nil, 0o666); err != nil {
		t.Fatal(err)
	}
	_, last, stderr := h.start(false)
	if last != "halorun staging failed" || !strings.Contains(stderr, "Not a directory") { // the system's message
		t.Errorf("%s: %s", last, stderr)
	}
}

// A host gets only the build for its own system and processor.
func TestProgramFitsTheHost(t *testing.T) {
	for target, machine := range machines {
		want := t.TempDir() + "/halorun"
		head := want
		if target != version.Target {
			want += "-rank-" + target
			if _, err := findBinaries(head).forMachine(machine); err == nil {
				t.Errorf("%s gets the head's program", machine)
			}
		}
		if err := os.WriteFile(want, nil, 0o777); err != nil {
			t.Fatal(err)
		}
		if b, err := findBinaries(head).forMachine(machine); err != nil || b.path != want {
			t.Errorf("%s does not get %s: %v", machine, want, err)
		}
	}
}
