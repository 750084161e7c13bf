package job

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/launcher/jobs"
	"halorun/launcher/observe"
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
	*Options
	disk     disk
	stepTime time.Duration
	hung     atomic.Bool               // the latest step did not end in time
	job      *jobs.Job                 // owned by the steps once there are any
	found    bool                      // this job continues an earlier one
	hadHosts bool                      // that one ran on other hosts
	runsCode bool                      // of python or exec, whose work is always worth keeping
	eager    bool                      // the job is a stack, which keeps each finished plane from the start
	change   func(old *jobs.Job) error // says how the files of INPUT differ, if they do; nil unless it is one image of many files
	inputTag string                    // the version of INPUT or of its root file, if its store has versions
	partners links.Partners            // of a job on one image
	holder   holder                    // keeps other processes out
	left     bool                      // after end: the drafts must stay, resumable or not
	pages    string                    // the work folder of a stack that version 1327e39 began, or ""
	aborted  bool                      // end has aborted the uploads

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
	rows         map[uint32]int64        // rows or images done, by member
	parts        map[uint32]observe.Part // by member, for a single image
	unsaved      int64                   // rows of parts since the last save
	all          int64                   // number of images, if there are many
	rowsOfOutput int64                   // after a trial call, or 0
	hasResults   bool                    // the ledger contains finished work
	drafts       []string                // of this attempt
	recorded     []string                // drafts that the saved description has, or has had
}

// holder has the record of a job for one process at a time: a lockedFolder, or a heldLease in a store.
type holder interface {
	// locate sets where ranks keep their checkpoints.
	locate(c *checkpoint.Options)
	// proof returns a file that exists as long as the job can be resumed.
	proof() string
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
	// stepTime is how long a job waits for a step of its record, which a busy disk may delay for seconds. Once a
	// step has taken longer, the job waits only for hungTime.
	stepTime, hungTime = 8 * time.Second, 500 * time.Millisecond
	// patience is how long a job waits for other work on a disk.
	patience = 2 * time.Second
	// maxSteps is more steps than any job has.
	maxSteps = 16
)

func (o *Options) newRecord() *jobRecord {
	k := &jobRecord{
		Options: o, disk: realDisk, stepTime: stepTime, steps: make(chan func() bool, maxSteps), advanced: make(chan struct{}, 1),
		rows: make(map[uint32]int64), parts: make(map[uint32]observe.Part),
	}
	k.holder = lockedFolder{k}
	return k
}

// Place returns the place of the jobs in a folder, from which they can be removed with their drafts.
func Place(root string, store anywhere.Store) jobs.Place {
	return jobs.Place{Root: root, Store: store, Layouts: raster.Layouts()}
}

func (o *Options) place() jobs.Place { return Place(o.Checkpoint.Root, o.Store) }

// do runs a step, and waits a limited time for its end.
func (k *jobRecord) do(step func() (more bool)) {
	k.start.Do(func() {
		k.tick = time.NewTicker(saveEvery)
		go k.run()
	})
	done := make(chan struct{})
	k.steps <- func() bool {
		defer close(done)
		return step()
	}
	limit := k.stepTime
	if k.hung.Load() {
		limit = min(limit, hungTime)
	}
	select {
	case <-done:
		k.hung.Store(false)
	case <-time.After(limit):
		k.hung.Store(true)
	}
}

func (k *jobRecord) run() {
	defer k.tick.Stop()
	for more := true; more; {
		select {
		case step := <-k.steps:
			more = step()
			continue
		case <-k.tick.C:
		case <-k.advanced:
		}
		if k.phase.Load() == upToDate {
			k.save()
		}
	}
}

// lock prevents other processes from running the job.
func (k *jobRecord) lock() error {
	runs := make(chan bool, 1)
	k.do(func() bool {
		free, err := k.takeLock()
		runs <- errors.Is(err, jobs.ErrRuns)
		switch {
		case errors.Is(err, jobs.ErrRuns):
			return false
		case err != nil:
			k.stopSaving(err)
		}
		k.free = free
		return true
	})
	select {
	case elsewhere := <-runs:
		if elsewhere {
			return mistake("", "job %s: %w", k.job.ID, jobs.ErrRuns)
		}
	default: // the disk hangs; later steps wait for it
	}
	return nil
}

