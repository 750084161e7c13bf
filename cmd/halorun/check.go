package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/readable"
	"halorun/internal/version"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/engine"
	"halorun/launcher/join"
	"halorun/launcher/observe/messages"
	"halorun/launcher/observe/progress"
	"halorun/launcher/sent"
	"halorun/launcher/signals"
	"halorun/launcher/tunnel"
)

const (
	// maxSkew is how far a host's clock may be off. Beyond it, logs and file times become
	// confusing.
	maxSkew = time.Second
	// minDisk and minMemory are the free bytes that a host should have.
	minDisk   = 100 << 20
	minMemory = 128 << 20
)

// problemsError is the number of problems that the check found and printed.
type problemsError int

func (e problemsError) ExitStatus() int { return exitStart }

func (e problemsError) Error() string {
	if e == 1 {
		return "1 problem found"
	}
	return fmt.Sprintf("%d problems found", int(e))
}

func checkCommand() *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "test ssh, disk, memory, clocks and connections of hosts",
		Flags: cmdline.Declare(flagsNamed("hostfile host "+clusterFlags), podFlags(), flagsNamed(connectFlags), []option.Flag{
			{Name: "wdir", Usage: "check the folder `DIR` in which ranks would run"},
		}, flagsNamed("python python-env send"), []option.Flag{jsonFlag()}),
		Action: onCluster(withoutArguments("hosts check", checkHosts)),
	}
}

// check is the result of checking hosts.
type check struct {
	OK       bool        `json:"ok"`
	Hosts    []hostCheck `json:"hosts"`
	Pairs    []pairCheck `json:"pairs"`
	Problems []string    `json:"problems"`
	Remedy   []string    `json:"advice"` // what may solve several problems at once

	machines []string // the machine of each host, by the host's index; host names that mean the same machine have the same entry
}

type hostCheck struct {
	Host             string  `json:"host"`
	Local            bool    `json:"local"`
	SSHSeconds       float64 `json:"ssh_seconds"`
	Program          string  `json:"program"` // present, sent, or installed by the user
	Version          string  `json:"version"`
	Arch             string  `json:"arch"`
	ClockSkewSeconds float64 `json:"clock_skew_seconds"`
	member.Facts
	Problems []string `json:"problems"`
}

type pairCheck struct {
	From             string  `json:"from"`
	To               string  `json:"to"`
	Address          string  `json:"address"`
	RoundTripSeconds float64 `json:"round_trip_seconds"`
	BytesPerSecond   float64 `json:"bytes_per_second"`
	Error            string  `json:"error"`
}

func checkHosts(c *cli.Context) error {
	o, err := parseHosts(c)
	if err != nil {
		return err
	}
	o.printNotice(newCommandLog(c.Bool("quiet"), false))
	if len(o.hosts) == 0 && c.String("cluster") == engine.Auto { // a job would run here
		o.hosts = []hostfiles.Host{{Name: join.OwnName(), Slots: cores()}}
	} else if len(o.hosts) == 0 {
		return usage("hosts check: name the hosts with --hostfile FILE, --host LIST or --cluster auto")
	}
	console := progress.NewConsole(os.Stderr)
	ctx, _, stop := signals.Watch(c.Context, 0, slog.New(messages.Text(console, slog.LevelInfo)), console)
	defer stop()
	found, err := probeHosts(ctx, c, o)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		err = printJSON(c.App.Writer, found)
	} else {
		err = found.print(c.App.Writer, wantsColours(os.Stdout))
	}
	if err != nil {
		return err
	}
	if n := len(found.Problems); n > 0 {
		return problemsError(n)
	}
	return nil
}

// probeHosts starts a process on each host, which checks the host and its connections.
func probeHosts(ctx context.Context, c *cli.Context, o hostOptions) (*check, error) {
	config := launcher.Config{
		Hosts: o.hosts, Dir: c.String("wdir"), Executable: member.Program(),
		AgentArgs: []string{member.AgentName}, RankArgs: []string{member.ProbeName}, Version: version.Build(), Threads: 1, Job: job.NewID(),
	}
	config.SkipUnreachable = true
	var spec member.Spec
	if err := parseConnect(c, &config.Setup, &spec.Network); err != nil {
		return nil, err
	}
	for i := range o.hosts {
		config.Placement = append(config.Placement, i)
	}
	var err error
	if config.Send, spec.Code, err = codeToCheck(ctx, c, config.Setup); err != nil {
		return nil, asUsageError(err)
	}
	if config.Send != nil {
		log := newCommandLog(false, false)
		config.Notices = func(text notice.Text) { log.Info(text.In(asFlag)) }
	}
	if config.Spec, err = json.Marshal(spec); err != nil {
		return nil, err
	}
	result, err := launcher.Run(ctx, config)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	found := newCheck(result, config.RemotePath, err)
	found.addRemedy(spec.Network)
	if text := o.idleCores(result.Hosts, 1); text != "" {
		found.Remedy = append(found.Remedy, oneLine(text))
	}
	return found, nil
}

