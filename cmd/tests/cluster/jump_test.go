package cluster

import (
	"bytes"
	"fmt"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/launcher/control"
)

// Many hosts can be reached through one jump host whose sshd has Debian's limits, and errors name the
// host that causes them.
func TestClusterJumpHost(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	l.SSHD("h2", "MaxStartups 10:30:100", "Port 22", "Port 2222")
	l.Write(l.Shared("in.pgm"), []byte("P5 2 1 255\nab"), 0o644)
	job := func(hosts, settings string) []string {
		config := fmt.Sprintf("%s\nHost hidden*\n HostName h3\n ProxyJump hop\nHost hop\n HostName h2\n Port 2222\n%s", settings, l.Read("h1", l.Shared("ssh_config")))
		l.Write(l.Shared("jump_config"), []byte(config), 0o600)
		return []string{"run", "--ssh", "ssh -F " + l.Shared("jump_config"), "--launch-timeout", "30s", "--heartbeat-timeout", "30s", "--host", hosts, l.Shared("in.pgm"), l.Shared("out.pgm"), "invert"}
	}
	l.Must("h1", job("hidden[1-20]", "Host hidden2\n StdinNull yes\n SessionType none")...)
	if log := l.Read("h1", l.Shared("h2/sshd.log")); bytes.Contains(log, []byte("MaxStartups")) {
		t.Errorf("sshd has refused connections: %s", log)
	}
	for _, checking := range []string{"yes", "ask"} {
		unknown := "\n UserKnownHostsFile /dev/null\n StrictHostKeyChecking " + checking
		l.Fails(control.StatusStart, "h1", job("hidden1", "Host hop"+unknown), "jump host hop", "[h2]:2222", "ssh-keyscan -p 2222 h2")
		l.Fails(control.StatusStart, "h1", job("hidden1", "Host hidden1"+unknown), "ssh hidden1", "ssh-keyscan h3")
	}
	l.Fails(control.StatusStart, "h1", job("hidden1", "Host hidden1\n Port 23"), "hidden1: ssh: ", "Connection refused")
}
