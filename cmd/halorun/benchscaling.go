package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	measure "halorun/bench"
	"halorun/bench/prices"
	"halorun/bench/scaling"
	"halorun/cmd/halorun/cmdline"
	"halorun/internal/files"
	"halorun/internal/option"
	"halorun/internal/version"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/observe/progress"
	"halorun/launcher/signals"
	"halorun/ranks/sink"
)

const maxRepeat = 10000

func benchScalingCommand() *cli.Command {
	return &cli.Command{
		Name:      "scaling",
		Usage:     "measure how much faster a job gets with more ranks",
		ArgsUsage: "[INPUT [OP...]]",
		Description: "--job names any job of convert, run or measure, as their --print-job writes it. Its own outputs stay untouched. " +
			"Or give an INPUT of 'halorun convert', or synthetic:WIDTHxHEIGHT for a generated image, which is always the same. Each job runs like 'halorun convert' and is timed " +
			"from start to end. Jobs with different numbers of ranks take turns, after a warm-up run of each. All outputs are compared.\n\n" +
			"The results are written to the folder --out: report.html, scaling.json, scaling.csv, and plots of speed-up, efficiency and time as SVG and PNG. " +
			"Flags that 'halorun convert' also has apply to the jobs.",
		Flags: cmdline.Declare(flagsNamed("job"), []option.Flag{
			{
				Name: "ranks", Usage: "`LIST` of numbers of ranks, such as 1,2,4,8",
				Default: "1, 2, 4 and so on, up to the cores or slots",
			},
			{Name: "weak", Value: false, Usage: "weak scaling: N ranks get an image N times as high"},
			{Name: "tiled", Value: false, Usage: "generate a tiled, compressed image for synthetic:WIDTHxHEIGHT: a TIFF of JPEG tiles, like a slide"},
			{Name: "repeat", Value: 5, Usage: "take the median of `N` runs", Limits: option.Within("the number of runs", 1, maxRepeat)},
			{Name: "model", Value: false, Usage: "add a forecast for up to 1024 ranks"},
			{Name: "prices", Usage: "forecast minutes and money on 1, 4, 16 and 64 machines; each line of `FILE` has a size, its price an hour, and optionally cores and Gbit/s; implies --model"},
			{Name: "out", Value: "scaling", Usage: "write the results, and temporary images, to the folder `DIR`"},
			{Name: "timeout", Value: time.Duration(0), Usage: "stop after `D`, such as 10m", Default: "none", Limits: atLeast(1)},
			{Name: "json", Value: false, Usage: "print scaling.json instead of tables"},
			{Name: "quiet", Aliases: "q", Value: false, Usage: "print only results and errors"},
		}, scalingFlags()),
		Action: benchScaling,
	}
}

// scalingFlags returns the flags that bench scaling passes on to its jobs.
func scalingFlags() []option.Flag {
	return slices.Concat(flagsNamed(hostFlags+clusterFlags), podFlags(), flagsWith(option.Scaling))
}

// measureScaling measures the job of jobLine, with the flags of bench scaling in c.
func measureScaling(c, jobLine *cli.Context, o *runOptions) (err error) {
	log := newCommandLog(c.Bool("quiet"), false)
	ctx, watcher, stop := signals.Watch(c.Context, c.Duration("timeout"), log, progress.NewConsole(os.Stderr))
	defer stop()
	p, err := parseScaling(ctx, c, jobLine, o)
	if err != nil {
		return err
	}
	p.Say = func(text string) { log.Info(oneLine(text)) }
	p.Jobs.Options.Suspend = watcher.Suspend
	var study *scaling.Study
	watcher.RunSuspendable(ctx, func() { study, err = p.Measure(ctx) })
	if cause := context.Cause(ctx); cause != nil && err != nil {
		return cause
	}
	if errors.Is(err, scaling.ErrBusy) {
		return usageError{err}
	}
	if err != nil {
		return err
	}
	// Write the files first, because the reader of the tables may close stdout early. Print the
	// tables even if the disk is full.
	names, saveErr := study.Save(p.Out)
	if c.Bool("json") {
		err = study.WriteJSON(c.App.Writer)
	} else {
		err = study.Print(c.App.Writer)
	}
	if err := cmp.Or(saveErr, err); err != nil {
		return err
	}
	log.Info(fmt.Sprintf("%s contains %s", p.Out, strings.Join(names, ", ")))
	return study.Err()
}

