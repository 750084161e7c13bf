package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/comm"
	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/version"
	"halorun/job/history"
	"halorun/job/member"
	"halorun/launcher/agent"
	"halorun/launcher/engine"
	"halorun/launcher/jobs"
	"halorun/launcher/join"
	"halorun/launcher/signals"
	"halorun/launcher/tasks"
)

// How long tasks wait for each other by default. Pods may first need a node and an image.
const (
	taskWait = 30 * time.Second
	podWait  = 5 * time.Minute
)

// describeTask returns what this process needs to meet the other tasks.
func (k *cluster) describeTask(c *cli.Context) (t tasks.Config, err error) {
	t = tasks.Config{Index: k.Task.Index, Count: cmp.Or(k.Task.Count, c.Int("np")), Wait: taskWait, Version: version.Build()}
	t.About = tasks.About{Name: cmp.Or(k.Here, ownName()), Machine: platform.NetworkID(), Memory: k.Task.Memory}
	for _, word := range history.RedactArgs(os.Args)[1:] {
		t.Command = append(t.Command, strings.ToValidUTF8(word, "?"))
	}
	// Only Kubernetes restarts tasks, so in this file Restarted means that the tasks are pods.
	if t.Restarted = k.Engine == engine.Kubernetes; t.Restarted {
		t.Wait = podWait
	}
	if c.IsSet("launch-timeout") {
		t.Wait = c.Duration("launch-timeout")
	}
	switch {
	case t.Index >= t.Count && t.Restarted:
		return t, usage("this is pod %d of an Indexed Job; option np must be the number of all its pods", t.Index)
	case t.Count > maxRanks:
		return t, usage("%d tasks; the limit is %d ranks", t.Count, maxRanks)
	}
	t.Rendezvous, err = k.rendezvous(c, t)
	return t, err
}

// servicePort is where pod 0 listens by default.
const servicePort = "7070"

// rendezvous chooses how the tasks find each other.
func (k *cluster) rendezvous(c *cli.Context, t tasks.Config) (tasks.Rendezvous, error) {
	where, group := c.String("rendezvous"), k.Task.Group
	switch {
	case t.Count == 1:
		return nil, nil
	case t.Restarted && !strings.Contains(where, "/") && (where != "" || c.String("key-file") != ""):
		return serviceOf(c, group, cmp.Or(where, group))
	case k.Task.PMI != 0:
		if pmi, err := tasks.OpenPMI(k.Task.PMI); err == nil {
			return pmi, nil
		}
	}
	if where == "" {
		root, err := jobs.Root()
		if err != nil {
			return nil, usage("this user has no home folder in which the tasks could meet; name a shared folder with --rendezvous")
		}
		where = filepath.Join(filepath.Dir(root), "tasks")
	}
	if group == "" { // MPICH gives its jobs no name
		dir, _ := os.Getwd()
		group = fmt.Sprintf("%s-%x", k.Engine, files.ID(dir, t.Command))
	}
	return tasks.Folder{Dir: where, Group: group}, nil
}

// serviceOf returns the rendezvous of a Job's pods through a Service, given as NAME or NAME:PORT.
func serviceOf(c *cli.Context, job, service string) (tasks.Rendezvous, error) {
	if !strings.Contains(service, ":") {
		service += ":" + servicePort
	}
	switch port, ok := portOf(service); {
	case job == "":
		return nil, usage("HOSTNAME is not JOB-INDEX, so pod 0 has no known name; do not set a hostname in the Job's template")
	case !ok || port == 0:
		return nil, wrongFlag("rendezvous", " %q: use SERVICE, SERVICE:PORT, or a folder with a slash in its path", c.String("rendezvous"))
	case c.String("key-file") == "":
		return nil, wrongFlag("rendezvous", " %s is a Service, and needs --key-file with a Secret that all pods have",
			c.String("rendezvous"))
	}
	key, err := join.ReadKey(c.String("key-file"))
	if err != nil {
		return nil, wrongFlag("key-file", ": %v", err)
	}
	return tasks.Service{Address: job + "-0." + service, Key: key}, nil
}

