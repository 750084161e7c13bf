package job

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"time"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/mirror"
)

// A head whose checkpoints are in a store owns its job by a lease instead of a lock. It may be stopped, replaced and
// woken at any moment. Its successor is safe, because:
//
//   - its description changes only by conditional writes;
//   - one of those must succeed right before it creates, commits or destroys a draft, unless the lease says that
//     the job is over, after which no successor exists;
//   - ranks get no signed address while a renewal is overdue, and the job ends if renewals keep failing;
//   - a successor uses no local draft that a silent head or its ranks may still have open.

// TakenOver ends a job whose lease another process has taken.
type TakenOver struct{ What string }

func (e *TakenOver) Error() string {
	return fmt.Sprintf("another process has taken over or removed %s; this one stops and commits nothing more", e.What)
}

// cutOff ends a job whose lease cannot be renewed. Another process may have taken it.
type cutOff struct {
	what string
	why  error
}

func (e *cutOff) Error() string {
	return fmt.Sprintf("cannot check whether another process has taken over %s, so this one commits nothing more; resume it when the store works: %v", e.what, e.why)
}

// hasLostLease reports whether a job's context has ended for the lack of a lease.
func hasLostLease(job context.Context) bool {
	return isA[*TakenOver](context.Cause(job)) || isA[*cutOff](context.Cause(job))
}

// whileOwner is a log handler that drops all messages once the job has lost a lease, since later
// errors are only consequences of that loss.
type whileOwner struct {
	slog.Handler
	job context.Context
}

func (h whileOwner) Enabled(ctx context.Context, level slog.Level) bool {
	return h.Handler.Enabled(ctx, level) && !hasLostLease(h.job)
}

// ownership has the leases of a job. A job without leases always counts as the owner.
type ownership struct {
	store      anywhere.Store
	stop       context.CancelCauseFunc // ends the job
	leases     []*lease.Lease          // all are taken before ranks start
	endWaiting context.CancelFunc      // nil before awaitStores
}

// takeLease takes a lease whose loss ends the job. what names it for the user.
func (o *ownership) takeLease(ctx context.Context, address, what string, initial json.RawMessage) (*lease.Lease, error) {
	held, err := lease.Take(ctx, o.store.Remote, address, storage.LockOptions{Initial: initial, Owns: mirror.IsChunk, Lost: func(why error) {
		if errors.Is(why, lease.ErrLost) {
			o.stop(&TakenOver{what})
		} else {
			o.stop(&cutOff{what, why})
		}
	}})
	if err == nil {
		o.leases = append(o.leases, held)
	}
	return held, err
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
	return errors.Is(o.owns(ctx), lease.ErrLost)
}

