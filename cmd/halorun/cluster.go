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
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/comm"
	"halorun/hostfiles"
	"halorun/internal/machine"
	"halorun/internal/version"
	"halorun/launcher/agent"
	"halorun/launcher/engine"
	"halorun/launcher/jobs"
	"halorun/launcher/join"
	"halorun/launcher/member"
	"halorun/launcher/observe/history"
	"halorun/launcher/observe/progress"
	"halorun/launcher/tasks"
	"halorun/launcher/transport"
)

func clusterFlags() []cli.Flag {
	return []cli.Flag{
		cmdline.OneOf(&cli.StringFlag{Name: "cluster", Usage: "run on the nodes or tasks that `ENGINE` provides: slurm, pbs, mpi, kubernetes; auto: whichever has started this command, if any; off: none"},
			engine.Auto, engine.Slurm, engine.PBS, engine.MPI, engine.Kubernetes, engine.Off),
		&cli.StringFlag{Name: "rendezvous", DefaultText: "~/.local/state/halorun/tasks", Usage: "let the tasks of --cluster meet in the shared folder `DIR`; for pods, a name without a slash is a headless Service"},
	}
}

// podFlags returns the flags that pods need, for commands that do not have them anyway.
func podFlags() []cli.Flag {
	return []cli.Flag{
		cmdline.Within(&cli.IntFlag{Name: "np", DefaultText: "none", Usage: "with --cluster kubernetes: the Job has `N` pods"}, "the number of pods", 1, maxRanks),
		keyFileFlag(),
	}
}

// cluster is the engine of --cluster, in the process that runs the command.
type cluster struct {
	*engine.Cluster
	conductor *tasks.Conductor // nil in an allocation
	hosts     []hostfiles.Host
	threads   int
	memory    int64 // for each process; 0 if the engine does not say
	err       error // why the command cannot run
}

type clusterKey struct{}

// clusterOf returns the cluster of a command, or nil.
func clusterOf(c *cli.Context) *cluster {
	k, _ := c.Context.Value(clusterKey{}).(*cluster)
	return k
}

// onCluster runs a command once for all tasks of --cluster. Errors of the cluster come from parseHosts,
// so that the command reports them like its own.
func onCluster(do cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		choice := c.String("cluster")
		if choice == "" || clusterOf(c) != nil || c.Bool("print-job") || originsOf(c)["cluster"] != "" && namesHosts(c) {
			return do(c)
		}
		found, err := engine.Detect(choice, engine.This())
		if found == nil && err == nil {
			return do(c)
		}
		k := &cluster{Cluster: found}
		c.Context = context.WithValue(c.Context, clusterKey{}, k)
		var task tasks.Config
		switch {
		case err != nil:
			k.err = usage("--cluster %s: %w", choice, err)
		case k.Task == nil:
			k.err = k.readNodes(c)
		default:
			task, k.err = k.describeTask(c)
		}
		if k.err != nil || k.Task == nil {
			return do(c)
		} else if task.Index > 0 {
			return followTask0(c, task)
		}
		k.err = k.gather(c, task)
		code := status(printAsJSON(os.Args, explain(c, do(c))))
		k.conductor.End(code)
		return exitWith(code)
	}
}

// namesHosts reports whether the command line itself names hosts. It wins over variables and job files.
func namesHosts(c *cli.Context) bool {
	return slices.ContainsFunc([]string{"host", "hostfile"}, func(flag string) bool { return c.IsSet(flag) && originsOf(c)[flag] == "" })
}

// readNodes finds the hosts of an allocation.
func (k *cluster) readNodes(c *cli.Context) (err error) {
	if k.threads = threadsOf(c, k.Threads); k.NodeFile != "" {
		if k.hosts, err = hostfiles.Read(k.NodeFile); err != nil {
			return usage("PBS_NODEFILE: %w", err)
		}
		for i, h := range k.hosts {
			k.hosts[i].Slots = k.Slots(engine.Node{Tasks: h.Slots, CPUs: h.Slots * max(1, k.Threads)}, k.threads)
		}
	}
	for _, n := range k.Nodes {
		k.hosts = append(k.hosts, hostfiles.Host{Name: n.Name, Slots: k.Slots(n, k.threads), Origin: "SLURM_JOB_NODELIST"})
	}
	return nil
}

// threadsOf returns --threads, or else the CPUs that the engine gives each task.
func threadsOf(c *cli.Context, granted int) int {
	if c.IsSet("threads") {
		return max(1, c.Int("threads"))
	}
	return max(1, min(granted, maxRanks))
}

const (
	// leastGrant is the least memory of a process under an engine. Most of it is not touched for a
	// small picture.
	leastGrant = 64 << 20
	// grantUsed is the part of the granted memory for ranks. The launcher, agents and srun need the rest.
	grantUsed = 0.85
)

