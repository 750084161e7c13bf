package jobs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/internal/storage/web"
)

// The processes that run one command choose their head by the lease ROOT/.halorun.head.KEY. Unlike the job's
// record, it has a name that all of them know, and exists from before the first login until after the last
// machine is given back. The laws:
//
//   - At most one process holds it. A holder that was replaced finds that out before it commits.
//   - While a standby waits, it is never without a live holder for more than a few periods.
//   - A head that ends the job tells all waiting standbys before it gives the lease up.
//   - Only its loss ends a job. A full disk does not, and a hanging one only if a standby waits.

const headPrefix = ".halorun.head."

// headTime limits what a head waits for its lease. If renewals already fail, hurriedTime does.
const headTime, hurriedTime = 15 * time.Second, time.Second

// Candidate is a process that may become the head. Its JSON is the content of the lease.
type Candidate struct {
	Place Place  `json:"-"`
	Key   string `json:"-"` // stands for the command
	Lost  func() `json:"-"` // called when another process has taken over

	Run   string `json:"run"` // the ID of this attempt
	Job   string `json:"job"`
	Grows bool   `json:"grows,omitempty"` // it uses the machines of a provider
}

// Head is a Candidate that holds the lease. A nil Head has no rivals.
type Head struct {
	Candidate
	// Waited says that a standby has seen another head, and Seized that this process has taken the lease
	// from one whose processes may still run.
	Waited, Seized bool

	lease      *lease.Lease
	unlock     func()
	hangs      atomic.Bool // the latest question about the lease got no answer
	hasStandby atomic.Bool // one was seen
	left       atomic.Bool // this process has given up the lease, or has lost it
	awaited    int         // the periods for which Inherited has waited for a successor
}

// RunningError names a job that runs, and its head if that is known.
type RunningError struct{ Job, Host string }

func (e *RunningError) Unwrap() error { return ErrRuns }

func (e *RunningError) Error() string {
	where := ""
	if here, _ := os.Hostname(); e.Host != here {
		where = " on " + cmp.Or(e.Host, "its head")
	}
	return fmt.Sprintf("job %s: %v; wait for it, or stop it with 'halorun jobs --stop %[1]s'%[3]s", e.Job, ErrRuns, where)
}

func (c Candidate) address() string { return c.Place.Folder(headPrefix + c.Key) }

func (c Candidate) medium() lease.Medium { return c.Place.keeper().medium() }

func (c Candidate) isOnDisk() bool { return c.medium() == lease.Disk{} }

func (c Candidate) content() []byte {
	b, _ := json.Marshal(c) // it can be marshalled
	return b
}

// holder returns who holds the lease, and on which host.
func (c Candidate) holder(ctx context.Context) (holder Candidate, host string, err error) {
	st, err := lease.Read(ctx, c.medium(), c.address())
	if err != nil {
		return holder, "", err
	}
	_ = json.Unmarshal(st.Content, &holder) // a crash may have left none
	return holder, st.Host, nil
}

// Lead takes the lease, or returns a RunningError. On a disk, a file lock protects a suspended head of this
// machine. That of another machine proves nothing: on NFS 3 it outlives its machine, and on NFS 4 it ends
// although the head may return. So there a silent head is replaced.
func (c Candidate) Lead(ctx context.Context) (*Head, error) {
	return within(ctx, headTime, func(ctx context.Context) (*Head, error) {
		take := c.takeFree
		if c.isHeldElsewhere(ctx) {
			take = c.Seize
		}
		h, err := take(ctx)
		if errors.Is(err, ErrRuns) {
			holder, host, _ := c.holder(ctx)
			err = &RunningError{cmp.Or(holder.Job, "JOB"), host}
		}
		return h, err
	})
}

// isHeldElsewhere reports whether the lease is on a disk, and its latest holder on another machine.
func (c Candidate) isHeldElsewhere(ctx context.Context) bool {
	if !c.isOnDisk() {
		return false
	}
	st, err := lease.Read(ctx, c.medium(), c.address())
	here, _ := os.Hostname()
	return err == nil && st.IsOfOtherBoot() && (st.Host != here || c.Place.Store.IsLocked(ctx, c.address()))
}

// isAbandoned reports whether a job's head is one that Lead would replace, or has replaced.
func (p Place) isAbandoned(ctx context.Context, j *Job) bool {
	c := Candidate{Place: p, Key: j.Head}
	if !IsKey(c.Key) {
		return false
	}
	if disk, _ := platform.DiskAt(p.Root); disk.Incoherent && p.Store.IsLocked(ctx, p.Folder(j.ID)) {
		if _, _, err := c.holder(ctx); errors.Is(err, fs.ErrNotExist) { // a live head has its lease longer than its lock
			return true
		}
	}
	return c.isHeldElsewhere(ctx) && lease.IsSilent(ctx, c.medium(), c.address())
}

// Depose takes the lease and the locks of a job from a silent head on another machine.
func (p Place) Depose(ctx context.Context, j *Job) {
	if p.isAbandoned(ctx, j) && (Candidate{Place: p, Key: j.Head}).sweep(ctx) == nil {
		BreakLock(p.Folder(j.ID))
	}
}