// codeToCheck returns what a job with the same flags would send, and how it would start Python.
// Both are nil unless the command line has such flags.
func codeToCheck(ctx context.Context, c *cli.Context, hosts launcher.Setup) (*sent.Set, *member.Code, error) {
	asked := forThisJob(c, "python") || forThisJob(c, "send") || c.IsSet("python-env")
	if !asked || c.Command.Name != "check" { // bench scaling probes the hosts, too
		return nil, nil, nil
	}
	o := job.Request{Python: pythonOf(c), PythonEnv: c.String("python-env"), Send: c.StringSlice("send")}
	o.BasePython, o.Launch, o.Log = basePython(c), hosts, newCommandLog(false, false)
	code := &member.Code{Python: o.Python}
	code.Dir, _ = platform.Abs(".") // without one, Python starts where its rank does

	set, _, err := o.OpenPythonEnv(ctx) // a later job releases the head's own environment
	if err == nil && len(o.Send) > 0 {
		set, err = o.ScanSend(ctx, set, nil, code)
	}
	return set, code, err
}

// newCheck combines the reports of the launcher and of the processes on the hosts.
func newCheck(result *launcher.Result, remotePath string, failure error) *check {
	found := &check{Hosts: []hostCheck{}, Pairs: []pairCheck{}, Problems: []string{}, Remedy: []string{}}
	reports := make(map[string]member.Probed)
	for _, r := range result.Ranks {
		reports[r.Host] = decodeProbed(r.Result)
		found.machines = append(found.machines, r.Host)
	}
	if result.Head != nil {
		reports[result.Head.Host] = decodeProbed(result.Head.Result)
	}
	for _, h := range result.Hosts {
		one := hostCheck{
			Host: h.Host.String(), Local: h.Local, SSHSeconds: h.Connected.Seconds(), Program: "present", Version: h.Version, Arch: h.Arch,
			ClockSkewSeconds: h.ClockSkew.Seconds(), Facts: reports[h.Host.Name].Facts, Problems: []string{},
		}
		switch {
		case h.Err != nil:
			one.Program = ""
			one.Problems = append(one.Problems, oneLine(notice.TextOf(h.Err).In(asFlag)))
		case h.Sent > 0 || h.Fetched:
			one.Program = "sent"
		case remotePath != "" && !h.Local:
			one.Program = "installed"
		}
		if h.Local {
			one.SSHSeconds = 0
		}
		if h.Err == nil {
			one.findProblems(reports[h.Host.Name])
		}
		found.Hosts = append(found.Hosts, one)
		found.Problems = append(found.Problems, one.Problems...)
		for _, w := range reports[h.Host.Name].Ways {
			found.Pairs = append(found.Pairs, pairCheck{
				From: w.FromHost, To: w.ToHost, Address: w.Address,
				RoundTripSeconds: w.RoundTrip.Seconds(), BytesPerSecond: w.BytesPerSecond, Error: w.Err,
			})
			if w.Err != "" {
				found.Problems = append(found.Problems, oneLine(w.Err))
			}
		}
	}
	if failure != nil && (len(result.Ranks) > 0 || len(found.Problems) == 0) { // otherwise it follows from those
		found.Problems = append(found.Problems, oneLine(failure.Error()))
	}
	found.OK = len(found.Problems) == 0
	return found
}

func decodeProbed(b []byte) member.Probed {
	var p member.Probed
	_ = json.Unmarshal(b, &p) // a host that did not report has the zero value
	return p
}

// findProblems adds the problems of a host that was reached.
func (h *hostCheck) findProblems(p member.Probed) {
	problem := func(format string, args ...any) {
		h.Problems = append(h.Problems, fmt.Sprintf("host %s: ", h.Host)+fmt.Sprintf(format, args...))
	}
	if skew := time.Duration(h.ClockSkewSeconds * float64(time.Second)); skew.Abs() > maxSkew {
		problem("the clock is %v off; run 'sudo timedatectl set-ntp true' there", skew.Round(100*time.Millisecond))
	}
	switch {
	case p.Facts.FolderError != "":
		problem("%s; create it, or choose another folder with --wdir", p.Facts.FolderError)
	case p.Facts.Folder != "" && p.Facts.DiskFreeBytes < minDisk:
		problem("%s has only %s left; 'df -h %[1]s' there shows more, or choose another folder with --wdir", p.Facts.Folder, readable.Bytes(float64(p.Facts.DiskFreeBytes)))
	}
	if p.PythonError != "" {
		h.Problems = append(h.Problems, oneLine(p.PythonError))
	}
	if p.Facts.Cores > 0 && p.Facts.MemoryAvailable < minMemory {
		problem("only %s of memory is free; 'ps aux --sort -rss | head' there shows what uses it", readable.Bytes(float64(p.Facts.MemoryAvailable)))
	}
}

