package roster

import (
	"testing"
	"time"

	"halorun/launcher/control"
)

func TestEpochs(t *testing.T) {
	attached := func(id uint32) step { return step{0, &control.Attached{Member: id}} }
	done := func(id, epoch uint32) step { return step{0, &control.Finished{Member: id, Epoch: epoch}} }
	died := func(id uint32) step { return step{time.Second, &control.Exited{Member: id, Signal: 9}} }
	exited := func(id uint32) step { return step{0, &control.Exited{Member: id}} }
	for name, c := range map[string]struct {
		script   []step
		epochs   int
		restarts [2]int
		failed   bool
	}{
		"undisturbed": {[]step{attached(0), attached(1), done(0, 1), done(1, 1), exited(0), exited(1)}, 1, [2]int{}, false},
		"one dies":    {[]step{attached(0), attached(1), died(1), attached(2), done(0, 2), done(2, 2), exited(0), exited(2)}, 2, [2]int{0, 1}, false},
		// Work that finished in an earlier epoch does not count in the next.
		"one dies after the other has finished": {
			[]step{attached(0), attached(1), done(0, 1), died(1), attached(2), done(2, 2), done(0, 1), {time.Second, &control.Joined{Member: 0, Epoch: 2}}, done(0, 2), exited(0), exited(2)},
			2, [2]int{0, 1}, false,
		},
		"both die":                {[]step{attached(0), attached(1), died(1), died(0), attached(2), attached(3), done(2, 3), done(3, 3), exited(2), exited(3)}, 3, [2]int{1, 1}, false},
		"more often than allowed": {[]step{attached(0), attached(1), died(1), attached(2), died(2), attached(3), died(3), attached(4), died(4)}, 4, [2]int{0, 3}, true},
		// There is no other host, and a user may have killed them.
		"replacements die before they attach": {
			[]step{attached(0), attached(1), died(1), died(2), died(3), attached(4), done(0, 4), done(4, 4), exited(0), exited(4)},
			4, [2]int{0, 3}, false,
		},
		"one dies after it has finished": {[]step{attached(0), attached(1), done(1, 1), died(1), done(0, 1), exited(0)}, 1, [2]int{}, false},
		// A process that has finished and exited has lost its data, so it is replaced as well.
		"one dies after the other has exited": {
			[]step{attached(0), attached(1), done(1, 1), exited(1), died(0), attached(2), attached(3), done(2, 2), done(3, 2), exited(2), exited(3)},
			2, [2]int{1, 0}, false,
		},
		// The timeout for the cause must not end the next epoch.
		"a consequence, and then its cause": {
			[]step{
				attached(0), attached(1), {0, &control.Finished{Member: 0, Epoch: 1, Status: 1, Consequence: true}}, {causeTime / 2, died(1).m},
				attached(2), {time.Second, done(0, 2).m}, done(2, 2), exited(0), exited(2),
			},
			2, [2]int{0, 1}, false,
		},
		"late messages of a lost member": {[]step{attached(0), attached(1), died(1), attached(2), done(1, 1), done(1, 2), {0, &control.Fence{Member: 1, Epoch: 2}}, done(0, 2), {time.Second, done(2, 2).m}, exited(0), exited(2)}, 2, [2]int{0, 1}, false},
	} {
		p := play(Config{Policy: Policy{MaxRestarts: 3}}, 2, c.script)
		starts, gone := sentOf[*control.Start](p), len(sentOf[*control.Gone](p))
		if (p.end.Err != nil) != c.failed || p.released == c.failed || len(starts) != c.epochs || gone != c.epochs-1 {
			t.Fatalf("%s: %v after %d epochs and %d Gones; want %d epochs", name, p.end.Err, len(starts), gone, c.epochs)
		}
		for i, s := range starts {
			if s.Epoch != uint32(i+1) || len(s.Ranks) != 2 || s.Ranks[0].Rank != 0 || s.Ranks[1].Rank != 1 || s.Size != 2 {
				t.Errorf("%s: epoch %d begins with %+v", name, i+1, s)
			}
		}
		if r := p.Summary().Ranks; [2]int{r[0].Restarts, r[1].Restarts} != c.restarts {
			t.Errorf("%s: %+v; want the restarts %v", name, r, c.restarts)
		}
	}
}

// With a window, a job that never ends survives any number of losses, if they are rare.
func TestRestartWindow(t *testing.T) {
	for _, c := range []struct {
		window time.Duration
		fails  bool
	}{{0, true}, {time.Hour, false}, {24 * time.Hour, true}} {
		var script []step
		for id := range uint32(6) {
			script = append(script, step{0, &control.Attached{Member: id}}, step{40 * time.Minute, &control.Exited{Member: id, Signal: 9}})
		}
		script = append(script, step{0, &control.Attached{Member: 6}}, step{0, &control.Finished{Member: 6, Epoch: 7}}, step{0, &control.Exited{Member: 6}})
		if err := play(Config{Policy: Policy{MaxRestarts: 2, RestartWindow: c.window}}, 1, script).end.Err; (err != nil) != c.fails {
			t.Errorf("window %v: %v", c.window, err)
		}
	}
}

// Running ranks keep their local numbers, and new ones fill the gaps on their own machine.
func TestNumberLocally(t *testing.T) {
	rank := func(label string, local int, numbers ...int) *member {
		return &member{Who: Who{Label: label}, local: local, numbers: numbers}
	}
	ranks := []*member{rank("a", 0), rank("a", 0, 1), rank("b", 0), rank("a", 2, 3), rank("a", 0)}
	numberLocally(ranks)
	for i, want := range []int{1, 0, 0, 2, 3} {
		if ranks[i].local != want {
			t.Errorf("rank %d has %d, want %d", i, ranks[i].local, want)
		}
	}
}
