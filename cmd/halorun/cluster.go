package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/hostfiles"
	"halorun/internal/option"
	"halorun/launcher"
	"halorun/launcher/engine"
	"halorun/launcher/tasks"
	"halorun/launcher/transport"
)

// podFlags returns the flags that pods need, for commands that do not have them anyway.
func podFlags() []option.Flag {
	return []option.Flag{
		{
			Name: "np", Value: 0, Usage: "with --cluster kubernetes: the Job has `N` pods",
			Default: "none", Limits: option.Within("the number of pods", 1, maxRanks),
		},
		declaration("key-file"),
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
			k.err = wrongFlag("cluster", " %s: %w", choice, err)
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
	if k.NodeFile != "" {
		if k.hosts, err = hostfiles.Read(k.NodeFile); err != nil {
			return usage("PBS_NODEFILE: %w", err)
		}
		k.AskThreads(c.Context, k.hosts)
	} else if engine.MayHaveGPUs(os.Environ()) {
		if err := k.AskGPUs(c.Context, max(launcher.DefaultLaunchTimeout, c.Duration("launch-timeout"))); err != nil {
			newCommandLog(c.Bool("quiet"), false).Warn(oneLine(fmt.Sprintf(
				"cannot ask Slurm for the GPUs of each node (%v), so ranks may not get all; request them with --gpus-per-node, or start halorun with srun", err)))
		}
	}
	k.threads = threadsOf(c, k.Threads)
	for i, h := range k.hosts {
		k.hosts[i].Slots = k.Slots(engine.Node{Tasks: h.Slots, CPUs: h.Slots * max(1, k.Threads)}, k.threads)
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
	// small image.
	leastGrant = 64 << 20
	// grantUsed is the part of the granted memory for ranks. The launcher, agents and srun need the rest.
	grantUsed = 0.85
)

// memoryFor returns the memory of each process of a job, or 0 if the engine does not say.
func (k *cluster) memoryFor(hosts []hostfiles.Host, placement []int) int64 {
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

// explainGrant says what helps if err is about the memory from memoryFor.
func explainGrant(err error) error {
	if need, _, ok := strings.Cut(err.Error(), "; use --memory"); ok && isA[usageError](err) {
		return usage("%s; ask Slurm for more with --mem, or run fewer ranks or threads on a node", strings.TrimPrefix(need, "--memory: "))
	}
	return err
}

// via returns the transport to a host, or nil for ssh.
func (k *cluster) via(h hostfiles.Host) transport.Transport {
	if k.conductor != nil {
		return k.conductor.Via(h)
	}
	if i := slices.IndexFunc(k.Nodes, func(n engine.Node) bool { return n.Name == h.Name }); i >= 0 {
		return transport.Srun{CPUs: k.Nodes[i].CPUs, GPUs: k.GPUs[h.Name]}
	}
	return nil
}
