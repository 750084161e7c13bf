package monitor

import (
	"context"
	"time"

	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
)

// Snapshot is the state of the watched jobs. Scripts rely on the names of its fields.
type Snapshot struct {
	Time time.Time `json:"time"`
	Jobs []Job     `json:"jobs"` // latest first
}

// Job is the state of a job.
type Job struct {
	observe.Status
	Progress progress.Report   `json:"progress"`
	standing progress.Standing // the same progress, with details for the tables
}

// Source provides the state of jobs.
type Source interface {
	// Look returns the jobs whose ID begins with name, or all if name is empty; latest first. When
	// ctx ends, Look returns soon and must not be called again.
	Look(ctx context.Context, name string) ([]*observe.Status, error)
}

// watcher takes snapshots of a source's jobs, and keeps a meter for each.
type watcher struct {
	source Source
	meters map[string]*progress.Meter // jobs of the last snapshot, by run
}

func newWatcher(s Source) *watcher { return &watcher{s, make(map[string]*progress.Meter)} }

// Look takes a snapshot.
func (w *watcher) Look(ctx context.Context, name string) (*Snapshot, error) {
	all, err := w.source.Look(ctx, name)
	if err != nil {
		return nil, err
	}
	snap := &Snapshot{Time: time.Now(), Jobs: []Job{}}
	before := w.meters
	w.meters = make(map[string]*progress.Meter, len(all))
	for _, s := range all {
		m := before[s.Run]
		if m == nil {
			m = new(progress.Meter)
		}
		w.meters[s.Run] = m
		st := m.Take(s)
		snap.Jobs = append(snap.Jobs, Job{*s, st.Report(), st})
	}
	return snap, nil
}
