package transport

import (
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"halorun/internal/readable"
	"halorun/launcher/process"
)

// Any login shell can pass the script on to sh, and sh can parse it.
func TestAgentScript(t *testing.T) {
	b := findBinaries("/proc/self/exe")
	b.list = append(b.list, newBinary("arm64", "/proc/self/exe"))
	for _, script := range []func() (string, error){
		func() (string, error) { return b.agentScript([]string{"agent"}, false) },
		func() (string, error) { return b.agentScript([]string{"agent"}, true) },
		func() (string, error) { return findBinaries("/proc/self/exe").agentScript([]string{"agent"}, false) },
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
			if out, err := exec.Command(shell, "-n", "-c", text).CombinedOutput(); err != nil {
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

func (s sink) Stdin() io.WriteCloser { return nopCloser{s} }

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
