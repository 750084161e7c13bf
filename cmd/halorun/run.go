package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/hostfiles"
	"halorun/internal/files"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/spelling"
	"halorun/internal/table"
	"halorun/job"
	"halorun/kernels"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
	"halorun/launcher/signals"
	"halorun/ranks"
	"halorun/ranks/sink"
)

const maxRanks = roster.MaxRanks

func convertCommand() *cli.Command {
	return &cli.Command{
		Name: "convert", ArgsUsage: "INPUT OUTPUT [OP...]",
		Usage: "change images or their format, keeping what OUTPUT can hold",
		Description: "INPUT and OUTPUT are files, or - for stdin and stdout. OP is name, name:value or name:key=value,key=value; 'halorun ops' " +
			"lists all operations. They are applied from left to right. Without an OP, the image is only converted to OUTPUT's format. " +
			"The file OUTPUT appears only when it is complete. Flags may stand anywhere.\n\n" +
			"Both may be URLs: az://CONTAINER/PATH or s3://BUCKET/KEY, and INPUT also http:// or https://.\n\n" +
			"INPUT may also be a folder, a quoted pattern such as 'photos/*.jpg', @FILE for a list of names, or @- for a list on stdin. " +
			"OUTPUT is then a folder. Each image appears there when it is complete; OUTPUT/failed.tsv lists the images that failed.\n\n" +
			"Nothing is lost or spoiled unless you ask for it, or a notice says so.",
		Flags:  cmdline.Declare(runFlags()),
		Action: runJob,
	}
}

// runCommand is convert for those who are used to mpirun.
func runCommand() *cli.Command {
	c := convertCommand()
	c.Name, c.Usage, c.Description = "run", "another name of convert", "'halorun help convert' explains the arguments."
	return c
}

// runJob does halorun convert, measure and index.
func runJob(c *cli.Context) error {
	o := new(runOptions)
	readJob := sync.OnceValue(func() error { return o.readJob(c) })
	// A job file may set --cluster. Its stdin may reach only task 0.
	if c.String("job") != "-" || !c.IsSet("cluster") {
		_ = readJob() // parse gets the error
	}
	return onCluster(func(c *cli.Context) error {
		o.parse(c, cmp.Or(wrongValueOf(c), readJob()))
		if c.Bool("print-job") {
			return o.printJob(c)
		}
		return o.run(c.Context)
	})(c)
}

// runOptions holds the parsed command line of halorun convert, measure or index.
type runOptions struct {
	job.Request
	chain   kernels.Chain // of Ops, once checkOps has accepted them
	args    int           // how many files the arguments name
	labels  string        // LABELS of halorun measure
	index   bool          // the command is halorun index
	command string        // its name, for messages
	// onlyTable says for messages what makes OUTPUT a table, or is "".
	onlyTable string
	hostOptions
	fleetStarters []fleetStarter
	grows         bool   // a provider creates machines
	report        string // file name
	timeout       time.Duration
	dryRun, json  bool
	granted       bool         // Memory comes from an engine
	answer        io.Writer    // where the result of --dry-run goes
	userLog       *slog.Logger // prints messages without recording them on the board
	reporter      *reporter
	metrics       string // address, or "" for none
	metricsFile   string
	onEnd         onEnd
	history       historyOptions
	mistake       error // the first mistake in the command line
}

// parse parses the flags, after readJob has returned mistake.
func (o *runOptions) parse(c *cli.Context, mistake error) {
	*o = runOptions{
		Request: job.Request{
			Input: o.Input, Output: o.Output, Table: c.String("table"), Stdin: os.Stdin, Stdout: os.Stdout, Recipe: o.Recipe, TagOutput: c.Bool("tag-output"), OutputDir: c.String("output-dir"),
		},
		index: c.Command.Name == "index", command: c.Command.Name, labels: o.labels,
		args: o.args, report: c.String("report"), timeout: c.Duration("timeout"), dryRun: c.Bool("dry-run"), json: c.Bool("json"), answer: c.App.Writer,
	}
	o.Origin = originOf(c)
	if o.command == "measure" {
		o.onlyTable = "halorun measure"
	}
	mistake = cmp.Or(mistake, o.admit(storesOf(c)))

	// The report and the log come first, because both describe all other mistakes.
	o.mistake = o.parseReports(c, mistake)
	if o.mistake == nil {
		o.mistake = o.check(c)
	}
	o.Store.Remote.LimitUnsent(ranks.UnsentBytes(o.Memory))
	o.mistake = explain(c, o.mistake)
}

