// Package testcluster turns one machine into several hosts, for tests. Each host is a set of Linux
// namespaces with its own network, host name, processes, /tmp, home folder and sshd.
//
//	h1 10.77.0.1 ─┐
//	h2 10.77.0.2 ─┼─ bridge in its own network namespace, so that no frame leaves the machine
//	h3 10.77.0.3 ─┘
//
// 'ssh h2' works on every host. The hosts share the machine's root file system, except for /tmp,
// /run, /dev/shm and /root. A file in a host's /tmp is private to that host. All hosts see the
// files in Cluster.Dir, as on a network file system.
package testcluster

import (
	"bytes"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/platform"
	"halorun/internal/testutil/testsample"
)

//go:embed host.sh
var hostScript string

// patience is how long a host may take to start.
const patience = time.Minute

// pause lies between two polls. A poll takes milliseconds: it reads all of /proc, or the kernel's table of sockets.
const pause = 10 * time.Millisecond

// Cluster is a set of hosts, called h1, h2 and so on.
type Cluster struct {
	Dir string // a folder that all hosts see

	t     testing.TB
	hosts []*host
	sw    *exec.Cmd // a process that holds the switch's network namespace
	calls chan func()
}

type host struct {
	name   string
	holder *exec.Cmd // holds the network namespace, so that it survives PowerOff
	init   *exec.Cmd // the parent of the host's PID 1
	first  int       // the host's PID 1, as seen from this machine
}

// Up starts n hosts and stops them when the test ends. It skips the test where namespaces are
// forbidden.
func Up(t testing.TB, n int) *Cluster {
	t.Helper()
	testsample.Linux(t)
	findSbin()
	testsample.Need(t, "ip", "sshd", "ssh", "ssh-keygen", "nft", "nsenter", "unshare", "bash")
	trial := exec.Command("unshare", "--net", "--mount", "ip", "link", "add", "br0", "type", "bridge")
	if out, err := trial.CombinedOutput(); err != nil {
		testsample.Skip(t, "cannot create network namespaces: ", string(out))
	}
	dir, err := os.MkdirTemp("/tmp", "halorun-cluster-")
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{Dir: dir, t: t, calls: make(chan func())}
	go c.keep()
	t.Cleanup(c.down)
	c.sw = c.hold()
	c.ip(c.sw, "link", "set", "lo", "up")
	c.ip(c.sw, "link", "add", "br0", "type", "bridge", "forward_delay", "0", "stp_state", "0")
	c.ip(c.sw, "link", "set", "br0", "up")
	c.files(n)
	for i := range n {
		c.hosts = append(c.hosts, &host{name: fmt.Sprintf("h%d", i+1)})
	}
	var g errgroup.Group
	for i, h := range c.hosts {
		g.Go(func() error { return c.start(i+1, h) })
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	return c
}

// findSbin adds the folders of root's programs to PATH. Tests may run in parallel, so the change is
// permanent.
var findSbin = sync.OnceFunc(func() { os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin") })

// keep starts processes from a thread that lives as long as the cluster. They must die with this
// process, and the kernel treats the end of the thread that started them as its death.
func (c *Cluster) keep() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for call := range c.calls {
		call()
	}
}

// startKept starts a process in a session of its own. A host's init adopts processes of this
// process's group. If it were in the same session, the end of such a process could orphan the group,
// and the kernel would send SIGHUP and SIGCONT to all tests while one of them stops a process.
func (c *Cluster) startKept(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err := make(chan error)
	c.calls <- func() { err <- platform.Child{Cmd: cmd, ParentDeath: syscall.SIGKILL}.Start() }
	return <-err
}

// hold starts a process that only holds a new network namespace.
func (c *Cluster) hold() *exec.Cmd {
	cmd := exec.Command("unshare", "--net", "sleep", "infinity")
	if err := c.startKept(cmd); err != nil {
		c.t.Fatal(err)
	}
	// The namespace exists when the process has become sleep.
	c.await("a network namespace", func() bool {
		name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", cmd.Process.Pid))
		return string(name) == "sleep\n"
	})
	return cmd
}

func (c *Cluster) await(what string, holds func() bool) {
	for deadline := time.Now().Add(patience); !holds(); {
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out after %v waiting for %s", patience, what)
		}
		time.Sleep(pause) // polling, because other processes cannot notify us
	}
}

// inNet returns a command that runs in the network namespace of a process.
func inNet(holder *exec.Cmd, name string, args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net=/proc/" + strconv.Itoa(holder.Process.Pid) + "/ns/net", "--", name}, args...)...)
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w: %s", cmd.Args, err, out)
	}
	return nil
}