// memoryFor returns the memory of each process of a job, or 0 if the engine does not say.
func (k *cluster) memoryFor(hosts []hostfiles.Host, placement []int) int64 {
	processes := map[string]int64{k.Here: 1} // for INPUT and OUTPUT
	for _, h := range placement {
		processes[hosts[h].Name]++
	}
	least := k.memory
	for _, n := range k.Nodes {
		if n.Memory > 0 && processes[n.Name] > 0 {
			share := n.Memory / processes[n.Name]
			least = min(cmp.Or(least, share), share)
		}
	}
	if least == 0 {
		return 0
	}
	return max(leastGrant, int64(grantUsed*float64(least)))
}

// via returns the transport to a host, or nil for ssh.
func (k *cluster) via(h hostfiles.Host) transport.Transport {
	if k.conductor != nil {
		return k.conductor.Via(h)
	}
	if i := slices.IndexFunc(k.Nodes, func(n engine.Node) bool { return n.Name == h.Name }); i >= 0 {
		return transport.Srun{CPUs: k.Nodes[i].CPUs}
	}
	return nil
}

// How long tasks wait for each other by default. Pods may first need a node and an image.
const (
	taskWait = 30 * time.Second
	podWait  = 5 * time.Minute
)

// describeTask returns what this process needs to meet the other tasks.
func (k *cluster) describeTask(c *cli.Context) (t tasks.Config, err error) {
	t = tasks.Config{Index: k.Task.Index, Count: cmp.Or(k.Task.Count, c.Int("np")), Wait: taskWait, Version: version.Build()}
	t.About = tasks.About{Name: cmp.Or(k.Here, ownName()), Machine: machine.ID(), Memory: k.Task.Memory}
	for _, word := range history.RedactArgs(os.Args)[1:] {
		t.Command = append(t.Command, strings.ToValidUTF8(word, "?"))
	}
	if t.Restarted = k.Engine == engine.Kubernetes; t.Restarted {
		t.Wait = podWait
	}
	if c.IsSet("launch-timeout") {
		t.Wait = c.Duration("launch-timeout")
	}
	switch {
	case t.Index >= t.Count && t.Restarted:
		return t, usage("this is pod %d of an Indexed Job; give the number of its pods with --np", t.Index)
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
		group = fmt.Sprintf("%s-%08x", k.Engine, checksum(append([]string{dir}, t.Command...)...))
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
		return nil, usage("--rendezvous %q: use SERVICE, SERVICE:PORT, or a folder with a slash in its path", c.String("rendezvous"))
	case c.String("key-file") == "":
		return nil, usage("--rendezvous %s is a Service, and needs --key-file with a Secret that all pods have", c.String("rendezvous"))
	}
	key, err := join.ReadKey(c.String("key-file"))
	if err != nil {
		return nil, usage("--key-file: %v", err)
	}
	return tasks.Service{Address: job + "-0." + service, Key: key}, nil
}

// gather makes this process task 0, and waits for the others.
func (k *cluster) gather(c *cli.Context, t tasks.Config) error {
	log := newCommandLog(c.Bool("quiet"), false)
	k.conductor = &tasks.Conductor{Config: t, Warn: func(text string) { log.Warn(oneLine(text)) }}
	k.conductor.Network = tasks.Network{Interface: c.String("iface"), OneNode: k.Task.Local == t.Count}
	k.conductor.Network.Ports, _ = comm.ParsePortRange(c.String("port-range")) // the command reports a mistake
	ctx, _, stop := watchSignals(c.Context, 0, log, progress.NewConsole(os.Stderr))
	defer stop()
	if err := k.conductor.Gather(ctx, c.Bool("skip-unreachable")); err != nil {
		return err
	}
	k.hosts, k.memory = k.conductor.Hosts()
	k.threads = threadsOf(c, min(k.Threads, machine.CPUs()))
	return nil
}

// followTask0 makes this process any other task.
func followTask0(c *cli.Context, t tasks.Config) error {
	ignoreClosedPipes()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTSTP) // task 0 gets it too, and suspends all ranks
	if input := c.Args().First(); input == "-" || input == "@-" {
		go io.Copy(io.Discard, os.Stdin) // srun gives it to all tasks, and waits for the slowest
	}
	leave, stop := signal.NotifyContext(c.Context, endSignals()...)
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
		return &tasks.Error{Status: code, Text: err.Error()}
	}
	return exitWith(code)
}

// tasksPart lets tasks join that come late or come back.
var tasksPart = fleetPart{
	flags: func() []cli.Flag { return nil },
	parse: func(_ *cli.Context, o *runOptions) (fleetStarter, error) {
		if o.cluster == nil || o.cluster.conductor == nil {
			return nil, nil
		}
		return func(ctx context.Context, owner *fleetOwner) (stop func(), err error) {
			ctx, stop = context.WithCancel(ctx)
			go o.cluster.conductor.Admit(ctx, owner.fleet.Offer)
			return stop, nil
		}, nil
	},
}