// parseReports parses the flags that say where the job reports. It returns a wrong path of the report or the log, or
// else the first mistake.
func (o *runOptions) parseReports(c *cli.Context, mistake error) error {
	var wrongPath error
	printed := c.Bool("print-job")
	if !printed {
		wrongPath = o.checkLogPaths(c)
		err := o.checkMetricsPath(c)
		mistake = cmp.Or(mistake, err)
		if err == nil && !o.dryRun {
			o.metricsFile = c.String("metrics-file")
		}
	}
	if !o.dryRun {
		o.onEnd = parseOnEnd(c)
	}

	reporter, log, err := newReporter(c, printed || wrongPath != nil)
	o.reporter, o.Log = reporter, log
	o.Store.Remote.Client().Notify = func(text string) { log.Warn(text) }
	return cmp.Or(wrongPath, mistake, err)
}

// check parses the remaining flags, and returns an error if the options are wrong.
func (o *runOptions) check(c *cli.Context) error {
	printed := c.Bool("print-job") // the job file may be incomplete and may run on another machine
	if err := o.checkArgs(c, printed); err != nil {
		return err
	}

	for _, parse := range []func(*cli.Context) error{o.parseJob, o.parseFleet, o.parseMetrics, o.history.parse} {
		if err := parse(c); err != nil {
			return err
		}
	}

	// INPUT decides whether the job has one image or many.
	if !printed {
		if err := o.checkInput(); err != nil {
			return err
		}
	}
	o.Overwrite, o.KeepTimes = c.Bool("overwrite"), c.Bool("keep-times")
	if err := cmp.Or(o.parseFolder(c), o.checkKeepTimes()); err != nil {
		return err
	}

	switch {
	case printed:
		return o.checkPrinted()
	case o.index:
		return nil // the job checks INDEX when it has the lock
	}
	return o.checkResults(c)
}

// checkArgs returns an error if INPUT, OUTPUT, an operation or the value of a flag is wrong by itself.
func (o *runOptions) checkArgs(c *cli.Context, printed bool) error {
	if o.index {
		if err := o.checkIndexArgs(c); err != nil {
			return err
		}
	}
	switch {
	case printed:
	case o.args < 2:
		return usage("%s is missing: halorun %s [flags] INPUT OUTPUT [OP...]", []string{"INPUT", "OUTPUT"}[o.args], o.command)
	case o.Input == "" || o.Output == "":
		return usage("INPUT and OUTPUT must not be empty")
	}
	for _, name := range []string{o.Input, o.Output} {
		if !utf8.ValidString(name) {
			return usage("file names must be valid UTF-8: rename %q", name)
		}
	}
	if err := cmdline.CheckLimits(c); err != nil {
		return usageError{err}
	}

	// A value of --strip after a space would count as INPUT or as an operation.
	err := o.checkOps()
	for _, value := range []string{raster.StripPlace, raster.StripText} {
		if err != nil && c.IsSet("strip") && (o.Input == value || slices.Contains(o.Ops, value)) {
			return wrongFlag("strip", " takes its value after an equals sign: --strip=%s", value)
		}
	}
	return err
}

// checkResults returns an error if OUTPUT or the table is wrong.
func (o *runOptions) checkResults(c *cli.Context) error {
	if o.Measures() {
		if err := o.parseLabels(c); err != nil {
			return err
		}
	}
	o.Detections = table.Detections(c.String("qupath"))
	if format, _ := table.FormatOf(cmp.Or(c.String("table"), o.Output)); format == table.FormatGeoJSON && !o.Measures() {
		o.Detections = cmp.Or(o.Detections, table.UnlessMap)
	}
	if o.OnlyTable() {
		return o.checkTableOutput()
	}
	if err := o.checkOutput(c.Context); err != nil {
		return cmp.Or(rulesOf(o.Input).checkMatches(o), err)
	}
	return o.checkTable(c)
}

