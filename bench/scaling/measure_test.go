package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/bench"
	"halorun/hostfiles"
	"halorun/internal/rankstats"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testfacts"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/roster"
)

// standIn replaces real jobs: it records the number of ranks and writes a given output.
type standIn struct {
	order []int
	// called before the output is written; may be nil
	does func(ctx context.Context, ranks int, o job.Request) error
	// written instead of pixels unless it is ""
	says func(ranks int, o job.Request) string
}

func (s *standIn) run(ctx context.Context, o job.Request) (*job.Report, error) {
	r, n := o.NewReport(), len(o.Launch.Placement)
	s.order = append(s.order, n)
	if s.does != nil {
		if err := s.does(ctx, n, o); err != nil {
			r.End(err)
			return r, err
		}
	}
	text := "pixels"
	if s.says != nil {
		text = cmp.Or(s.says(n, o), text)
	}
	r.Ops, r.Input.Width, r.Input.Height = o.Ops, 4, 2
	for range n {
		one := job.RankReport{Threads: 1}
		one.BytesSent, one.Seconds.Compute = 10, 1
		r.Ranks = append(r.Ranks, one)
	}
	r.End(nil)
	r.WallSeconds += 2 // longer than the ranks' own times
	return r, os.WriteFile(o.Output, []byte(text), 0o666)
}

func stage(t *testing.T, s *standIn, numbers ...int) *Plan {
	t.Helper()
	p := &Plan{
		Jobs: Runner{Options: job.Request{Recipe: recipe.Recipe{Ops: []string{"invert"}}}, Run: s.run, Launch: func(ranks int) launcher.Setup {
			return launcher.Setup{Hosts: []hostfiles.Host{{Name: "here"}}, Placement: make([]int, ranks)}
		}},
		Threads: 1, Cores: 2, Synthetic: &bench.Size{Width: 4, Height: 2}, Input: "synthetic:4x2", Repeat: 3, Out: filepath.Join(t.TempDir(), "out"),
	}
	p.Jobs.Options.Output = p.Out + "/output.ppm"
	if err := os.Mkdir(p.Out, 0o777); err != nil {
		t.Fatal(err)
	}
	for _, n := range numbers {
		place := Place{Ranks: n}
		place.Count(make([]int, n), []Host{{Cores: 2}}, 1)
		p.Places = append(p.Places, place)
	}
	return p
}

// empty reports whether the results folder has no files left.
func empty(t *testing.T, p *Plan) {
	t.Helper()
	entries, err := os.ReadDir(p.Out)
	if err != nil || len(entries) > 0 {
		t.Errorf("left: %v %v", entries, err)
	}
}

