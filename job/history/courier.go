package history

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"halorun/internal/platform"
	"halorun/launcher/observe"
)

const (
	// renewEvery is the time between two updates of "seen" in the store while nothing happens.
	renewEvery = 10 * time.Second
	// touchEvery is the time between two updates of the spool's modification time. It shows until
	// when a killed job ran.
	touchEvery = time.Second
	// silence is the time without an update after which a job counts as killed on machines that do
	// not see the lock of its spool. Shared file systems show updates with less delay.
	silence = 2 * time.Minute
	// maxWaiting is the number of spools that may wait for an unavailable store.
	maxWaiting = 1000
	// batchSpools and batchBytes are the sizes at which a batch of lines is sent to the store.
	batchSpools = 100
	batchBytes  = 1 << 20
)

// spoolFolder returns the folder of the spools for this database.
func (t Target) spoolFolder() (string, error) {
	state, err := stateFolder()
	if err != nil {
		return "", err
	}
	name := "history"
	if !t.own {
		sum := sha256.Sum256([]byte(t.String()))
		name = hex.EncodeToString(sum[:8])
	}
	return filepath.Join(state, "spool", name), nil
}

// courier copies the spools of a folder into a store.
type courier struct {
	dir   string
	open  map[string]*delivery
	keep  bool // delivered spools are not deleted
	batch batch
}

// batch is what a courier has read but not yet sent.
type batch struct {
	updates  []Update
	bytes    int64
	mistakes []string // attempts that ended with usageStatus, and are removed from the store
	ended    []string // attempts whose spools can then be deleted
}

// delivery is a spool that is being delivered.
type delivery struct {
	*spoolReader
	delivered int64     // lines delivered so far
	renewed   time.Time // last update of "seen" in the store
}

func newCourier(dir string) *courier { return &courier{dir: dir, open: make(map[string]*delivery)} }

// deliver delivers the new lines of all spools, and returns the attempts whose launchers are alive
// or may be. If a spool is unreadable, deliver continues with the next one and returns a
// spoolError. It stops after one batch when until is closed.
func (c *courier) deliver(ctx context.Context, s Store, until <-chan struct{}) (living []string, err error) {
	runs, err := spools(c.dir)
	if err != nil {
		return nil, spoolError{err}
	}
	return c.deliverRuns(ctx, s, runs, until)
}

// deliverRuns copies the new lines in the spools of some attempts into s. It returns the attempts
// whose launchers are alive or may be.
func (c *courier) deliverRuns(ctx context.Context, s Store, runs []string, until <-chan struct{}) (living []string, err error) {
	var left error
	for some := range slices.Chunk(runs, batchSpools) {
		for _, run := range some {
			lives, err := c.collect(ctx, s, run)
			if errors.As(err, new(spoolError)) {
				left = errors.Join(left, err)
				lives = true // unknown
			} else if err != nil {
				return living, err
			}
			if lives {
				living = append(living, run)
			}
		}
		if err := c.send(ctx, s); err != nil {
			return living, err
		}
		left = errors.Join(left, c.removeEnded())
		select {
		case <-until:
			return living, nil
		default:
		}
	}
	return living, left
}

// spoolError is an error of a spool, as opposed to one of the store.
type spoolError struct{ error }

func (e spoolError) Unwrap() error { return e.error }

// collect adds the new lines of an attempt to the batch, and reports whether its launcher is alive.
func (c *courier) collect(ctx context.Context, s Store, run string) (lives bool, err error) {
	u, err := c.spool(run)
	if u == nil {
		return false, err
	}
	for more := true; more; {
		var entries []Entry
		before := *u.spoolReader
		if entries, more, err = u.next(); err != nil {
			*u.spoolReader = before
			return false, spoolError{err}
		}
		lives = u.lives()
		// Run differs if the spool's first line is missing or damaged.
		if !u.isNews(entries, lives, more) || u.attempt.Run != run {
			continue
		}
		if a := u.attempt.Attempt; a.ExitStatus == usageStatus {
			c.batch.mistakes = append(c.batch.mistakes, run)
		} else {
			c.batch.updates = append(c.batch.updates, Update{&a, entries})
		}
		u.delivered = u.attempt.Entries
		c.batch.bytes += u.offset - before.offset
		if more || c.batch.bytes >= batchBytes {
			if err := c.send(ctx, s); err != nil {
				return false, err
			}
		}
	}
	if lives = lives && (u.attempt.Running() || u.attempt.Run == ""); !lives {
		c.batch.ended = append(c.batch.ended, run)
		u.close()
		delete(c.open, run)
	}
	return lives, nil
}

// send delivers the batch. After an error, all deliveries start again.
func (c *courier) send(ctx context.Context, s Store) (err error) {
	if len(c.batch.updates) > 0 {
		err = s.Add(ctx, c.batch.updates...)
	}
	if err == nil && len(c.batch.mistakes) > 0 {
		err = s.Remove(ctx, c.batch.mistakes)
	}
	c.batch = (batch{ended: c.batch.ended})
	if err != nil {
		c.forget()
	}
	return err
}

// removeEnded deletes the spools that are completely delivered.
func (c *courier) removeEnded() (left error) {
	ended := c.batch.ended
	c.batch.ended = nil
	if c.keep {
		return nil
	}
	for _, run := range ended {
		if err := os.Remove(filepath.Join(c.dir, run+spoolSuffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			left = errors.Join(left, spoolError{err})
		}
	}
	return left
}

// spool opens the spool of an attempt. It returns nil if another process has delivered and deleted
// the spool.
func (c *courier) spool(run string) (*delivery, error) {
	if u := c.open[run]; u != nil {
		return u, nil
	}
	file, err := openSpool(c.dir, run)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, spoolError{err}
	}
	u := &delivery{spoolReader: file}
	c.open[run] = u
	return u, nil
}