// checkKeepTimes returns an error if --keep-times cannot work.
func (o *runOptions) checkKeepTimes() error {
	if !o.KeepTimes {
		return nil
	}
	if o.Store.IsRemote(o.Output) || o.OnlyTable() {
		return wrongFlag("keep-times", " cannot set the dates of objects in a store, or of tables; leave it out")
	}
	for _, name := range []string{o.Input, o.Output} {
		if files.IsStream(name) {
			return wrongFlag("keep-times", ": %s is a stream, which has no date; name a file, or leave the flag out", name)
		}
	}
	return nil
}

// checkOutput returns an error if OUTPUT is wrong.
func (o *runOptions) checkOutput(ctx context.Context) error {
	if o.Cuts() || o.CutsPolygons() {
		if err := o.checkPatches(); err != nil {
			return err
		}
	}
	if len(o.Ops) == 0 && !o.Overwrite && !(o.Checkpoint.Resume && o.FolderFormat() != "") {
		if err := o.unlessFinished(o.checkExisting(ctx)); err != nil {
			return err
		}
	}
	if o.repeatNeedsOverwrite() {
		o.ToRepeat = " (to run again, add --overwrite)"
	}
	check := o.checkPaths
	if o.Many != nil {
		o.Parent = nil // OUTPUT is no image
		check = o.checkFolders
	} else if o.OutputKind().IsLoose() {
		check = func() error { return rulesOf(o.Output).checkOutputFolder(o) }
	}
	if err := check(); err != nil {
		return err
	}
	return asUsageError(o.CheckOutput())
}

// checkPatches returns an error if INPUT, OUTPUT or a flag does not suit --patches.
func (o *runOptions) checkPatches() error {
	switch {
	case o.namesImage() && !strings.HasSuffix(o.Output, "/"):
		return wrongFlag("patches", " writes many files, but OUTPUT %s is one; name a folder, such as patches/, and choose the format with --format", o.Output)
	case o.CutsPolygons() && o.Many == nil:
		return wrongFlag("patches", " with polygons needs an image in one file; convert INPUT %s to a file first", o.Input)
	case o.Many == nil && job.LacksName(&o.Request):
		return wrongFlag("patches", ": INPUT %s has no name for the patches; convert it to a file first", o.Input)
	case o.KeepTimes:
		return wrongFlag("keep-times", " does not work with option patches; leave it out")
	}
	return nil
}

// checkOps returns an error if an operation is wrong.
func (o *runOptions) checkOps() error {
	if len(o.Ops) == 0 {
		return nil
	}
	chain, err := kernels.Parse(o.Ops)
	if err == nil {
		o.chain, o.Meant = chain, chain.Meant()
		if chain.ReturnsRows() {
			o.onlyTable = "returns=rows"
		}
		return nil
	}
	if _, err := kernels.ParseWithoutFiles([]string{o.Output}); err == nil && looksLikeFile(o.Ops[len(o.Ops)-1]) {
		return usage("OUTPUT comes before the operations, such as %s: INPUT OUTPUT [OP...]", o.Output)
	}
	for i, op := range o.Ops {
		if isOperation(op) {
			continue
		}
		kind := kindOfPath(op)
		if kind != "" && o.Read.Along != "" {
			return usage("%s is a %s, not an operation; option stack takes one INPUT: a folder, a quoted pattern such as 'B0[48].tif', or @FILE with a name on each line", op, kind)
		}
		if kind != "" {
			return usage("%s is a %s, not an operation; if the shell has expanded a pattern such as %[3]s, quote the pattern: '%[3]s'; "+
				"to compute with a second image, add --with NAME=FILE and use NAME in calc; --stack c joins images as bands", op, kind, o.likelyPattern())
		}
		if spelling.Ours("command", op, "") == "convert" {
			return usage("unknown operation %q; leave it out, since the name of OUTPUT or --format chooses the format", op)
		}
		if advice := adviceForOp(o.Ops, i); advice != "" {
			return usage("invalid operation %q; %s", kernels.Brief(op), advice)
		}
		calls, _ := kernels.Suggest(op, "")
		hint := searchHint(op)
		if calls == nil && hint != "" {
			return usage("unknown operation %q; %s'halorun ops' lists them", kernels.Brief(op), hint)
		}
		break
	}
	return usageError{err}
}

