package job

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/internal/storage/mirror"
	"halorun/kernels"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
)

// A head whose checkpoints are in a store owns its job by a lease instead of a lock. It may be stopped, replaced and
// woken at any moment. Its successor is safe, because:
//
//   - its description changes only by conditional writes;
//   - one of those must succeed right before it creates, commits or destroys a draft, unless the lease says that
//     the job is over, after which no successor exists;
//   - ranks get no signed address while a renewal is overdue, and the job ends if renewals keep failing;
//   - a successor uses no local draft that a silent head or its ranks may still have open.
//
// With checkpoints on a disk, a standby or another machine replaces a silent head. Then jobs.Head is the lease, and the
// successor also takes the lock and the journal away from that head.

// TakenOver ends a job whose lease another process has taken.
type TakenOver struct{ What string }

func (e *TakenOver) Error() string {
	return fmt.Sprintf("another process has taken over or removed %s; this one stops and commits nothing more", e.What)
}

// leaseRenewalError ends a job whose lease cannot be renewed. Another process may have taken it.
type leaseRenewalError struct {
	what string
	why  error
}

func (e *leaseRenewalError) Error() string {
	return fmt.Sprintf("cannot check whether another process has taken over %s, so this one commits nothing more; resume it when the store works: %v", e.what, e.why)
}

// hasLostLease reports whether a job's context has ended for the lack of a lease.
func hasLostLease(job context.Context) bool {
	return isA[*TakenOver](context.Cause(job)) || isA[*leaseRenewalError](context.Cause(job))
}

// ownerLogHandler is a log handler that drops all messages once the job has lost a lease, since
// later errors are only consequences of that loss.
type ownerLogHandler struct {
	slog.Handler
	job context.Context
}

func (h ownerLogHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.Handler.Enabled(ctx, level) && !hasLostLease(h.job)
}

// ownership has the leases of a job. A job without leases always counts as the owner.
type ownership struct {
	store      anywhere.Store
	stop       context.CancelCauseFunc // ends the job
	request    *Request
	head       *jobs.Head         // nil if no other machine can take over
	lead       func() *jobs.Head  // as in Role
	output     *jobs.Head         // the lease of leaseOutput, or nil
	leases     []*lease.Lease     // all are taken before ranks start
	endWaiting context.CancelFunc // nil before awaitStores
}

// takeLease takes a lease whose loss ends the job. what names it for the user.
func (o *ownership) takeLease(ctx context.Context, address, what string, how storage.LockOptions) (*lease.Lease, error) {
	how.Owns, how.Lost = mirror.IsChunk, func(why error) {
		if errors.Is(why, lease.ErrLost) {
			o.stop(&TakenOver{what})
		} else {
			o.stop(&leaseRenewalError{what, why})
		}
	}
	defer await(o.request, "waiting for a former head to give up "+what)()
	held, err := lease.Take(ctx, o.store.Remote, address, how)
	for how.AtOnce && errors.Is(err, jobs.ErrRuns) && !o.head.IsReplaced() { // the former head still renews it
		if !sleep.For(ctx, rand.N(lease.Period)) {
			return nil, context.Cause(ctx)
		}
		held, err = lease.Take(ctx, o.store.Remote, address, how)
	}
	if err == nil {
		o.leases = append(o.leases, held)
	}
	return held, err
}

// leaseOutput comes before the file lock of an update or an index, which lies at or below a path. It reports whether
// that lock may be one of a silent process, and must be seized. In a shared folder only a lease can tell,
// since a lock may outlive its machine there.
func (o *ownership) leaseOutput(ctx context.Context, path, what string) (seize bool) {
	seize = o.head.HasSeized()
	if disk, _ := platform.DiskAt(filepath.Dir(path)); !disk.Incoherent {
		return seize
	}

	self := jobs.Candidate{Place: Place(path+".lease", o.store), Run: NewID(), Lost: func() { o.stop(&TakenOver{what}) }}
	take := self.Lead
	if seize {
		take = self.Seize
	}
	var err error
	o.output, err = take(ctx)
	return err == nil && (seize || o.output.HasSeized()) // after an error, the lock decides
}

