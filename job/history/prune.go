package history

import (
	"context"
	"time"
)

// Limits are the limits for the history. Zero fields set no limit.
type Limits struct {
	Age   time.Duration
	Jobs  int // -1 keeps none
	Bytes int64
}

// Pruned is the result of Prune, in numbers of jobs.
type Pruned struct {
	Removed int   `json:"removed"`
	Left    int   `json:"left"`
	Bytes   int64 `json:"bytes"` // size of the history
}

// prunable is a job with all its attempts.
type prunable struct {
	runs    []string
	last    time.Time
	running bool
}

// jobsOf groups attempts by job. Like the attempts, the jobs are ordered latest first.
func jobsOf(all []*Attempt) (order []*prunable) {
	byID := make(map[string]*prunable)
	for _, a := range all {
		j := byID[a.Job]
		if j == nil {
			j = &prunable{last: a.Last()}
			byID[a.Job] = j
			order = append(order, j)
		}
		j.runs = append(j.runs, a.Run)
		j.running = j.running || a.Running()
	}
	return order
}

// Prune deletes the oldest jobs with all their attempts, except for running jobs. Checkpoints of
// resumable jobs stay, since they belong to the ledger.
func (h *History) Prune(ctx context.Context, l Limits, now time.Time) (p Pruned, err error) {
	defer func() { err = h.target.about(err) }()
	all, err := h.stored(ctx, Query{})
	if err != nil {
		return p, err
	}
	order := jobsOf(all)
	var left []*prunable
	var runs []string
	for i, j := range order {
		old := l.Age > 0 && now.Sub(j.last) > l.Age || l.Jobs != 0 && i >= max(0, l.Jobs)
		if old && !j.running {
			runs = append(runs, j.runs...)
			p.Removed++
		} else {
			left = append(left, j)
		}
	}
	if err := h.Remove(ctx, runs); err != nil {
		return p, err
	}
	for {
		if p.Bytes, err = h.Size(ctx); err != nil || l.Bytes <= 0 || p.Bytes <= l.Bytes {
			break
		}
		// In steps of a tenth of the jobs, since only the database knows the size of a job.
		var runs []string
		gone := 0
		for i := len(left) - 1; i >= 0 && gone < (len(order)+9)/10; i-- {
			if !left[i].running {
				runs = append(runs, left[i].runs...)
				left = append(left[:i], left[i+1:]...)
				gone++
			}
		}
		if gone == 0 {
			break
		}
		p.Removed += gone
		if err := h.Remove(ctx, runs); err != nil {
			return p, err
		}
	}
	p.Left = len(left)
	if err != nil || p.Removed == 0 {
		return p, err
	}
	if err := h.Compact(ctx); err != nil {
		return p, err
	}
	p.Bytes, err = h.Size(ctx)
	return p, err
}
