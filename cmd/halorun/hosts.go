package main

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/comm"
	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/kernels"
	"halorun/kernels/simd"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/engine"
	"halorun/launcher/scheduler"
)

// hostOptions holds the values of --np and hostFlags.
type hostOptions struct {
	np            int
	hosts         []hostfiles.Host // empty: only this machine
	flag          string           // that names the hosts; may be ""
	source        string           // where the list of hosts comes from
	parser        hostfiles.Parser // that has read them
	mapBy         hostfiles.MapBy
	oversubscribe bool
	notice        string             // for the user, or ""
	iface         string             // of --iface, unless a variable sets it for all jobs
	cluster       *scheduler.Cluster // of --cluster, or nil
	unused        *engine.Cluster    // an engine that --cluster could use, or nil
}

// printNotice prints the notices about the hosts.
func (o *hostOptions) printNotice(log *slog.Logger) {
	if o.notice != "" {
		log.Warn(oneLine(o.notice))
	}
	// On several hosts, an unknown interface is an error of the host that lacks it.
	if o.iface == "" || slices.ContainsFunc(o.hosts, mayBeRemote) {
		return
	}
	if _, err := (comm.TCP{Interface: o.iface}).Candidates(); err != nil {
		log.Warn(oneLine(notice.Textf("--iface is ignored on a single host, but %v", err).In(asFlag)))
	}
}

// mayBeRemote reports whether the name of a host leaves open that it is another machine.
func mayBeRemote(h hostfiles.Host) bool {
	here, _ := os.Hostname()
	return !slices.Contains([]string{here, "localhost", "127.0.0.1", "::1"}, h.Name)
}

func parseHosts(c *cli.Context) (hostOptions, error) {
	o := hostOptions{np: c.Int("np"), oversubscribe: c.Bool("oversubscribe")}
	if !fromVariable(c, "iface") {
		o.iface = c.String("iface")
	}
	var err error
	if by := c.String("map-by"); by != "" || c.IsSet("map-by") {
		if o.mapBy, err = hostfiles.ParseMapBy(by); err != nil {
			return o, usageError{err}
		}
	}
	parser := &o.parser
	kept := jobWithKeptHosts(c.Context)
	o.cluster = clusterOf(c)
	switch file, list := c.String("hostfile"), c.String("host"); {
	case c.IsSet("hostfile") && c.IsSet("host"):
		return o, contradiction(c, "hostfile", "host")
	case o.cluster != nil:
		err = o.useCluster(c)
		return o, err
	case kept != nil:
		o.source = "hosts of job " + kept.ID
		o.notice = "hostfile " + file + " cannot be read again; using the hosts that were kept with the job"
		o.hosts, err = parser.Parse(strings.NewReader(strings.Join(kept.Hosts, "\n")), o.source)
	case c.IsSet("hostfile"):
		if err := localFlag(c, "hostfile"); err != nil {
			return o, err
		}
		o.flag, o.source = "hostfile", file
		o.hosts, err = parser.Read(file)
	case c.IsSet("host"):
		o.flag, o.source = "host", "--host"
		o.hosts, err = parser.ParseList(list)
	}
	if err != nil {
		return o, blame(o.flag, err)
	}
	if slices.ContainsFunc(c.Command.Flags, func(f cli.Flag) bool { return f.Names()[0] == "cluster" }) {
		o.unused = unusedEngine(c)
	}
	o.notice = cmp.Or(o.notice, parser.Notice, scheduler.UnusedNodes(o.unused).In(asFlag))
	return o, nil
}

// useCluster takes the hosts of --cluster, except those of --spare.
func (o *hostOptions) useCluster(c *cli.Context) (err error) {
	k := o.cluster
	o.np, err = k.Ranks(o.np)
	if errors.Is(err, notice.Usage) {
		return usageError{err}
	} else if err != nil {
		return err
	}
	spares, _ := hostfiles.ParseList(c.String("spare")) // checkFailure reports a mistake
	o.flag, o.source = "cluster", "--cluster"
	o.hosts = slices.DeleteFunc(slices.Clone(k.Hosts), func(h hostfiles.Host) bool {
		return k.Task == nil && slices.ContainsFunc(spares, func(s hostfiles.Host) bool { return s.Name == h.Name })
	})
	if len(o.hosts) == 0 {
		return wrongFlag("spare", " names all nodes of the allocation; leave one for the ranks")
	}
	return nil
}

// place returns the hosts, and for each rank the index of its host.
func (o *hostOptions) place() ([]hostfiles.Host, []int, error) {
	hosts := o.hosts
	if len(hosts) == 0 {
		name, err := os.Hostname()
		if err != nil {
			return nil, nil, err
		}
		return []hostfiles.Host{{Name: name, Slots: cores()}}, make([]int, max(o.np, 0)), nil
	}
	placement, err := hostfiles.Place(hosts, o.np, o.mapBy, o.oversubscribe)
	if err != nil {
		return nil, nil, usageError{err}
	}
	if len(placement) > maxRanks {
		return nil, nil, blame(o.flag, usage("%s: %d slots; the limit is %d ranks", o.source, len(placement), maxRanks))
	}
	return hosts, placement, nil
}

// parseConnect parses connectFlags into l and n.
func parseConnect(c *cli.Context, l *launcher.Setup, n *client.Network) error {
	l.SSH, l.SSHArgs = strings.Fields(c.String("ssh")), c.StringSlice("ssh-arg")
	l.Fanout, l.LaunchTimeout, l.RemotePath = c.Int("fanout"), c.Duration("launch-timeout"), c.String("remote-path")
	n.Interface, n.NoEncrypt, n.Ports = c.String("iface"), c.Bool("no-encrypt"), c.String("port-range")
	if k := clusterOf(c); k != nil {
		l.Engine, l.Name = k, k.Here
	}
	if err := l.UseNetwork(*n); err != nil {
		return usageError{err}
	}
	return nil
}

// environment is launcher.Environment, but also checks the instruction set.
func environment(names []string) ([]string, error) {
	env, err := launcher.Environment(names)
	for _, x := range env {
		if path, ok := strings.CutPrefix(x, simd.Variable+"="); ok && !simd.IsPath(path) {
			return nil, wrongFlag("x", " %s: unknown instruction set; 'halorun help bench kernels' lists them", kernels.Brief(x))
		}
	}
	return env, blame("x", err)
}

// wantsRanks reports whether a flag asks for rank processes.
func wantsRanks(c *cli.Context) bool {
	return clusterOf(c) != nil || slices.ContainsFunc(namesWith(option.ForRanks), cmdline.Typed(c))
}
