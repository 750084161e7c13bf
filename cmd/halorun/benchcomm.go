package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/netip"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	measure "halorun/bench"
	"halorun/cmd/halorun/cmdline"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/readable"
	"halorun/internal/traffic"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/observe/progress"
	"halorun/launcher/signals"
)

func benchCommCommand() *cli.Command {
	np := reworded("np", "measure with `N` ranks")
	np.Default = "2, or one per slot of the hosts"
	return &cli.Command{
		Name:  "comm",
		Usage: "measure latency and bandwidth between ranks, beside Open MPI",
		Description: "Times ping-pong, barrier, broadcast, scatter, gather, allreduce and halo exchange, from 8 B to 16 MiB, and checks their results. " +
			"If Open MPI is installed, it runs the same tests over TCP on the same hosts.",
		Flags: cmdline.Declare([]option.Flag{np}, flagsNamed(hostFlags+clusterFlags+"key-file "+connectFlags), []option.Flag{
			{
				Name: "duration", Value: 50 * time.Millisecond, Usage: "repeat each test for `D` at each size",
				Limits: atLeast(time.Microsecond),
			},
			jsonFlag(),
		}),
		Action: onCluster(withoutArguments("bench comm", benchComm)),
	}
}

// commRow is the result of one test at one size.
type commRow struct {
	traffic.Case
	Ranks        int      `json:"ranks"`
	Transport    string   `json:"transport"`
	MedianUS     float64  `json:"median_us"`
	MBPerS       float64  `json:"mb_per_s"`
	Peer         string   `json:"peer"`
	PeerMedianUS *float64 `json:"peer_median_us"`
}

func benchComm(c *cli.Context) error {
	o, err := parseHosts(c)
	if err != nil {
		return err
	}
	log := newCommandLog(false, false)
	o.printNotice(log)
	if o.np == 0 && len(o.hosts) == 0 {
		o.np = 2
	}
	config := launcher.Config{Threads: 1, Job: job.NewID()}
	config.Notices = func(text notice.Text) { log.Warn(text.In(asFlag)) }
	if config.Hosts, config.Placement, err = o.place(); err != nil {
		return err
	}
	hosts := slices.DeleteFunc(placed(config.Hosts, config.Placement), func(h placedHost) bool { return len(h.Ranks) == 0 })
	fullest := slices.MaxFunc(hosts, func(a, b placedHost) int { return len(a.Ranks) - len(b.Ranks) })
	plan := traffic.Plan{Cases: traffic.Cases(len(config.Placement), len(fullest.Ranks)), Duration: c.Duration("duration")}
	spec := member.Spec{Traffic: &plan}
	if err := parseConnect(c, &config.Setup, &spec.Network); err != nil {
		return err
	}
	if err := spec.Configure(&config); err != nil {
		return err
	}
	config.RankArgs = []string{member.TrafficName}
	// One thread, as in Open MPI. With more, Go wakes a second thread for each message.
	config.Env = []string{"GOMAXPROCS=" + cmp.Or(os.Getenv("GOMAXPROCS"), "1")}

	ctx, _, stop := signals.Watch(c.Context, 0, log, progress.NewConsole(os.Stderr))
	defer stop()
	began := time.Now()
	result, err := launcher.Run(ctx, config)
	if err != nil {
		return err
	}
	reports := make([]traffic.Measured, len(result.Ranks))
	for i, r := range result.Ranks {
		if err := json.Unmarshal(r.Result, &reports[i]); err != nil {
			return fmt.Errorf("result of rank %d: %w", i, err)
		}
	}
	rows := commRows(plan, reports)

	mpi := openMPIFor(config, hosts, result, reports)
	mpi.MapBy = c.String("map-by")
	if o.cluster != nil && o.cluster.Task != nil {
		err = errors.New("mpirun cannot reach the tasks of --cluster")
	} else {
		err = addOpenMPI(ctx, rows, mpi, plan, max(peerStartTime, config.LaunchTimeout)+3*time.Since(began))
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, measure.ErrNoOpenMPI):
		log.Warn(err.Error())
	case err != nil:
		log.Warn("no comparison with Open MPI: " + oneLine(err.Error()))
	}
	if c.Bool("json") {
		return printJSON(c.App.Writer, rows)
	}
	return printComm(c.App.Writer, rows, result)
}

