package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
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

// StandBy waits until it gets the lease, or the outcome. It logs each head that it finds, and lasting errors.
func (c Candidate) StandBy(ctx context.Context, log func(slog.Level, string)) (*Head, *Outcome, error) {
	name := c.standbyPrefix() + c.Run
	if err := c.Place.SaveReceipt(ctx, name, Receipt{}); err != nil {
		return nil, nil, err
	}
	defer within(context.Background(), 3*hurriedTime, func(ctx context.Context) (any, error) {
		return nil, c.Place.Store.Remove(ctx, c.Place.Folder(ReceiptPrefix+name)) // otherwise it goes by age
	})

	const lastingErrors = 3
	w := &waiter{Candidate: c, receipt: name, log: log}
	for failures := 0; ; {
		t, err := within(ctx, math.MaxInt64, w.try)
		switch {
		case err == nil, errors.Is(err, lease.ErrDamaged):
			return t.head, t.outcome, err
		case !sleep.For(ctx, lease.Period/4):
			return nil, nil, context.Cause(ctx)
		case errors.Is(err, ErrRuns):
			failures = 0
		default:
			if failures++; failures == lastingErrors {
				log(slog.LevelWarn, "this standby cannot take over while the checkpoints fail; trying again: "+err.Error())
			}
		}
	}
}

// waiter is a standby that waits.
type waiter struct {
	Candidate
	receipt string
	log     func(slog.Level, string)
	seen    string // the Run of the latest head
}

// turn is the end of a wait. It has one of its fields.
type turn struct {
	head    *Head
	outcome *Outcome
}

// try watches the lease for a few periods. While another head lives, the error is ErrRuns.
func (w *waiter) try(ctx context.Context) (turn, error) {
	if holder, host, err := w.holder(ctx); err == nil && holder.Run != w.seen {
		w.seen, w.Job = holder.Run, cmp.Or(holder.Job, w.Job)
		w.log(slog.LevelInfo, fmt.Sprintf("standing by: the head of job %s is %s", holder.Job, host))
	}
	h, err := w.Seize(ctx)
	r, unread := w.Place.readReceipt(ctx, w.receipt)
	if errors.Is(unread, fs.ErrNotExist) { // it has gone by age
		unread = w.Place.SaveReceipt(ctx, w.receipt, Receipt{})
	}

	if h != nil && r.Outcome == nil && unread == nil {
		h.Waited = w.seen != "" || h.Seized
		return turn{head: h}, nil
	} else if h != nil {
		h.Leave(nil)
	}
	if r.Outcome != nil {
		return turn{outcome: r.Outcome}, nil
	}
	return turn{}, cmp.Or(err, unread)
}

// Seize takes the lease if it is free or its holder is silent, and on a disk also the file lock of Lead.
func (c Candidate) Seize(ctx context.Context) (*Head, error) {
	h, err := c.take(ctx)
	if err == nil && c.isOnDisk() {
		BreakLock(c.address())
		if unlock, err := Lock(c.Place.Root, headPrefix+c.Key); err == nil {
			h.unlock = unlock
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
func (c Candidate) standbys(ctx context.Context) (names []string) {
	prefix := c.Place.Folder(ReceiptPrefix + c.standbyPrefix())
	for info, err := range c.medium().Scan(ctx, prefix, true) {
		if run, ok := strings.CutPrefix(info.Name, prefix); ok && err == nil {
			names = append(names, c.standbyPrefix()+run)
		}
	}
	return names
}

// tell gives the outcome to all standbys. One that does not get it resumes the job.
func (h *Head) tell(ctx context.Context, outcome *Outcome) {
	if names := h.standbys(ctx); len(names) > 0 && h.lease.Confirm() == nil {
		for _, name := range names {
			_ = h.Place.SaveReceipt(ctx, name, Receipt{Outcome: outcome})
		}
	}
}

// HasStandby reports whether a standby waits, or was seen earlier.
func (h *Head) HasStandby() bool {
	if !h.hasStandby.Load() {
		_, _ = within(web.Impatient(context.Background()), headTime, func(ctx context.Context) (bool, error) {
			return h.hasStandby.CompareAndSwap(false, len(h.standbys(ctx)) > 0), nil
		})
	}
	return h.hasStandby.Load()
}

// watchStandbys looks for standbys now and then, since a head needs the answer when it is cut off.
func (h *Head) watchStandbys() {
	if !h.left.Load() && !h.HasStandby() {
		time.AfterFunc(5*lease.Period, h.watchStandbys)
	}
}

// Dead returns a head that has died, for Inherited.
func (c Candidate) Dead() *Head {
	h := &Head{Candidate: c}
	h.left.Store(true)
	return h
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
		case hasStandby && h.left.Load() && h.awaited < takeoverPeriods:
			time.Sleep(lease.Period) // polling, because stores do not announce changes
		case !hasStandby, errors.Is(err, fs.ErrNotExist):
			return false, nil
		default:
			return false, err
		}
	}
}
