package job

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"sync/atomic"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/table"
	"halorun/kernels"
	"halorun/launcher"
	"halorun/launcher/member"
	"halorun/launcher/observe"
	"halorun/ranks"
)

// Run does a job and returns its report, however the job ends. Status returns the exit status for
// the error. If ctx ends the job, the error is the context's cause.
func Run(ctx context.Context, o Options) (*Report, error) {
	o.setDefaults()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	o.Log = slog.New(ownerLogHandler{o.Log.Handler(), ctx})
	r := newRun(&o, stop)
	notice := table.NameNotice(o.Table)
	if notice != "" {
		o.Log.Warn(notice)
	}
	do := r.image
	if o.Many != nil {
		do = r.images
	}
	r.stopSuspendHandler = r.handleSuspend()
	if o.Checkpoint.mayRerun() && o.Many == nil {
		o.Fsync = true // the receipt must not outlast OUTPUT in a power cut
	}
	usage := watchUsage(ctx)
	r.stopOpeningWatch = r.watchOpening(ctx)
	release, err := o.OpenPythonEnv(ctx)
	defer release()
	if err == nil {
		err = do(ctx)
	}
	r.stopOpeningWatch()
	if err == errFinished { // the earlier job may have been killed after its commit
		err = r.listLabels(ctx)
	}
	r.awaitPruning(ctx)
	r.stopSuspendHandler()
	if cause := context.Cause(ctx); cause != nil && err != nil {
		err = cause
	}
	r.report.addLoads(usage())
	r.report.Notices = o.logged
	if err == nil || isA[*ImagesFailed](err) {
		r.report.figures.hosts = r.report.Hosts
		r.report.Verdict = r.report.figures.verdict()
	}
	r.report.End(err)
	return r.report, err
}

// run is a running job.
type run struct {
	*Options
	report *Report
	code   *member.Code                 // nil without python and exec
	tried  atomic.Pointer[recipe.Image] // after the trial calls, if the image needed any
	// receipt is nil if the job leaves none. again says that an earlier job may have written the same OUTPUT.
	receipt *receipt
	again   bool
	// stopSuspendHandler stops the goroutine that answers Suspend while no ranks run. It must be
	// called before launcher.Run, which answers Suspend itself.
	stopSuspendHandler func()
	stopOpeningWatch   func() // stops watching for stuck calls of the reader in this process

	owner     *ownership
	committer *committer
	pruned    chan struct{} // closed when old jobs are removed; nil if this job removes none
}

// newRun returns the run for Options that have their defaults. stop ends the job; it is nil for a plan.
func newRun(o *Options, stop context.CancelCauseFunc) *run {
	owner := &ownership{store: o.Store, stop: stop}
	return &run{
		Options: o, report: o.NewReport(), owner: owner,
		committer: &committer{store: o.Store, owner: owner, output: o.Output, backup: o.Backup, board: o.Board, log: o.Log, inject: o.Inject},
	}
}

// image does a job with one image.
func (r *run) image(ctx context.Context) error {
	before := ranks.OwnUsage()
	p, err := r.inspect(ctx)
	defer p.close()
	u := ranks.OwnUsage().Since(before)
	r.report.opening = u.AgeSeconds - u.CPUSeconds - u.StalledSeconds
	if err != nil {
		return err
	}
	var record *jobRecord
	if p.inProcess { // such a small job needs no checkpoints
		r.startPruning(ctx)
	} else {
		record, err = r.openRecord(ctx, p)
		if err == errFinished && p.Stack != nil {
			r.report.Images = &ImagesReport{Resumed: p.Stack.Result.Count}
		}
		if err != nil {
			return err
		}
	}
	if record != nil {
		record.runsCode, record.eager = r.code != nil, p.Stack != nil
	}
	in := p.Input
	in.Height = int(p.Pixels() / int64(in.Width)) // of all planes
	r.Board.Describe(r.report.Job, observe.Image{Width: in.Width, Height: in.Height, Channels: in.Channels}, kernels.Record(r.report.Ops))
	p.job.Checkpoint = record.checkpoint(NewID())
	return r.make(ctx, p, record)
}