// Each number of ranks has a warm-up, and each round begins with another number.
func TestRounds(t *testing.T) {
	jobs := new(standIn)
	p := stage(t, jobs, 1, 2, 4)
	s, err := p.Measure(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(jobs.order); got != "[1 2 4 1 2 4 2 4 1 4 1 2]" {
		t.Errorf("order %s", got)
	}
	if !s.Identical || s.Err() != nil || len(s.Points[2].Runs) != 3 || s.Points[2].Bytes != 40 || s.Points[1].Imbalance != 0 || s.Points[1].Steps.Compute != 1 {
		t.Errorf("%+v", s)
	}
	empty(t, p)
}

// One job in twelve writes a different output.
func TestDiffer(t *testing.T) {
	jobs := new(standIn)
	jobs.says = func(ranks int, _ job.Request) string {
		if ranks == 4 && len(jobs.order) > 9 {
			return "other"
		}
		return ""
	}
	p := stage(t, jobs, 1, 2, 4)
	s, err := p.Measure(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var differ *DifferError
	if s.Identical || !errors.As(s.Err(), &differ) {
		t.Fatalf("not noticed: %+v", s)
	}
	mustDiffer(t, s, 1, 1, 2)
	empty(t, p)
}

// mustDiffer checks the number of outputs for each number of ranks; only the last number made the
// second output.
func mustDiffer(t *testing.T, s *Study, outputs ...int) {
	t.Helper()
	for i, n := range outputs {
		if len(s.Points[i].Checksums) != n {
			t.Errorf("%d ranks made %q, want %d outputs", s.Points[i].Ranks, s.Points[i].Checksums, n)
		}
	}
	last := s.Points[len(s.Points)-1]
	if len(s.Differ) != 2 || len(last.Checksums) != 2 || !testfacts.States(s.Err(), s.Differ...) {
		t.Fatalf("%q, %v", s.Differ, s.Err())
	}
	other := last.Checksums[0]
	if other == s.Points[0].Checksums[0] {
		other = last.Checksums[1]
	}
	if !strings.Contains(s.Differ[0], s.Points[0].Checksums[0][:12]) || !strings.Contains(s.Differ[1], other[:12]) || !strings.Contains(s.Differ[1], fmt.Sprint(last.Ranks)) {
		t.Errorf("%q, want %q and %q of %d ranks", s.Differ, s.Points[0].Checksums[0], other, last.Ranks)
	}
}

// Only a warm-up writes a different output.
func TestWarmUpDiffers(t *testing.T) {
	jobs := new(standIn)
	jobs.says = func(ranks int, _ job.Request) string {
		if ranks == 2 && len(jobs.order) == 2 {
			return "other"
		}
		return ""
	}
	p := stage(t, jobs, 1, 2)
	s, err := p.Measure(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if s.Identical {
		t.Fatal("not noticed")
	}
	mustDiffer(t, s, 1, 2)
	if r := s.Points[1].WarmUp; r == nil || r.Round != 0 || len(s.Points[1].Runs) != 3 {
		t.Errorf("%+v", s.Points[1])
	}
}

// The two threads of a rank share the seconds of each step, except those of the start, which belong
// to the process.
func TestThreads(t *testing.T) {
	rank := func(start, compute float64) job.RankReport {
		return job.RankReport{Threads: 2, Report: rankstats.Report{Seconds: rankstats.Seconds{Start: start, Compute: compute}}}
	}
	if run := runOf(&job.Report{Ranks: []job.RankReport{rank(0.5, 6), rank(0.7, 8)}}); run.steps.Start != 0.6 || run.slowest.Start != 0.7 || run.steps.Compute != 3.5 || run.slowest.Compute != 4 {
		t.Errorf("%+v", run)
	}
}

// If empty jobs fail, the study has a warning instead of a forecast.
func TestModelFails(t *testing.T) {
	p := stage(t, &standIn{does: func(_ context.Context, _ int, o job.Request) error {
		if strings.Contains(o.Input, "empty") {
			return errors.New("no room")
		}
		return nil
	}}, 1, 2)
	p.Model = true
	s, err := p.Measure(t.Context())
	if err != nil || s.Model != nil || len(s.Points[1].Runs) != 3 || s.Seconds == 0 {
		t.Fatalf("%+v %v", s, err)
	}
	if got := strings.Join(s.Warnings, "\n"); !strings.Contains(got, "no room") {
		t.Error(got)
	}
}

// In weak scaling outputs are compared for each image; here only the check run differs.
func TestDifferWeak(t *testing.T) {
	for name, c := range map[string]struct {
		says      func(ranks int, o job.Request) string
		identical bool
	}{
		"all alike":       {nil, true},
		"each of its own": {func(_ int, o job.Request) string { return o.Input }, true},
		"one differs": {func(ranks int, o job.Request) string {
			if ranks == 2 && strings.HasSuffix(o.Input, "-4.ppm") {
				return "other"
			}
			return ""
		}, false},
	} {
		p := stage(t, &standIn{says: c.says}, 1, 2, 4)
		p.Weak = true
		s, err := p.Measure(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if s.Identical != c.identical {
			t.Errorf("%s: identical is %v: %v", name, s.Identical, s.Differ)
		}
		if s.Points[2].Check == nil || s.Points[2].Check.Ranks != 2 || s.Points[0].Check.Ranks != 2 {
			t.Errorf("check runs: %+v %+v", s.Points[0].Check, s.Points[2].Check)
		}
	}
}

// The error of a job and its exit status are passed on.
func TestJobFails(t *testing.T) {
	p := stage(t, &standIn{does: func(_ context.Context, ranks int, _ job.Request) error {
		if ranks == 2 {
			return &roster.RankFailed{Status: 5, Message: "no room"}
		}
		return nil
	}}, 1, 2)
	_, err := p.Measure(t.Context())
	if !errors.As(err, new(*JobError)) || job.Status(err) != 5 || !testfacts.States(err, "2", "no room") {
		t.Errorf("%v", err)
	}
	empty(t, p)
}

// When ctx ends, Measure ends the running job and waits for it.
func TestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	why, ended := errors.New("stopped by a test"), false
	p := stage(t, &standIn{does: func(ctx context.Context, _ int, _ job.Request) error {
		cancel(why)
		<-ctx.Done()
		ended = true
		return context.Cause(ctx)
	}}, 1)
	if _, err := p.Measure(ctx); !errors.Is(err, why) || !ended {
		t.Errorf("%v; the job was ended: %v", err, ended)
	}
	empty(t, p)
}

// Two measurements cannot use the same folder. Files of a killed one are deleted.
func TestOneAtATime(t *testing.T) {
	out := t.TempDir()
	w, err := newWorkFolder(out)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := newWorkFolder(out); !errors.Is(err, ErrBusy) {
		t.Errorf("two: %v", err)
	}
	if err := os.WriteFile(w.file("input.ppm"), []byte("x"), 0o666); err != nil {
		t.Fatal(err)
	}
	w.lock.Close() // releases the lock, as if the process were killed
	if w, err = newWorkFolder(out); err != nil {
		t.Fatal(err)
	}
	if entries, _ := os.ReadDir(w.dir); len(entries) > 0 {
		t.Errorf("left: %v", entries)
	}
	if err := w.close(); err != nil {
		t.Error(err)
	}
}

// Noisy measurements have warnings, and quiet ones have none.
func TestNoise(t *testing.T) {
	w := &world{launch: 0.1, compute: 1, threads: 1, cores: 8}
	s, _ := w.study(1, 2, 4)
	const more = "--repeat 5" // advice for too few runs
	if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], more) {
		t.Errorf("%q", s.Warnings)
	}
	repeat := func(runs int, walls func(i int, wall float64) float64) []string {
		s, _ := w.study(1, 2, 4)
		s.Repeat, s.Warnings = runs, nil
		for k := range s.Points {
			p := &s.Points[k]
			one := p.Runs[0]
			p.Runs = nil
			for i := range runs {
				r := one
				r.Wall = walls(i, one.Wall)
				if k == 1 {
					r.Wall = walls(i, one.Wall*1.75) // almost the time of one rank
				}
				p.Runs = append(p.Runs, r)
			}
		}
		s.settle()
		return s.Warnings
	}
	steady := func(i int, wall float64) float64 { return wall * (1 + 0.002*float64(i%5)) }
	outlier := func(i int, wall float64) float64 {
		if i == 7 {
			wall *= 2
		}
		return steady(i, wall)
	}
	wild := func(i int, wall float64) float64 { return wall * (1 + 0.6*float64(i%5)) }
	for _, runs := range []int{3, 5, 40} {
		few := runs < 4
		if got := repeat(runs, steady); few && (len(got) != 1 || !strings.Contains(got[0], more)) || !few && len(got) > 0 {
			t.Errorf("%d steady runs: %q", runs, got)
		}
		// Medians are uncertain, and either there are too few runs for the U test, or it finds no
		// difference.
		if got := repeat(runs, wild); len(got) != 2 || strings.Contains(strings.Join(got, "\n"), more) != few {
			t.Errorf("%d wild runs: %q", runs, got)
		}
	}
	// A single slow run among many causes no warning.
	if got := repeat(40, outlier); len(got) > 0 {
		t.Errorf("with outliers: %q", got)
	}
	s.Repeat, s.Warnings, s.Machine.Load = 1, nil, 7
	s.Points[2].Runs[0].Restarts = 1
	s.settle()
	if len(s.Warnings) != 3 { // in addition to the one about too few runs
		t.Fatalf("%q", s.Warnings)
	}
	// the load, and the number of ranks with a replacement
	for i, fact := range []string{"7.0", more, "4"} {
		if !strings.Contains(s.Warnings[i], fact) {
			t.Errorf("%q lacks %q", s.Warnings[i], fact)
		}
	}
}

func TestLoopback(t *testing.T) {
	links, err := loopback(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	n := fitNetwork(links)
	if len(links) != 5 || n.Latency < 0 || n.BytesPerSecond <= 0 {
		t.Errorf("%+v", n)
	}
}