func (c Candidate) takeFree(ctx context.Context) (h *Head, err error) {
	if c.isOnDisk() {
		h, err = c.takeLocked(ctx)
	} else {
		h, err = c.take(ctx)
	}
	if err == nil {
		h.Seized = false // the lock or the lease of the job's record shows that
	}
	return h, err
}

func (c Candidate) takeLocked(ctx context.Context) (*Head, error) {
	unlock, err := Lock(c.Place.Root, headPrefix+c.Key)
	if err != nil {
		return nil, err
	}
	h, err := c.take(ctx)
	if err != nil {
		unlock()
		if !errors.Is(err, ErrRuns) { // such as a full disk
			_ = c.sweep(ctx)
		}
		return nil, err
	}
	h.unlock = unlock
	return h, nil
}

func (c Candidate) take(ctx context.Context) (*Head, error) {
	o := storage.LockOptions{Initial: c.content(), Patient: true, Lost: func(error) { c.Lost() }}
	held, err := lease.Take(ctx, c.medium(), c.address(), o)

	// The former head is removing the lease, or has died at that.
	const tries, perPeriod = 20, 4
	for try := 1; errors.Is(err, lease.ErrOver) && try <= tries; try++ {
		if try == tries {
			_ = c.sweep(ctx) // after an error, Take fails again
		}
		sleep.For(ctx, lease.Period/perPeriod)
		held, err = lease.Take(ctx, c.medium(), c.address(), o)
	}
	if err != nil {
		return nil, err
	}
	h := &Head{Candidate: c, Seized: !bytes.Equal(held.Content(), o.Initial), lease: held, unlock: func() {}}
	if h.Seized {
		_ = held.Set(o.Initial) // the next renewal tries again
	}
	if c.Grows || c.isOnDisk() {
		time.AfterFunc(lease.Period, h.watchStandbys)
	}
	return h, nil
}

func (c Candidate) sweep(ctx context.Context) error {
	return lease.Sweep(ctx, c.medium(), c.address(), func(name string) bool { return name == local.LockFile })
}

// RemoveHead removes the lease with a key, unless its holder lives.
func (p Place) RemoveHead(ctx context.Context, key string) {
	if c := (Candidate{Place: p, Key: key}); IsKey(key) && !p.Store.IsLocked(ctx, c.address()) {
		_ = c.sweep(ctx) // it goes by age
	}
}

// IsKey reports whether a text from a record may be a Candidate.Key.
func IsKey(text string) bool { return text != "" && strings.Trim(text, "0123456789abcdef") == "" }

// SetJob publishes the ID that the job has after it has looked for its record.
func (h *Head) SetJob(id string) {
	if h != nil && h.Job != id {
		named := h.Candidate // other goroutines read the original
		named.Job = id
		_ = h.lease.Set(named.content()) // the next renewal tries again
	}
}

// IsReplaced reports whether another process has taken over, or may have. It asks only if the latest renewal is too old.
func (h *Head) IsReplaced() bool {
	if h == nil || h.lease.IsFresh() {
		return h != nil && h.left.Load()
	}
	limit := headTime
	if h.hangs.Load() {
		limit = hurriedTime
	}
	holds, err := within(web.Impatient(context.Background()), limit, func(ctx context.Context) (bool, error) {
		err := h.lease.Confirm()
		return err == nil || err != lease.ErrLost && h.isHolder(ctx), err // a full disk can still be read
	})
	h.hangs.Store(errors.Is(err, context.DeadlineExceeded))

	// In a store, the lease of the job's record decides the doubtful cases.
	if err == lease.ErrLost || !holds && h.isOnDisk() && h.hasStandby.Load() {
		h.left.Store(true)
		h.Lost()
	}
	return h.left.Load()
}

// Insist reports whether this process holds the lease. Unlike IsReplaced, it waits while the disk hangs.
func (h *Head) Insist() bool {
	for !h.IsReplaced() {
		if h == nil || h.lease.IsFresh() || !h.hangs.Load() {
			return true
		}
		_ = h.lease.Confirm() // IsReplaced judges the answer
	}
	return false
}

// Leave gives up the lease. Waiting standbys get the outcome. If that is nil, one of them takes over, as it
// does after an error.
func (h *Head) Leave(outcome *Outcome) {
	if h.left.Swap(true) {
		return
	}
	limit := headTime
	if !h.lease.IsFresh() {
		limit = hurriedTime
	}
	_, _ = within(web.Impatient(context.Background()), limit, func(ctx context.Context) (any, error) {
		if outcome != nil {
			h.tell(ctx, outcome)
		}
		err := h.lease.Retire()
		h.unlock()                                    // NFS keeps open files in their folder
		if err == lease.ErrLost || !h.isHolder(ctx) { // a full disk still lets files go
			return nil, err
		}
		return nil, h.sweep(ctx)
	})
}

func (c Candidate) isHolder(ctx context.Context) bool {
	holder, _, _ := c.holder(ctx)
	return holder.Run == c.Run
}

// within returns the result of f, or gives it up after a time, since a disk may hang.
func within[T any](ctx context.Context, limit time.Duration, f func(context.Context) (T, error)) (none T, _ error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = f(ctx)
		done <- err
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}