// releaseOutput follows the end of that lock.
func (o *ownership) releaseOutput() {
	if o.output != nil {
		o.output.End(jobs.Ending{Over: true})
		_ = os.Remove(o.output.Place.Root) // a successor may be in it
	}
}

// owns reports whether the job may go on. It sends nothing, but waits for overdue renewals.
func (o *ownership) owns(ctx context.Context) error {
	for _, held := range o.leases {
		if err := held.Check(ctx); err != nil {
			return err
		}
	}
	return nil
}

// isReplaced reports whether another process has taken over. It waits only briefly.
func (o *ownership) isReplaced() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := o.owns(ctx)
	return errors.Is(err, lease.ErrLost) || err == nil && (o.head.IsReplaced() || o.output.IsReplaced())
}

// answer answers a rank's question about a store.
func (o *ownership) answer(ctx context.Context, question []byte) []byte {
	if err := o.owns(ctx); err != nil {
		return nil // the job is ending
	}
	return o.store.Remote.Answer(ctx, question)
}

// confirm proves that the job may change OUTPUT and its drafts. It waits while the store of a lease fails.
func (o *ownership) confirm(ctx context.Context) error {
	for _, held := range o.leases {
		if err := held.Insist(ctx); err != nil {
			return err
		}
	}
	if err := o.head.AwaitStore(ctx); err != nil {
		return err
	}
	return o.confirmOnDisks()
}

// confirmAbort is confirm, but does not wait for a store that fails.
func (o *ownership) confirmAbort() error {
	for _, held := range o.leases {
		if err := held.Confirm(); err != nil {
			return err
		}
	}
	return o.confirmOnDisks()
}

// confirmOnDisks asks the leases on disks. A job can end without its checkpoints, but waits for the disk of its OUTPUT.
func (o *ownership) confirmOnDisks() error {
	if o.head.IsReplaced() {
		return lease.ErrLost
	}
	return o.output.Insist()
}

// hasLostFolder reports whether another process has taken over a job whose record is on a disk.
func (rec *jobRecord) hasLostFolder() bool {
	return !rec.Store.IsRemote(rec.Checkpoint.Root) && rec.owner.head.IsReplaced()
}

// lockRecord prevents other processes from running the job.
func (o *ownership) lockRecord(ctx context.Context, rec *jobRecord) error {
	if o.head.IsReplaced() {
		return lease.ErrLost
	}
	// An owner that has lost the head's lease has no claim to the record.
	succeeds := o.head != nil && rec.job.Head == o.head.Key
	rec.job.Head = cmp.Or(o.head, new(jobs.Head)).Key
	switch {
	case o.store.IsRemote(rec.Checkpoint.Root):
		return o.leaseRecord(ctx, rec, succeeds)
	case succeeds && (rec.owner.head.HasSeized() || o.store.IsLocked(ctx, rec.localFolder())):
		return rec.seizeFolder(ctx)
	case rec.Many == nil && !rec.found && rec.Checkpoint.Mode == checkpoint.Auto:
		return nil // the job may end too soon to need a record, so its first save takes the lock
	}
	return rec.lock()
}

// seizeFolder takes a record on a disk from a head that may wake up.
func (rec *jobRecord) seizeFolder(ctx context.Context) error {
	if err := local.Seize(filepath.Join(rec.localFolder(), journalName)); err != nil {
		return rec.storeError(err)
	}
	jobs.BreakLock(rec.localFolder())
	rec.isolateDrafts()
	rec.awaitFormerRanks(ctx)
	return rec.lock()
}