// isOperation reports whether a word is a valid call of an operation.
func isOperation(word string) bool {
	_, err := kernels.Parse([]string{word})
	return err == nil
}

// likelyPattern returns a pattern that a shell may have replaced by INPUT and OUTPUT.
func (o *runOptions) likelyPattern() string {
	if ext := filepath.Ext(o.Input); ext != "" && ext == filepath.Ext(o.Output) {
		return "*" + ext
	}
	return "*.jpg"
}

// kindOfPath returns what an unknown operation is if it looks like a path, and otherwise "".
func kindOfPath(op string) string {
	name, _, _ := strings.Cut(op, ":")
	switch st, err := os.Stat(op); {
	case err == nil && st.IsDir(), strings.HasSuffix(name, "/"):
		return "folder"
	case err == nil:
		return "file"
	case strings.Contains(name, "/"):
		return "path"
	}
	return ""
}

// checkExisting returns an error if OUTPUT exists. Without operations, it is replaced only with
// --overwrite: a shell may have expanded a pattern, so that OUTPUT is a second input.
func (o *runOptions) checkExisting(ctx context.Context) error {
	return rulesOf(o.Output).checkExisting(ctx, o)
}

// parseJob parses the flags that describe how a job runs.
func (o *runOptions) parseJob(c *cli.Context) (err error) {
	// What becomes of each image.
	if err := parseRecipe(c, &o.Recipe); err != nil {
		return err
	}
	if err := o.parseReader(c); err != nil {
		return err
	}
	o.parseGroups(c)
	if err := cmp.Or(o.parseOnlyTable(c), o.parsePartners(c)); err != nil {
		return err
	}

	// The place of OUTPUT may decide its format.
	if o.Output != "" && !o.index && !o.OnlyTable() && !c.Bool("print-job") {
		o.Wording = asFlag
		o.Parent, o.Format = o.FindParent(c.Context)
	}

	// Where it is computed, and with what.
	o.TileRows, o.Fsync = c.Int("tile-rows"), c.Bool("fsync")
	o.Python, o.OwnThreads = pythonOf(c), c.IsSet("threads")
	if o.Resources, err = parseResources(c); err != nil {
		return err
	}
	if c.IsSet("memory") {
		platform.ReleaseCode()
	}
	if err := o.checkLaunch(c); err != nil {
		return err
	}

	// What is recorded for a later attempt.
	if !o.Stats {
		o.Checkpoint, err = parseCheckpoint(c, o.hosts)
	}
	if !o.runsCode() {
		delete(o.Checkpoint.Flags, "python") // it has no effect, but would keep 'halorun resume' from a shared record
	}
	o.recordReader()
	if err == nil && o.cluster != nil {
		o.applyGrant(c)
	}
	return cmp.Or(err, o.parseSend(c))
}

// absProgram makes a program's relative path absolute. A name without a slash stays for PATH, and links stay, because
// a virtual environment's interpreter is one.
func absProgram(name string) string {
	if abs, err := platform.Abs(name); err == nil && strings.Contains(name, "/") {
		return abs
	}
	return name
}

// applyGrant lets the engine decide what the flags leave open.
func (o *runOptions) applyGrant(c *cli.Context) {
	k := o.cluster
	o.Threads, o.Requeued = k.RankThreads, job.Requeued{Job: k.Job, Restarts: k.Restarts}
	o.OwnThreads = true
	if !c.IsSet("memory") {
		o.Memory = k.MemoryFor(o.Launch.Hosts, o.Launch.Placement)
		o.granted = o.Memory > 0
	}
	if !c.IsSet("checkpoint") {
		o.recordEachTile()
	}
}

// checkLaunch parses the flags that say where and how ranks run.
func (o *runOptions) checkLaunch(c *cli.Context) error {
	var err error
	if o.hostOptions, err = parseHosts(c); err != nil {
		return err
	}
	if o.np == 0 && len(o.hosts) == 0 {
		o.np = cores()
	}
	if o.Launch.Hosts, o.Launch.Placement, err = o.place(); err != nil {
		return err
	}
	if len(o.hosts) == 0 && o.np > maxRanks {
		return blame("np", usage("-n %d: the number of ranks must be from 1 to %d", o.np, maxRanks))
	}

	if err := parseConnect(c, &o.Launch, &o.Network); err != nil {
		return err
	}
	o.InProcess = !wantsRanks(c)
	o.ChoseRanks = clusterOf(c) != nil || slices.ContainsFunc(namesWith(option.Placement), cmdline.Typed(c))

	if o.Launch.Env, err = environment(c.StringSlice("x")); err != nil {
		return err
	}
	o.Launch.Bind = c.String("bind-to") == "core"
	o.Launch.Dir, o.Launch.SkipUnreachable = c.String("wdir"), c.Bool("skip-unreachable")
	if o.Inject, err = parseInjections(c.StringSlice("inject")); err != nil {
		return err
	}
	return o.checkFailure(c)
}