func commRows(plan traffic.Plan, reports []traffic.Measured) (rows []commRow) {
	for i, c := range plan.Cases {
		median := max(0.001, math.Round(1e3*reports[0].Microseconds[i])/1e3)
		rows = append(rows, commRow{
			Case: c, Ranks: len(reports), Transport: reports[0].Transport,
			MedianUS: median, MBPerS: math.Round(1e3*float64(c.Bytes)/median) / 1e3,
		})
	}
	return rows
}

// openMPIFor places the ranks of Open MPI where the launcher has placed its own.
func openMPIFor(c launcher.Config, hosts []placedHost, result *launcher.Result, reports []traffic.Measured) measure.OpenMPI {
	m := measure.OpenMPI{Ranks: len(reports), SSH: slices.Concat(c.SSH, c.SSHArgs)}
	if _, err := netip.ParseAddr(c.Interface); err != nil { // Open MPI takes only names and networks
		m.Interface = c.Interface
	}
	sharing := make(map[string]int)
	for _, r := range reports {
		sharing[r.Boot]++
		m.Crowded = m.Crowded || sharing[r.Boot] > r.Cores
	}
	if slices.ContainsFunc(result.Hosts, func(h launcher.HostResult) bool { return !h.Local }) {
		for _, h := range hosts {
			h.Slots, h.MaxSlots = len(h.Ranks), 0
			m.Hostfile = append(m.Hostfile, h.Line())
		}
	}
	return m
}

// peerStartTime is how long Open MPI may take to compile its program and to start its ranks, unless
// --launch-timeout is longer.
const peerStartTime = 15 * time.Second

// addOpenMPI fills in the peer's fields.
func addOpenMPI(ctx context.Context, rows []commRow, mpi measure.OpenMPI, plan traffic.Plan, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %v", limit.Round(time.Second)))
	defer cancel()
	name, medians, err := mpi.Traffic(ctx, plan)
	for i, median := range medians {
		rows[i].Peer, rows[i].PeerMedianUS = name, new(max(0.001, math.Round(1e3*median)/1e3))
	}
	return err
}

// sizeZeros removes the decimals of whole sizes.
var sizeZeros = strings.NewReplacer(".00 ", " ", ".0 ", " ")

// printComm prints the table, and what it says about the network.
func printComm(to io.Writer, rows []commRow, result *launcher.Result) error {
	first, hosts := rows[0], make(map[string]bool)
	for _, r := range result.Ranks {
		hosts[r.Host] = true
	}
	fmt.Fprintf(to, "%s on %s, %s, medians\n", readable.Count(first.Ranks, "rank"), readable.Count(len(hosts), "host"), first.Transport)
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(w, "test\tsize\tµs\tMB/s\t")
	if first.Peer != "" {
		fmt.Fprintf(w, "%s, µs\ttime ÷ Open MPI\t", first.Peer)
	}
	bandwidth := 0.0
	for _, r := range rows {
		size, rate := sizeZeros.Replace(readable.Bytes(float64(r.Bytes))), readable.Number(r.MBPerS)
		if r.Bytes == 0 {
			size = "-"
		}
		if r.Bytes == 0 || r.Ranks == 1 {
			rate = "-"
		}
		fmt.Fprintf(w, "\n%s\t%s\t%s\t%s\t", r.Test, size, readable.Number(r.MedianUS), rate)
		if r.Peer != "" {
			fmt.Fprintf(w, "%s\t%.2f\t", readable.Number(*r.PeerMedianUS), r.MedianUS / *r.PeerMedianUS)
		}
		// The longest message comes last. A link with a rate limit may pass shorter ones at full speed.
		if r.Test == traffic.PingPong {
			bandwidth = r.MBPerS
		}
	}
	fmt.Fprint(w, "\n\n")
	if first.Ranks == 1 {
		fmt.Fprintln(w, "A single rank sends no messages; measure the network with -n 2 or more.")
		return w.Flush()
	}
	from, until := result.Ranks[0].Host, result.Ranks[first.Ranks-1].Host
	way := "Between " + from + " and " + until
	if from == until {
		way = "Within " + from
	}
	fmt.Fprintf(w, "%s: latency %s µs, bandwidth %s MB/s (%s Gbit/s).\n", way, readable.Number(first.MedianUS), readable.Number(bandwidth), readable.Number(bandwidth/125))
	if from == until {
		fmt.Fprintln(w, "To measure the network, put the first and the last rank on different hosts, as with --host A,B.")
	} else if first.Peer != "" && first.Transport != "tcp" {
		fmt.Fprintln(w, "Open MPI does not encrypt; --no-encrypt compares like with like.")
	}
	return w.Flush()
}
