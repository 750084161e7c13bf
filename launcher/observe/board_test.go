package observe_test

import (
	"encoding/json"
	"log/slog"
	"slices"
	"testing"
	"time"

	"halorun/launcher/observe"
	"halorun/launcher/roster"
)

// A subscriber gets the beginning of the job and then all items in order. Items that do not fit are
// counted, and the end always fits.
func TestSubscribe(t *testing.T) {
	b := observe.NewBoard(observe.Job{ID: "j", Began: time.Unix(1, 0)})
	wide, narrow := b.Subscribe(10), b.Subscribe(2)
	b.Describe("k", observe.Image{Width: 3}, []string{"invert"})
	b.Event(roster.Event{Rank: 1, What: "was killed"})
	b.Log(slog.LevelWarn, "careful")
	b.Line(roster.HeadRank, "h1", "stderr", "hello")
	b.Finish(observe.End{State: observe.Done})
	wide.Close()
	wide.Close()
	narrow.Close()
	var kinds []string
	for i := range wide.Items {
		kinds = append(kinds, i.Kind)
		if i.Kind == observe.Known && (i.Job.ID != "k" || i.Image.Width != 3) {
			t.Errorf("Known item: %+v, %+v", i.Job, i.Image)
		}
	}
	if want := []string{observe.Begins, observe.Known, observe.Happens, observe.Says, observe.Prints, observe.Ends}; !slices.Equal(kinds, want) {
		t.Errorf("%v, want %v", kinds, want)
	}
	kinds = nil
	for i := range narrow.Items {
		kinds = append(kinds, i.Kind)
	}
	if want := []string{observe.Begins, observe.Known, observe.Ends}; !slices.Equal(kinds, want) || narrow.Dropped() != 3 || wide.Dropped() != 0 {
		t.Errorf("%v, want %v; %d and %d dropped", kinds, want, narrow.Dropped(), wide.Dropped())
	}
	b.Log(slog.LevelInfo, "after Close")
}

// A snapshot has the latest member of each rank, even if a replaced member reports late.
func TestSnapshot(t *testing.T) {
	b := observe.NewBoard(observe.Job{ID: "j"})
	if s := b.Snapshot(); s.State != observe.Starting || len(s.Ranks) != 0 {
		t.Errorf("%+v", s)
	}
	b.Describe("k", observe.Image{}, nil)
	if s := b.Snapshot(); s.State != observe.Running {
		t.Errorf("%+v", s)
	}
	b.Progress(reported(1, 1, "h1", []byte(`{"rows":5}`)))
	b.Progress(reported(0, 0, "h1", []byte(`{"rows":1}`)))
	b.Progress(reported(1, 2, "h2", []byte(`{"rows":6}`)))
	b.Progress(reported(1, 1, "h1", []byte(`{"rows":7}`)))
	s := b.Snapshot()
	if s.State != observe.Running || len(s.Ranks) != 2 || s.Ranks[1].Member != 2 || string(s.Ranks[1].Result) != `{"rows":6}` {
		t.Errorf("%+v", s)
	}
	if len(s.Lost) != 1 || string(s.Lost[0].Result) != `{"rows":5}` {
		t.Errorf("lost %+v", s.Lost)
	}
	if s := b.Snapshot(); s.Committing != nil {
		t.Errorf("committing since %v before Commit", s.Committing)
	}
	b.Commit()
	if s := b.Snapshot(); s.Committing == nil || s.Committing.After(s.Time) || s.State != observe.Running {
		t.Errorf("%+v", s)
	}
	b.Finish(observe.End{State: observe.Failed, ExitStatus: 3})
	if s := b.Snapshot(); s.State != observe.Failed || s.End.ExitStatus != 3 {
		t.Errorf("%+v", s)
	}
}

// reported returns the report of a rank that has sent result.
func reported(rank int, member uint32, host string, result []byte) observe.Rank {
	r := observe.Rank{Rank: rank, Member: member, Host: host, Result: result}
	_ = json.Unmarshal(result, &r.Part) // the test sees what is missing
	return r
}
