// Package scheduler turns what Slurm, PBS, mpirun or Kubernetes has granted into the hosts of a job.
// It implements option cluster for the command halorun and for SPMD programs.
//
//	engine.Detect ─┬─ an allocation ─► its nodes ────────────┬─► Hosts, Via ─► launcher.Run
//	               ├─ task 0 ─► waits for the other tasks ───┘
//	               └─ another task ─► Follow
package scheduler

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"slices"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/readable"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/engine"
	"halorun/launcher/roster"
	"halorun/launcher/tasks"
	"halorun/launcher/transport"
)

// Options are what the user has chosen. Zero values leave the choice to the engine.
type Options struct {
	Engine              string // the value of option cluster
	Ranks, Threads      int
	Rendezvous, KeyFile string
	LaunchTimeout       time.Duration
	Network             client.Network
	SkipUnreachable     bool
	NamesHosts          bool     // option host or option hostfile is given, too
	NeedsMemory         bool     // the caller will call MemoryFor
	Command             []string // the arguments, which all tasks must share
	Say                 func(slog.Level, notice.Text)
}

// Cluster is the engine of a job, as one process sees it.
type Cluster struct {
	*engine.Cluster
	Conductor   *tasks.Conductor // nil unless this is task 0
	Hosts       []hostfiles.Host
	RankThreads int
	// Err says why the job cannot run. Task 0 must print it before Conductor.End, after which mpirun kills all tasks.
	Err error

	options  Options
	follower *tasks.Follower
	memory   int64 // for each process; 0 if the engine does not say
}

// Open finds the hosts. It returns nil if the options and the environment name no engine.
func Open(ctx context.Context, o Options) *Cluster {
	found, err := engine.Detect(cmp.Or(o.Engine, engine.Off), engine.This())
	k := &Cluster{Cluster: found, options: o}
	switch {
	case err != nil:
		k.Err = option.Errorf("cluster", " %s: %w", o.Engine, err)
	case found == nil:
		return nil
	case k.Task == nil:
		k.Err = k.readNodes(ctx)
	default:
		k.Err = k.meetTasks(ctx)
	}
	if k.Err == nil && o.NamesHosts {
		k.Err = option.Errorf("cluster", " takes its hosts from %s; omit option host and option hostfile, or use option cluster=off", k.Engine)
	}
	return k
}

// Ranks returns the number of ranks to place if the user has asked for n. 0 means one for each slot.
func (k *Cluster) Ranks(n int) (int, error) {
	switch {
	case k.Err != nil, k.Task == nil:
		return n, k.Err
	case n != 0 && n != k.Conductor.Count:
		started := readable.Count(k.Conductor.Count, "task")
		return n, option.Errorf("np", " %d: %s has started %s, and each runs one rank; omit option np", n, k.Engine, started)
	}
	return 0, nil // some tasks may be late
}

// readNodes finds the hosts of an allocation.
func (k *Cluster) readNodes(ctx context.Context) (err error) {
	if k.NodeFile != "" {
		if k.Hosts, err = hostfiles.Read(k.NodeFile); err != nil {
			return notice.Usage.Errorf("", "PBS_NODEFILE: %v", err)
		}
		k.AskThreads(ctx, k.Hosts)
	} else if engine.MayHaveGPUs(os.Environ()) {
		if err := k.AskGPUs(ctx, max(launcher.DefaultLaunchTimeout, k.options.LaunchTimeout)); err != nil {
			k.options.Say(slog.LevelWarn, notice.Textf("cannot ask Slurm for the GPUs of each node (%v), so ranks may not get all; "+
				"request them with --gpus-per-node, or start this command with srun", err))
		}
	}

	k.setThreads(k.Threads)
	for i, h := range k.Hosts {
		k.Hosts[i].Slots = k.Slots(engine.Node{Tasks: h.Slots, CPUs: h.Slots * max(1, k.Threads)}, k.RankThreads)
	}
	for _, n := range k.Nodes {
		k.Hosts = append(k.Hosts, hostfiles.Host{Name: n.Name, Slots: k.Slots(n, k.RankThreads), Origin: "SLURM_JOB_NODELIST"})
	}
	return nil
}

// setThreads prefers option threads to the CPUs that the engine gives each task.
func (k *Cluster) setThreads(granted int) {
	k.RankThreads = max(1, cmp.Or(k.options.Threads, min(granted, roster.MaxRanks)))
}

const (
	// leastGrant is the least memory of a process under an engine. Most of it is not touched for a
	// small image.
	leastGrant = 64 << 20
	// grantUsed is the part of the granted memory for ranks. The launcher, agents and srun need the rest.
	grantUsed = 0.85
)

// MemoryFor returns the memory of each process of a job, or 0 if the engine does not say.
func (k *Cluster) MemoryFor(hosts []hostfiles.Host, placement []int) int64 {
	processes := make(map[string]int64)
	if k.Task == nil {
		processes[k.Here] = 1 // for INPUT and OUTPUT
	}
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

// Via returns the transport to a host, or nil for ssh.
func (k *Cluster) Via(h hostfiles.Host) transport.Transport {
	if k.Conductor != nil {
		return k.Conductor.Via(h)
	}
	if i := slices.IndexFunc(k.Nodes, func(n engine.Node) bool { return n.Name == h.Name }); i >= 0 {
		return transport.Srun{CPUs: k.Nodes[i].CPUs, GPUs: k.GPUs[h.Name]}
	}
	return nil
}

// UnusedNodes returns a notice for a job on one machine if its allocation has other nodes, and otherwise "".
func UnusedNodes(k *engine.Cluster) notice.Text {
	if k == nil {
		return ""
	}
	nodes := len(k.Nodes)
	if k.NodeFile != "" {
		hosts, _ := hostfiles.Read(k.NodeFile)
		nodes = len(hosts)
	}
	if nodes < 2 {
		return ""
	}
	return notice.Textf("the allocation has %d nodes, but this job runs on one machine; add option cluster=auto to use them all", nodes)
}
