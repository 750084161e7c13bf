package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/launcher/roster"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
)

// jobRecord is what a running job stores so that it can be resumed: its description, in a folder
// with a lock. One goroutine does all disk work, step by step. If the disk hangs, the job waits
// only for a limited time, and the remaining steps follow when the disk responds again.
//
// A step is a function on the channel steps. That goroutine ends after a step that returns false.
type jobRecord struct {
	*Request
	disk        disk
	stepTimeout time.Duration
	hung        atomic.Bool    // the latest step did not end in time
	job         *jobs.Job      // owned by the steps once there are any
	found       bool           // this job continues an earlier one
	hadHosts    bool           // that one ran on other hosts
	runsCode    bool           // of python or exec, whose work is always worth keeping
	eager       bool           // the job is a stack, which keeps each finished plane from the start
	input       *links.Set     // nil unless INPUT is one image of many files
	inputTag    string         // the version of INPUT or of its root file, if its store has versions
	partners    links.Partners // of a job on one image
	owner       *ownership
	holder      holder // keeps other processes out
	left        bool   // after end: the drafts must stay, resumable or not
	pages       string // the work folder of a stack that version 1327e39 began, or ""
	aborted     bool   // end has aborted the uploads

	mark          jobs.Mark
	orphans       jobs.Orphans // go when the job has succeeded
	warnedOrphans sync.Once

	environments *environments               // nil without python and exec
	checkInput   func(context.Context) error // fails if INPUT or a partner has changed; nil for many images

	start    sync.Once
	steps    chan func() (more bool)
	advanced chan struct{} // asks for a save before the next tick
	phase    atomic.Int32  // only steps change it, once there are any
	tick     *time.Ticker
	free     func() // releases the lock; nil if it is not held

	warned       sync.Once
	mu           sync.Mutex
	rows         map[uint32]int64          // rows or images done, by member
	parts        map[uint32]rankstats.Part // by member, for a single image
	unkept       map[uint32]int64          // rows of parts that have no checkpoint
	unsaved      int64                     // rows of parts since the last save
	all          int64                     // number of images, if there are many
	rowsOfOutput int64                     // after a trial call, or 0
	hasResults   bool                      // the ledger contains finished work
	drafts       []string                  // of this attempt
	recorded     []string                  // drafts that the saved description has, or has had
}

// holder has the record of a job for one process at a time: a lockedFolder, or a heldLease in a store.
type holder interface {
	// locate sets where ranks keep their checkpoints.
	locate(c *checkpoint.Options)
	// markerFile returns a file that exists as long as the job can be resumed.
	markerFile() string
	// openJournal sets the file of j, unless it cannot be kept.
	openJournal(ctx context.Context, j *imageJournal) error
	// finish releases the lock or the lease, and removes the job unless it can be resumed.
	// failedSaved says that the job has failed, and has a saved description.
	finish(failure error, failedSaved bool) (resumable bool)
}

// lockedFolder is the holder of a job whose checkpoints are on a disk.
type lockedFolder struct{ *jobRecord }

// The phases of a record.
const (
	unsaved   int32 = iota // not written yet, because the job may end soon
	upToDate               // written, and updated regularly
	stale                  // written, but no longer updated
	abandoned              // not written, and never will be
)

// stopped maps each phase to the one that follows when writing fails or must end.
var stopped = map[int32]int32{unsaved: abandoned, upToDate: stale, stale: stale, abandoned: abandoned}

// disk contains the disk operations, which tests replace.
type disk struct {
	lock  func(root, id string) (unlock func(), err error)
	save  func(j *jobs.Job, root string) error
	sweep func(dir string) error
}

var realDisk = disk{jobs.Lock, (*jobs.Job).Save, jobs.Sweep}

const (
	// saveEvery is how often the job's progress is saved. A quick job saves it after each of saveSteps parts.
	saveEvery, saveSteps = time.Second, 10
	// stepTimeout is how long a job waits for a step of its record, which a busy disk may delay for
	// seconds. Once a step has taken longer, the job waits only for hungStepTimeout.
	stepTimeout, hungStepTimeout = 8 * time.Second, 500 * time.Millisecond
	// ioTimeout is how long a job waits for other work on a disk.
	ioTimeout = 2 * time.Second
	// maxSteps is more steps than any job has.
	maxSteps = 16
)

