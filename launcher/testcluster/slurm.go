package testcluster

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// slurmConfig takes Slurm's folder and the list of nodes.
//
// SlurmdTimeout=0 keeps Slurm from giving up a node that is only slow on a busy machine; tests call
// Slurm.Down instead. KillWait stays at 30 s, so that Slurm's SIGKILL does not hide a process that
// ignores SIGTERM. A requeued job waits for cred_expire, which is at least 5 s.
//
// proctrack/linuxproc needs no control groups. It does not signal a process whose name has a space.
const slurmConfig = `ClusterName=test
SlurmctldHost=h1
SlurmUser=root
StateSaveLocation=%[1]s/state
SlurmdSpoolDir=/run/slurmd
SlurmctldLogFile=%[1]s/slurmctld.log
SlurmdLogFile=%[1]s/slurmd-%%n.log
JobCompType=jobcomp/filetxt
JobCompLoc=%[1]s/jobs.log
MailProg=/bin/true
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SchedulerParameters=batch_sched_delay=0,sched_interval=1,sched_min_interval=0
SlurmdParameters=config_overrides
SlurmdTimeout=0
KillWait=30
AuthInfo=cred_expire=5
GresTypes=gpu
NodeName=%[2]s CPUs=2 RealMemory=4096 Gres=gpu:2
PartitionName=main Nodes=ALL Default=YES MaxTime=INFINITE State=UP
`

// slurmBoot starts a host's daemons. $1: Slurm's folder, $2: slurmctld or slurmd.
const slurmBoot = `set -e
mount -n --bind "$1/etc" /etc/slurm
mkdir -p /run/munge /run/slurmd
munged --force --key-file "$1/munge.key" --log-file /run/munge/log --seed-file /run/munge/seed
exec "$2"`

// Slurm is a real Slurm on the hosts of a cluster. h1 is its controller and login host. The other
// hosts are its nodes, with 2 processors, 2 stand-ins for GPUs and 4 GiB each. It does not use control groups.
type Slurm struct {
	Nodes []string

	c   *Cluster
	dir string
}

// StartSlurm returns when all nodes are idle. Slurm's daemons end with their hosts.
func (c *Cluster) StartSlurm() *Slurm {
	c.t.Helper()
	for _, program := range []string{"munged", "slurmctld", "slurmd", "srun"} {
		if _, err := exec.LookPath(program); err != nil {
			c.t.Fatalf("%v; 'make check' provides it", err)
		}
	}
	s := &Slurm{c: c, dir: c.path("slurm")}
	for _, h := range c.hosts[1:] {
		s.Nodes = append(s.Nodes, h.name)
	}
	c.must(os.MkdirAll(s.dir+"/etc", 0o755))
	c.must(os.Mkdir(s.dir+"/state", 0o755))
	c.must(os.WriteFile(s.dir+"/munge.key", []byte(rand.Text()+rand.Text()), 0o600))
	c.must(os.WriteFile(s.dir+"/etc/slurm.conf", fmt.Appendf(nil, slurmConfig, s.dir, strings.Join(s.Nodes, ",")), 0o644))
	c.must(os.WriteFile(s.dir+"/etc/gres.conf", []byte("Name=gpu File=/dev/zero\nName=gpu File=/dev/full\n"), 0o644))
	c.t.Cleanup(s.logIfFailed)

	boot := func(host, daemon string) error {
		return run(c.Command(host, "sh", "-c", slurmBoot, "sh", s.dir, daemon))
	}
	c.must(boot("h1", "slurmctld"))
	const controllerPort = 6817 // a node that finds it closed waits before it tries again
	c.await("slurmctld", func() bool { return slices.Contains(c.Listening("h1"), controllerPort) })
	var g errgroup.Group
	for _, node := range s.Nodes {
		g.Go(func() error { return boot(node, "slurmd") })
	}
	c.must(g.Wait())
	s.await("idle nodes", func(states string) bool { return states == strings.Repeat("idle\n", len(s.Nodes)) },
		"sinfo", "--noheader", "--Node", "--format=%T")
	return s
}

// await runs a command on h1 until its output meets a condition.
func (s *Slurm) await(what string, holds func(output string) bool, program string, args ...string) {
	s.c.t.Helper()
	s.c.await(what, func() bool {
		if holds(s.c.Run("h1", program, args...)) {
			return true
		}
		time.Sleep(50 * time.Millisecond) // polling, because Slurm cannot notify us; each poll costs processes
		return false
	})
}

// Down makes Slurm give up a node, as it does when a node has been silent for SlurmdTimeout.
func (s *Slurm) Down(node string) {
	s.c.t.Helper()
	s.c.Run("h1", "scontrol", "update", "NodeName="+node, "State=DOWN", "Reason=silent")
}

// Ended returns the fields of Slurm's record of a job, such as JobState and ExitCode. It returns nil
// until the job has ended. A requeued job has not ended.
func (s *Slurm) Ended(job string) map[string]string {
	records, _ := os.ReadFile(s.dir + "/jobs.log") // missing until the first job ends
	for line := range strings.Lines(string(records)) {
		fields := make(map[string]string)
		for field := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		requeued := slices.Contains([]string{"PENDING", "REQUEUED", "NODE_FAIL", "RESIZING"}, fields["JobState"])
		if strings.HasSuffix(line, "\n") && fields["JobId"] == job && !requeued {
			return fields
		}
	}
	return nil
}

func (s *Slurm) logIfFailed() {
	if !s.c.t.Failed() {
		return
	}
	text, _ := os.ReadFile(s.dir + "/slurmctld.log") // missing if Slurm did not start
	lines := strings.Split(string(text), "\n")
	s.c.t.Logf("the end of slurmctld.log:\n%s", strings.Join(lines[max(0, len(lines)-12):], "\n"))
}

// StopSSHD stops the sshd of every host, until the host is powered on again.
func (c *Cluster) StopSSHD() {
	c.t.Helper()
	for _, h := range c.hosts {
		c.Run(h.name, "sh", "-c", "touch /run/sshd/stopped && kill $(cat "+c.path(h.name, "sshd.pid")+")")
		c.await("the end of sshd", func() bool { return !slices.Contains(c.Listening(h.name), 22) })
	}
}
