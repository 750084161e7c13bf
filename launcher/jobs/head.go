package jobs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/internal/storage/web"
)

const headPrefix = ".halorun.head."

// headTime limits what a head waits for its lease. If renewals already fail, hurriedTime does.
const headTime, hurriedTime = 15 * time.Second, time.Second

// Candidate is a process that may become the head. Its JSON is the content of the lease.
type Candidate struct {
	Place Place  `json:"-"`
	Key   string `json:"-"` // stands for the command
	Lost  func() `json:"-"` // called when another process has taken over
	// Yields is how long it leaves the lease to other standbys, after it has passed the job on.
	Yields time.Duration `json:"-"`

	Run   string `json:"run"` // the ID of this attempt
	Job   string `json:"job"`
	Grows bool   `json:"grows,omitempty"` // it uses the machines of a provider
	// Silence is how long standbys wait for a silent head, if that exceeds lease.Silence.
	Silence time.Duration `json:"silence,omitempty"`
	// Starting says that none of its ranks has worked yet. Version 0.4.0 never sets it.
	Starting bool `json:"starting,omitempty"`
}

// Head is a Candidate that holds the lease. A nil Head has no rivals.
type Head struct {
	Candidate
	lease  *lease.Lease
	unlock func()
	since  time.Time
	hangs  atomic.Bool // the latest question about the lease got no answer

	mu        sync.Mutex
	election  election
	published Candidate

	told    sync.Map // the names of the standbys that have the outcome
	awaited int      // the periods for which Inherited has waited for a successor
}

func (c Candidate) newHead() *Head {
	c.Starting, c.Yields = true, 0
	return &Head{Candidate: c, published: c, election: c.newElection(), unlock: func() {}}
}

func (c Candidate) newElection() election {
	return election{onDisk: c.isOnDisk(), silence: c.Silence, yields: c.Yields}
}

// step passes an event to the election, and carries out the actions that need no I/O.
func (h *Head) step(e event) []action {
	h.mu.Lock()
	actions := e.apply(&h.election)
	h.mu.Unlock()
	if slices.Contains(actions, stopAttempt) {
		h.Lost()
	}
	return actions
}

func (h *Head) current() election {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.election
}

// Succeeds reports whether this process has seen another head.
func (h *Head) Succeeds() bool { return h != nil && h.current().origin != first }

// HasSeized reports whether this process has taken the lease from a head whose processes may still run.
func (h *Head) HasSeized() bool { return h != nil && h.current().origin == seized }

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
		h.step(won{first}) // the lock or the lease of the job's record shows that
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
	h.unlock = sync.OnceFunc(unlock)
	return h, nil
}

func (c Candidate) take(ctx context.Context) (*Head, error) {
	h := c.newHead()
	h.step(won{first})
	o := storage.LockOptions{Initial: h.content(), Patient: true, Lost: func(error) { h.step(lost{}) }}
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
	h.lease, h.since = held, time.Now()
	if !held.IsNew {
		h.step(won{seized})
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
		_ = h.lease.Set(h.publish(func(c *Candidate) { c.Job = id })) // the next renewal tries again
	}
}

// RanksWork notes that the job has started on this machine. It does not wait for the lease.
func (h *Head) RanksWork() {
	if h != nil && slices.Contains(h.step(ranksWork{}), publishWork) {
		go h.lease.Note(h.publish(func(c *Candidate) { c.Starting = false }))
	}
}

// publish returns the changed content of the lease. Other goroutines read Head.Candidate, which stays.
func (h *Head) publish(change func(*Candidate)) []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	change(&h.published)
	return h.published.content()
}

// IsReplaced reports whether another process has taken over, or may have. It asks only if the latest renewal is too old.
func (h *Head) IsReplaced() bool {
	if h == nil {
		return false
	}
	if !h.lease.IsFresh() {
		limit := headTime
		if h.hangs.Load() {
			limit = hurriedTime
		}
		_, err := within(web.Impatient(context.Background()), limit, func(ctx context.Context) (any, error) {
			return nil, h.checkHolder(ctx, h.lease.Confirm())
		})
		h.hangs.Store(errors.Is(err, context.DeadlineExceeded))
		if err == lease.ErrLost {
			h.step(lost{})
		} else if err != nil {
			h.step(doubted{})
		}
	}
	return !h.current().state.leads()
}

// checkHolder takes the error of a write of the lease. It returns nil if this process still holds the lease, since
// a full disk or a busy store can still be read, and lease.ErrLost if another one does.
func (h *Head) checkHolder(ctx context.Context, refusal error) error {
	if refusal == nil || refusal == lease.ErrLost {
		return refusal
	}
	holder, _, err := h.holder(ctx)
	if err == nil && holder.Run != h.Run {
		return lease.ErrLost
	}
	return err
}

// Insist returns lease.ErrLost unless this process holds the lease. Unlike IsReplaced, it waits while the disk hangs.
func (h *Head) Insist() error {
	for !h.IsReplaced() {
		if h == nil || h.lease.IsFresh() || !h.hangs.Load() {
			return nil
		}
		_ = h.lease.Confirm() // IsReplaced judges the answer
	}
	return lease.ErrLost
}

// AwaitStore waits while the store of the lease fails, if a standby may be taking over meanwhile.
func (h *Head) AwaitStore(ctx context.Context) error {
	if h == nil || h.isOnDisk() || h.lease.IsFresh() || !h.HasStandby() {
		return nil
	}
	return h.lease.Insist(ctx)
}

// Ending is how an attempt at the job has ended.
type Ending struct {
	Outcome  *Outcome // for all heads; nil if another one should try
	Over     bool     // the job has ended, and nobody needs to be told
	Replaced bool     // another process has taken the job's record
	MayPass  bool     // the cause is a busy store, or a race with the former head
}

// End follows an attempt. It gives up the lease, unless it reports that this process should try again.
func (h *Head) End(end Ending) (again bool) {
	actions := h.step(ended{end, time.Since(h.since)})
	if len(actions) == 0 || slices.Contains(actions, attemptAgain) {
		return len(actions) > 0
	}

	limit := headTime
	if !h.lease.IsFresh() {
		limit = hurriedTime
	}
	_, _ = within(web.Impatient(context.Background()), limit, func(ctx context.Context) (any, error) {
		if slices.Contains(actions, tellStandbys) {
			_ = h.tell(ctx, end.Outcome) // a standby that does not get it resumes the job
		}
		giveUp := h.lease.Release
		if slices.Contains(actions, removeLease) {
			giveUp = h.lease.Retire
		}
		refusal := giveUp()
		h.unlock() // NFS keeps open files in their folder
		if err := h.checkHolder(ctx, refusal); err != nil || !slices.Contains(actions, removeLease) {
			return nil, err
		}
		return nil, h.sweep(ctx) // a full disk still lets files go
	})
	return false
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
