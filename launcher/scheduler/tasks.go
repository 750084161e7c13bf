package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/version"
	"halorun/launcher/agent"
	"halorun/launcher/engine"
	"halorun/launcher/jobs"
	"halorun/launcher/join"
	"halorun/launcher/roster"
	"halorun/launcher/signals"
	"halorun/launcher/tasks"
)

// How long tasks wait for each other by default. Pods may first need a node and an image.
const (
	taskWait = 30 * time.Second
	podWait  = 5 * time.Minute
)

// meetTasks makes this process task 0, which waits for the others, or one of its followers.
func (k *Cluster) meetTasks(ctx context.Context) error {
	t, err := k.describeTask()
	if err != nil {
		return err
	}
	if t.Index == 0 {
		return k.gather(ctx, t)
	}
	k.follower = &tasks.Follower{Config: t}
	return nil
}

// describeTask returns what this process needs to meet the other tasks.
func (k *Cluster) describeTask() (t tasks.Config, err error) {
	t = tasks.Config{Index: k.Task.Index, Count: cmp.Or(k.Task.Count, k.options.Ranks), Wait: taskWait, Version: version.Build()}
	t.About = tasks.About{Name: cmp.Or(k.Here, join.OwnName()), Machine: platform.NetworkID(), Memory: k.Task.Memory}
	for _, word := range k.options.Command {
		t.Command = append(t.Command, strings.ToValidUTF8(word, "?"))
	}
	// Only Kubernetes restarts tasks, so in this file Restarted means that the tasks are pods.
	if t.Restarted = k.Engine == engine.Kubernetes; t.Restarted {
		t.Wait = podWait
	}
	t.Wait = cmp.Or(k.options.LaunchTimeout, t.Wait)
	switch {
	case t.Index >= t.Count && t.Restarted:
		return t, notice.Usage.Errorf("", "this is pod %d of an Indexed Job; option np must be the number of all its pods", t.Index)
	case t.Count > roster.MaxRanks:
		return t, notice.Usage.Errorf("", "%d tasks; the limit is %d ranks", t.Count, roster.MaxRanks)
	}
	t.Rendezvous, err = k.rendezvous(t)
	return t, err
}

// servicePort is where pod 0 listens by default.
const servicePort = "7070"

// rendezvous chooses how the tasks find each other.
func (k *Cluster) rendezvous(t tasks.Config) (tasks.Rendezvous, error) {
	where, group := k.options.Rendezvous, k.Task.Group
	switch {
	case t.Count == 1:
		return nil, nil
	case t.Restarted && !strings.Contains(where, "/") && (where != "" || k.options.KeyFile != ""):
		return k.serviceOf(group, cmp.Or(where, group))
	case k.Task.PMI != 0:
		if pmi, err := tasks.OpenPMI(k.Task.PMI); err == nil {
			return pmi, nil
		}
	}
	if where == "" {
		root, err := jobs.Root()
		if err != nil {
			return nil, notice.Usage.Errorf("", "this user has no home folder in which the tasks could meet; name a shared folder with option rendezvous")
		}
		where = filepath.Join(filepath.Dir(root), "tasks")
	}
	if group == "" { // MPICH gives its jobs no name
		dir, _ := platform.Abs(".")
		group = fmt.Sprintf("%s-%x", k.Engine, files.ID(dir, t.Command))
	}
	return tasks.Folder{Dir: platform.Clean(where), Group: group}, nil
}

// serviceOf returns the rendezvous of a Job's pods through a Service, given as NAME or NAME:PORT.
func (k *Cluster) serviceOf(job, service string) (tasks.Rendezvous, error) {
	if !strings.Contains(service, ":") {
		service += ":" + servicePort
	}
	switch port, ok := join.PortOf(service); {
	case job == "":
		return nil, notice.Usage.Errorf("", "HOSTNAME is not JOB-INDEX, so pod 0 has no known name; do not set a hostname in the Job's template")
	case !ok || port == 0:
		return nil, option.Errorf("rendezvous", " %q: use SERVICE, SERVICE:PORT, or a folder with a slash in its path", k.options.Rendezvous)
	case k.options.KeyFile == "":
		return nil, option.Errorf("rendezvous", " %s is a Service, and needs option key-file with a Secret that all pods have",
			k.options.Rendezvous)
	}
	key, err := join.ReadKey(k.options.KeyFile)
	if err != nil {
		return nil, option.Errorf("key-file", ": %v", err)
	}
	return tasks.Service{Address: job + "-0." + service, Key: key}, nil
}

// gather makes this process task 0, and waits for the others.
func (k *Cluster) gather(ctx context.Context, t tasks.Config) error {
	o := k.options
	k.Conductor = &tasks.Conductor{Config: t, Warn: func(text string) { o.Say(slog.LevelWarn, notice.Quote(text)) }}
	k.Conductor.Network = tasks.Network{Interface: o.Network.Interface, OneNode: k.Task.Local == t.Count}
	k.Conductor.Network.Ports, _ = o.Network.PortRange() // the command reports a mistake
	ctx, cancel := context.WithCancelCause(ctx)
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
		if k.Engine == engine.Slurm && t.Memory == 0 && o.NeedsMemory {
			perNode, perCPU := engine.AskMemory(ctx)
			granted <- [2]int64{perNode, perCPU}
		}
	}()
	if t.Restarted { // pods wait for minutes
		defer time.AfterFunc(taskWait, func() { o.Say(slog.LevelInfo, "waiting for the other pods; "+t.Rendezvous.Remedy()) }).Stop()
	}
	if err := k.Conductor.Gather(ctx, o.SkipUnreachable); err != nil {
		return err
	}
	k.Hosts, k.memory = k.Conductor.Hosts()
	k.setThreads(min(k.Threads, platform.CPUs()))
	asked := <-granted
	k.memory = cmp.Or(k.memory, asked[1]*int64(max(1, k.Threads)))
	for _, h := range k.Hosts {
		k.Nodes = append(k.Nodes, engine.Node{Name: h.Name, Memory: asked[0]})
	}
	return nil
}

// Follows reports whether this process is a task other than task 0. It then calls Follow instead of running the job.
func (k *Cluster) Follows() bool { return k.follower != nil }

// Follow lends task 0 an agent, whose rank runs executable, or this program for "". It returns the job's exit status.
func (k *Cluster) Follow(ctx context.Context, executable string) (status int, err error) {
	signals.IgnoreClosedPipes()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTSTP) // task 0 gets it too, and suspends all ranks
	leave, stop := signal.NotifyContext(ctx, signals.Ending()...)
	defer stop()
	defer context.AfterFunc(leave, stop)() // so that a second signal kills
	f := k.follower
	f.Agent = func(leave context.Context, conn net.Conn) error {
		err := agent.Offer(leave, conn, executable, f.Version)
		if errors.Is(err, agent.ErrRefused) {
			return nil // task 0 has said why
		}
		return err
	}
	status, err = f.Follow(leave)
	if err != nil {
		return status, &tasks.Error{Status: status, Text: notice.TextOf(err)}
	}
	if f.Restarted && status != 0 {
		sleep.For(leave, podLinger)
	}
	return status, nil
}

// podLinger is how long the other pods outlive a pod 0 that has failed. When a Job fails,
// Kubernetes deletes the pods that it still takes for running. If another pod failed first,
// Kubernetes could delete pod 0, whose log has the cause.
const podLinger = 8 * time.Second
