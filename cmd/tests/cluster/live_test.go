package cluster

import (
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/launcher/control"
)

// 'halorun top --host' watches a job on another host over ssh.
func TestClusterTop(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 2)
	job := holdJob(l, "h1,h2", 2)
	harness.Eventually(t, "it is seen from the other host", func() bool {
		e := l.Halorun("h2", "top", "--host", "root@h1", "--remote-path", l.Exe)
		return e.Status == 0 && strings.Contains(e.Stdout, "running") && strings.Contains(e.Stdout, "\n1     h2 ")
	})
	l.Fails(control.StatusStart, "h2", []string{"top", "--host", "h1", "--remote-path", "/no/halorun"}, "--remote-path")
	l.Fails(control.StatusStart, "h2", []string{"top", "--host", "nowhere"}, "nowhere")
	l.Fails(exitUsage, "h2", []string{"top", "--host", "h1", "--remote-path", l.Exe, "beef"}, "beef")
	for _, pid := range l.Processes("h1")["halorun"] {
		_ = syscall.Kill(pid, syscall.SIGKILL) // a 'halorun top' may be among them, and end by itself
	}
	_ = job.Wait()
	if e := l.Halorun("h2", "top", "--host", "h1", "--remote-path", l.Exe, "--json"); !strings.Contains(e.Stdout, `"jobs":[]`) {
		t.Errorf("%+v", e)
	}
}
