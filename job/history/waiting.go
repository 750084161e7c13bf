package history

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
)

// readWaiting copies the spools into a database in memory, so that readers see their jobs while
// another process has locked the store. It returns the attempts whose launchers are alive or may
// be.
func (h *History) readWaiting(ctx context.Context) (living []string, err error) {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1) // each connection has its own database
	s := &sqlStore{db: db, contains: containsInSQLite}
	h.waiting = s
	if err := inTransaction(ctx, db, func(tx *sql.Tx) error { return s.make(ctx, tx, 0) }); err != nil {
		return nil, err
	}
	c := newCourier(h.courier.dir)
	defer c.close()
	c.keep = true
	return c.deliver(ctx, s, nil)
}

func (h *History) dropWaiting() {
	if h.waiting != nil {
		h.waiting.Close()
		h.waiting = nil
	}
}

// Attempts returns the attempts that match q, including those that still wait in spools.
func (h *History) Attempts(ctx context.Context, q Query) ([]*Attempt, error) {
	if h.waiting == nil {
		return h.stored(ctx, q)
	}
	waiting, err := h.waiting.Attempts(ctx, Query{})
	if err != nil {
		return nil, err
	}
	found, err := h.waiting.Attempts(ctx, q)
	if err != nil {
		return nil, err
	}
	wider := q
	if q.Limit > 0 {
		wider.Limit += 2 * len(waiting) // each may replace one attempt and supersede another
	}
	stored, err := h.stored(ctx, wider)
	for _, a := range stored {
		if !slices.ContainsFunc(waiting, func(w *Attempt) bool { return w.Run == a.Run || q.Latest && w.Job == a.Job && w.Begun.After(a.Begun) }) {
			found = append(found, a)
		}
	}
	slices.SortFunc(found, func(a, b *Attempt) int { return cmp.Or(b.Begun.Compare(a.Begun), cmp.Compare(b.Run, a.Run)) })
	if q.Limit > 0 {
		found = found[:min(len(found), q.Limit)]
	}
	return found, err
}

// Entries returns the entries of an attempt that follow number after, from its spool if that still
// waits for the Store.
func (h *History) Entries(ctx context.Context, run string, after int64, limit int) ([]Entry, error) {
	if h.waiting != nil { // a spool has all entries of its attempt
		if entries, err := h.waiting.Entries(ctx, run, after, limit); err != nil || len(entries) > 0 {
			return entries, err
		}
	}
	return h.Store.Entries(ctx, run, after, limit)
}