func (o *ownership) newRecord() *jobRecord {
	rec := &jobRecord{
		Request: o.request, owner: o, disk: realDisk, stepTimeout: stepTimeout,
		steps: make(chan func() bool, maxSteps), advanced: make(chan struct{}, 1),
		rows: make(map[uint32]int64), parts: make(map[uint32]rankstats.Part), unkept: make(map[uint32]int64),
	}
	rec.holder = lockedFolder{rec}
	return rec
}

// Place returns the place of the jobs in a folder, from which they can be removed with their drafts.
func Place(root string, store anywhere.Store) jobs.Place {
	return jobs.Place{Root: root, Store: store, Layouts: raster.Layouts()}
}

func (o *Request) place() jobs.Place { return Place(o.Checkpoint.Root, o.Store) }

// do runs a step, and waits a limited time for its end.
func (rec *jobRecord) do(step func() (more bool)) {
	rec.start.Do(func() {
		rec.tick = time.NewTicker(saveEvery)
		go rec.run()
	})
	done := make(chan struct{})
	rec.steps <- func() bool {
		defer close(done)
		return step()
	}
	limit := rec.stepTimeout
	if rec.hung.Load() {
		limit = min(limit, hungStepTimeout)
	}
	select {
	case <-done:
		rec.hung.Store(false)
	case <-time.After(limit):
		rec.hung.Store(true)
	}
}

func (rec *jobRecord) run() {
	defer rec.tick.Stop()
	for more := true; more; {
		select {
		case step := <-rec.steps:
			more = step()
			continue
		case <-rec.tick.C:
		case <-rec.advanced:
		}
		if rec.phase.Load() == upToDate {
			rec.save()
		}
	}
}

// lock prevents other processes from running the job.
func (rec *jobRecord) lock() error {
	runs := make(chan bool, 1)
	rec.do(func() bool {
		free, err := rec.takeLock()
		runs <- errors.Is(err, jobs.ErrRuns)
		switch {
		case errors.Is(err, jobs.ErrRuns):
			return false
		case err != nil:
			rec.stopSaving(err)
		}
		rec.free = free
		return true
	})
	select {
	case elsewhere := <-runs:
		if elsewhere {
			return rec.errRunning()
		}
	default: // the disk hangs; later steps wait for it
	}
	return nil
}

func (rec *jobRecord) errRunning() error {
	running := &jobs.RunningError{Job: rec.job.ID}
	if !rec.Checkpoint.Shared {
		running.Host, _ = os.Hostname()
	}
	return &OptionError{Err: running}
}

// takeLock locks the job's folder, or says that this is impossible. Only steps may call it.
func (rec *jobRecord) takeLock() (free func(), err error) {
	root := rec.Checkpoint.Root
	if free, err = rec.disk.lock(root, rec.job.ID); err == nil && local.LacksLock(filepath.Join(root, rec.job.ID)) {
		rec.warnf("%s has no file locks: checkpoints work, but nothing prevents resuming or removing this job while it runs", root)
	}
	return free, err
}

// save writes the current description. Only steps may call it.
func (rec *jobRecord) save() {
	if phase := rec.phase.Load(); phase == stale || phase == abandoned || rec.hasLostFolder() {
		return
	}
	if rec.free == nil {
		free, err := rec.takeLock()
		if err != nil {
			rec.stopSaving(err)
			return
		}
		rec.free = free
	}
	rec.mu.Lock()
	rec.unsaved = 0
	var done int64
	for _, rows := range rec.rows {
		done += rows
	}
	rec.job.Rows = cmp.Or(rec.all, rec.rowsOfOutput, rec.job.Rows)
	if all, computed, _, ok := rankstats.RowsOf(slices.Collect(maps.Values(rec.parts))); ok {
		for _, rows := range rec.unkept {
			computed -= float64(rows)
		}
		rec.job.Computed = new(max(*cmp.Or(rec.job.Computed, new(0.0)), computed/all))
	}
	rec.mu.Unlock()
	rec.job.Environments = rec.environments.marshal()
	rec.job.Done = max(rec.job.Done, min(done, rec.job.Rows))
	if err := rec.disk.save(rec.job, rec.Checkpoint.Root); err != nil {
		rec.stopSaving(err)
		return
	}
	rec.phase.Store(upToDate)
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.recorded = rec.job.Remove
}