// addRemedy adds the command that opens ports on Azure if hosts cannot connect to each other.
func (c *check) addRemedy(n client.Network) {
	closed := slices.ContainsFunc(c.Pairs, func(p pairCheck) bool { return p.Error != "" })
	if !closed {
		return
	}
	ports := cmp.Or(n.Ports, "1024-65535")
	c.Remedy = append(c.Remedy, "to let the hosts of an Azure virtual network connect: az network nsg rule create -g GROUP --nsg-name NSG "+
		"-n halorun --priority 200 --access Allow --protocol Tcp --source-address-prefixes VirtualNetwork "+
		"--destination-address-prefixes VirtualNetwork --destination-port-ranges "+ports)
}

// wantsColours reports whether f is a terminal on which colours are wanted.
func wantsColours(f *os.File) bool {
	return progress.IsTerminal(f) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

// print writes the result as tables.
func (c *check) print(to io.Writer, colours bool) error {
	paint := func(code int, s string) string {
		if !colours {
			return s
		}
		return fmt.Sprintf("\x1b[%dm%s\x1b[0m", code, s)
	}
	state := func(ok bool, bad string) string {
		if ok {
			return paint(32, "ok")
		}
		return paint(31, bad)
	}
	// Colours are only in the last column, because a tabwriter counts their codes as text.
	w := newColumns(to)
	fmt.Fprintln(w, "HOST\tSSH\tPROGRAM\tARCH\tCORES\tMEMORY FREE\tDISK FREE\tCLOCK\tSTATE")
	for _, h := range c.Hosts {
		ssh, clock := fmt.Sprintf("%.2f s", h.SSHSeconds), fmt.Sprintf("%+.3f s", h.ClockSkewSeconds)
		if h.Local {
			ssh, clock = "here", "-"
		}
		if h.Program == "" {
			fmt.Fprintf(w, "%s\t-\t-\t-\t-\t-\t-\t-\t%s\n", h.Host, state(false, "not reached"))
			continue
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\t%s\t%s\t%s\n", h.Host, ssh, h.Program, h.Arch, h.Cores,
			readable.Bytes(float64(h.MemoryAvailable)), readable.Bytes(float64(h.DiskFreeBytes)), clock, state(len(h.Problems) == 0, "problem"))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if err := c.printPythons(to); err != nil {
		return err
	}
	if err := c.printPairs(to, func(s string) string { return paint(31, s) }); err != nil {
		return err
	}
	for i, p := range c.Problems {
		if i == 0 {
			fmt.Fprintln(to)
		}
		fmt.Fprintln(to, paint(31, "!"), p)
	}
	for _, a := range c.Remedy {
		fmt.Fprintln(to, ">", a)
	}
	return nil
}

// printPythons lists the hosts whose Python was checked, and works.
func (c *check) printPythons(to io.Writer) error {
	w, header := newColumns(to), "\nHOST\tPYTHON\tNUMPY\n"
	for _, h := range c.Hosts {
		if h.Python != "" {
			fmt.Fprintf(w, "%s%s\t%s\t%s\n", header, h.Host, oneLine(h.Python), oneLine(h.NumPy))
			header = ""
		}
	}
	return w.Flush()
}

// printPairs summarizes the connections between hosts and lists those that lack open ports.
func (c *check) printPairs(to io.Writer, red func(string) string) error {
	if len(c.Pairs) == 0 {
		return nil
	}
	var trips, rates []float64
	w := newColumns(to)
	for _, p := range c.Pairs {
		if p.Error == "" && strings.HasPrefix(p.Address, tunnel.Scheme) {
			fmt.Fprintf(w, "%s → %s\tthrough ssh, %s/s; open ports would be faster\n", p.From, p.To, readable.Bytes(p.BytesPerSecond))
		}
		if p.Error == "" {
			trips, rates = append(trips, 1e3*p.RoundTripSeconds), append(rates, p.BytesPerSecond)
			continue
		}
		fmt.Fprintf(w, "%s → %s\t%s\n", p.From, p.To, red("cannot connect"))
	}
	if len(trips) > 0 {
		fmt.Fprintf(to, "\n%s between hosts: round trip %.2f to %.2f ms, bandwidth %s/s to %s/s\n", readable.Count(len(trips), "connection"),
			slices.Min(trips), slices.Max(trips), readable.Bytes(slices.Min(rates)), readable.Bytes(slices.Max(rates)))
	}
	return w.Flush()
}