// isNews updates the attempt's state and reports whether the store must be updated.
func (u *delivery) isNews(entries []Entry, lives, more bool) bool {
	a, ended := &u.attempt.Attempt, !u.attempt.Running()
	if !lives && !more && !ended {
		a.State, a.Seen = Killed, roundMillis(u.seen)
	}
	if now := time.Now(); lives && !ended && (len(entries) > 0 || now.Sub(u.renewed) >= renewEvery) {
		u.renewed, a.Seen = now, roundMillis(u.seen)
		return true
	}
	return a.Entries != u.delivered || a.State == Killed
}

// usageStatus is the exit status after a mistake in the command line. Such attempts are not
// recorded, since no job ran.
const usageStatus = 2

// limit deletes the oldest spools if more than maxWaiting wait.
func (c *courier) limit() {
	runs, _ := spools(c.dir)
	if len(runs) <= maxWaiting {
		return
	}
	type file struct {
		path    string
		changed time.Time
	}
	var waiting []file
	for _, run := range runs {
		path := filepath.Join(c.dir, run+spoolSuffix)
		if st, err := os.Stat(path); err == nil {
			waiting = append(waiting, file{path, st.ModTime()})
		}
	}
	slices.SortFunc(waiting, func(a, b file) int { return a.changed.Compare(b.changed) })
	for _, f := range waiting[:max(0, len(waiting)-maxWaiting)] {
		if open, err := os.Open(f.path); err == nil {
			if !platform.IsLocked(open) && time.Since(f.changed) >= silence {
				_ = os.Remove(f.path)
			}
			open.Close()
		}
	}
}

// forget starts all deliveries again.
func (c *courier) forget() {
	c.close()
	clear(c.open)
	c.batch = batch{}
}

func (c *courier) close() {
	for _, u := range c.open {
		u.close()
	}
}

// History is a store into which the waiting spools have been delivered.
type History struct {
	Store
	target   Target
	courier  *courier
	readOnly bool  // the store has refused a change
	waiting  Store // in memory: the spools that a locked store has not taken; or nil
}

// Use opens the history, delivers the waiting spools, and calls f. If the database is damaged, Use
// replaces it and calls f again. Problems that do not stop Use are passed to warn.
func Use(ctx context.Context, t Target, warn func(string), f func(*History) error) error {
	for again := false; ; again = true {
		s, err := Open(ctx, t, warn)
		if err != nil {
			return err
		}
		h := &History{Store: s, target: t}
		dir, _ := t.spoolFolder() // without a folder there are no spools
		h.courier = newCourier(dir)
		left, err := h.refresh(ctx)
		if left != nil {
			warn(fmt.Sprintf("the history is incomplete; unreadable records: %s", strings.ReplaceAll(left.Error(), "\n", "; ")))
		}
		if err != nil && !isCorrupt(err) && ctx.Err() == nil {
			warn(err.Error()) // the database may be readable but not writable
			err = nil
		}
		if err == nil {
			err = f(h)
		}
		h.courier.close()
		h.dropWaiting()
		h.Close()
		if again || !isCorrupt(err) {
			return err
		}
		t.check = true
	}
}

// Refresh delivers new lines and updates the state of killed jobs. Use has reported unreadable
// spools already.
func (h *History) Refresh(ctx context.Context) error {
	if s, ok := h.Store.(*sqlStore); ok && s.readOnly {
		// Only a new connection is sure to see what other machines have written.
		fresh, err := Open(ctx, h.target, nil)
		if err != nil {
			return err
		}
		h.Store = fresh
		return s.Close()
	}
	_, err := h.refresh(ctx)
	return err
}

// refresh delivers the spools and marks killed attempts. left has the errors of unreadable spools,
// which do not stop it.
func (h *History) refresh(ctx context.Context) (left, err error) {
	h.dropWaiting()
	if s, ok := h.Store.(*sqlStore); ok && h.target.IsFile() {
		s.setBusyTime(readerBusyTime)
		defer s.setBusyTime(busyTime)
	}
	began := time.Now()
	living, err := h.courier.deliver(ctx, h.Store, nil)
	if isBusy(err) {
		living, err = h.readWaiting(ctx)
	}
	if errors.As(err, new(spoolError)) {
		left = err
	} else if err != nil {
		h.readOnly = isForbidden(err)
		return nil, h.target.about(err)
	}
	since := began
	if !h.target.own {
		since = began.Add(-silence)
	}
	if err := h.MarkKilled(ctx, since, living); !isForbidden(err) && !isBusy(err) {
		return left, h.target.about(err)
	}
	h.readOnly = true
	return left, nil
}

// stored returns attempts of the Store. A read-only store cannot mark silent attempts as killed, so
// they are marked in the result.
func (h *History) stored(ctx context.Context, q Query) ([]*Attempt, error) {
	if !h.readOnly {
		return h.Store.Attempts(ctx, q)
	}
	wider := q
	if len(q.States) > 0 {
		wider.States, wider.Limit = slices.Concat(q.States, observe.Alive()), 0
	}
	all, err := h.Store.Attempts(ctx, wider)
	var wanted []*Attempt
	for _, a := range all {
		if a.Running() && time.Since(a.Seen) >= silence {
			a.State = Killed
		}
		if (len(q.States) == 0 || slices.Contains(q.States, a.State)) && (q.Limit == 0 || len(wanted) < q.Limit) {
			wanted = append(wanted, a)
		}
	}
	return wanted, err
}
