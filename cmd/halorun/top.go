package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/hostfiles"
	"halorun/internal/option"
	"halorun/internal/secret"
	"halorun/job/monitor"
	"halorun/launcher"
	"halorun/launcher/transport/ssh"
)

func topCommand() *cli.Command {
	return &cli.Command{
		Name: "top", Usage: "watch jobs while they run", ArgsUsage: "[JOB]",
		Description: "JOB is the ID of a job or its first characters. Without JOB, shows the running job, or a list if there are several. Press q to quit.",
		Flags: cmdline.Declare([]option.Flag{
			{Name: "interval", Value: time.Second, Usage: "update every `D`, at least 100ms", Limits: atLeast(100 * time.Millisecond)},
			{Name: "json", Value: false, Usage: "print one snapshot as JSON"},
			{Name: "stream", Value: false, Usage: "print snapshots until the job ends, even if stdout is not a terminal"},
			{Name: "host", Aliases: "H", Usage: "watch your jobs that were started on `HOST`, or user@HOST, over ssh"},
			{Name: "remote-path", Value: "halorun", Usage: "`PATH` of halorun on HOST"},
			{Name: "ssh", Value: "ssh", Usage: "connect with `PROGRAM`, which must accept ssh's arguments"},
			{Name: "ssh-arg", Value: []string{}, Usage: "pass `ARG` to ssh before other arguments; can be repeated"},
		}),
		Action: func(c *cli.Context) error {
			if c.NArg() > 1 {
				return usage("top takes one JOB, not %d", c.NArg())
			}
			t := &monitor.Top{Name: c.Args().First(), Interval: c.Duration("interval"), JSON: c.Bool("json"), Stream: c.Bool("stream"), Keys: os.Stdin}
			if c.NArg() > 0 && t.Name == "" {
				return usage("JOB must not be empty")
			}
			ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
			defer stop()
			if c.String("host") != "" || c.IsSet("host") {
				return cmp.Or(topRemote(ctx, c, t), flushStdout())
			}
			local := new(monitor.Local)
			defer local.Close()
			t.Source = local
			return cmp.Or(topError(t.Run(ctx, os.Stdout)), flushStdout())
		},
	}
}

func topError(err error) error {
	if errors.Is(err, monitor.ErrNoJob) {
		return usage("%v; 'halorun top' lists running jobs", err)
	}
	return err
}

// topRemote watches jobs on another host by running 'halorun top' there.
func topRemote(ctx context.Context, c *cli.Context, t *monitor.Top) error {
	hosts, err := hostfiles.ParseList(c.String("host"))
	if err != nil {
		return wrongFlag("host", ": %w", err)
	}
	if len(hosts) != 1 {
		return wrongFlag("host", " %s: name one host", c.String("host"))
	}
	config := ssh.New(strings.Fields(c.String("ssh")), c.StringSlice("ssh-arg"), launcher.DefaultLaunchTimeout)
	if strings.TrimSpace(c.String("ssh")) == "" {
		return wrongFlag("ssh", ": name a program")
	}
	words := []string{c.String("remote-path"), "top", "--json", "--stream", "--interval=" + t.Interval.String()}
	if t.Name != "" {
		words = append(words, "--", t.Name)
	}
	err = topOver(ctx, config, hosts[0], words, t)
	if ssh.IsOld(err) {
		config.Old = true
		err = topOver(ctx, config, hosts[0], words, t)
	}
	return err
}

// topOver runs the words as a command on a host, and shows what it prints.
func topOver(ctx context.Context, config *ssh.Transport, h hostfiles.Host, words []string, t *monitor.Top) error {
	args := config.Command(h, words...)
	running, end := context.WithCancel(ctx)
	defer end()
	cmd := exec.CommandContext(running, args[0], args[1:]...)
	cmd.Env = secret.Environ()
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Second // children of ssh may keep stderr open
	var said bytes.Buffer
	cmd.Stderr = &said
	answers, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return startError{fmt.Errorf("connect to %s: %w", h, err)}
	}
	t.Source = monitor.NewPipe(answers)
	t.Interval = 0 // the remote halorun waits between snapshots
	shown := t.Run(ctx, os.Stdout)
	answers.Close()
	if !errors.Is(shown, io.EOF) {
		end() // ssh would notice the closed pipe only at its next write
	}
	ended := cmd.Wait()
	switch {
	case ctx.Err() != nil || shown == nil:
		return nil
	case !errors.Is(shown, io.EOF):
		return fmt.Errorf("%s: %w", h, shown)
	}
	return remoteError(h, words[0], ended, said.String(), shown)
}

// remoteError returns why a remote 'halorun top' ended.
func remoteError(h hostfiles.Host, path string, ended error, said string, err error) error {
	var exit *exec.ExitError
	last := strings.TrimSpace(said[strings.LastIndex(strings.TrimSpace(said), "\n")+1:])
	if !errors.As(ended, &exit) || exit.ExitCode() < 0 {
		return fmt.Errorf("%s: %w", h, err)
	}
	switch exit.ExitCode() {
	case 127:
		return startError{fmt.Errorf("%s not found in the PATH of %s; set its path with --remote-path", path, h)}
	case 255:
		return startError{fmt.Errorf("connect to %s: %w", h, ssh.Said(h, said))}
	case exitUsage:
		return usage("%s: %s", h, strings.TrimPrefix(last, "halorun: "))
	}
	if last == "" {
		last = fmt.Sprintf("%s ended with status %d and no message", path, exit.ExitCode())
	}
	return fmt.Errorf("%s: %s", h, last)
}
