package testcluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"halorun/internal/testutil/testsample"
)

// cpuGroups is the cpu controller of control groups, version 1.
const cpuGroups = "/sys/fs/cgroup/cpu"

// Throttle gives a host a part of one core until the test ends, with priority over the machine's other
// processes. Commands need Throttled. It may be called again. It skips the test if the kernel
// lacks the controller.
func (c *Cluster) Throttle(name string, cores float64) {
	c.t.Helper()
	dir := c.group(name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		testsample.Skip(c.t, "cannot limit the processor time of hosts: ", err)
	}
	set := func(dir, file string, value any) {
		if err := os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, value), 0); !errors.Is(err, syscall.ESRCH) {
			c.must(err)
		}
	}
	c.t.Cleanup(func() {
		c.await("an empty control group", func() bool {
			pids, _ := os.ReadFile(dir + "/cgroup.procs")
			for pid := range strings.FieldsSeq(string(pids)) {
				set(cpuGroups, "cgroup.procs", pid)
			}
			err := os.Remove(dir)
			return err == nil || errors.Is(err, os.ErrNotExist)
		})
	})
	const period = 100_000 // microseconds, the kernel's default
	set(dir, "cpu.cfs_quota_us", int(cores*period))
	set(dir, "cpu.shares", 1<<16)
	for _, pid := range c.Pids(name) {
		set(dir, "cgroup.procs", pid)
	}
}

// Throttled returns a command that runs on a host, within the limit that Throttle has set.
func (c *Cluster) Throttled(name, program string, args ...string) *exec.Cmd {
	return c.Command(name, "sh", append([]string{"-c", `echo $$ >"$0" && exec "$@"`, c.group(name) + "/cgroup.procs", program}, args...)...)
}

func (c *Cluster) group(name string) string {
	return filepath.Join(cpuGroups, filepath.Base(c.Dir)+"-"+name)
}
