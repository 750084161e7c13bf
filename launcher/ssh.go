package launcher

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"halorun/hostfiles"
	"halorun/internal/readable"
)

// sshFailed is ssh's exit status if ssh itself failed, not the remote command.
const sshFailed = 255

// sshArgs returns the ssh command, with the program's name, that runs a command line on a host. For
// ssh the first value of an option counts: ours for BatchMode, and the user's for all other
// options. The configuration may be for people who log in, so no connection is shared, which would end
// with the job, and no command is replaced.
func (c *Config) sshArgs(h hostfiles.Host, options []string, commandLine string) []string {
	args := append([]string{}, c.SSH...)
	args = append(args, "-o", "BatchMode=yes")
	args = append(args, c.SSHArgs...)
	seconds := max(1, int((c.LaunchTimeout-500*time.Millisecond)/time.Second))
	args = append(args, "-T", "-x", "-e", "none", "-o", "RequestTTY=no", "-o", "ControlMaster=no", "-o", "ClearAllForwardings=yes", "-o", "LogLevel=ERROR",
		"-o", fmt.Sprintf("ConnectTimeout=%d", seconds))
	if !c.OldSSH {
		args = append(args, "-o", "RemoteCommand=none")
	}
	args = append(args, options...)
	return append(append(args, destinationArgs(h)...), commandLine)
}

// sshCommand prepares ssh in a session of its own. BatchMode does not hold for jump hosts, and without a
// terminal ssh fails instead of asking. Linux also shares busy processors by session, so ranks cannot starve it.
func sshCommand(path string, args []string) *exec.Cmd {
	cmd := newCommand(path, args, syscall.SIGTERM)
	cmd.SysProcAttr.Setpgid, cmd.SysProcAttr.Setsid = false, true
	return cmd
}

// destinationArgs returns the ssh arguments that name a host.
func destinationArgs(h hostfiles.Host) []string {
	var args []string
	if h.Port != 0 {
		args = append(args, "-p", fmt.Sprint(h.Port))
	}
	if h.User != "" {
		args = append(args, "-l", h.User)
	}
	return append(args, "--", h.Name)
}

// Command returns the command that runs words on a host, with the same ssh options as for agents.
func (c Config) Command(h hostfiles.Host, words ...string) []string {
	c.setDefaults()
	var line []string
	for _, w := range words {
		line = append(line, readable.Quote(w))
	}
	return c.sshArgs(h, nil, strings.Join(line, " "))
}
