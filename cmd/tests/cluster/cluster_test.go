package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/internal/version"
	"halorun/launcher/control"
	"halorun/launcher/roster"
)

// OUTPUT is the same as with one rank if the head has ranks, too, and if a host has other files under
// the same names. TestAllKinds has the other places of files.
func TestClusterLaws(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	in := harness.Image(1021, 907, 3)
	want := harness.ResultOf(t, in, "ppm", "sharpen", "edges")
	l.Write(l.Path("h1", "/tmp/in.ppm"), in, 0o644)
	l.Write(l.Path("h3", "/tmp/in.ppm"), make([]byte, len(in)), 0o644)
	l.Run("h3", "mkfifo", "/tmp/out.ppm")

	for _, hosts := range []string{"h1:2,h2,h3", "h2:2,h1,h3", "h2,h3"} {
		l.Must("h1", "run", "--report", l.Shared("r.json"), "--host", hosts, "/tmp/in.ppm", "/tmp/out.ppm", "sharpen", "edges")
		if !bytes.Equal(l.Read("h1", "/tmp/out.ppm"), want) {
			t.Errorf("on %s: the bytes differ from those of one rank", hosts)
		}
		l.Remove("h1", "/tmp/out.ppm")
	}
	for _, host := range []string{"h1", "h2", "h3"} {
		if left := harness.Temporaries(t, l.Path(host, "/tmp")); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
	r := l.Report()
	if r.Head == nil || r.Head.Host != "h1" || r.Size != 2 || len(r.Ranks) != 2 || r.Ranks[1].Host != "h3" || len(r.Hosts) != 3 {
		t.Errorf("the report says %+v", r)
	}
}

// holdJob starts a job on h1 that blocks until its OUTPUT, which is stdout, is read. It returns when
// the ranks on all hosts are running. The job uses no CPU time meanwhile.
func holdJob(l *harness.Lab, hosts string, n int, flags ...string) *heldJob {
	l.T.Helper()
	if _, err := os.Stat(l.Shared("big.pgm")); err != nil {
		l.Write(l.Shared("big.pgm"), harness.Image(4000, 4000, 1), 0o644)
	}
	args := append([]string{"run", "--max-restarts", "0", "--host", hosts, "--format", "pgm", l.Shared("big.pgm"), "-", "invert"}, flags...)
	j := &heldJob{Cmd: l.Command("h1", l.Exe, args...)}
	j.Env = slices.Concat(j.Env, []string{harness.Unhurried}, harness.Lenient)
	j.Stderr = &j.stderr
	read, write, err := os.Pipe()
	if err != nil {
		l.T.Fatal(err)
	}
	l.T.Cleanup(func() { read.Close() })
	j.output, j.Stdout = read, write
	err = j.Start()
	write.Close()
	if err != nil {
		l.T.Fatal(err)
	}
	l.T.Cleanup(func() {
		if l.T.Failed() && j.ProcessState == nil { // later tests use the same hosts
			read.Close()
			l.T.Logf("status %d: %s", j.end(), &j.stderr)
		}
	})
	var names []string
	for _, host := range strings.Split(hosts, ",") {
		name, _, _ := strings.Cut(host, ":") // without its slots
		names = append(names, name)
	}
	harness.Eventually(l.T, "the ranks work", func() bool {
		// Before the first byte of OUTPUT, a rank may not have begun to listen.
		written, _ := unix.Poll([]unix.PollFd{{Fd: int32(read.Fd()), Events: unix.POLLIN}}, 0)
		return written > 0 && len(l.Ranks(names...)) == n && connected(l, names...)
	})
	return j
}

type heldJob struct {
	*exec.Cmd
	output *os.File
	stderr bytes.Buffer
}

// end waits for the end of a job and returns its exit status.
func (j *heldJob) end() (status int) {
	_ = j.Wait() // its state has the status
	return j.ProcessState.ExitCode()
}

// connected reports whether all ranks are connected. No rank listens any more then.
func connected(l *harness.Lab, hosts ...string) bool {
	for _, host := range hosts {
		if slices.ContainsFunc(l.Listening(host), func(port int) bool { return port != 22 }) {
			return false
		}
	}
	return true
}

// Whichever process is killed, no process is left, and the report names the lost one.
func TestClusterNoOrphans(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	for _, c := range []struct {
		name string
		do   func(l *harness.Lab)
		says string // events in the report, as eventWords formats them, unless the launcher is killed
		mend func(l *harness.Lab)
	}{
		{"launcher", func(l *harness.Lab) { l.Kill("h1", "halorun", syscall.SIGKILL) }, "", nil},
		{"ssh", func(l *harness.Lab) { l.Kill("h1", "ssh", syscall.SIGKILL) }, " failed disconnected", nil},
		{"agent", func(l *harness.Lab) { l.Kill("h3", "halorun agent", syscall.SIGKILL) }, "2 h3 failed disconnected", nil},
		{"rank", func(l *harness.Lab) { l.Kill("h2", "halorun rank 1", syscall.SIGKILL) }, "1 h2 failed killed", nil},
		{"rank crashes", func(l *harness.Lab) { l.Kill("h3", "halorun rank 2", syscall.SIGSEGV) }, "2 h3 failed exited", nil},
		{"cable", func(l *harness.Lab) { l.Cut("h3") }, "2 h3 failed silent", func(l *harness.Lab) { l.Heal("h3") }},
		{
			"stopped agent", func(l *harness.Lab) { l.Kill("h3", "halorun agent", syscall.SIGSTOP) }, "2 h3 failed silent",
			func(l *harness.Lab) { l.Kill("h3", "halorun agent", syscall.SIGCONT) }, // a stopped process cannot end itself
		},
		{
			"power", func(l *harness.Lab) { l.Cut("h3"); l.PowerOff("h3") }, "2 h3 failed silent",
			func(l *harness.Lab) { l.PowerOn("h3"); l.Heal("h3") },
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := l.At(t)
			job := holdJob(l, "h1,h2,h3", 3, "--report", l.Shared("r.json"), "--heartbeat-timeout", "2s")
			c.do(l)
			status := job.end()
			if c.mend != nil {
				c.mend(l)
			}
			l.MustBeClean("h1", "h2", "h3")
			if c.says == "" {
				return
			}
			events := l.Report().Events
			if status != control.StatusRanks || len(events) == 0 || !strings.HasSuffix(eventWords(events[len(events)-1]), c.says+"\n") {
				t.Errorf("status %d, events %+v; want %d, %q", status, events, control.StatusRanks, c.says)
			}
		})
	}
	t.Run("temporary files", func(t *testing.T) { temporaryFilesGo(l.At(t)) })
	t.Run("signals", func(t *testing.T) { signalsEndAll(l.At(t)) })
	t.Run("suspension", func(t *testing.T) { suspensionOutlastsHeartbeats(l.At(t)) })
}

