package job

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"halorun/internal/machine"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/internal/version"
	"halorun/internal/worker"
	"halorun/job/listing"
	"halorun/job/member"
	"halorun/kernels"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/direct"
	"halorun/launcher/jobs"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// batch has ranks compute many independent images. It owns the job's record, the journal, the dispatcher and the
// tally. A job calls openRecord, start, list, runRanks, summarize and close, in this order.
type batch struct {
	*run
	*conversion
	inputs *inputList
	output string // OUTPUT, as an absolute path or an address, without a final slash
	// resultsFolder is conversion.into, or the folder of the tables that OUTPUT names.
	resultsFolder string

	id         journal.ID
	facts      map[string]string // that decide id, besides the operations
	record     *jobRecord        // nil if checkpoints are off
	drafts     *drafts
	temp       string // folder for temporary files, or ""
	journal    *imageJournal
	tally      *tally
	dispatcher *folder.Dispatcher
	queue      *queue
	cancel     context.CancelCauseFunc // of the context that start returns
}

// conversion is what ranks make of each image, and where they put it.
type conversion struct {
	chain   kernels.Chain
	recipe  recipe.Recipe
	names   *listing.Pattern // of the outputs
	pairing *listing.Pairing // nil without partners
	into    string           // the folder for the outputs, or a table that is the only result

	// features makes ranks write the features of each image for an index, and checksums makes them
	// record the checksum of each output.
	features, checksums bool
	encoder             int // as in folder.Job
}

func (c *conversion) writesPyramids() bool {
	return (raster.Output{Format: c.recipe.Format}).InChunks() || c.recipe.Asked()
}

// findEncoder sets c.encoder if the outputs are videos.
func (c *conversion) findEncoder(ctx context.Context) error {
	out, _ := c.names.Name("a.png", 1, 1) // the lister reports an error
	format, _ := raster.FormatFor(c.recipe.Format, out)
	if !(raster.Output{Format: format}).IsVideo() {
		return nil
	}
	e, err := worker.FindEncoder(ctx, c.recipe.VideoPython)
	if err == nil {
		c.encoder = e.Sum
	}
	return err
}

// newBatch changes nothing on any disk, so a plan can use it, too.
func (r *run) newBatch(output string, c *conversion) *batch {
	return &batch{run: r, conversion: c, inputs: newInputList(r.Request, c), output: output, resultsFolder: c.into}
}

// identify sets the job's ID, which depends on INPUT, the operations, the settings and the folder for the outputs. It
// returns the description of a new job.
func (b *batch) identify(settings map[string]string, into string) (*jobs.Job, error) {
	input, err := b.inputs.absolute()
	if err != nil {
		return nil, err
	}
	recipe := b.Recipe
	recipe.Ops, settings["input"], settings["output"] = b.report.Ops, input, into
	sums := b.sent.Sums()
	sums.AddTo(settings)
	b.id, b.facts = recipe.Key(settings), settings
	return &jobs.Job{
		ID: b.report.Job, Begun: time.Now(), Version: version.Build(), Schema: jobs.Schema, Ops: b.report.Ops,
		Input: input, Output: b.output, Ledger: b.id[:], Sent: sums,
	}, nil
}

// openRecord creates the record of the job that identify has described, or continues that of an earlier job. open has
// the job's operations, which kernels.Chain.Open returns. check may complete the new record, or refuse the job.
func (b *batch) openRecord(ctx context.Context, j *jobs.Job, open []string, check func(*jobRecord) error) error {
	if b.Checkpoint.Mode == checkpoint.Off {
		return nil
	}
	rec := b.owner.newRecord()
	rec.job = j
	if err := check(rec); err != nil {
		return err
	}
	if err := b.initRecord(ctx, rec); err != nil {
		return err
	}
	rec.job.SetOpen(open)
	copy(b.id[:], rec.job.Ledger)
	if err := b.owner.lockRecord(ctx, rec); err != nil {
		return err
	}
	b.record = rec
	return nil
}

