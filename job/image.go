package job

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"sync/atomic"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/job/member"
	"halorun/kernels"
	"halorun/launcher"
	"halorun/launcher/jobs"
	"halorun/launcher/observe"
	"halorun/ranks"
)

// imageJob is a job on one image.
type imageJob struct {
	*run
	img         *image
	awaitsTrial bool
	tried       atomic.Pointer[recipe.Image] // after the trial calls, if the image needed any

	// begin sets these.
	record *jobRecord // nil if the job cannot be resumed
	out    *output
	table  *imageTable
	drafts []string   // their paths
	planes *imagesLog // of a stack

	// ballast is for a folder in a store, each file of which this process signs and lists. Its heap is so
	// small that half of its time would go to collecting garbage.
	ballast []byte
}

// newImageJob inspects INPUT, and prepares the job for it.
func (r *run) newImageJob(ctx context.Context) (*imageJob, error) {
	before := ranks.OwnUsage()
	defer func() {
		u := ranks.OwnUsage().Minus(before)
		r.report.opening = u.AgeSeconds - u.CPUSeconds - u.StalledSeconds
	}()

	s := &inspector{r.Request, r.notices}
	img, err := s.inspect(ctx)
	if err != nil {
		img.close()
		return nil, err
	}
	if err := r.loadCode(ctx, img.job.Chain()); err != nil {
		img.close()
		return nil, &OptionError{Err: err}
	}
	if r.code != nil {
		img.job.Caller = compute.Caller{Name: s.inputName(), Page: r.Read.Page}
	}

	report := r.report
	report.describe(img.Image)
	report.With, report.Mask = partnerReports(img.job.Read.With), maskReport(img.job.Read.With, img.Blocks())
	report.BytesBefore = img.job.Input.StoredBytes(img.job.InputID.Size)
	if img.Stack != nil {
		report.Ops = s.shownOps(img.Image)
	}
	ofEncoder, err := img.Output.CheckEncoder(ctx, img.source(ctx))
	if err != nil {
		img.close()
		return nil, cmp.Or(context.Cause(ctx), fmt.Errorf("%s: %w", storage.Public(r.Output), err))
	}
	img.Input.Notices.Add(ofEncoder...)
	s.logInput(img)

	j := &imageJob{run: r, img: img, awaitsTrial: img.Untried}
	j.chooseRanks()
	return j, nil
}

// chooseRanks decides whether this process computes the image itself, and otherwise lays it out for the ranks.
func (j *imageJob) chooseRanks() {
	img := j.img
	small := img.Work()+img.codingWork() < smallWork && j.Store.FitsPrivate(j.Output, img.Output.Most())
	// A folder cannot vanish with a killed process, so it needs ranks that remove it.
	needsRanks := img.limited || j.code != nil || j.FolderFormat() != ""

	if img.inProcess = j.InProcess && small && !needsRanks; img.inProcess {
		img.ranks, img.job.Threads = 1, platform.CPUs()
		j.report.Size = 1
		j.Board.Resize(1)
		return
	}
	j.shrink(img.usableRanks)
	img.ranks = len(j.placement)
	worker.StopReaders() // the ranks have their own
	img.job.Caches.Polygons = nil
	img.setSectionWidth(compute.WidthFor(img.Image, img.ranks*j.Threads))
}

// begin implements prepared.
func (j *imageJob) begin(ctx context.Context) (context.Context, error) {
	img := j.img
	if img.inProcess { // such a small job needs no checkpoints
		j.startPruning(ctx)
	} else if record, err := j.openRecord(ctx, img); err == nil {
		j.record = record
	} else {
		if err == errFinished && img.Stack != nil {
			j.report.Images = &ImagesReport{Resumed: img.Stack.Result.Count}
		}
		return ctx, err
	}
	img.job.Checkpoint = j.record.checkpoint(NewID())

	in := img.Input
	allRows := int(img.Pixels() / int64(in.Width))
	j.Board.Describe(j.report.Job, observe.Image{Width: in.Width, Height: allRows, Channels: in.Channels}, kernels.Record(j.report.Ops))
	return ctx, j.openDrafts(ctx)
}

// openDrafts creates the drafts of OUTPUT and of the table, or continues those of an earlier attempt.
func (j *imageJob) openDrafts(ctx context.Context) (err error) {
	img := j.img
	j.out, j.table = new(output), new(imageTable)
	if img.Stack != nil {
		if j.planes, err = createImagesLog(ctx, j.ImagesLog); err != nil {
			return err
		}
	}
	if err := j.record.adoptPages(ctx, img); err != nil {
		return err
	}

	if !j.OnlyTable() {
		out, err := j.openOutput(ctx)
		if err != nil {
			return err
		}
		j.out = out
	}
	if err := j.openTable(ctx); err != nil {
		return err
	}

	j.drafts = append(j.out.temporary(), j.table.temporary()...)
	if j.OnlyTable() {
		j.out = &j.table.output
	}
	img.job.Output, img.job.Table = j.out.File, j.table.headFile
	j.record.begin(j.drafts)
	j.owner.awaitStores(ctx, false)
	return nil
}

// compute implements prepared.
func (j *imageJob) compute(ctx context.Context) error {
	if j.FolderFormat() != "" && j.Store.IsRemote(j.Output) {
		j.ballast = make([]byte, 24<<20)
	}
	if j.img.inProcess {
		return j.runInProcess(ctx, j.img)
	}
	spec := member.Spec{Job: j.img.job, Orphans: j.record.wantedOrphans()}
	return j.launch(ctx, spec, j.launchConfig(), func(member uint32, host string, result *ranks.Result) {
		j.followTrial(result.Tried)
		j.record.progress(member, host, result)
	})
}