// answer answers a rank's question about a store.
func (o *ownership) answer(ctx context.Context, question []byte) []byte {
	if o.owns(ctx) != nil {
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
	return nil
}

// lockRecord prevents other processes from running the job.
func (o *ownership) lockRecord(ctx context.Context, k *jobRecord) error {
	switch {
	case o.store.IsRemote(k.Checkpoint.Root):
		return o.leaseRecord(ctx, k)
	case k.Many == nil && !k.found && k.Checkpoint.Mode == checkpoint.Auto:
		return nil // the job may end too soon to need a record, so its first save takes the lock
	}
	return k.lock()
}

// leaseRecord takes the lease of a job whose record is in a store.
func (o *ownership) leaseRecord(ctx context.Context, k *jobRecord) error {
	var initial json.RawMessage
	if !k.found {
		initial, _ = json.Marshal(k.job) // a description can be marshalled
	}
	id, address := k.job.ID, k.place().Folder(k.job.ID)
	held, err := o.takeLease(ctx, address, "job "+id, initial)
	switch {
	case k.found && errors.Is(err, fs.ErrNotExist):
		return mistake("", "job %s: %w", id, lease.ErrOver)
	case errors.Is(err, jobs.ErrRuns):
		return mistake("", "job %s: %w: its head still renews the record; wait for it, or stop it", id, err)
	case errors.Is(err, lease.ErrOver):
		return mistake("", "job %s: %w", id, err)
	case err != nil:
		return k.storeError(err)
	}
	// The former head may have begun drafts since the description was read.
	if latest, err := jobs.Parse(held.Content(), address, id); err == nil {
		k.job.Remove, k.job.Uploads, k.job.Takeovers = latest.Remove, latest.Uploads, latest.Takeovers
	}
	o.store.Remote.AllowWrites(address)
	k.holder, k.free, k.recorded = heldLease{k, held}, func() {}, k.job.Remove
	k.phase.Store(upToDate)
	k.disk.save = saveIn(held)
	if held.Contested {
		k.job.Takeovers++
		k.leaveLocalDrafts()
	}
	return nil
}

// saveIn returns the disk.save of a job in a store. Mere progress waits for the next renewal, since stores limit the
// writes of one object. So does a description that the store fails to take.
func saveIn(held *lease.Lease) func(*jobs.Job, string) error {
	var saved []byte // without the progress
	return func(j *jobs.Job, _ string) error {
		rest := *j
		rest.Rows, rest.Done, rest.Computed = 0, 0, 0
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

func (k *jobRecord) storeError(err error) error { return fmt.Errorf("option checkpoint-dir: %w", err) }

// leaveLocalDrafts removes the local drafts of the former head, which may wake up and write to
// them. A job on one image first copies its draft, and continues in the copy.
func (k *jobRecord) leaveLocalDrafts() {
	old := k.oldDrafts()
	if draft := k.leftover(); k.Many == nil && draft != "" {
		if own, err := k.Store.Isolate(k.Output, draft); err != nil {
			k.job.Remove = nil // its tiles are computed again
		} else if own != draft {
			k.job.Remove = []string{own}
		}
	}
	for _, draft := range old {
		local.Discard(draft)
	}
}

// ownID turns the ID of a local draft into one that no replaced head has used. k may be nil.
func (k *jobRecord) ownID(id string) string {
	if k == nil || k.job.Takeovers == 0 {
		return id
	}
	own := files.ID(id, strconv.Itoa(k.job.Takeovers))
	return hex.EncodeToString(own[:])
}

// lastUpload limits how long a failed job uploads this machine's latest checkpoints.
const lastUpload = 10 * time.Second

// heldLease is the holder of a job whose checkpoints are in a store.
type heldLease struct {
	*jobRecord
	lease *lease.Lease
}

func (k heldLease) locate(c *checkpoint.Options) {
	c.Mirror, c.Store = k.place().Folder(k.job.ID), k.Store
}

// proof returns a file that always exists, since the store has had the description from the start.
func (heldLease) proof() string { return os.DevNull }

func (k heldLease) openJournal(ctx context.Context, j *imageJournal) error {
	if err := k.mirrorJournal(ctx, j, k.lease, nil); err != nil {
		return k.storeError(err)
	}
	return nil
}

// finish reports whether the job can still be resumed by this user.
func (k heldLease) finish(failure error, failedSaved bool) bool {
	resumable := failedSaved && (k.lease.GivenUp() || k.canResume(failure)) // a lease that is given up stays in the store
	ctx, place := context.Background(), k.place()
	k.do(func() bool { return false })
	k.mu.Lock()
	id, drafts, recorded := k.job.ID, k.drafts, k.recorded
	k.mu.Unlock()
	var err error
	if resumable {
		k.completeLedger(failure)
		err = k.lease.Release()
	} else {
		last := &jobs.Job{ID: id, Begun: k.job.Begun, Input: k.job.Input, Output: k.job.Output, Ops: k.job.Ops}
		if failure != nil {
			last.Remove = drafts
		}
		b, _ := json.Marshal(last) // a description can be marshalled
		if err = k.lease.End(b); err == nil {
			err, k.aborted = place.AbortUploads(ctx, last.Remove), failure != nil
		}
		if err == nil {
			err = place.Sweep(ctx, id)
		}
	}
	k.left = err != nil && failure != nil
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
		k.warnKept(err)
	case err != nil && !resumable:
		k.warnKept(fmt.Errorf("cannot be removed from %s: %w", place.Root, err))
	}
	return resumable
}

// completeLedger uploads what this machine's ranks have recorded last.
func (k heldLease) completeLedger(failure error) {
	ctx := context.Background()
	if !isA[interrupted](failure) { // otherwise the end of the machine is the deadline
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lastUpload)
		defer cancel()
	}
	if k.lease.Confirm() != nil {
		return // Release has the same error
	}
	if err := mirror.Complete(ctx, k.Store.Remote, k.place().Folder(k.job.ID), k.localFolder()); err != nil {
		k.warnUnsynced(err)
	}
}

// localFolder returns the job's folder on this machine.
func (k *jobRecord) localFolder() string { return k.place().OnHost().Folder(k.job.ID) }