// An unfinished file is removed, whichever process was killed.
func temporaryFilesGo(l *harness.Lab) {
	const side = 3000
	l.Write(l.Shared("half.pgm"), append(fmt.Appendf(nil, "P5\n%d %d\n255\n", side, side), bytes.Repeat([]byte{10, 200, 30}, side*side/3)...), 0o644)
	for _, name := range []string{"halorun", "ssh"} {
		job := l.Command("h1", l.Exe, "run", "--max-restarts", "0", "--checkpoint", "off", "-x", "HALORUN_KERNELS=go", "--host", "h2", l.Shared("half.pgm"), l.Shared("out.ppm"),
			"blur:size=1023", "blur:size=1021", "blur:size=1019")
		if err := job.Start(); err != nil {
			l.T.Fatal(err)
		}
		harness.Eventually(l.T, "the rank works", func() bool {
			return len(harness.Temporaries(l.T, l.Dir)) == 1 && len(l.Processes("h2")["halorun rank 0"]) == 1 && connected(l, "h1", "h2")
		})
		l.Kill("h1", name, syscall.SIGKILL)
		_ = job.Wait()
		l.MustBeClean("h1", "h2")
		harness.Eventually(l.T, "no temporary file is left", func() bool { return len(harness.Temporaries(l.T, l.Dir)) == 0 })
		if _, err := os.Stat(l.Shared("out.ppm")); !os.IsNotExist(err) {
			l.T.Errorf("out.ppm: %v", err)
		}
	}
}

