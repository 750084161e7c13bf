package jobs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"halorun/internal/files"
	"halorun/internal/sleep"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/internal/storage/web"
)

// Each waiting standby has an empty Receipt, into which the head writes the Outcome. So a command that
// starts later never takes an old outcome for its own.

// Outcome is how a head has ended a job.
type Outcome struct {
	Job    string `json:"job"`
	Host   string `json:"host"`
	Status int    `json:"status"`
	State  string `json:"state"`
	Error  string `json:"error,omitempty"`
}

// standbyPrefix begins the names of the receipts of standbys.
func (c Candidate) standbyPrefix() string { return c.Key + ".standby-" }

// Watcher hears what a waiting process finds.
type Watcher struct {
	Head    func(job, host string) // for each head
	Trouble func(error)            // for lasting errors
}

// StandBy waits until it gets the lease, or the outcome.
func (c Candidate) StandBy(ctx context.Context, watcher Watcher) (*Head, *Outcome, error) {
	w := &waiter{Candidate: c, election: c.newElection(), receipt: c.standbyPrefix() + c.Run, Watcher: watcher}
	err := c.Place.SaveReceipt(ctx, w.receipt, Receipt{})
	if busy, ok := errors.AsType[*web.Error](err); err != nil && (!ok || busy.Status == 0) { // otherwise try saves it later
		return nil, nil, err
	}
	defer within(context.Background(), 3*hurriedTime, w.removeReceipt)

	const lastingErrors = 3
	for failures := 0; ; {
		t, err := within(ctx, math.MaxInt64, w.try)
		switch {
		case err == nil, errors.Is(err, lease.ErrDamaged):
			return t.head, t.outcome, err
		case !sleep.For(ctx, lookPause()):
			return nil, nil, context.Cause(ctx)
		case errors.Is(err, ErrRuns):
			failures = 0
		default:
			if failures++; failures == lastingErrors {
				w.Trouble(err)
			}
		}
	}
}

// IsDeposed reports, after End, whether this head has lost the job to a successor that may still fail.
func (h *Head) IsDeposed() bool { return h.current().state == deposed }

// Return waits while this head IsDeposed. It returns a new Head, or nil if the job is another head's or has ended.
// lost replaces Candidate.Lost, and sees is Watcher.Head.
func (h *Head) Return(ctx context.Context, lost func(), sees func(job, host string)) *Head {
	w := &waiter{Candidate: h.Candidate, election: h.current(), Head: sees}
	w.Lost = lost
	limit, patience := time.Duration(math.MaxInt64), web.LongestOutage
	if h.isOnDisk() { // it may hang, which may be why this head has given up
		limit, patience = headTime, 0
	}

	for answered := time.Now(); w.election.state == deposed; {
		next, err := within(ctx, limit, w.look)
		if errors.Is(err, ErrRuns) {
			answered = time.Now()
		} else if err == nil || errors.Is(err, lease.ErrDamaged) || time.Since(answered) >= patience {
			return next
		}
		if !sleep.For(ctx, lookPause()) {
			break
		}
	}
	return nil
}

// waiter is a process that does not hold the lease.
type waiter struct {
	Candidate
	Watcher
	election election
	receipt  string
	seen     string // the Run of the latest head
}

// turn is the end of a wait. It has one of its fields.
type turn struct {
	head    *Head
	outcome *Outcome
}

// look looks at the lease, and takes it if the election says so. While another head lives, the error is ErrRuns.
func (w *waiter) look(ctx context.Context) (*Head, error) {
	var l looked
	st, err := lease.Read(ctx, w.medium(), w.address())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err == nil && !st.Over {
		_ = json.Unmarshal(st.Content, &l.holder) // a crash may have left none
		l.version, l.isFree, l.isOwn = fmt.Sprint(st.Holder, st.Beat), st.Ended(), l.holder.Run == w.Run
	}
	if l.holder.Run != "" && l.holder.Run != w.seen && !l.isOwn {
		w.seen, w.Job = l.holder.Run, cmp.Or(l.holder.Job, w.Job)
		w.Watcher.Head(l.holder.Job, st.Host)
	}
	if !slices.Contains(l.apply(&w.election), contend) {
		return nil, ErrRuns
	}

	h, err := w.Seize(ctx)
	if err == nil && w.seen != "" && !h.HasSeized() {
		h.step(won{handed})
	}
	return h, err
}

// try is a look of a standby, which may also find the outcome.
func (w *waiter) try(ctx context.Context) (turn, error) {
	h, err := w.look(ctx)
	r, unread := w.Place.readReceipt(ctx, w.receipt)
	if errors.Is(unread, fs.ErrNotExist) { // it has gone by age, or the store was busy
		unread = w.Place.SaveReceipt(ctx, w.receipt, Receipt{})
	}

	if h != nil && r.Outcome == nil && unread == nil {
		return turn{head: h}, nil
	} else if h != nil {
		h.End(Ending{Over: r.Outcome != nil})
	}
	if r.Outcome != nil {
		return turn{outcome: r.Outcome}, nil
	}
	return turn{}, cmp.Or(err, unread)
}