func (c *Cluster) ip(holder *exec.Cmd, args ...string) {
	c.t.Helper()
	if err := run(inNet(holder, "ip", args...)); err != nil {
		c.t.Fatal(err)
	}
}

// files writes the files that all hosts share.
func (c *Cluster) files(n int) {
	hosts, known := "127.0.0.1 localhost\n", ""
	c.keygen("id")
	c.must(os.WriteFile(c.path("authorized_keys"), c.read("id.pub"), 0o600))
	for i := 1; i <= n; i++ {
		name := fmt.Sprintf("h%d", i)
		c.must(os.Mkdir(c.path(name), 0o755))
		hosts += fmt.Sprintf("%s %s\n", c.Address(name), name)
		c.keygen(name + "/hostkey")
		known += name + "," + c.Address(name) + " " + string(c.read(name+"/hostkey.pub"))
		c.must(os.WriteFile(c.path(name, "hostname"), []byte(name+"\n"), 0o644))
		c.must(os.WriteFile(c.path(name, "resolv.conf"), nil, 0o644))
		c.sshdConfig(name)
	}
	c.must(os.WriteFile(c.path("hosts"), []byte(hosts), 0o644))
	c.must(os.WriteFile(c.path("known_hosts"), []byte(known), 0o644))
	// The key exchange is the quickest one that all versions have.
	c.must(os.WriteFile(c.path("ssh_config"), fmt.Appendf(nil, `Host h* 10.77.0.*
  User root
  IdentityFile %[1]s/id
  IdentitiesOnly yes
  UserKnownHostsFile %[1]s/known_hosts
  GlobalKnownHostsFile /dev/null
  StrictHostKeyChecking yes
  KexAlgorithms curve25519-sha256
`, c.Dir), 0o600))
}

func (c *Cluster) sshdConfig(name string, lines ...string) {
	text := strings.Join(lines, "\n") // the first value of an option counts
	text += fmt.Sprintf(`
ListenAddress %s
HostKey %s
AuthorizedKeysFile %s
PidFile none
PasswordAuthentication no
KbdInteractiveAuthentication no
PermitRootLogin yes
StrictModes no
UsePAM no
UseDNS no
PrintMotd no
PrintLastLog no
MaxStartups 200
MaxSessions 200
`, c.Address(name), c.path(name, "hostkey"), c.path("authorized_keys"))
	c.must(os.WriteFile(c.path(name, "sshd_config"), []byte(text), 0o600))
}

func (c *Cluster) keygen(name string) {
	c.must(run(exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "halorun-test", "-f", c.path(name))))
}

func (c *Cluster) path(names ...string) string {
	return filepath.Join(append([]string{c.Dir}, names...)...)
}