func signalsEndAll(l *harness.Lab) {
	for _, s := range []struct {
		signal syscall.Signal
		status int
	}{{syscall.SIGINT, 130}, {syscall.SIGTERM, 143}} {
		job := holdJob(l, "h2,h3", 2)
		l.Kill("h1", "halorun", s.signal)
		if status := job.end(); status != s.status || strings.Count(job.stderr.String(), "\n") != 1 {
			l.T.Errorf("%v: status %d, %q; want one line", s.signal, status, job.stderr.String())
		}
		l.MustBeClean("h1", "h2", "h3")
	}
}

// A job continues and succeeds after a suspension that is longer than the heartbeat timeout.
func suspensionOutlastsHeartbeats(l *harness.Lab) {
	job := holdJob(l, "h1,h2,h3", 3, "--report", l.Shared("r.json"), "--heartbeat-timeout", "2s")
	all := l.Processes("h1", "h2", "h3")
	pids := slices.Concat(all["halorun"], all["halorun rank 0"], all["halorun rank 1"], all["halorun rank 2"])
	l.Kill("h1", "halorun", syscall.SIGTSTP)
	allStopped := func() bool {
		running := func(pid int) bool {
			state := harness.Stat(pid)
			return len(state) == 0 || state[0] != "T"
		}
		return len(pids) == 4 && !slices.ContainsFunc(pids, running)
	}
	harness.Eventually(l.T, "all have stopped", allStopped)
	const suspension = 3 * time.Second // longer than the heartbeat timeout
	if harness.Within(suspension, func() bool { return !allStopped() }) {
		l.T.Error("a process has gone on, or is gone")
	}
	l.Kill("h1", "halorun", syscall.SIGCONT)
	_ = job.Process.Signal(syscall.SIGCONT) // nsenter stopped, too
	got, err := io.ReadAll(job.output)
	if err != nil {
		l.T.Fatal(err)
	}
	if status := job.end(); status != 0 {
		l.T.Errorf("status %d: %s", status, job.stderr.String())
	}
	l.Must("h1", "run", "-n", "1", l.Shared("big.pgm"), l.Shared("want.pgm"), "invert")
	if !bytes.Equal(got, l.Read("h1", l.Shared("want.pgm"))) {
		l.T.Error("other bytes after a suspension")
	}
	events := l.Report().Events
	if len(events) != 2 || events[0].Kind != roster.JobSuspended || events[1].Kind != roster.JobResumed || events[1].Time.Sub(events[0].Time) < suspension {
		l.T.Errorf("events %+v", events)
	}
}