// gather makes this process task 0, and waits for the others.
func (k *cluster) gather(c *cli.Context, t tasks.Config) error {
	log := newCommandLog(c.Bool("quiet"), false)
	k.conductor = &tasks.Conductor{Config: t, Warn: func(text string) { log.Warn(oneLine(text)) }}
	k.conductor.Network = tasks.Network{Interface: c.String("iface"), OneNode: k.Task.Local == t.Count}
	k.conductor.Network.Ports, _ = comm.ParsePortRange(c.String("port-range")) // the command reports a mistake
	ctx, cancel := context.WithCancelCause(c.Context)
	defer cancel(nil)
	ends := make(chan os.Signal, 1)
	signal.Notify(ends, signals.Ending()...)
	defer signal.Stop(ends) // the command handles later ones
	go func() {
		select {
		case s := <-ends:
			cancel(signals.Stopped{Signal: s.(syscall.Signal)})
		case <-ctx.Done():
		}
	}()
	granted := make(chan [2]int64, 1)
	go func() {
		defer close(granted)
		if k.Engine == engine.Slurm && t.Memory == 0 && !c.IsSet("memory") {
			perNode, perCPU := engine.AskMemory(ctx)
			granted <- [2]int64{perNode, perCPU}
		}
	}()
	if t.Restarted { // pods wait for minutes
		defer time.AfterFunc(taskWait, func() { log.Info("waiting for the other pods; " + t.Rendezvous.Remedy().In(asFlag)) }).Stop()
	}
	if err := k.conductor.Gather(ctx, c.Bool("skip-unreachable")); err != nil {
		return err
	}
	k.hosts, k.memory = k.conductor.Hosts()
	k.threads = threadsOf(c, min(k.Threads, platform.CPUs()))
	asked := <-granted
	k.memory = cmp.Or(k.memory, asked[1]*int64(max(1, k.Threads)))
	for _, h := range k.hosts {
		k.Nodes = append(k.Nodes, engine.Node{Name: h.Name, Memory: asked[0]})
	}
	return nil
}

// followTask0 makes this process any other task.
func followTask0(c *cli.Context, t tasks.Config) error {
	signals.IgnoreClosedPipes()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTSTP) // task 0 gets it too, and suspends all ranks
	if input := c.Args().First(); input == "-" || input == "@-" || c.String("job") == "-" {
		go io.Copy(io.Discard, os.Stdin) // srun gives it to all tasks, and waits for the slowest
	}
	leave, stop := signal.NotifyContext(c.Context, signals.Ending()...)
	defer stop()
	defer context.AfterFunc(leave, stop)() // so that a second signal kills
	f := &tasks.Follower{Config: t, Agent: func(leave context.Context, conn net.Conn) error {
		err := agent.Offer(leave, conn, member.Program(), t.Version)
		if errors.Is(err, agent.ErrRefused) {
			return nil // task 0 has said why
		}
		return err
	}}
	code, err := f.Follow(leave)
	if err != nil {
		return &tasks.Error{Status: code, Text: notice.TextOf(err)}
	}
	if t.Restarted && code != 0 {
		sleep.For(leave, podLinger)
	}
	return exitWith(code)
}

// podLinger is how long the other pods outlive a pod 0 that has failed. When a Job fails,
// Kubernetes deletes the pods that it still takes for running. If another pod failed first,
// Kubernetes could delete pod 0, whose log has the cause.
const podLinger = 8 * time.Second

// admitTasks lets tasks join that come late or come back.
func admitTasks(_ *cli.Context, o *runOptions) (fleetStarter, error) {
	if o.cluster == nil || o.cluster.conductor == nil {
		return nil, nil
	}
	return func(ctx context.Context, owner *fleetOwner) (stop func(), err error) {
		ctx, stop = context.WithCancel(ctx)
		go o.cluster.conductor.Admit(ctx, owner.fleet.Offer)
		return stop, nil
	}, nil
}