// start begins an attempt. The record lists the work folders, so that they are removed with the job. The remaining
// steps take the context that start returns, which also ends if the listing fails.
func (b *batch) start(ctx context.Context, c collector, workFolders ...string) (context.Context, error) {
	b.Board.Describe(b.report.Job, observe.Image{}, kernels.Record(b.report.Ops))
	if !b.OnlyTable() {
		workFolders = append(b.placeOf(b.into).chooseTempFolder(ctx, b), workFolders...)
	}
	b.drafts = b.newDrafts(b.record, workFolders)
	if err := b.openJournal(ctx); err != nil {
		return ctx, err
	}
	log, err := b.journal.begin()
	if err != nil {
		return ctx, journalFileError(err)
	}
	if b.tally, err = newTally(ctx, b.Request, c); err != nil {
		return ctx, err
	}
	b.dispatcher = folder.NewDispatcher(b.ranksJob(), log)
	if b.record.isSaved() {
		b.dispatcher.Keeper = b.drafts
	}
	if b.journal.compacted {
		b.dispatcher.Sync() // compacting has dropped the records that say the outputs are on the disk
	}
	b.Board.CountPixelsWith(b.dispatcher.Pixels)
	b.owner.awaitStores(ctx, true)
	ctx, b.cancel = context.WithCancelCause(ctx)
	return ctx, nil
}

func (remoteOutput) chooseTempFolder(context.Context, *batch) []string { return nil }

func (diskOutput) chooseTempFolder(ctx context.Context, b *batch) []string {
	of := func(id string) string { return filepath.Join(b.into, folder.TempName(id)) }
	usual := b.record.signedDraft(ctx, of(b.record.draftID(b.report.Job)))
	local.Discard(usual)
	requeued := b.placeOf(b.Output).requeuedTempPath("", func(id [4]byte) string { return of(hex.EncodeToString(id[:])) })
	b.temp = cmp.Or(requeued, usual)
	return []string{b.temp}
}

// ranksJob returns the job for the dispatcher and the ranks.
func (b *batch) ranksJob() folder.Job {
	j := folder.Job{
		ID: b.report.Job, Store: b.Store, Output: b.into, Temp: b.temp,
		Recipe: b.recipe, Features: b.features, Table: b.Table != "", Outlines: b.needsOutlines(), Update: b.checksums,
		Encoder:   b.encoder,
		Resources: b.Resources, Options: b.Options, ImageMemory: folder.ImageMemoryOf(b.Memory),
		FailFast: b.Many.FailFast, Patience: folder.DefaultPatience, Checkpoint: b.record.checkpoint(b.journal.attempt),
		Restarts: b.Launch.MaxRestarts, RestartsInRow: b.Launch.RestartsInRow,
	}
	if b.Memory == 0 {
		j.Transit = folder.DefaultTransit * int64(b.Threads)
	} else if b.inputs.addresses > 0 || b.Store.IsRemote(b.Input) || b.Store.IsRemote(b.into) {
		j.Transit = j.ImageMemory / 4
		j.ImageMemory -= j.Transit
	}
	return j
}

// runRanks launches the ranks if the list needs any.
func (b *batch) runRanks(ctx context.Context) error {
	if !b.queue.needsRanks {
		return nil
	}
	b.shrink(func(ranks int) int { return b.queue.usableRanks(ctx, b.ranksJob(), ranks) })
	c := b.launchConfig()
	holdsBack := b.features || b.OnlyTable() // otherwise each image is published when it is done
	if holdsBack && !testAwaitsHosts(b.Inject) {
		c.BeginAfter = launcher.QuickStart
	}
	// Each collection scans the goroutines of all ranks.
	defer machine.CollectSeldom(min(len(b.placement), 64) << 19)()
	spec := member.Spec{Folder: new(b.ranksJob()), Orphans: b.record.wantedOrphans()}
	if err := b.launch(ctx, spec, c, b.progress); err != nil {
		return err
	}
	defer await(b.Request, "all images have ended; waiting for the disk of their journal")()
	select {
	case <-b.dispatcher.Settled():
	case <-ctx.Done(): // the commit reports it
	}
	return nil
}