// removeReceipt also removes the versions that a bucket keeps. After an error, the receipt goes by age.
func (w *waiter) removeReceipt(ctx context.Context) (any, error) {
	name := w.Place.Folder(ReceiptPrefix + w.receipt)
	err := w.Place.Store.Remove(ctx, name)
	w.medium().Purge(ctx, name, func(found string) bool { return found == name })
	return nil, err
}

// Seize takes the lease if it is free or its holder is silent, and on a disk also the file lock of Lead.
func (c Candidate) Seize(ctx context.Context) (*Head, error) {
	h, err := c.take(ctx)
	if err == nil && c.isOnDisk() {
		BreakLock(c.address())
		if unlock, err := Lock(c.Place.Root, headPrefix+c.Key); err == nil {
			h.unlock = sync.OnceFunc(unlock)
		}
	}
	return h, err
}

// BreakLock makes the lock of a folder free, although a silent process has it. An error shows at the next Lock.
func BreakLock(dir string) {
	files.Refresh(dir)
	_ = os.Remove(filepath.Join(dir, local.LockFile))
}

// standbys returns the names of the receipts of the standbys. Some may have died.
func (c Candidate) standbys(ctx context.Context) (names []string, _ error) {
	prefix := c.Place.Folder(ReceiptPrefix + c.standbyPrefix())
	for info, err := range c.medium().Scan(ctx, prefix, true) {
		if err != nil {
			return names, err
		}
		if run, ok := strings.CutPrefix(info.Name, prefix); ok {
			names = append(names, c.standbyPrefix()+run)
		}
	}
	return names, nil
}

// Tell gives the standbys the outcome of a job that has been committed, before its checkpoints are removed.
// It waits for a store as the job does, but not for a disk that hangs.
func (h *Head) Tell(ctx context.Context, outcome *Outcome) {
	if h == nil {
		return
	}
	limit := web.LongestOutage
	if h.isOnDisk() {
		limit = hurriedTime
	}
	_, _ = within(ctx, limit, func(ctx context.Context) (any, error) { return nil, h.tell(ctx, outcome) }) // End tries again
}

// tell gives the outcome to the standbys that do not have it yet.
func (h *Head) tell(ctx context.Context, outcome *Outcome) error {
	names, err := h.standbys(ctx)
	names = slices.DeleteFunc(names, func(name string) bool {
		_, isTold := h.told.Load(name) // it may be removing its receipt
		return isTold
	})
	if len(names) > 0 && h.checkHolder(ctx, h.lease.Confirm()) != nil {
		return lease.ErrLost
	}
	for _, name := range names {
		refusal := h.Place.SaveReceipt(ctx, name, Receipt{Outcome: outcome})
		if refusal == nil {
			h.told.Store(name, true)
		}
		err = cmp.Or(err, refusal)
	}
	return err
}

// HasStandby reports whether a standby waits, or was seen earlier.
func (h *Head) HasStandby() bool {
	if !h.current().hasStandby {
		names, _ := within(web.Impatient(context.Background()), headTime, h.standbys)
		if len(names) > 0 {
			h.step(sawStandby{})
		}
	}
	return h.current().hasStandby
}

// watchStandbys looks for standbys now and then, since a head needs the answer when it is cut off.
func (h *Head) watchStandbys() {
	if h.current().state.leads() && !h.HasStandby() {
		time.AfterFunc(5*lease.Period, h.watchStandbys)
	}
}

// Dead returns a head that has died, for Inherited.
func (c Candidate) Dead() *Head {
	return &Head{Candidate: c, election: election{state: gone}}
}

// Inherited reports whether the machines of this head now work for another one. It fails only if there may be
// one. After this head has left, it waits for a standby to take over. Calls must not overlap.
func (h *Head) Inherited() (bool, error) {
	const takeoverPeriods = 15
	for ; ; h.awaited++ {
		hasStandby := h.HasStandby()
		holder, err := within(web.Impatient(context.Background()), headTime, func(ctx context.Context) (Candidate, error) {
			holder, _, err := h.holder(ctx)
			return holder, err
		})
		switch {
		case err == nil && holder.Run != h.Run:
			return holder.Grows, nil
		case hasStandby && !h.current().state.leads() && h.awaited < takeoverPeriods:
			time.Sleep(lease.Period) // polling, because stores do not announce changes
		case !hasStandby, errors.Is(err, fs.ErrNotExist):
			return false, nil
		default:
			return false, err
		}
	}
}