// launchConfig returns the options for the launcher that only a job on one image needs.
func (j *imageJob) launchConfig() launcher.Config {
	c, img := launcher.Config{Setup: j.Launch}, j.img
	if img.suitsOneThread() && j.Threads == 1 && j.code == nil {
		c.Env = append([]string{"GOMAXPROCS=1"}, c.Env...)
	}
	if compute.HasSmallPlanes(img.Image) && os.Getenv("GOGC") == "" {
		// Ranks collect garbage early if OUTPUT has chunks. With so small a heap they would do little else.
		c.Env = append([]string{"GOGC=200"}, c.Env...)
	}

	// A stream, and the files of a folder in a store, cannot be taken back if a late host fails.
	holdsBack := j.out.pump == nil && (j.FolderFormat() == "" || !j.Store.IsRemote(j.Output))
	// For little work, a second epoch would take longer than it saves.
	isBrief := img.Work()+img.codingWork() < smallWork && j.code == nil && j.Read.Reader == nil && len(j.Inject) == 0
	// Each host has its own checkpoints, which an epoch without it would not see.
	resumes := j.record != nil && j.record.found && !j.Checkpoint.Shared
	if holdsBack && !isBrief && !resumes && !testAwaitsHosts(j.Inject) {
		c.BeginAfter = launcher.QuickStart
	}

	c.Files = img.files.files
	c.Remove, c.Keep = slices.Concat(j.drafts, c.Remove), j.record.file()
	c.HeadLost = j.out.pump.restart
	c.Saving = j.saveHandler(j.record, func() {})
	c.Measure = measureRows
	return c
}

// commit implements prepared.
func (j *imageJob) commit(ctx context.Context) error {
	j.Board.Commit()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := j.img.checkInput(ctx, j.Store); err != nil {
		return cmp.Or(context.Cause(ctx), j.inputError(err))
	}

	// The table comes first: while OUTPUT is a draft, the job can be resumed.
	if err := j.out.pump.flush(ctx); err != nil {
		return err
	}
	if err := j.commitTable(ctx); err != nil {
		return err
	}

	if j.record != nil { // after the receipt, no later attempt looks for them
		j.record.orphans.Remove()
	}

	finished := j.out.Path
	if j.KeepTimes || j.OutputKind().IsLoose() {
		finished = "" // the draft lacks the date or the names
	}
	j.receipt.beforeCommit(ctx, finished)
	j.committer.killAt("rename")
	j.record.freeze() // ranks will now remove the ledger
	if err := j.owner.confirm(ctx); err != nil {
		return err
	}
	if err := j.out.commit(ctx, j.Fsync); err != nil {
		return err
	}
	j.committer.killAt("renamed")

	j.notices.ofInput(j.keepTime(j.Output, j.img.modTime()))
	if j.KeepTimes {
		j.committer.keeper.Wrote(j.Output, pixelsOf(j.img.Output)) // the mark has the date
	}
	j.receipt.afterCommit(ctx)
	return j.listLabels(ctx)
}

// end implements prepared.
func (j *imageJob) end(ctx context.Context, err error) error {
	defer j.img.close()
	if j.out == nil { // the job has no drafts yet
		return err
	}

	if j.ranks != nil {
		err = j.release(ctx, err)
	}
	if tried := j.tried.Load(); tried != nil {
		j.report.describeOutput(tried.Output)
	}
	if err = j.out.failure(err); err == nil {
		j.logFindings()
	} else if target, _ := j.out.target.(*ownedTarget); Status(err) == StatusFailed && j.record != nil && target != nil && !target.committed {
		err = cmp.Or(checkDraft(ctx, j.Output, j.out.Path), err)
	}
	if j.img.Stack != nil && (j.planes != nil || j.ImagesLog == "") {
		err = cmp.Or(err, j.reportPlanes(j.img.Stack, j.planes, err), j.planes.close())
	}

	j.table.abort()
	j.report.Resumable = j.record.end(err)
	if !j.report.Resumable && !j.record.mustKeepDrafts() {
		j.out.abort()
	}
	if err == nil && j.out.target != nil {
		input, _ := j.recordedInput() // the job has read it
		output, _ := storage.Abs(j.Output)
		removeAttempts(ctx, j.run, &jobs.Job{Input: input, Output: output, Ops: j.img.Ops, Sent: j.sent.Sums()})
	}
	return err
}

// logFindings logs what the ranks have found while they computed the image.
func (j *imageJob) logFindings() {
	var all ranks.Result
	for _, p := range j.report.processes {
		all.Seams, all.Findings, all.Damage = all.Seams.With(p.Seams), all.Findings.With(p.Findings), max(all.Damage, p.Damage)
	}
	j.report.Seams = all.Seams.Total()
	j.notices.ofInput(raster.DamageNotices(all.Damage, j.img.job.Read.With))
	j.notices.ofInput(notice.Plain(append(all.Findings.Notices(), j.report.stackNotices()...)...))
	if notice := staleSidecars(j.Output); notice != "" {
		j.Log.Warn(notice)
	}

	out := j.img.Output
	j.Log.Debug("done", "output", j.Output, "width", out.Width, "height", out.Height, "ranks", j.report.Size)
}