// launchConfig makes the launcher serve its ranks from the dispatcher.
func (b *batch) launchConfig() launcher.Config {
	c := launcher.Config{Setup: b.Launch}
	c.Saving = b.saveHandler(b.record, b.dispatcher.Save)
	if b.temp != "" {
		c.Remove = append([]string{b.temp}, c.Remove...)
	}
	c.Excused, c.Traffic = b.dispatcher.Excused, b.dispatcher.Traffic
	c.Measure = func(lost []byte, _ [][]byte) (float64, bool) {
		done, _ := b.dispatcher.Pixels()
		return done, decodeResult(lost).HasWorked()
	}

	blame := make(chan roster.Blame, 64)
	c.Blame = blame
	b.dispatcher.Blame = func(why folder.Blame) {
		select {
		case blame <- roster.Blame(why):
		default: // so many are enough to set the host aside
		}
	}
	c.Serve = func(member uint32, link *control.Link) { b.dispatcher.Serve(member, direct.ToRank(link, c.System)) }
	return c
}

// progress evaluates a rank's latest result.
func (b *batch) progress(member uint32, host string, result *ranks.Result) {
	b.record.progress(member, host, result)
	if b.tally.follow(b.dispatcher) != nil {
		return // the error is reported at the end of the job
	}
	b.countImages(b.begun())
	if err := b.dispatcher.JournalError(); err != nil && b.record != nil {
		b.record.warn(err)
	}
}

// begun returns the sum of the finished fractions of the images in progress. It is 0 without user
// code; that code may take so long that counting whole images would show no progress.
func (b *batch) begun() (images float64) {
	if b.code == nil {
		return 0
	}
	parts := make(map[*folder.Entry]float64) // counts a large image once, although all ranks report it
	for _, rank := range b.dispatcher.Status() {
		for _, w := range rank.Images {
			parts[w.Entry] = w.Part
		}
	}
	for _, part := range parts {
		images += part
	}
	return images
}

func (b *batch) countImages(begun float64) {
	counts := b.tally.counted()
	counts.Begun = begun
	done, left := b.dispatcher.Pixels()
	counts.PixelsDone, counts.PixelsLeft = done, math.Round(left)
	b.Board.CountImages(counts)
	if b.record != nil {
		done, ended := b.tally.ended()
		b.record.count(0, int64(done), int64(b.tally.count()), ended > 0)
	}
}

// summarize releases the ranks, and reports how the images have ended. It returns err, or the reason why ctx has caused it.
func (b *batch) summarize(ctx context.Context, err error) error {
	if b.ranks != nil {
		err = b.release(ctx, err)
	}
	b.queue.close()
	if isA[interrupted](err) && b.record != nil {
		b.dispatcher.Sync()
		if err := b.dispatcher.JournalError(); err != nil {
			b.record.warnUnsynced(err)
		}
	}
	if err = cmp.Or(err, b.tally.follow(b.dispatcher), b.tally.imagesLog.close()); err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}

	b.countImages(0)
	b.tally.summarize(b.report)
	b.inputs.logOmitted()
	b.report.Images = b.tally.sum()
	return err
}

// close ends the attempt, also if start has failed. It keeps the record and the drafts if a later attempt can use them.
func (b *batch) close(ctx context.Context, err error) {
	if b.drafts == nil { // it has not started
		return
	}
	b.closeFiles()

	finished := isA[*ImagesFailed](err)
	if finished { // the job has just confirmed the lease, which the record is about to release
		b.drafts.remove()
		b.drafts.list()
	}
	b.report.Resumable = b.record.end(err)
	keep := b.report.Resumable && !finished || b.record.mustKeepDrafts() || hasLostLease(ctx)
	if !keep {
		b.drafts.remove()
	}
	if err == nil && b.record != nil && b.Many.List != "-" { // another list on stdin may have other images
		removeAttempts(ctx, b.run, b.record.job)
	}
}

func (b *batch) closeFiles() {
	if b.queue != nil {
		b.queue.close()
	}
	if b.dispatcher != nil {
		b.cancel(nil)
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			b.dispatcher.Close()
		}()
		select {
		case <-closed:
		case <-time.After(ioTimeout): // a disk hangs
		}
	}
	local.Discard(b.temp)
	if b.journal != nil {
		if err := b.journal.close(); err != nil {
			b.Log.Warn(fmt.Sprintf("the list of finished images is incomplete, so a later run repeats some: %v", err))
		}
	}
	if b.tally != nil {
		b.tally.imagesLog.close()
	}
}
