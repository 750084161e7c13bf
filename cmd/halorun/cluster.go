package main

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/job/history"
	"halorun/job/member"
	"halorun/launcher/client"
	"halorun/launcher/scheduler"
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

type clusterKey struct{}

// clusterOf returns the cluster of a command, or nil.
func clusterOf(c *cli.Context) *scheduler.Cluster {
	k, _ := c.Context.Value(clusterKey{}).(*scheduler.Cluster)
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
		k := scheduler.Open(c.Context, clusterOptions(c))
		if k == nil {
			return do(c)
		}
		if k.Follows() {
			return followTask0(c, k)
		}
		c.Context = context.WithValue(c.Context, clusterKey{}, k)
		if k.Conductor == nil {
			return do(c)
		}
		code := status(printAsJSON(os.Args, explain(c, do(c))))
		k.Conductor.End(code)
		return exitWith(code)
	}
}

func clusterOptions(c *cli.Context) scheduler.Options {
	log := newCommandLog(c.Bool("quiet"), false)
	o := scheduler.Options{
		Engine: c.String("cluster"), Ranks: c.Int("np"), Rendezvous: c.String("rendezvous"), KeyFile: c.String("key-file"),
		Network:         client.Network{Interface: c.String("iface"), Ports: c.String("port-range")},
		SkipUnreachable: c.Bool("skip-unreachable"), NamesHosts: namesHosts(c), NeedsMemory: !c.IsSet("memory"),
		Command: history.RedactArgs(os.Args)[1:],
		Say: func(level slog.Level, text notice.Text) {
			log.Log(context.Background(), level, oneLine(text.In(asFlag)))
		},
	}
	if c.IsSet("threads") {
		o.Threads = c.Int("threads")
	}
	if c.IsSet("launch-timeout") {
		o.LaunchTimeout = c.Duration("launch-timeout")
	}
	return o
}

func followTask0(c *cli.Context, k *scheduler.Cluster) error {
	if input := c.Args().First(); input == "-" || input == "@-" || c.String("job") == "-" {
		go io.Copy(io.Discard, os.Stdin) // srun gives it to all tasks, and waits for the slowest
	}
	code, err := k.Follow(c.Context, member.Program())
	return cmp.Or(err, exitWith(code))
}

// namesHosts reports whether the command line itself names hosts. It wins over variables and job files.
func namesHosts(c *cli.Context) bool {
	return slices.ContainsFunc([]string{"host", "hostfile"}, func(flag string) bool { return c.IsSet(flag) && originsOf(c)[flag] == "" })
}

// explainGrant says what helps if err is about the memory from MemoryFor.
func explainGrant(err error) error {
	if need, _, ok := strings.Cut(err.Error(), "; use --memory"); ok && isA[usageError](err) {
		return usage("%s; ask Slurm for more with --mem, or run fewer ranks or threads on a node", strings.TrimPrefix(need, "--memory: "))
	}
	return err
}

// admitTasks lets tasks join that come late or come back.
func admitTasks(_ *cli.Context, o *runOptions) (fleetStarter, error) {
	if o.cluster == nil || o.cluster.Conductor == nil {
		return nil, nil
	}
	return func(ctx context.Context, owner *fleetOwner) (stop func(), err error) {
		ctx, stop = context.WithCancel(ctx)
		go o.cluster.Conductor.Admit(ctx, owner.fleet.Offer)
		return stop, nil
	}, nil
}