// leaseRecord takes the lease of a job whose record is in a store.
func (o *ownership) leaseRecord(ctx context.Context, rec *jobRecord, atOnce bool) error {
	var initial json.RawMessage
	if !rec.found {
		initial, _ = json.Marshal(rec.job) // a description can be marshalled
	}
	id, address := rec.job.ID, rec.place().Folder(rec.job.ID)
	held, err := o.takeLease(ctx, address, "job "+id, storage.LockOptions{Initial: initial, AtOnce: atOnce})
	switch {
	case rec.found && errors.Is(err, fs.ErrNotExist):
		return optionErrorf("", "job %s: %w", id, lease.ErrOver)
	case errors.Is(err, jobs.ErrRuns):
		return rec.errRunning()
	case errors.Is(err, lease.ErrOver):
		return optionErrorf("", "job %s: %w", id, err)
	case err != nil:
		return rec.storeError(err)
	}
	// The former head may have begun drafts since the description was read.
	if latest, err := jobs.Parse(held.Content(), address, id); err == nil {
		rec.job.Remove, rec.job.Uploads, rec.job.Takeovers = latest.Remove, latest.Uploads, latest.Takeovers
	}
	o.store.Remote.AllowWrites(address)
	rec.holder, rec.free, rec.recorded = heldLease{rec, held}, func() {}, rec.job.Remove
	rec.phase.Store(upToDate)
	rec.disk.save = saveIn(held)
	if held.Contested || rec.found && rec.owner.head.HasSeized() {
		rec.isolateDrafts()
		rec.awaitFormerRanks(ctx)
	}
	return nil
}

// awaitFormerRanks waits until the ranks of a replaced head have given it up, since their model may fill a GPU.
func (rec *jobRecord) awaitFormerRanks(ctx context.Context) {
	if !kernels.RunsCode(rec.job.Ops) {
		return
	}
	heartbeat := cmp.Or(rec.Launch.Heartbeat, launcher.DefaultHeartbeat)
	wait := max(0, control.FenceTimeout(heartbeat)-lease.Silence())
	if rec.Checkpoint.Standby { // it has waited for the whole timeout
		wait = 0
	}
	if wait > 0 {
		rec.Log.Info(fmt.Sprintf("waiting %.0f s for the ranks of the former head to end", wait.Seconds()))
	}
	sleep.For(ctx, wait+2*lease.Period) // a head that still runs notices its loss, and ends them
}

// saveIn returns the disk.save of a job in a store. Mere progress waits for the next renewal, since stores limit the
// writes of one object. So does a description that the store fails to take.
func saveIn(held *lease.Lease) func(*jobs.Job, string) error {
	var saved []byte // without the progress
	return func(j *jobs.Job, _ string) error {
		rest := *j
		rest.Rows, rest.Done, rest.Computed = 0, 0, nil
		whole, _ := json.Marshal(j) // a description can be marshalled
		essence, _ := json.Marshal(&rest)
		if bytes.Equal(essence, saved) {
			held.Note(whole)
			return nil
		}
		saved = essence
		if err := held.Set(whole); errors.Is(err, lease.ErrLost) || errors.Is(err, lease.ErrGivenUp) {
			return err
		}
		return nil
	}
}

func (rec *jobRecord) storeError(err error) error {
	return notice.Errorf("option checkpoint-dir: %w", err)
}

// isolateDrafts continues in copies of the local drafts of the former head, which may wake up and write to them.
// Without a copy, their tiles are computed again.
func (rec *jobRecord) isolateDrafts() {
	rec.job.Takeovers++
	next := func(id string) string { return successorID(id, rec.job.Takeovers) }
	all := slices.Clone(rec.job.Remove)
	for i, draft := range all {
		if draft == rec.pages {
			continue
		}
		if rec.Many != nil || draft == rec.earlierDraft() { // a table is written again
			if own, err := rec.Store.Isolate(draft, next); err == nil {
				all[i] = own
			}
		}
		local.Discard(draft)
	}
	rec.job.Remove = all
}

func successorID(id string, takeover int) string {
	return fmt.Sprintf("%x", files.ID(id, strconv.Itoa(takeover)))
}

