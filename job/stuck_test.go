package job

import (
	"context"
	"testing"
	"time"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
)

func TestStuckCalls(t *testing.T) {
	const s = time.Second
	later, first := worker.Kind{Code: "f"}, worker.Kind{Code: "f", First: true}
	done := func(kind worker.Kind, took time.Duration) worker.Pace {
		return worker.Pace{Kind: kind, Done: 10, Sum: 10 * took, Longest: took}
	}
	for name, c := range map[string]struct {
		others       []worker.Pace
		kind         worker.Kind
		took         time.Duration
		named, atEnd bool
	}{
		"one hangs":             {[]worker.Pace{done(later, 0)}, later, 30 * s, true, true},
		"not for long":          {[]worker.Pace{done(later, 0)}, later, 5 * s, false, true},
		"all are slow":          {[]worker.Pace{done(later, 60*s)}, later, 300 * s, false, false},
		"none has finished":     {nil, later, time.Hour, false, false},
		"a model loads":         {[]worker.Pace{done(first, 120*s), done(later, 0)}, first, 300 * s, false, false},
		"after the model loads": {[]worker.Pace{done(first, 120*s), done(later, 0)}, later, 30 * s, true, true},
		"a second call hangs":   {[]worker.Pace{done(first, 0)}, later, 30 * s, true, true},
		"another function":      {[]worker.Pace{done(worker.Kind{Code: "g"}, 0)}, later, 30 * s, false, false},
	} {
		w := &stuckWatch{ranks: make(map[int]*rankPace)}
		w.add(0, "a", c.others)
		news := []worker.Pace{{Kind: c.kind, Running: []worker.Call{{Where: ", y=640", Took: c.took}}}}
		lines := append(w.add(7, "vm3", news), w.add(7, "vm3", news)...)
		if len(lines) > 1 || (len(lines) == 1) != c.named || (len(w.last()) == 1) != c.atEnd {
			t.Errorf("%s: %q, and at the end %q", name, lines, w.last())
		} else if c.named && !testfacts.States(lines[0].Err(), "y=640", "7", "vm3", "timeout=") {
			t.Errorf("%s: %q", name, lines)
		}
	}
}

// A rank that has left has no stuck calls, and a reader has its own timeout.
func TestStuckReaders(t *testing.T) {
	told := new(toldLines)
	watch := newCodeWatch(&Request{Log: told.logger()}, newEnvironments())
	ctx, stop := context.WithCancel(t.Context())
	w := newStuckWatch(ctx, watch.warn)

	pace := worker.Pace{Kind: worker.Kind{Code: "gdal", Reader: true}, Done: 10, Running: []worker.Call{{Took: 2 * lastStuckTime}}}
	w.follow(0, "stays", []worker.Pace{pace})
	w.follow(1, "leaves", []worker.Pace{pace})
	w.follow(1, "leaves", nil)
	stop()
	w.end()
	if told.count() != 1 || told.count("stays", ":timeout=") != 1 {
		t.Errorf("the warnings are %q", &told.text)
	}
}