// takeLock locks the job's folder, or says that this is impossible. Only steps may call it.
func (k *jobRecord) takeLock() (free func(), err error) {
	root := k.Checkpoint.Root
	if free, err = k.disk.lock(root, k.job.ID); err == nil && local.LacksLock(filepath.Join(root, k.job.ID)) {
		k.warnf("%s has no file locks: checkpoints work, but nothing prevents resuming or removing this job while it runs", root)
	}
	return free, err
}

// save writes the current description. Only steps may call it.
func (k *jobRecord) save() {
	if phase := k.phase.Load(); phase == stale || phase == abandoned {
		return
	}
	if k.free == nil {
		free, err := k.takeLock()
		if err != nil {
			k.stopSaving(err)
			return
		}
		k.free = free
	}
	k.mu.Lock()
	k.unsaved = 0
	var done int64
	for _, rows := range k.rows {
		done += rows
	}
	k.job.Rows = cmp.Or(k.all, k.rowsOfOutput, k.job.Rows)
	if all, computed, _, ok := observe.RowsOf(slices.Collect(maps.Values(k.parts))); ok {
		k.job.Computed = max(k.job.Computed, computed/all)
	}
	k.mu.Unlock()
	k.job.Environments = k.environments.marshal()
	k.job.Done = max(k.job.Done, min(done, k.job.Rows))
	if err := k.disk.save(k.job, k.Checkpoint.Root); err != nil {
		k.stopSaving(err)
		return
	}
	k.phase.Store(upToDate)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.recorded = k.job.Remove
}

// stopSaving ends all updates after an error. Only steps may call it.
func (k *jobRecord) stopSaving(err error) {
	k.phase.Store(stopped[k.phase.Load()])
	k.warn(err)
}

// warn says once that some or all ranks write no more checkpoints.
func (k *jobRecord) warn(err error) {
	k.warned.Do(func() {
		k.Log.Warn(messages.OneLine("no more checkpoints: " + err.Error() + "; the job continues without them"))
	})
}

// checkpoint returns the checkpoint settings for the ranks.
func (k *jobRecord) checkpoint(attempt string) checkpoint.Options {
	if k == nil {
		return checkpoint.Options{}
	}
	c := checkpoint.Options{Mode: k.Checkpoint.Mode, Every: k.Checkpoint.Every, Name: attempt, Resume: k.found, Eager: k.eager}
	if phase := k.phase.Load(); phase == stale || phase == abandoned {
		c.Mode = checkpoint.Off
	}
	copy(c.ID[:], k.job.Ledger)
	c.Dir = k.job.ID
	k.holder.locate(&c)
	return c
}

func (k lockedFolder) locate(c *checkpoint.Options) {
	if k.Checkpoint.Shared {
		c.Dir = k.localFolder()
	}
}

// isSaved reports whether the job's description is on the disk.
func (k *jobRecord) isSaved() bool { return k != nil && k.phase.Load() == upToDate }

// giveUp ends all updates after an error.
func (k *jobRecord) giveUp(err error) {
	k.do(func() bool {
		k.stopSaving(err)
		return true
	})
}

// file returns a file that exists as long as the job can be resumed.
func (k *jobRecord) file() string {
	if k == nil {
		return ""
	}
	return k.holder.proof()
}

func (k lockedFolder) proof() string { return jobs.File(k.Checkpoint.Root, k.job.ID) }

// leftover returns the draft of OUTPUT from an earlier attempt, or "". That draft is the first
// entry of Job.Remove; the draft of a table comes after it.
func (k *jobRecord) leftover() string {
	if k == nil || !k.found || len(k.job.Remove) == 0 || k.pages != "" && strings.HasPrefix(k.job.Remove[0], k.pages) {
		return ""
	}
	return k.job.Remove[0]
}

// begin sets the job's temporary files. It writes the description unless the job may end soon. An upload
// costs money until it is aborted, so it is recorded at once.
func (k *jobRecord) begin(remove []string) {
	if k == nil {
		return
	}
	if k.pages != "" {
		remove = append(slices.Clip(remove), k.pages)
	}
	k.mu.Lock()
	k.drafts = remove
	k.mu.Unlock()
	k.do(func() bool {
		k.job.Remove = remove
		keepsAllWork := k.Checkpoint.Mode != checkpoint.Auto || k.Many != nil || k.runsCode || k.eager
		if keepsAllWork || k.isSaved() || slices.ContainsFunc(remove, storage.IsAddress) {
			k.save()
		}
		return true
	})
}