// checkFailure parses the flags that say what happens when a rank is lost.
func (o *runOptions) checkFailure(c *cli.Context) error {
	l := &o.Launch
	l.Heartbeat, l.MaxRestarts = c.Duration("heartbeat-timeout"), c.Int("max-restarts")
	l.RestartsInRow = !c.IsSet("max-restarts")
	l.Shrink = c.String("on-failure") == "shrink"
	o.Network.Heartbeat = l.Heartbeat
	if !c.IsSet("spare") {
		return nil
	}
	spares, err := hostfiles.ParseList(c.String("spare"))
	if err != nil {
		return wrongFlag("spare", ": %w", err)
	}
	for _, s := range spares {
		s.Origin = "--spare"
		i := slices.IndexFunc(l.Hosts, func(h hostfiles.Host) bool { return h.Name == s.Name })
		if i >= 0 {
			return wrongFlag("spare", " %s: this host already has ranks; name another one", s.Name)
		}
		l.Spares = append(l.Spares, len(l.Hosts))
		l.Hosts = append(l.Hosts, s)
	}
	return nil
}

// run runs the job and writes its report.
func (o *runOptions) run(ctx context.Context) (err error) {
	signals.IgnoreClosedPipes()
	began := time.Now()
	o.ID, o.Wording = job.NewID(), asFlag

	// Those who watch the job also learn of a mistake in its command line.
	report := o.NewReport()
	o.watch(report)
	defer func() { err = o.reporter.end(o.Board, report, err) }()
	recorder := o.record()
	o.printNotices()
	ctx, watcher, stop := signals.Watch(ctx, o.timeout, o.Log, o.reporter.console)
	defer stop()
	o.Suspend, o.Save = watcher.Suspend, watcher.Save
	o.Checkpoint.Settings = settingsOf
	metricsFile, err := o.startMetricsFile()

	if err = cmp.Or(o.mistake, err); err == nil && o.dryRun {
		err = o.printPlan(ctx)
	} else if err == nil {
		defer o.claimOutput(o.Log)()
		err = o.asHead(ctx, report, func(ctx context.Context, role job.Role) (*job.Report, error) {
			attempt, err := o.runGuarded(ctx, role, watcher, report)
			if !errors.Is(err, job.ErrCutOff) { // otherwise this process goes on as a standby
				report = attempt
			}
			return attempt, err
		})
	}
	if cause := context.Cause(ctx); cause != nil && err != nil {
		err = report.WithStandstill(cause)
	} else if err != nil && o.granted {
		err = explainGrant(err)
	}

	// Say how it has ended, first to the user and then to programs.
	failed, someFailed := errors.AsType[*job.ImagesFailed](err)
	if report.Images != nil && !o.index && o.reporter.mode == progress.Bar && (!someFailed || failed.Failed < failed.All) {
		o.Log.Info(doneText(report, time.Since(began), o.Output))
	}
	if report.Resumable && !someFailed {
		o.Log.Warn(fmt.Sprintf("continue this job with '%s'%s", o.resumption(report), conditionToResume(report, err)))
	}
	if o.Many != nil && o.Many.List != "" {
		if someFailed && failed.Failed == failed.All && failed.Missing {
			o.Log.Warn(listDirAdvice)
		}
		if slices.Contains(o.Ops, "crop") {
			o.Log.Warn("crop without parameters keeps the whole image, and takes no boxes from a list; use crop:WIDTHxHEIGHT+X+Y")
		}
	}

	report.End(err)
	if reportErr := o.writeReport(ctx, report, err); err == nil && reportErr != nil {
		err = reportErr
		report.End(err)
	} else if reportErr != nil {
		o.Log.Error(reportErr.Error())
	}

	end := report.Ended()
	o.Board.Finish(end)
	o.reporter.alert(o.metricsFileError(metricsFile.Close()))
	recorder.Close()
	o.reporter.alert(o.onEnd.run(end.Report, o.reporter))

	if report.Resumable && someFailed && !failed.Final {
		err = fmt.Errorf("%w; after a repair, continue with '%s'", err, o.resumption(report))
	}
	return err
}

