package job

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"log/slog"

	"halorun/internal/files"
	"halorun/internal/rankstats"
	"halorun/internal/table"
	"halorun/job/member"
	"halorun/job/originals"
	"halorun/launcher/sent"
)

// Run does a job and returns its report, however the job ends. Status returns the exit status for
// the error. If ctx ends the job, the error is the context's cause.
func Run(ctx context.Context, request Request) (*Report, error) { return Role{}.Run(ctx, request) }

// Run is the function Run for an attempt that has this role.
func (role Role) Run(ctx context.Context, request Request) (*Report, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	o := request.withDefaults()
	o.Log = slog.New(ownerLogHandler{o.Log.Handler(), ctx})
	r := newRun(o, stop)
	r.owner.head, r.owner.lead = role.Head, role.lead
	defer func() { r.releaseEnv() }()

	usage := r.watch(ctx)
	err := r.run(ctx)
	r.owner.releaseOutput()
	reportBackups(r.committer.keeper, r.notices)
	return r.report, r.conclude(ctx, usage, err)
}

// run takes the job along its way:
//
//	request → inspect → prepared job → ranks → commit
func (r *run) run(ctx context.Context) (err error) {
	if r.Ask != nil { // it has neither INPUT nor OUTPUT
		return (&askedJob{batch: r.newBatch("", &conversion{recipe: r.Recipe})}).dealOut(ctx)
	}
	job, err := r.inspect(ctx)
	if err != nil {
		return err
	}
	defer func() { err = job.end(ctx, err) }()

	if ctx, err = job.begin(ctx); err != nil {
		return err
	}
	if err := job.compute(ctx); err != nil {
		return err
	}
	err = job.commit(ctx)
	if err == nil || isA[*ImagesFailed](err) {
		r.owner.head.Tell(ctx, outcomeOf(r.report.Job, err))
	}
	return err
}

// prepared is a job whose Request was checked against its input: an imageJob, a folderJob or an indexJob.
type prepared interface {
	// plan returns what the job would do. It replaces begin, compute and commit.
	plan(context.Context) (*Plan, error)

	// begin opens the record and the drafts. The other steps take the context that it returns, also with an error.
	begin(context.Context) (context.Context, error)
	// compute returns when the ranks have finished.
	compute(context.Context) error
	// commit moves the results into place.
	commit(context.Context) error
	// end follows the last step that was tried, and returns the job's error. It keeps the record and the
	// drafts if a later attempt can use them.
	end(context.Context, error) error
}

// inspect checks the Request against its input. It changes nothing on any disk.
func (r *run) inspect(ctx context.Context) (_ prepared, err error) {
	folders := make(files.FreshFolders)
	for _, path := range []string{r.Input, r.Output, r.Table} {
		folders.Refresh(path + "/.")
	}

	if r.sent, r.releaseEnv, err = r.OpenPythonEnv(ctx); err != nil {
		return nil, err
	}
	if lock := r.sent.Sums().Lock; lock != nil {
		r.report.Packages = lock.Versions
	}
	takeFormerDefaults(ctx, r)
	switch {
	case r.Many == nil:
		return r.newImageJob(ctx)
	case r.Many.Index:
		return r.newIndexJob()
	}
	return r.newFolderJob(ctx)
}

// run is what all kinds of jobs have while they run.
type run struct {
	*Request
	report  *Report
	notices noticeLog

	placement []int // that of Launch, or its beginning if the work needs fewer ranks
	takesOver bool  // a standby continues the job, whose former head may be among the hosts

	code       *member.Code // nil without python and exec
	codeWatch  *codeWatch
	sent       *sent.Set // the files that all hosts get; may be nil
	releaseEnv func()    // of Python in this process

	// receipt is nil if the job leaves none. again says that an earlier job may have written the same OUTPUT.
	receipt *receipt
	again   bool
	// stopSuspendHandler stops the goroutine that answers Suspend while no ranks run. It must be
	// called before launcher.Compute, which answers Suspend itself.
	stopSuspendHandler func()

	owner     *ownership
	committer *committer
	ranks     *launched     // from their start until they are released
	pruned    chan struct{} // closed when old jobs are removed; nil if this job removes none
}

// newRun returns the run for a Request that has its defaults. stop ends the job; it is nil for a plan.
func newRun(o *Request, stop context.CancelCauseFunc) *run {
	owner, report := &ownership{store: o.Store, stop: stop, request: o}, o.NewReport()
	keeper := &originals.Keeper{Overwrite: o.Overwrite, History: o.Results}
	return &run{
		releaseEnv: func() {}, placement: o.Launch.Placement,
		Request: o, report: report, notices: noticeLog{o, report}, owner: owner, codeWatch: newCodeWatch(o, report.environments),
		committer: &committer{store: o.Store, owner: owner, input: o.Input, output: o.Output, keeper: keeper, board: o.Board, log: o.Log, inject: o.Inject},
	}
}

// watch starts what accompanies all steps, until conclude.
func (r *run) watch(ctx context.Context) (usage func() rankstats.Usage) {
	if notice := table.NameNotice(r.Table); notice != "" {
		r.Log.Warn(notice)
	}
	r.stopSuspendHandler = r.handleSuspend()
	r.codeWatch.watchOpening(ctx)
	return watchUsage(ctx)
}

// conclude completes the report of a job that has ended with err, and returns the job's error.
func (r *run) conclude(ctx context.Context, usage func() rankstats.Usage, err error) error {
	r.codeWatch.stopOpening()
	if err == errFinished { // the earlier job may have been killed after its commit
		err = r.listLabels(ctx)
	}
	r.awaitPruning(ctx)
	r.stopSuspendHandler()
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	err = r.report.WithStandstill(err)

	r.report.addLoads(usage())
	if err == nil || isA[*ImagesFailed](err) {
		r.report.figures.hosts = r.report.Hosts
		r.report.Verdict = r.report.figures.verdict()
	}
	r.report.End(err)
	return err
}

// NewID returns a new ID for a job or an attempt.
func NewID() string {
	b := make([]byte, 4)
	rand.Read(b) // never fails
	return hex.EncodeToString(b)
}