// stopSaving ends all updates after an error. Only steps may call it.
func (rec *jobRecord) stopSaving(err error) {
	rec.phase.Store(stopped[rec.phase.Load()])
	rec.warn(err)
}

// warn says once that some or all ranks write no more checkpoints.
func (rec *jobRecord) warn(err error) {
	rec.warned.Do(func() {
		rec.Log.Warn(messages.OneLine("no more checkpoints: " + err.Error() + "; the job continues without them"))
	})
}

// checkpoint returns the checkpoint settings for the ranks.
func (rec *jobRecord) checkpoint(attempt string) checkpoint.Options {
	if rec == nil {
		return checkpoint.Options{}
	}
	c := checkpoint.Options{Mode: rec.Checkpoint.Mode, Every: rec.Checkpoint.Every, Name: attempt, Resume: rec.found, Eager: rec.eager}
	if phase := rec.phase.Load(); phase == stale || phase == abandoned {
		c.Mode = checkpoint.Off
	}
	copy(c.ID[:], rec.job.Ledger)
	c.Dir = rec.job.ID
	rec.holder.locate(&c)
	return c
}

func (rec lockedFolder) locate(c *checkpoint.Options) {
	if rec.Checkpoint.Shared {
		c.Dir = rec.localFolder()
	} else {
		c.Name += string(rec.mark)
	}
}

// isSaved reports whether the job's description is on the disk.
func (rec *jobRecord) isSaved() bool { return rec != nil && rec.phase.Load() == upToDate }

// giveUp ends all updates after an error.
func (rec *jobRecord) giveUp(err error) {
	rec.do(func() bool {
		rec.stopSaving(err)
		return true
	})
}

// file returns a file that exists as long as the job can be resumed.
func (rec *jobRecord) file() string {
	if rec == nil {
		return ""
	}
	return rec.holder.markerFile()
}

func (rec lockedFolder) markerFile() string { return jobs.File(rec.Checkpoint.Root, rec.job.ID) }

// earlierDraft returns the draft of OUTPUT from an earlier attempt, or "". That draft is the first
// entry of Job.Remove; the draft of a table comes after it.
func (rec *jobRecord) earlierDraft() string {
	if rec == nil || !rec.found || len(rec.job.Remove) == 0 || rec.pages != "" && strings.HasPrefix(rec.job.Remove[0], rec.pages) {
		return ""
	}
	return rec.job.Remove[0]
}

// begin sets the job's temporary files. It writes the description unless the job may end soon. An upload
// costs money until it is aborted, so it is recorded at once.
func (rec *jobRecord) begin(remove []string) {
	if rec == nil {
		return
	}
	if rec.pages != "" {
		remove = append(slices.Clip(remove), rec.pages)
	}
	rec.mu.Lock()
	rec.drafts = remove
	rec.mu.Unlock()
	rec.do(func() bool {
		rec.job.Remove = remove
		recordsWork := rec.Checkpoint.Mode != checkpoint.Auto || rec.Many != nil || rec.runsCode || rec.eager
		if recordsWork || rec.isSaved() || slices.ContainsFunc(remove, storage.IsAddress) {
			rec.save()
		}
		return true
	})
}

// progress evaluates a rank's latest result.
func (rec *jobRecord) progress(member uint32, host string, r *ranks.Result) {
	if rec == nil {
		return
	}
	if rec.Many == nil {
		rec.mu.Lock()
		rec.unsaved += max(0, r.Since-rec.parts[member].Since)
		if rec.unsaved > r.All/saveSteps {
			select {
			case rec.advanced <- struct{}{}:
			default: // a save is pending
			}
		}
		rec.parts[member] = r.Part
		if !rec.eager { // a stack needs no tiles of the planes that it has finished
			rec.unkept[member] = r.Unkept
		}
		rec.mu.Unlock()
	}
	rec.count(member, r.Rows, 0, r.Kept > 0 && (!rec.runsCode || r.Tiles > 0)) // code may fail on its first block
	if r.Orphans {
		rec.warnOrphans()
	}
	if r.Checkpoint != "" {
		rec.warn(fmt.Errorf("host %s: %s", host, r.Checkpoint)) // other hosts may still write checkpoints
	}
}