func (c *Cluster) read(name string) []byte {
	b, err := os.ReadFile(c.path(name))
	c.must(err)
	return b
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// start creates a host's network and starts its processes.
func (c *Cluster) start(i int, h *host) error {
	h.holder = c.hold()
	port, pid := fmt.Sprintf("p%d", i), strconv.Itoa(h.holder.Process.Pid)
	for _, err := range []error{
		run(inNet(c.sw, "ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", pid)),
		run(inNet(c.sw, "ip", "link", "set", port, "master", "br0", "up")),
		run(inNet(h.holder, "ip", "link", "set", "lo", "up")),
		run(inNet(h.holder, "ip", "addr", "add", c.Address(h.name)+"/24", "dev", "eth0")),
		run(inNet(h.holder, "ip", "link", "set", "eth0", "up")),
	} {
		if err != nil {
			return err
		}
	}
	return c.boot(i, h)
}

// boot starts a host's processes.
func (c *Cluster) boot(i int, h *host) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	_ = os.Remove(c.path(h.name, "ready"))
	log, err := os.Create(c.path(h.name, "init.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	h.init = exec.Command("nsenter", "--net=/proc/"+strconv.Itoa(h.holder.Process.Pid)+"/ns/net", "--",
		"unshare", "--uts", "--ipc", "--mount", "--pid", "--fork", "--kill-child",
		"bash", "-c", hostScript, "host", strconv.Itoa(i), c.Dir, filepath.Dir(self))
	h.init.Stdout, h.init.Stderr = log, log
	if err := c.startKept(h.init); err != nil {
		return err
	}
	if err := c.sshdUp(h); err != nil {
		return err
	}
	h.first = c.inside(h)
	return nil
}

// sshdUp waits until a host's sshd accepts connections.
func (c *Cluster) sshdUp(h *host) error {
	for deadline := time.Now().Add(patience); ; {
		if slices.Contains(c.Listening(h.name), 22) {
			return nil
		}
		if time.Now().After(deadline) {
			text, _ := os.ReadFile(c.path(h.name, "init.log"))
			return fmt.Errorf("%s does not start: %s", h.name, text)
		}
		time.Sleep(pause) // polling, because other processes cannot notify us
	}
}

func (c *Cluster) host(name string) *host {
	c.t.Helper()
	for _, h := range c.hosts {
		if h.name == name {
			return h
		}
	}
	c.t.Fatalf("unknown host %s", name)
	return nil
}

func (c *Cluster) Address(name string) string {
	return "10.77.0." + strings.TrimPrefix(name, "h")
}

// inside returns a host's PID 1, as seen from this machine.
func (c *Cluster) inside(h *host) int {
	for _, pid := range c.Pids(h.name) {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, after, _ := strings.Cut(string(status), "\nNSpid:")
		line, _, _ := strings.Cut(after, "\n")
		if f := strings.Fields(line); len(f) == 2 && f[1] == "1" {
			return pid
		}
	}
	c.t.Fatalf("%s is not running", h.name)
	return 0
}

// Command returns a command that runs on a host, without ssh. Its processes die with the host.
func (c *Cluster) Command(name, program string, args ...string) *exec.Cmd {
	c.t.Helper()
	cmd := exec.Command("nsenter", append([]string{
		"-t", strconv.Itoa(c.host(name).first), "--mount", "--uts", "--ipc", "--net", "--pid", "--",
		"sh", "-c", `cd && exec "$@"`, "sh", program,
	}, args...)...)
	cmd.Env = []string{"HOME=/root", "USER=root", "LOGNAME=root", "SHELL=/bin/bash", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	cmd.Env = append(cmd.Env, "HALORUN_TEST_CORES=1")
	return cmd
}

// Path returns the path on this machine of a host's file.
func (c *Cluster) Path(name, path string) string {
	c.t.Helper()
	return fmt.Sprintf("/proc/%d/root%s", c.host(name).first, path)
}

// Run runs a command on a host and returns its output. The test fails if the command does.
func (c *Cluster) Run(name, program string, args ...string) string {
	c.t.Helper()
	out, err := c.Command(name, program, args...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("on %s: %s %v: %v: %s", name, program, args, err, out)
	}
	return string(out)
}

// Pids returns the processes of some hosts, as seen from this machine.
func (c *Cluster) Pids(hosts ...string) []int {
	outside := make(map[int]bool)
	networks := make(map[string]bool)
	for _, name := range hosts {
		h := c.host(name)
		network, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", h.holder.Process.Pid))
		c.must(err)
		networks[network] = true
		outside[h.holder.Process.Pid], outside[h.init.Process.Pid] = true, true
	}
	proc, err := os.Open("/proc")
	c.must(err)
	defer proc.Close()
	names, err := proc.Readdirnames(-1)
	c.must(err)
	var pids []int
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil || outside[pid] {
			continue
		}
		if to, err := os.Readlink("/proc/" + name + "/ns/net"); err == nil && networks[to] {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Listening returns the TCP ports on which a host's processes listen.
func (c *Cluster) Listening(name string) []int {
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", c.host(name).holder.Process.Pid))
	c.must(err)
	var ports []int
	for line := range strings.Lines(string(table)) {
		const listen = "0A"
		if f := strings.Fields(line); len(f) > 3 && f[3] == listen {
			_, hex, _ := strings.Cut(f[1], ":")
			port, err := strconv.ParseUint(hex, 16, 16)
			c.must(err)
			ports = append(ports, int(port))
		}
	}
	return ports
}

// Cut disconnects a host's network cable. There is no FIN or RST, and the host does not notice it.
func (c *Cluster) Cut(name string) { c.ip(c.sw, "link", "set", "p"+name[1:], "nomaster") }

// LimitLink gives a host's cable a speed in each direction.
func (c *Cluster) LimitLink(name string, mbit int) {
	for holder, device := range map[*exec.Cmd]string{c.sw: "p" + name[1:], c.host(name).holder: "eth0"} {
		limit := fmt.Sprintf("qdisc replace dev %s root tbf rate %dmbit burst 128kb latency 50ms", device, mbit)
		c.must(run(inNet(holder, "tc", strings.Fields(limit)...)))
	}
}

// Heal connects the cable again.
func (c *Cluster) Heal(name string) {
	c.ip(c.sw, "link", "set", "p"+name[1:], "master", "br0")
	for _, h := range c.hosts {
		c.ip(h.holder, "neigh", "flush", "all")
	}
}

// PowerOff kills all processes of a host at once. Its connections get no FIN if Cut was called
// before.
func (c *Cluster) PowerOff(name string) {
	h := c.host(name)
	c.must(syscall.Kill(h.first, syscall.SIGKILL))
	_ = h.init.Wait()
}

// PowerOn starts a host again after PowerOff.
func (c *Cluster) PowerOn(name string) {
	i, _ := strconv.Atoi(name[1:])
	c.must(c.boot(i, c.host(name)))
}

// Drop makes a host ignore packets from another host, except for ssh, until Undrop.
func (c *Cluster) Drop(at, from string) {
	c.Filter(at, NotSSH+" ip saddr "+c.Address(from)+" drop")
}

// NotSSH limits a rule of Filter to the connections between ranks. With != instead of >, nft 1.0.6
// would merge the two comparisons into one that ssh meets, too.
const NotSSH = "tcp dport > 22 tcp sport > 22"

// Filter adds a rule of nftables for the packets that a host receives from others, until Undrop.
func (c *Cluster) Filter(at, rule string) {
	cmd := inNet(c.host(at).holder, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader("table inet drops {\n chain in { type filter hook input priority 0;\n iif != lo " + rule + "\n }\n}\n")
	c.must(run(cmd))
}

// Undrop reverses Drop and Filter.
func (c *Cluster) Undrop(at string) {
	c.must(run(inNet(c.host(at).holder, "nft", "delete", "table", "inet", "drops")))
}

// SSHD restarts a host's sshd with additional lines of configuration, which override the others.
func (c *Cluster) SSHD(name string, lines ...string) {
	h := c.host(name)
	c.sshdConfig(name, lines...)
	before := c.read(name + "/sshd.pid")
	c.Run(name, "sh", "-c", "kill $(cat "+c.path(name, "sshd.pid")+")")
	c.await("another sshd", func() bool {
		now := c.read(name + "/sshd.pid")
		return len(now) > 0 && !bytes.Equal(before, now)
	})
	c.must(c.sshdUp(h))
}

// NewKey gives a host another ssh key, so that clients that know the old key refuse to connect.
func (c *Cluster) NewKey(name string) {
	for _, suffix := range []string{"", ".pub"} {
		c.must(os.Rename(c.path(name, "hostkey"+suffix), c.path(name, "oldkey"+suffix)))
	}
	c.keygen(name + "/hostkey")
	c.SSHD(name)
}

// OldKey reverses NewKey.
func (c *Cluster) OldKey(name string) {
	for _, suffix := range []string{"", ".pub"} {
		c.must(os.Rename(c.path(name, "oldkey"+suffix), c.path(name, "hostkey"+suffix)))
	}
	c.SSHD(name)
}

// down ends all processes and removes the folder. The kernel removes the namespaces with their
// processes.
func (c *Cluster) down() {
	end := func(cmd *exec.Cmd) {
		if cmd != nil && cmd.Process != nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	}
	for _, h := range c.hosts {
		// --kill-child ends PID 1. The kernel then kills all others, which takes a moment.
		end(h.init)
		for deadline := time.Now().Add(patience); h.init != nil && len(c.Pids(h.name)) > 0 && time.Now().Before(deadline); {
			time.Sleep(pause) // polling, because these are not our children
		}
		end(h.holder)
	}
	if c.sw != nil {
		_ = c.sw.Process.Kill()
		_ = c.sw.Wait()
	}
	close(c.calls)
	if err := os.RemoveAll(c.Dir); err != nil {
		c.t.Error(err)
	}
}