// If a host fails before its agent runs, the message names the host, the cause and a remedy. The tests of
// launcher/transport have every kind of damage and of compression.
func TestClusterLaunchFailures(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	l.Write(l.Shared("in.ppm"), harness.Image(100, 100, 3), 0o644)
	job := func(host string, flags ...string) []string {
		return append([]string{"run", "--host", host, l.Shared("in.ppm"), l.Shared("out.png"), "invert"}, flags...)
	}
	cache := "/root/.cache/halorun"
	sum := strings.TrimSpace(l.Run("h2", "ls", cache))

	t.Run("damaged program", func(t *testing.T) {
		l := l.At(t)
		program := cache + "/" + sum + "/halorun"
		type damage struct{ what, how string }
		damages := []damage{
			{"crashes", "truncate -s 100000 "}, {"crashes", "dd if=/dev/zero bs=1000 seek=1000 count=3000 conv=notrunc status=none of="},
			{"no agent", "truncate -s 0 "}, {"no agent", "echo echo hi >"}, {"no agent", "chmod 600 "}, {"no agent", "head -c 1000000 /dev/urandom >"},
		}
		for _, damage := range testsample.Cover(t, damages, func(d damage) []string { return []string{d.what} }) {
			l.Run("h2", "sh", "-c", damage.how+program)
			e := l.Halorun("h1", job("h2")...)
			if e.Status != 0 || strings.Count(e.Stderr, "\n") > 1 || e.Stderr != "" && !strings.Contains(e.Stderr, "h2") {
				t.Errorf("%s: %+v", damage.how, e)
			}
			l.Run("h2", "sh", "-c", "sha256sum "+program+" | grep -q "+sum)
		}
		l.Must("h1", job("h2")...)
	})
	t.Run("old programs go", func(t *testing.T) {
		l := l.At(t)
		l.Run("h2", "sh", "-c", `for i in 1 2 3 4 5 6; do d=`+cache+`/$(printf %064d $i); mkdir $d; touch $d/halorun; touch -d "2020-01-0$i" $d; done`)
		l.Must("h1", job("h2")...)
		harness.Eventually(t, "few are left", func() bool { return len(strings.Fields(l.Run("h2", "ls", cache))) == 4 })
		if left := l.Run("h2", "ls", cache); !strings.Contains(left, sum) || !strings.Contains(left, "6") {
			t.Errorf("left behind: %s", left)
		}
	})
	t.Run("talkative login", func(t *testing.T) {
		l := l.At(t)
		l.Run("h2", "sh", "-c", `echo 'echo Welcome; printf "halorun greets you\nhalorun"; echo oh >&2; yes | head -10000' >/root/.bashrc`)
		l.Must("h1", job("h2,h3")...)
		l.Run("h2", "sh", "-c", `echo 'yes | head -100000' >/root/.bashrc`)
		l.Fails(control.StatusStart, "h1", job("h2,h3"), "h2", "65536")
		l.Run("h2", "rm", "/root/.bashrc")
	})
	t.Run("full disk", func(t *testing.T) {
		l := l.At(t)
		l.Run("h2", "sh", "-c", "rm -rf /root/.cache; mkdir /root/.cache; mount -n -t tmpfs -o size=3m small /root/.cache")
		l.Fails(control.StatusStart, "h1", job("h2,h3"), "h2", "No space left on device") // the system's message
		if left := l.Run("h2", "find", "/root/.cache", "-type", "f"); left != "" {
			t.Errorf("left on the full disk: %s", left)
		}
		l.Run("h2", "umount", "-n", "/root/.cache")
		l.Install("h2")
	})
	t.Run("remote path", func(t *testing.T) {
		l := l.At(t)
		l.Must("h1", job("h2", "--remote-path", l.Exe)...)
		l.Fails(control.StatusStart, "h1", job("h2", "--remote-path", "/opt/none"), "h2", "/opt/none")
		build := version.Release + "+"
		l.Write(l.Shared("other"), bytes.ReplaceAll(l.Read("h1", l.Exe), []byte(build), []byte("9.9.9+")), 0o755)
		l.Fails(control.StatusStart, "h1", job("h2", "--remote-path", l.Shared("other")), "h2", l.Shared("other"), build, "9.9.9+")
		l.Write(l.Shared("old"), []byte("#!/bin/sh\nprintf '\\nhalorun control 1\\n'; sleep 100"), 0o755)
		l.Fails(control.StatusStart, "h1", job("h2", "--remote-path", l.Shared("old")), "h2", `"1"`)
		l.Fails(control.StatusStart, "h1", job("h2", "--remote-path", "/bin/false"), "h2", "1")
		l.Fails(exitUsage, "h1", job("h2", "--remote-path", "bin/halorun"), "--remote-path")
	})
	t.Run("host key", func(t *testing.T) {
		l := l.At(t)
		l.NewKey("h2")
		l.Fails(control.StatusStart, "h1", job("h2,h3"), "ssh-keygen -R h2")
		l.OldKey("h2")
		l.Run("h1", "sh", "-c", "grep -v ^h2 "+l.Shared("known_hosts")+" >"+l.Shared("less_known"))
		l.Fails(control.StatusStart, "h1", job("h2,h3", "--ssh-arg", "-oUserKnownHostsFile="+l.Shared("less_known")), "ssh-keyscan h2")
	})
	t.Run("password", func(t *testing.T) {
		l := l.At(t)
		l.SSHD("h2", "PasswordAuthentication yes", "AuthorizedKeysFile none")
		l.Fails(control.StatusStart, "h1", job("h2,h3"), "ssh-copy-id h2") // ssh must not wait for a password until the timeout
		l.SSHD("h2")
	})
	t.Run("no answer", func(t *testing.T) {
		l := l.At(t)
		l.Cut("h2")
		const usual = 10 * time.Second // the default of --launch-timeout
		e := l.Fails(control.StatusStart, "h1", job("h2,h3", "--launch-timeout", "2s"), "h2")
		if e.Took > usual {
			t.Errorf("it took %v", e.Took)
		}
		for limit := 2 * time.Second; e.Status == control.StatusStart && limit < harness.Patience; limit *= 2 { // until h3 logs in quickly enough
			e = l.Halorun("h1", job("h2:2,h3:2", "--launch-timeout", limit.String(), "--skip-unreachable", "--report", l.Shared("r.json"))...)
		}
		if r := l.Report(); e.Status != 0 || r.Size != 2 || r.Ranks[1].Host != "h3" || r.Hosts[1].Error == "" {
			t.Errorf("without h2: %+v, %+v", e, r)
		}
		if !strings.Contains(e.Stderr, "h2") {
			t.Errorf("without h2: %q", e.Stderr)
		}
		l.Fails(control.StatusStart, "h1", job("h2", "--launch-timeout", "2s", "--quiet", "--skip-unreachable"))
		l.Heal("h2")
		// A host that accepts connections but never answers.
		pid, _ := strconv.Atoi(strings.TrimSpace(string(l.Read("h2", l.Shared("h2/sshd.pid")))))
		l.Run("h2", "kill", "-STOP", strconv.Itoa(pid))
		e = l.Fails(control.StatusStart, "h1", job("h2,h3", "--launch-timeout", "2s"), "h2")
		if e.Took > usual {
			t.Errorf("it took %v", e.Took)
		}
		l.Run("h2", "kill", "-CONT", strconv.Itoa(pid))
		// A login that hangs.
		l.Run("h2", "sh", "-c", "echo sleep 1000 >/root/.bashrc")
		l.Fails(control.StatusStart, "h1", job("h2,h3", "--launch-timeout", "2s"), "h2", "2s")
		l.Run("h2", "rm", "/root/.bashrc")
	})
	t.Run("names", func(t *testing.T) {
		l := l.At(t)
		l.Fails(control.StatusStart, "h1", job("nosuch,h3"), "nosuch", "--host")
		l.Write(l.Shared("hosts.txt"), []byte("h3 slots=1\nh2 port=99\n"), 0o644)
		l.Fails(control.StatusStart, "h1", []string{"run", "--hostfile", l.Shared("hosts.txt"), l.Shared("in.ppm"), l.Shared("out.png"), "invert"},
			"h2", "99", "hosts.txt:2")
		l.Fails(control.StatusStart, "h1", job("h2", "--ssh", "nossh"), "nossh", "--ssh")
		l.Fails(control.StatusStart, "h1", job("h2", "--wdir", "/nope"), "h2", "/nope")
	})
	t.Run("another processor", func(t *testing.T) {
		l := l.At(t)
		l.Write(l.Shared("uname"), []byte("#!/bin/sh\n[ $1 = -s ] && echo Linux || echo riscv64\n"), 0o755)
		l.Run("h2", "sh", "-c", "rm -rf /root/.cache; mount -n --bind "+l.Shared("uname")+" $(command -v uname)")
		l.Fails(control.StatusStart, "h1", job("h2"), "h2", "riscv64")
		l.Write(l.Shared("uname"), []byte("#!/bin/sh\n[ $1 = -s ] && echo Linux || echo aarch64\n"), 0o755)
		l.Fails(control.StatusStart, "h1", job("h2"), "h2", l.Exe+"-rank-linux-arm64")
		l.Run("h2", "sh", "-c", "umount -n $(command -v uname)")
	})
	l.MustBeClean("h1", "h2", "h3")
}

