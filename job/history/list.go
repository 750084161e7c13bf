package history

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"halorun/launcher/jobs"
	"halorun/launcher/observe"
)

const (
	// Stopped is the state of a resumable job that is missing in the history.
	Stopped = "stopped"
	// Resumable selects resumable jobs of any state in a filter.
	Resumable = "resumable"
)

// Row is a job in a list: its latest attempt, and its entry in the ledger.
type Row struct {
	*Attempt
	Ledger  *jobs.Job // nil if the job cannot be resumed
	DataDir string    // of a server; "" for a job

	StandbyOf *observe.Head // nil unless the attempt waits as a standby
}

// RunningRow returns the row of a job that this user runs on this machine.
func RunningRow(j observe.Job, pid int) Row {
	here := newOrigin()
	return Row{Attempt: &Attempt{
		Run: j.Run, Job: j.ID, State: observe.Running, Begun: j.Began, Seen: time.Now(), User: here.User, Machine: here.Machine, PID: pid,
		Version: j.Version, Command: j.Command, Dir: j.Dir, Input: j.Input, Output: j.Output, Ranks: j.Size,
		Ops: append([]string{}, j.Ops...), Hosts: append([]string{}, j.Hosts...),
	}}
}

// MarshalJSON merges the attempt and the ledger's entry into one object. Fields of the ledger
// replace those of the attempt with the same name.
func (r Row) MarshalJSON() ([]byte, error) {
	all := make(map[string]json.RawMessage)
	parts := []any{r.Attempt, struct {
		Resumable bool          `json:"resumable"`
		DataDir   string        `json:"data_dir,omitempty"`
		StandbyOf *observe.Head `json:"standby_of,omitempty"`
	}{r.Ledger != nil, r.DataDir, r.StandbyOf}}
	if r.Ledger != nil {
		parts = append(parts, r.Ledger)
	}
	for _, part := range parts {
		b, err := json.Marshal(part)
		if err == nil {
			err = json.Unmarshal(b, &all)
		}
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(all)
}

// Wanted selects the jobs of a list.
type Wanted struct {
	IDs          []string
	States       []string
	Resumable    bool // only resumable jobs
	Since, Until time.Time
	Text         string
	Limit        int // number of jobs; 0 for all
}

// IsAll reports whether jobs are selected by their IDs alone.
func (w Wanted) IsAll() bool {
	return len(w.States) == 0 && !w.Resumable && w.Since.IsZero() && w.Until.IsZero() && w.Text == "" && (w.Limit == 0 || w.Limit >= len(w.IDs))
}

// List returns the jobs of the history and the ledger, latest first. The ledger decides which jobs
// can be resumed. If the history is unavailable, h is nil. Running jobs that are in neither are added.
func List(ctx context.Context, h *History, place jobs.Place, w Wanted, running []Row) ([]Row, error) {
	ledger, err := place.List(ctx)
	if err != nil {
		return nil, err
	}
	kept := make(map[string]*jobs.Job)
	for _, j := range ledger {
		kept[j.ID] = j
	}
	var rows []Row
	runs := place.Running(ctx, ledger)
	found := make(map[string]bool)
	if h != nil {
		attempts, err := h.listed(ctx, w, ledger)
		if err != nil {
			return nil, h.target.about(err)
		}
		for _, a := range attempts {
			if !found[a.Job] {
				found[a.Job] = true
				rows = append(rows, merged(a, kept[a.Job], runs[a.Job]))
			}
		}
	}
	for _, j := range ledger {
		if !found[j.ID] {
			rows = append(rows, merged(nil, j, runs[j.ID]))
		}
	}
	for _, r := range running {
		if i := slices.IndexFunc(rows, func(o Row) bool { return o.Job == r.Job || o.Run == r.Run }); i >= 0 {
			rows[i].StandbyOf = r.StandbyOf
		} else {
			rows = append(rows, r)
		}
	}
	rows = slices.DeleteFunc(rows, func(r Row) bool { return !w.wants(r, found[r.Job]) })
	slices.SortStableFunc(rows, func(a, b Row) int { return b.Begun.Compare(a.Begun) })
	if w.Limit > 0 && len(rows) > w.Limit {
		rows = rows[:w.Limit]
	}
	return rows, nil
}

// listed returns the latest attempts that may match, and those of all jobs in the ledger, whose
// state in the history may be outdated.
func (h *History) listed(ctx context.Context, w Wanted, ledger []*jobs.Job) ([]*Attempt, error) {
	q := Query{Latest: true, IDs: w.IDs, Since: w.Since, Until: w.Until, Text: w.Text}
	if w.Limit > 0 {
		q.Limit = w.Limit + len(ledger)
	}
	if !slices.Contains(w.States, Resumable) && !slices.Contains(w.States, Stopped) {
		q.States = w.States
	}
	var attempts []*Attempt
	if !w.Resumable {
		var err error
		if attempts, err = h.Attempts(ctx, q); err != nil {
			return nil, err
		}
	}
	q.Limit, q.States, q.IDs = 0, nil, nil
	for _, j := range ledger {
		if len(w.IDs) == 0 || slices.Contains(w.IDs, j.ID) {
			q.IDs = append(q.IDs, j.ID)
		}
	}
	if len(q.IDs) == 0 {
		return attempts, nil
	}
	others, err := h.Attempts(ctx, q)
	return append(attempts, others...), err
}

// merged combines a job of the history with one of the ledger; one of them may be nil.
func merged(a *Attempt, j *jobs.Job, runs bool) Row {
	if j == nil {
		return Row{Attempt: a}
	}
	if a == nil {
		a = &Attempt{
			Run: j.ID, Job: j.ID, State: Stopped, Version: j.Version, Begun: j.Begun, Seen: j.Begun, Input: j.Input, Output: j.Output, Ops: j.Ops,
		}
	}
	if runs {
		a.State = observe.Running
	}
	return Row{Attempt: a, Ledger: j}
}

// wants reports whether a row is selected. The history has searched its rows for Text already.
func (w Wanted) wants(r Row, inHistory bool) bool {
	switch {
	case len(w.IDs) > 0 && !slices.Contains(w.IDs, r.Job) && !slices.Contains(w.IDs, r.Run):
		return false
	case w.Resumable && r.Ledger == nil:
		return false
	case len(w.States) > 0 && !slices.Contains(w.States, r.State) && !(r.Ledger != nil && slices.Contains(w.States, Resumable)):
		return false
	case !w.Since.IsZero() && r.Begun.Before(w.Since), !w.Until.IsZero() && !r.Begun.Before(w.Until):
		return false
	}
	return inHistory || w.Text == "" || strings.Contains(foldCase(r.searched()), foldCase(w.Text))
}

// Job returns all attempts at a job, latest first. The ID may be that of the job or of one of its
// attempts.
func (h *History) Job(ctx context.Context, id string) ([]*Attempt, error) {
	all, err := h.Attempts(ctx, Query{IDs: []string{id}, Reports: true})
	if err == nil && len(all) > 0 && all[0].Job != id {
		all, err = h.Attempts(ctx, Query{IDs: []string{all[0].Job}, Reports: true})
	}
	return all, h.target.about(err)
}

// Each calls f for the entries of an attempt after the given number, in order, and returns the
// number of the last one.
func (h *History) Each(ctx context.Context, run string, after int64, f func(*Entry) error) (last int64, err error) {
	const page = 1000
	for {
		entries, err := h.Entries(ctx, run, after, page)
		if err != nil {
			return after, h.target.about(err)
		}
		for i := range entries {
			if err := f(&entries[i]); err != nil {
				return after, err
			}
			after = entries[i].Seq
		}
		if len(entries) < page {
			return after, nil
		}
	}
}