// draftID turns the ID of a local draft into one that no replaced head has used. rec may be nil.
func (rec *jobRecord) draftID(id string) string {
	for n := 1; rec != nil && n <= rec.job.Takeovers; n++ {
		id = successorID(id, n)
	}
	return id
}

// finalUploadTimeout limits how long a failed job uploads this machine's latest checkpoints.
const finalUploadTimeout = 10 * time.Second

// heldLease is the holder of a job whose checkpoints are in a store.
type heldLease struct {
	*jobRecord
	lease *lease.Lease
}

func (rec heldLease) locate(c *checkpoint.Options) {
	c.Mirror, c.Store = rec.place().Folder(rec.job.ID), rec.Store
}

// markerFile returns a file that always exists, since the store has had the description from the
// start.
func (heldLease) markerFile() string { return os.DevNull }

func (rec heldLease) openJournal(ctx context.Context, j *imageJournal) error {
	if err := rec.mirrorJournal(ctx, j, rec.lease, nil); err != nil {
		return rec.storeError(err)
	}
	return nil
}

// finish reports whether the job can still be resumed by this user.
func (rec heldLease) finish(failure error, failedSaved bool) bool {
	resumable := failedSaved && (rec.lease.GivenUp() || rec.canResume(failure)) // a lease that is given up stays in the store
	ctx, place := context.Background(), rec.place()
	rec.do(func() bool { return false })
	rec.mu.Lock()
	id, drafts, recorded := rec.job.ID, rec.drafts, rec.recorded
	rec.mu.Unlock()
	var err error
	isDeposed := failure != nil && rec.owner.head.IsReplaced()
	switch {
	case isDeposed: // the successor is about to take the record
		err, resumable = rec.lease.Release(), false
	case resumable:
		rec.completeLedger(failure)
		err = rec.lease.Release()
	default:
		last := &jobs.Job{ID: id, Begun: rec.job.Begun, Input: rec.job.Input, Output: rec.job.Output, Ops: rec.job.Ops}
		if failure != nil {
			last.Remove = drafts
		}
		b, _ := json.Marshal(last) // a description can be marshalled
		if err = rec.lease.End(b); err == nil {
			err, rec.aborted = place.AbortUploads(ctx, last.Remove), failure != nil
		}
		if err == nil {
			err = place.Sweep(ctx, id)
		}
	}
	rec.left = isDeposed || (err != nil && failure != nil)
	switch {
	case errors.Is(err, lease.ErrLost):
		// No successor knows of drafts that this head has begun after the takeover.
		if failure != nil {
			_ = place.RemoveDrafts(ctx, slices.DeleteFunc(slices.Clone(drafts), func(d string) bool { return slices.Contains(recorded, d) }))
		}
		// Checkpoints of this head's ranks may have arrived after the successor has removed the job.
		if _, err := place.Load(ctx, id); errors.Is(err, fs.ErrNotExist) {
			_ = place.Sweep(ctx, id) // they are small, and the job's error says more
		}
		return false
	case errors.Is(err, jobs.ErrUploadStays):
		rec.warnKept(err)
	case err != nil && !resumable && !isDeposed:
		rec.warnKept(fmt.Errorf("cannot be removed from %s: %w", place.Root, err))
	}
	return resumable
}

// completeLedger uploads what this machine's ranks have recorded last.
func (rec heldLease) completeLedger(failure error) {
	ctx := context.Background()
	if !isA[interrupted](failure) { // otherwise the end of the machine is the deadline
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, finalUploadTimeout)
		defer cancel()
	}
	if rec.lease.Confirm() != nil {
		return // Release has the same error
	}
	if err := mirror.Complete(ctx, rec.Store.Remote, rec.place().Folder(rec.job.ID), rec.localFolder()); err != nil {
		rec.warnUnsynced(err)
	}
}

// localFolder returns the job's folder on this machine.
func (rec *jobRecord) localFolder() string { return rec.place().OnHost().Folder(rec.job.ID) }