// runGuarded runs the job while its metrics are served, and guards what OUTPUT replaces. It returns the given report if
// the job cannot begin.
func (o *runOptions) runGuarded(ctx context.Context, role job.Role, watcher *signals.Watcher, report *job.Report) (*job.Report, error) {
	o.Results = o.knownResults(ctx)
	stop, err := o.serve()
	if err != nil {
		return report, err
	}
	watcher.RunSuspendable(ctx, func() { report, err = o.runWithFleet(ctx, role, report) })
	stop()
	return report, asUsageError(err)
}

// conditionToResume continues the advice to resume a job that has failed with err.
func conditionToResume(r *job.Report, err error) string {
	switch {
	case job.Status(err) == exitInput:
		return ", once INPUT is readable and unchanged"
	case isA[*roster.HostError](err):
		return "; if hosts are gone, add --skip-unreachable, or name others with --host"
	case job.Status(err) == job.StatusStart && len(r.Hosts) > 1:
		return " when that host can start; or go on without it: add --skip-unreachable, or name other hosts with --host"
	case job.InUserCode(err):
		return " if the cause is outside your code; otherwise remove it with 'halorun jobs --remove', and start a new job"
	}
	return ""
}

// doneText says how many images are done, and how their size has changed.
func doneText(r *job.Report, took time.Duration, output string) string {
	p := r.Images
	earlier := readable.Count(p.Resumed, "image") + " already done by an earlier run"
	done := fmt.Sprintf("%s done in %s", readable.Count(p.Done, "image"), progress.Duration(took))
	if r.BytesAfter > 0 {
		done += fmt.Sprintf(", %s became %s", readable.Bytes(float64(r.BytesBefore)), readable.Bytes(float64(r.BytesAfter)))
	}
	switch {
	case p.Resumed == 0:
		return fmt.Sprintf("%s, written to %s", done, output)
	case p.Done == 0:
		return fmt.Sprintf("%s, in %s", earlier, output)
	default:
		return fmt.Sprintf("%s, %s, in %s", done, earlier, output)
	}
}

// resumption returns the command that continues the job.
func (o *runOptions) resumption(r *job.Report) string {
	private, _ := jobs.Root()
	if o.InputQuery || o.Checkpoint.Root != private && o.runsCode() {
		return "halorun " + o.command + " --resume …" // the query is not recorded, and a shared record runs no code
	}
	where := ""
	if o.Checkpoint.Shared && os.Getenv(cmdline.Variable("checkpoint-dir")) == "" {
		where = "--checkpoint-dir " + readable.Shell(o.Checkpoint.Root) + " "
	}
	if o.Checkpoint.Login != "" {
		where += "--login " + o.Checkpoint.Login + " "
	}
	return "halorun resume " + where + r.Job
}

// writeReport writes the report about a job that ended with err, unless no report is wanted or its
// path is wrong.
func (o *runOptions) writeReport(ctx context.Context, report *job.Report, err error) error {
	if o.report == "" || errors.As(err, new(reportError)) {
		return nil
	}
	if o.report == "-" {
		return printJSON(o.answer, report)
	}
	if err := report.Write(ctx, o.report); err != nil {
		return &sink.Error{Name: o.report, Err: err}
	}
	return nil
}

// event prints one line about a change of hosts, or a lost rank and how it is replaced.
func (o *runOptions) event(e roster.Event) {
	o.reporter.event(e)
	if e.Routine {
		o.userLog.Debug(oneLine(e.String()))
	} else if e.Planned() {
		o.userLog.Info(oneLine(e.String()))
	} else if e.Remedied() {
		o.userLog.Warn(oneLine(e.In(asFlag)))
	}
}

// cores returns how many CPUs of this machine may be used.
func cores() int { return platform.CPUs() }