// make creates OUTPUT and moves it into place.
func (r *run) make(ctx context.Context, img *image, record *jobRecord) (err error) {
	out, table := new(output), new(imageTable)
	defer func() {
		table.abort()
		if r.report.Resumable = record.end(err); !r.report.Resumable && !record.mustKeepDrafts() {
			out.abort()
		}
	}()
	if img.Stack != nil {
		log, failed := createImagesLog(ctx, r.ImagesLog)
		if failed != nil {
			return failed
		}
		defer log.close()
		defer func() { err = cmp.Or(err, r.reportPlanes(img.Stack, log, err)) }()
	}
	if err := record.adoptPages(ctx, img); err != nil {
		return err
	}
	if !r.OnlyTable() {
		if out, err = r.openOutput(ctx, img, record); err != nil {
			out = new(output)
			return err
		}
	}
	if table, err = r.openTable(ctx, img, record); err != nil {
		return err
	}
	drafts := append(out.temporary(), table.temporary()...)
	if r.OnlyTable() {
		out = &table.output
	}
	img.job.Output, img.job.Table = out.File, table.headFile
	record.begin(drafts)
	r.owner.awaitStores(ctx, false)
	if r.FolderFormat() != "" && r.Store.IsRemote(r.Output) {
		// This process signs and lists each file. Its heap is so small that half of its time would go to collecting garbage.
		ballast := make([]byte, 24<<20)
		defer runtime.KeepAlive(ballast)
	}
	commit := func() error {
		r.Board.Commit()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := img.checkInput(ctx, r.Store); err != nil {
			return cmp.Or(context.Cause(ctx), r.inputError(err))
		}
		// The table comes first: while OUTPUT is a draft, the job can be resumed.
		if err := out.pump.flush(ctx); err != nil {
			return out.failure(err)
		}
		if err := r.commitTable(ctx, table); err != nil {
			return err
		}
		finished := out.Path
		if r.KeepTimes {
			finished = "" // the draft lacks its date
		}
		r.receipt.beforeCommit(ctx, finished)
		r.committer.killAt("rename")
		record.freeze() // ranks will now remove the ledger
		if err := r.owner.confirm(ctx); err != nil {
			return err
		}
		if err := out.commit(ctx, r.Fsync); err != nil {
			return err
		}
		r.committer.killAt("renamed")
		r.logNotices(r.keepTime(r.Output, img.modTime()))
		r.receipt.afterCommit(ctx)
		return r.listLabels(ctx)
	}
	var result *launcher.Result
	if img.inProcess {
		if result, err = r.runInProcess(ctx, img); err == nil {
			err = commit()
		}
	} else {
		result, err = r.launch(ctx, member.Spec{Job: img.job}, func(c *launcher.Config) {
			if img.Work() < smallWork && r.Threads == 1 && r.code == nil {
				// For little work, more threads would take longer to start than they save.
				c.Env = append([]string{"GOMAXPROCS=1"}, c.Env...)
			}
			if compute.HasSmallPlanes(img.Image) && os.Getenv("GOGC") == "" {
				// Ranks collect garbage early if OUTPUT has chunks. With so small a heap they would do little else.
				c.Env = append([]string{"GOGC=200"}, c.Env...)
			}
			c.Remove, c.Files, c.Keep = slices.Concat(drafts, c.Remove), img.files.files, record.file()
			c.HeadLost, c.Commit, c.Saving = out.pump.restart, commit, r.saveHandler(record, func() {})
			followTrial := r.followTrial(img, record)
			c.Progress = func(rank int, member uint32, host string, result []byte) {
				followTrial(result)
				r.Board.Progress(rank, member, host, result)
				record.progress(member, host, result)
			}
		})
	}
	if tried := r.tried.Load(); tried != nil {
		r.report.describeOutput(tried.Output)
	}
	if err != nil {
		return out.failure(err)
	}
	r.logNotices(raster.DamageNotices(damageIn(result), img.job.Read.With))
	r.report.Seams = seamsIn(result)
	r.logNotices(notice.Plain(append(findingsIn(result).Notices(), r.report.stackNotices()...)...))
	if notice := staleSidecars(r.Output); notice != "" {
		r.Log.Warn(notice)
	}
	r.Log.Debug("done", "output", r.Output, "width", img.Output.Width, "height", img.Output.Height, "ranks", len(result.Ranks))
	return nil
}

// NewID returns a new ID for a job or an attempt.
func NewID() string {
	b := make([]byte, 4)
	rand.Read(b) // never fails
	return hex.EncodeToString(b)
}