// count sets how much a member has done, the number of images, and whether the ledger contains
// finished work. It saves the description when that becomes true.
func (rec *jobRecord) count(member uint32, done, all int64, hasResults bool) {
	rec.mu.Lock()
	defer rec.mu.Unlock()
	if rec.Many == nil || all > 0 { // ranks do not know how many images are done
		rec.rows[member], rec.all = done, all
	}
	if hasResults && !rec.hasResults {
		rec.hasResults = true
		rec.steps <- func() bool {
			rec.save()
			return true
		}
	}
}

// setRows corrects the height of OUTPUT. rec may be nil.
func (rec *jobRecord) setRows(rows int) {
	if rec != nil {
		rec.mu.Lock()
		defer rec.mu.Unlock()
		rec.rowsOfOutput = int64(rows)
	}
}

// freeze ends all updates.
func (rec *jobRecord) freeze() {
	if rec != nil {
		rec.do(func() bool {
			rec.phase.Store(stopped[rec.phase.Load()])
			return true
		})
	}
}

// end releases the job. If it has failed and can be resumed, its files stay, and end returns true.
// Otherwise its uploads are aborted.
func (rec *jobRecord) end(err error) (resumable bool) {
	if rec == nil {
		return false
	}
	rec.do(func() bool {
		if err != nil && rec.phase.Load() == upToDate {
			rec.save() // with the final progress
			// An engine may have killed the ranks before they could report their first checkpoints.
			segments, _ := ledger.Segments(rec.localFolder())
			rec.mu.Lock()
			rec.hasResults = rec.hasResults || rec.Many == nil && len(segments) > 0 && !InUserCode(err)
			rec.mu.Unlock()
		}
		return true
	})
	if err == nil {
		local.Discard(rec.pages)
		rec.orphans.Remove()
	}
	phase := rec.phase.Load()
	resumable = rec.holder.finish(err, err != nil && (phase == upToDate || phase == stale))
	if !resumable && !rec.left && rec.leavesCheckpoints(err) {
		jobs.NoteEnded(rec.checkpoint("").Dir)
	}
	return resumable
}

// leavesCheckpoints reports whether other hosts may keep checkpoints of a job that has ended with err. Ranks remove their
// own only when the job succeeds.
func (rec *jobRecord) leavesCheckpoints(err error) bool {
	wasAway := func(h roster.HostStatus) bool { return !h.Head && (err != nil || h.State != roster.StateWorking) }
	return rec.hadHosts || rec.Launch.Fleet != nil && slices.ContainsFunc(rec.Launch.Fleet.Hosts(), wasAway)
}

func (rec lockedFolder) finish(failure error, failedSaved bool) (resumable bool) {
	rec.mu.Lock()
	drafts := rec.drafts
	rec.mu.Unlock()
	if rec.hasLostFolder() {
		// The ranks of this head may have written checkpoints after the successor has removed the job.
		jobs.SweepEnded([]string{rec.localFolder()})
		rec.left, failedSaved = true, false
	}
	resumable = failedSaved && rec.canResume(failure)
	if failedSaved && !resumable {
		rec.aborted = true
		if err := rec.place().AbortUploads(context.Background(), drafts); err != nil {
			rec.left = true
			rec.warnKept(err)
		}
	}
	if resumable && isA[interrupted](failure) {
		rec.sync()
	}
	rec.do(func() bool {
		if !resumable && !rec.left {
			// After an error, jobs.Prune removes the rest later.
			_ = rec.disk.sweep(rec.localFolder())
		}
		if rec.free != nil {
			rec.free()
		}
		return false
	})
	return resumable
}