// parseScaling parses the command line. On a mistake, nothing was run or written, but --out may
// have been created.
func parseScaling(ctx context.Context, c, jobLine *cli.Context, o *runOptions) (p *scaling.Plan, err error) {
	p = &scaling.Plan{
		Version: version.Build(), Command: slices.Concat([]string{"halorun"}, os.Args[1:]), Cores: usableCores(), Input: o.Input, Weak: c.Bool("weak"),
		Tiled: c.Bool("tiled"), Repeat: c.Int("repeat"), Model: c.Bool("model"), Out: c.String("out"),
	}
	if p.Out == "" {
		return nil, wrongFlag("out", " must not be empty")
	}
	if c.IsSet("prices") {
		p.Model = true
		if p.Prices, err = prices.Read(c.String("prices")); err != nil {
			return nil, wrongFlag("prices", " %q: %v", c.String("prices"), err)
		}
	}
	if err := scalingInput(p); err != nil {
		return nil, err
	}
	if err := o.parseToMeasure(jobLine, p); err != nil {
		return nil, err
	}
	o.printNotice(newCommandLog(c.Bool("quiet"), false))
	p.Jobs = scaling.Runner{Options: o.Request, Flags: jobArguments(jobLine), Run: job.Run, Launch: func(ranks int) launcher.Setup {
		here := o.hostOptions
		here.np = ranks
		l := o.Launch
		l.Spares = nil
		l.Fleet = launcher.NewFleet()          // a shared one would add the hosts of earlier runs
		l.Hosts, l.Placement, _ = here.place() // parseJob has reported any error
		for _, spare := range o.Launch.Spares {
			l.Spares, l.Hosts = append(l.Spares, len(l.Hosts)), append(l.Hosts, o.Launch.Hosts[spare])
		}
		return l
	}}
	return p, placeScaling(ctx, c, jobLine, o.hostOptions, p)
}

// usableCores returns the number of CPUs that jobs can use. In a container, it may be smaller than
// the machine's.
func usableCores() int { return min(cores(), runtime.GOMAXPROCS(0)) }

// scalingInput returns an error unless INPUT can be read repeatedly.
func scalingInput(p *scaling.Plan) error {
	size, ok, err := measure.ParseSynthetic(p.Input)
	if err != nil {
		return usageError{err}
	}
	if ok {
		p.Synthetic = &size
		return nil
	}
	name := strings.TrimPrefix(p.Input, "@")
	st, err := os.Stat(name)
	switch {
	case p.Tiled:
		return wrongFlag("tiled", " works only with a generated image; use synthetic:WIDTHxHEIGHT as INPUT")
	case files.IsStream(name):
		return usage("INPUT %s is a stream, which can be read only once; use a file or synthetic:WIDTHxHEIGHT", p.Input)
	case err == nil && st.IsDir() && isInside(p.Out+"/file", name):
		return wrongFlag("out", " %s is inside INPUT, so its plots would become inputs; choose another folder", p.Out)
	}
	return nil
}

// jobArguments returns the flags that apply to the jobs, as text.
func jobArguments(c *cli.Context) []string {
	set := flagsOf(c)
	maps.DeleteFunc(set, func(name string, values []string) bool {
		return name == "format" || name == "overwrite" || name == "quiet" || isSecret(name, values)
	})
	return asArguments(set)
}