// progress evaluates a rank's latest result.
func (k *jobRecord) progress(member uint32, result []byte) {
	var r ranks.Result
	if k == nil || json.Unmarshal(result, &r) != nil {
		return
	}
	if k.Many == nil {
		k.mu.Lock()
		part := observe.Part{All: r.All, Epoch: r.Epoch, Left: r.Left, Since: r.Since}
		k.unsaved += max(0, part.Since-k.parts[member].Since)
		if k.unsaved > r.All/saveSteps {
			select {
			case k.advanced <- struct{}{}:
			default: // a save is pending
			}
		}
		k.parts[member] = part
		k.mu.Unlock()
	}
	k.count(member, r.Rows, 0, r.Kept > 0 && (!k.runsCode || r.Tiles > 0)) // code may fail on its first block
	if r.Checkpoint != "" {
		k.warn(errors.New(r.Checkpoint)) // other hosts may still write checkpoints
	}
}

// count sets how much a member has done, the number of images, and whether the ledger contains
// finished work. It saves the description when that becomes true.
func (k *jobRecord) count(member uint32, done, all int64, hasResults bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.Many == nil || all > 0 { // ranks do not know how many images are done
		k.rows[member], k.all = done, all
	}
	if hasResults && !k.hasResults {
		k.hasResults = true
		k.steps <- func() bool {
			k.save()
			return true
		}
	}
}

// setRows corrects the height of OUTPUT. k may be nil.
func (k *jobRecord) setRows(rows int) {
	if k != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.rowsOfOutput = int64(rows)
	}
}

// freeze ends all updates.
func (k *jobRecord) freeze() {
	if k != nil {
		k.do(func() bool {
			k.phase.Store(stopped[k.phase.Load()])
			return true
		})
	}
}

// end releases the job. If it has failed and can be resumed, its files stay, and end returns true.
// Otherwise its uploads are aborted.
func (k *jobRecord) end(err error) (resumable bool) {
	if k == nil {
		return false
	}
	k.do(func() bool {
		if err != nil && k.phase.Load() == upToDate {
			k.save() // with the final progress
			// An engine may have killed the ranks before they could report their first checkpoints.
			segments, _ := ledger.Segments(k.localFolder())
			k.mu.Lock()
			k.hasResults = k.hasResults || k.Many == nil && len(segments) > 0 && !InUserCode(err)
			k.mu.Unlock()
		}
		return true
	})
	if err == nil {
		local.Discard(k.pages)
	}
	phase := k.phase.Load()
	resumable = k.holder.finish(err, err != nil && (phase == upToDate || phase == stale))
	if !resumable && !k.left && k.leavesCheckpoints(err) {
		jobs.NoteEnded(k.checkpoint("").Dir)
	}
	return resumable
}

// leavesCheckpoints reports whether other hosts may keep checkpoints of a job that has ended with err. Ranks remove their
// own only when the job succeeds.
func (k *jobRecord) leavesCheckpoints(err error) bool {
	wasAway := func(h roster.HostStatus) bool { return !h.Head && (err != nil || h.State != roster.StateWorking) }
	return k.hadHosts || k.Launch.Fleet != nil && slices.ContainsFunc(k.Launch.Fleet.Hosts(), wasAway)
}

func (k lockedFolder) finish(failure error, failedSaved bool) (resumable bool) {
	k.mu.Lock()
	drafts := k.drafts
	k.mu.Unlock()
	resumable = failedSaved && k.canResume(failure)
	if failedSaved && !resumable {
		k.aborted = true
		if err := k.place().AbortUploads(context.Background(), drafts); err != nil {
			k.left = true
			k.warnKept(err)
		}
	}
	if resumable && isA[interrupted](failure) {
		k.sync()
	}
	k.do(func() bool {
		if !resumable && !k.left {
			// After an error, jobs.Prune removes the rest later.
			_ = k.disk.sweep(k.localFolder())
		}
		if k.free != nil {
			k.free()
		}
		return false
	})
	return resumable
}