func TestClusterOptions(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 4)
	l.Write(l.Shared("in.ppm"), harness.Image(300, 200, 3), 0o644)
	job := func(flags ...string) []string {
		return append([]string{"run", l.Shared("in.ppm"), l.Shared("out.ppm"), "blur"}, flags...)
	}
	t.Run("lines", func(t *testing.T) {
		l := l.At(t)
		print := []string{"--host", "h2:2,h3", "-x", "GODEBUG=inittrace=1"}
		e := l.Halorun("h1", job(append(print, "--tag-output")...)...)
		for _, prefix := range []string{"[0@h2] init ", "[1@h2] init ", "[2@h3] init ", "[head@h1] init "} {
			if !strings.Contains(e.Stderr, "\n"+prefix) {
				t.Errorf("no line begins with %q", prefix)
			}
		}
		// The history also separates the lines of ranks.
		id := regexp.MustCompile(`(?m)^[0-9a-f]{8}`).FindString(l.Run("h1", l.Exe, "jobs"))
		head, one := l.Run("h1", l.Exe, "logs", "--rank", "head", id), l.Run("h1", l.Exe, "logs", "--rank", "1", id)
		if !strings.Contains(head, "[head@h1] init ") || strings.Contains(head, "@h2] ") || !strings.Contains(one, "[1@h2] init ") || strings.Contains(one, "@h1] ") {
			t.Errorf("of the head: %.300s\nof rank 1: %.300s", head, one)
		}
		for line := range strings.Lines(e.Stderr) {
			if !strings.Contains(line, "] init ") || strings.Count(line, " init ") != 1 {
				t.Errorf("no whole line: %q", line)
			}
		}
		e = l.Halorun("h1", job(append(print, "--output-dir", "/tmp/lines")...)...)
		if e.Status != 0 || strings.TrimSpace(l.Run("h1", "sh", "-c", "ls /tmp/lines; grep -L ' init \\|^init ' /tmp/lines/*")) != "rank-0.log\nrank-1.log\nrank-2.log" {
			t.Errorf("%+v, %s", e, l.Run("h1", "ls", "/tmp/lines"))
		}
	})
	t.Run("tree", func(t *testing.T) {
		l := l.At(t)
		// Each agent sends the program to the next one. On a busy machine, that may take a while.
		job := func(flags ...string) []string {
			return job(append([]string{"--host", "h2,h3,h4", "--heartbeat-timeout", "30s"}, flags...)...)
		}
		for _, fanout := range []string{"1", "2"} {
			e := l.Halorun("h1", job("--fanout", fanout)...)
			if e.Status != 0 || e.Stderr != "" {
				t.Errorf("fan-out %s: %+v", fanout, e)
			}
		}
		// Each host sends the program to the hosts below it in the tree.
		l.Run("h4", "rm", "-rf", "/root/.cache")
		l.Must("h1", job("--fanout", "1")...)
		// If hosts may not log in to each other, the head connects to all of them.
		l.Run("h2", "mv", "/root/.ssh/config", "/root/.ssh/away")
		e := l.Halorun("h1", job("--fanout", "1")...)
		if e.Status != 0 || !strings.Contains(e.Stderr, "h3") || !strings.Contains(e.Stderr, "h2") {
			t.Errorf("%+v", e)
		}
		l.Run("h2", "mv", "/root/.ssh/away", "/root/.ssh/config")
		// All processes of a tree end together.
		held := holdJob(l, "h2,h3,h4", 3, "--fanout", "1", "--heartbeat-timeout", "30s")
		l.Kill("h2", "halorun agent", syscall.SIGKILL)
		if status := held.end(); status != control.StatusRanks {
			t.Errorf("status %d: %s", status, held.stderr.String())
		}
		l.MustBeClean("h1", "h2", "h3", "h4")
	})
	t.Run("binding", func(t *testing.T) {
		l := l.At(t)
		l.Must("h1", job("--host", "h2:2,h3", "--bind-to", "core", "--report", l.Shared("r.json"))...)
		r := l.Report()
		if r.BindTo != "core" || len(r.Ranks[0].CPUs) == 0 || len(r.Ranks[2].CPUs) == 0 {
			t.Errorf("%+v", r.Ranks)
		}
	})
	t.Run("slots", func(t *testing.T) {
		l := l.At(t)
		l.Fails(exitUsage, "h1", job("--host", "h2:2,h3:2", "-n", "5"), "--np 5", "4", "--oversubscribe")
		l.Must("h1", job("--host", "h2:2,h3:2", "-n", "5", "--oversubscribe")...)
		l.Fails(exitUsage, "h1", job("--hostfile", l.Shared("none")), l.Shared("none"))
		l.Write(l.Shared("bad"), []byte("h2\nh3 slots=x\n"), 0o644)
		l.Fails(exitUsage, "h1", job("--hostfile", l.Shared("bad")), l.Shared("bad")+":2", "slots=x")
	})
	t.Run("ports", func(t *testing.T) {
		l := l.At(t)
		held := holdJob(l, "h2:2,h3:2", 4, "--port-range", "20000-20003", "--iface", "10.77.0.0/24")
		ports := make(map[string]bool)
		for line := range strings.Lines(l.Run("h2", "cat", "/proc/net/tcp")) {
			if f := strings.Fields(line); len(f) > 3 && f[3] == "01" {
				_, port, _ := strings.Cut(f[1], ":")
				n, _ := strconv.ParseUint(port, 16, 16)
				_, peer, _ := strings.Cut(f[2], ":")
				m, _ := strconv.ParseUint(peer, 16, 16)
				ports[fmt.Sprint(n >= 20000 && n <= 20003 || m >= 20000 && m <= 20003 || n == 22 || m == 22)] = true
			}
		}
		if ports["false"] || !ports["true"] {
			t.Error("connections use other ports")
		}
		l.Kill("h1", "halorun", syscall.SIGTERM)
		held.end()
		l.Fails(control.StatusStart, "h1", []string{"run", l.Shared("in.ppm"), l.Shared("out.ppm"), "blur", "--host", "h2:2,h3", "--port-range", "20000"}, "20000", "h2", "--port-range")
		l.Fails(control.StatusStart, "h1", []string{"run", l.Shared("in.ppm"), l.Shared("out.ppm"), "blur", "--host", "h2,h3", "--iface", "eth7"}, "eth7", "10.77.0.")
	})
	t.Run("a pair without a way", func(t *testing.T) {
		l := l.At(t)
		l.Drop("h2", "h3")
		defer l.Undrop("h2")
		e := l.Fails(control.StatusStart, "h1", job("--host", "h2,h3", "--heartbeat-timeout", "2s"), "h2", "h3", "10.77.0.2", "10.77.0.3")
		if e.Took > 30*time.Second {
			t.Errorf("it took %v", e.Took)
		}
		e = l.Halorun("h1", "hosts", "check", "--host", "h1,h2,h3", "--json")
		var c check
		if err := json.Unmarshal([]byte(e.Stdout), &c); err != nil || e.Status != control.StatusStart || c.OK || len(c.Hosts) != 3 {
			t.Errorf("%v: %+v", err, e)
		}
		if !strings.Contains(strings.Join(c.Remedy, "\n"), "az network nsg rule create") {
			t.Errorf("advice: %q", c.Remedy)
		}
	})
	t.Run("check", func(t *testing.T) {
		l := l.At(t)
		e := l.Halorun("h1", "hosts", "check", "--host", "h1,h2,h3", "--json")
		var c check
		if err := json.Unmarshal([]byte(e.Stdout), &c); err != nil || e.Status != 0 || !c.OK || len(c.Hosts) != 3 || len(c.Pairs) != 6 {
			t.Fatalf("%v: %+v", err, e)
		}
		for _, p := range c.Pairs {
			if p.RoundTripSeconds <= 0 || p.BytesPerSecond <= 0 || p.Error != "" {
				t.Errorf("%+v", p)
			}
		}
		for _, h := range c.Hosts {
			if h.Cores < 1 || h.MemoryBytes == 0 || h.DiskFreeBytes == 0 || h.Local != (h.Host == "h1") || h.Local == (h.SSHSeconds > 0) {
				t.Errorf("%+v", h)
			}
		}
		l.Cut("h3")
		e = l.Halorun("h1", "hosts", "check", "--host", "h1,h2,h3", "--launch-timeout", "2s")
		if e.Status != control.StatusStart || !strings.Contains(e.Stdout, "h3") || strings.Count(e.Stderr, "\n") != 1 || !strings.Contains(e.Stderr, "1") {
			t.Errorf("%+v", e)
		}
		l.Heal("h3")
	})
}