// placeScaling sets the hosts, and for each number of ranks where the ranks run and how many cores
// they have.
func placeScaling(ctx context.Context, c, jobLine *cli.Context, o hostOptions, p *scaling.Plan) error {
	o.np = 0
	numbers, err := rankNumbers(c, o, p.Cores, p.Threads)
	if err != nil {
		return err
	}
	var machines []int // machine of each host
	for _, n := range numbers {
		o.np = n
		hosts, placement, err := o.place()
		if err != nil {
			return wrongFlag("ranks", " %s: %s", c.String("ranks"), strings.TrimPrefix(err.Error(), fmt.Sprintf("--np %d: ", n)))
		}
		p.Places = append(p.Places, scaling.Place{Ranks: n})
		if len(p.Hosts) == 0 {
			for _, h := range hosts {
				p.Hosts = append(p.Hosts, scaling.Host{Host: h.String(), Slots: h.Slots, Cores: max(1, h.Slots)})
			}
			if machines, err = measureHosts(ctx, jobLine, o, p); err != nil {
				return err
			}
		}
		for rank, host := range placement {
			placement[rank] = machines[host]
		}
		p.Places[len(p.Places)-1].Count(placement, p.Hosts, p.Threads)
	}
	if len(o.hosts) == 0 {
		p.Hosts = nil
	}
	return nil
}

// measureHosts measures the cores of the hosts and the connections between them. It ignores hosts
// that do not answer, because the first job will report them. It merges hosts that are the same
// machine, and returns for each host its index in the merged list.
func measureHosts(ctx context.Context, c *cli.Context, o hostOptions, p *scaling.Plan) ([]int, error) {
	if len(o.hosts) == 0 {
		p.Hosts[0].Cores = p.Cores
		return []int{0}, nil
	}
	found, err := probeHosts(ctx, c, o)
	if err != nil {
		return nil, err
	}
	for _, h := range found.Hosts {
		i := slices.IndexFunc(p.Hosts, func(one scaling.Host) bool { return one.Host == h.Host })
		if i >= 0 && h.Cores > 0 {
			p.Hosts[i].Cores, p.Hosts[i].Arch, p.Hosts[i].MemoryBytes = h.Cores, h.Arch, h.MemoryBytes
		}
	}
	for _, pair := range found.Pairs {
		if pair.Error == "" && pair.BytesPerSecond > 0 {
			p.Pairs = append(p.Pairs, scaling.Pair{From: pair.From, To: pair.To, RoundTrip: pair.RoundTripSeconds, BytesPerSecond: pair.BytesPerSecond})
		}
	}
	var machines []int
	var one []scaling.Host
	for i, h := range p.Hosts {
		if len(found.machines) == len(p.Hosts) {
			if first := slices.Index(found.machines, found.machines[i]); first < i {
				machines = append(machines, machines[first])
				one[machines[first]].Slots += h.Slots
				continue
			}
		}
		machines, one = append(machines, len(one)), append(one, h)
	}
	p.Hosts = one
	if len(one) == 1 {
		p.Pairs = nil // a single machine has no links between hosts
	}
	return machines, nil
}

// rankNumbers returns the numbers of ranks to measure, in ascending order.
func rankNumbers(c *cli.Context, o hostOptions, cores, threads int) (numbers []int, err error) {
	if !c.IsSet("ranks") {
		most := max(1, cores/threads)
		if len(o.hosts) > 0 {
			_, placement, err := o.place()
			if err != nil {
				return nil, err
			}
			most = len(placement)
		}
		for n := 1; n < most; n *= 2 {
			numbers = append(numbers, n)
		}
		return append(numbers, most), nil
	}
	for _, text := range strings.Split(c.String("ranks"), ",") {
		n, err := strconv.Atoi(strings.TrimSpace(text))
		switch {
		case err != nil:
			return nil, wrongFlag("ranks", " %q: use numbers separated by commas, such as 1,2,4,8", c.String("ranks"))
		case n < 1 || n > maxRanks:
			return nil, wrongFlag("ranks", " %s: the number of ranks must be from 1 to %d, not %d", c.String("ranks"), maxRanks, n)
		case slices.Contains(numbers, n):
			return nil, wrongFlag("ranks", " %s: %d is given twice", c.String("ranks"), n)
		}
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	return numbers, nil
}

// createFolder creates the folder for the results unless it exists.
func createFolder(dir string) error {
	err := os.Mkdir(dir, 0o777)
	if errors.Is(err, fs.ErrExist) {
		if st, serr := os.Stat(dir); serr == nil && st.IsDir() {
			return nil
		}
		return wrongFlag("out", " %s is not a folder", dir)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return wrongFlag("out", " %s: its parent folder is missing", dir)
	}
	if err != nil {
		return &sink.Error{Name: dir, Err: err}
	}
	return nil
}
