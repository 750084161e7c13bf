package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mattn/go-runewidth"

	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
	"halorun/launcher/observe/progress/terminaltest"
	"halorun/launcher/roster"
)

// snapshot returns jobs with the given numbers of ranks.
func snapshot(sizes ...int) *Snapshot {
	s := &Snapshot{Jobs: []Job{}}
	for i, n := range sizes {
		b := observe.NewBoard(observe.Job{ID: fmt.Sprint("job", i), Run: fmt.Sprint("job", i), Began: time.Now(), Input: "in\x1b[2J.ppm", Size: n})
		b.Describe(fmt.Sprint("job", i), observe.Image{Width: 10, Height: 20}, []string{"invert"})
		for r := range n {
			b.Progress(reported(r, uint32(r), fmt.Sprint("host", r/2), []byte(`{"epoch":1,"all":2000,"left":2000,"since":1,"computed":1,"tiles":1}`)))
		}
		b.Event(roster.Event{Rank: 1, What: "rank 1 was killed", Action: "another takes its place"})
		status := b.Snapshot()
		st := new(progress.Meter).Take(&status)
		s.Jobs = append(s.Jobs, Job{status, st.Report(), st})
	}
	return s
}

// The text fits any terminal and contains no control characters.
func TestLinesFit(t *testing.T) {
	for _, sizes := range [][]int{nil, {1}, {3}, {100}, {2, 3}, {1, 1, 1, 1}} {
		for _, size := range [][2]int{{79, 23}, {199, 49}, {10, 3}, {1, 1}, {0, 0}, {79, 8}} {
			lines := snapshot(sizes...).Lines(size[0], size[1])
			if len(lines) > size[1] {
				t.Errorf("%v: %d lines of %d", sizes, len(lines), size[1])
			}
			for _, line := range lines {
				if runewidth.StringWidth(line) > size[0] || strings.ContainsFunc(line, func(r rune) bool { return r < ' ' }) {
					t.Errorf("%v: %q in %d columns", sizes, line, size[0])
				}
			}
		}
	}
	text := strings.Join(snapshot(100).Lines(200, 20), "\n")
	for _, want := range []string{"job0", "5 %", "rank 1 was killed", "another takes its place", "RANK", "88", "50"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}

// Nothing of usual content is cut on a terminal of 80 columns, of which the last stays empty.
func TestUsualContentFits(t *testing.T) {
	s := snapshot(2)
	j := &s.Jobs[0]
	j.ID, j.Ops, j.Input = "4ba7ef34", []string{"blur:size=5,sigma=0", "edges:low=100,high=200,l2=false"}, "holiday.jpg"
	st := &j.standing
	st.Fraction, st.Elapsed, st.Left = 0.57, 754*time.Second, 4000*time.Second
	for i := range st.Ranks {
		r := &st.Ranks[i]
		r.Host, r.Tiles, r.ResidentBytes, r.Silent = "node-17", 12345, 258<<20, 0
		r.Rates = progress.Rates{Megapixels: 12.3, CPU: 1.05, Sent: 12.3e6, Received: 45.6e6}
	}
	s.Jobs = append(s.Jobs, *j)
	facts := map[string][]string{
		"list": {"4ba7ef34", "57 %", "12:34", "1:06:40", "holiday.jpg", "blur:size=5", "l2=false"},
		"job":  {"4ba7ef34", "57 %", "node-17", "12345", "12.3", "105 %", "258 MiB", "11.7 MiB", "43.5 MiB"},
	}
	for name, lines := range map[string][]string{"list": s.Lines(79, 50), "job": (&Snapshot{Jobs: s.Jobs[:1]}).Lines(79, 50)} {
		text := strings.Join(lines, "\n")
		for _, fact := range append(facts[name], "another takes its place") {
			if !strings.Contains(strings.Join(strings.Fields(text), " "), fact) {
				t.Errorf("%s: %q is missing in\n%s", name, fact, text)
			}
		}
		for _, line := range lines {
			if runewidth.StringWidth(line) > 79 || strings.Contains(line, "~") {
				t.Errorf("%s: too wide or cut: %q", name, line)
			}
		}
	}
}

// Scripts rely on the names, and a Pipe reads what top prints.
func TestSnapshotNames(t *testing.T) {
	b, err := json.Marshal(snapshot(2, 1))
	if err != nil {
		t.Fatal(err)
	}
	var all struct{ Jobs []map[string]any }
	if err := json.Unmarshal(b, &all); err != nil {
		t.Fatal(err)
	}
	want := "began command dir events fleet hosts input job last_event left lost ops output picture progress ranks run size state time version"
	if got := strings.Join(slices.Sorted(maps.Keys(all.Jobs[0])), " "); got != want {
		t.Errorf("%s", got)
	}
	if got := strings.Join(slices.Sorted(maps.Keys(all.Jobs[0]["progress"].(map[string]any))), " "); got != "elapsed_seconds fraction megapixels megapixels_per_second pictures pictures_per_second remaining_seconds state" {
		t.Errorf("%s", got)
	}
	p := NewPipe(io.NopCloser(bytes.NewReader(append(b, '\n'))))
	statuses, err := p.Look(t.Context(), "")
	if err != nil || len(statuses) != 2 || statuses[0].ID != "job0" || statuses[0].Ranks[1].Part.Tiles != 1 || statuses[0].Last.What != "rank 1 was killed" {
		t.Errorf("%+v, %v", statuses, err)
	}
	if _, err := p.Look(t.Context(), ""); !errors.Is(err, io.EOF) {
		t.Errorf("%v", err)
	}
}

// Without a terminal the jobs are printed once, or with Stream until the job has ended.
func TestTop(t *testing.T) {
	home(t, t.TempDir())
	out := func(top *Top, during func()) string {
		t.Helper()
		f, err := os.Create(filepath.Join(t.TempDir(), "out"))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		local := new(Local)
		defer local.Close()
		top.Source, top.Keys, top.Interval = local, f, 10*time.Millisecond
		if during != nil {
			go during()
		}
		if err := top.Run(context.Background(), f); err != nil {
			t.Error(err)
		}
		b, err := os.ReadFile(f.Name())
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	if got := out(&Top{}, nil); strings.Count(got, "\n") != 1 {
		t.Errorf("%q", got)
	}
	if got := out(&Top{JSON: true}, nil); !strings.Contains(got, `"jobs":[]`) {
		t.Errorf("%q", got)
	}
	b := board("aabbccdd")
	s := serving(t, b)
	if got := out(&Top{}, nil); !strings.Contains(got, "aabbccdd") || !strings.Contains(got, "25 %") {
		t.Errorf("%s", got)
	}
	text := out(&Top{JSON: true, Stream: true}, func() {
		b.Event(roster.Event{What: "something"})
		<-time.After(50 * time.Millisecond)
		s.Close()
	})
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for _, line := range lines {
		if err := json.Unmarshal([]byte(line), new(Snapshot)); err != nil {
			t.Errorf("%q: %v", line, err)
		}
	}
	if !strings.HasSuffix(lines[len(lines)-1], `"jobs":[]}`) {
		t.Errorf("the last line is %q", lines[len(lines)-1])
	}
	local := new(Local)
	defer local.Close()
	if err := (&Top{Source: local, Name: "ffff"}).Run(context.Background(), os.Stdout); !errors.Is(err, ErrNoJob) {
		t.Errorf("%v", err)
	}
}

// slowSource answers the first question at once and the second only when ctx ends.
type slowSource struct {
	asked chan struct{} // closed when it is asked again
	jobs  []*observe.Status
	over  bool
}

func (s *slowSource) Look(ctx context.Context, _ string) ([]*observe.Status, error) {
	if jobs := s.jobs; jobs != nil {
		s.jobs = nil
		return jobs, nil
	}
	close(s.asked)
	<-ctx.Done()
	s.over = true
	return nil, ctx.Err()
}

// Run returns without an answer when ctx ends, and no look is still running then.
func TestTopEnds(t *testing.T) {
	t.Setenv("TERM", "xterm")
	screen, terminal := terminaltest.Open(t, 80, 24)
	var shown sync.WaitGroup
	shown.Go(func() { _, _ = io.Copy(io.Discard, screen) })
	ctx, cancel := context.WithCancel(context.Background())
	status := board("aabbccdd").Snapshot()
	source := &slowSource{make(chan struct{}), []*observe.Status{&status}, false}
	go func() {
		<-source.asked
		cancel()
	}()
	if err := (&Top{Source: source, Interval: time.Millisecond, Keys: terminal}).Run(ctx, terminal); err != nil || !source.over {
		t.Errorf("a look is still running: %v, %v", !source.over, err)
	}
	terminal.Close()
	shown.Wait()
}

// Ctrl-C during a look is not an error, even without a terminal.
func TestTopInterrupted(t *testing.T) {
	status := board("aabbccdd").Snapshot()
	for _, jobs := range [][]*observe.Status{nil, {&status}} {
		ctx, cancel := context.WithCancel(context.Background())
		source := &slowSource{make(chan struct{}), jobs, false}
		go func() {
			<-source.asked
			cancel()
		}()
		out, err := os.Create(filepath.Join(t.TempDir(), "out"))
		if err != nil {
			t.Fatal(err)
		}
		if err := (&Top{Source: source, Stream: true}).Run(ctx, out); err != nil {
			t.Errorf("after %d answers: %v", len(jobs), err)
		}
		out.Close()
	}
}

// Look returns when ctx ends, even if the pipe is silent.
func TestPipeEnds(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := NewPipe(r).Look(ctx, ""); !errors.Is(err, io.EOF) {
		t.Errorf("%v", err)
	}
}

// The meter of a job is dropped when the job is gone; a job that reappears gets a new one.
func TestForgotten(t *testing.T) {
	status := board("aabbccdd").Snapshot()
	source := &listed{[]*observe.Status{&status}}
	w := newWatcher(source)
	for _, jobs := range [][]*observe.Status{{&status}, {}, {&status}} {
		source.jobs = jobs
		if snap, err := w.Look(t.Context(), ""); err != nil || len(snap.Jobs) != len(jobs) || len(w.meters) != len(jobs) {
			t.Errorf("%d jobs, %d meters of %d, %v", len(snap.Jobs), len(w.meters), len(jobs), err)
		}
	}
}

type listed struct{ jobs []*observe.Status }

func (l *listed) Look(context.Context, string) ([]*observe.Status, error) { return l.jobs, nil }

func TestShowsForWhatAJobWaits(t *testing.T) {
	for _, s := range []*Snapshot{snapshot(2), snapshot(2, 3)} {
		s.Jobs[0].Waiting = "rank 1 is working on \x1b[2Ja.png"
		if text := strings.Join(s.Lines(200, 20), "\n"); !strings.Contains(text, "a.png") || strings.Contains(text, "\x1b") {
			t.Errorf("%q", text)
		}
	}
}
