package roster

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/control"
)

// step is a message from an agent, and how long after the previous one it is sent.
type step struct {
	after time.Duration
	m     control.Message
}

// played is a job on one host whose agent has sent given messages.
type played struct {
	*Roster
	sent []control.Message
	took time.Duration
	end  *End
}

func play(c Config, ranks int, script []step) *played {
	c.Hosts, c.Placement = []Host{{Host: hostfiles.Host{Name: "h", Slots: 1}, Machine: "m"}}, make([]int, ranks)
	p, began := &played{Roster: New(c)}, time.Unix(1, 0)
	do := func(at time.Duration, in Input) {
		p.took = at
		for _, a := range p.Step(began.Add(at), in) {
			switch a := a.(type) {
			case Send:
				p.sent = append(p.sent, a.Message)
			case End:
				p.end = &a
			}
		}
	}
	do(0, Begin{})
	for _, s := range append(slices.Clip(script), step{time.Hour, nil}) {
		at := p.took + s.after
		for p.end == nil && !p.Deadline().IsZero() && p.Deadline().Sub(began) <= at {
			do(p.Deadline().Sub(began), nil)
		}
		if p.end == nil && s.m != nil {
			do(at, Received{0, s.m})
		}
	}
	return p
}

// sentOf returns the messages of one type that the agent got.
func sentOf[M control.Message](p *played) (some []M) {
	for _, m := range p.sent {
		if m, ok := m.(M); ok {
			some = append(some, m)
		}
	}
	return some
}

// alike reports whether err is the wanted error, whatever the words for a loss.
func alike(err, want error) bool {
	if died, ok := err.(*RankDied); ok {
		err = &RankDied{Rank: died.Rank, Host: died.Host, Cause: died.Cause}
	}
	return reflect.DeepEqual(err, want)
}

func TestFollow(t *testing.T) {
	attached := func(id uint32) step { return step{0, &control.Attached{Member: id}} }
	done := func(id uint32) step { return step{0, &control.Finished{Member: id, Epoch: 1}} }
	exited := func(id uint32) step { return step{0, &control.Exited{Member: id}} }
	died := func(id uint32) step { return step{0, &control.Exited{Member: id, Signal: 11}} }
	failed := func(id uint32, consequence bool) step {
		return step{0, &control.Finished{Member: id, Epoch: 1, Status: 3, Message: "why", Consequence: consequence}}
	}
	after := func(d time.Duration, s step) step { return step{d, s.m} }
	both := []step{attached(0), attached(1)}

	for name, c := range map[string]struct {
		script []step // messages after both ranks have attached
		only   []step // replaces these messages and script
		want   error
		took   time.Duration
	}{
		"all done":                 {script: []step{done(0), exited(0), done(1), exited(1)}},
		"killed after it was done": {script: []step{done(0), died(0), done(1), exited(1)}},
		"done twice, exited twice": {script: []step{done(0), done(0), exited(0), exited(0), after(time.Second, done(1)), exited(1)}, took: time.Second},
		"done, but does not exit":  {script: []step{done(0), exited(0), done(1)}, took: exitTime},
		"a rank fails": {
			script: []step{after(time.Second, failed(1, false))},
			want:   &RankFailed{Rank: 1, Host: "h", Status: 3, Message: "why"}, took: time.Second,
		},
		"the first error counts": {
			script: []step{failed(0, true), failed(1, false)},
			want:   &RankFailed{Rank: 1, Host: "h", Status: 3, Message: "why"},
		},
		"the cause comes late": {
			script: []step{failed(0, true), after(causeTime-1, died(1))},
			want:   &RankDied{Rank: 1, Host: "h", Cause: Killed}, took: causeTime - 1,
		},
		"the cause does not come": {
			script: []step{failed(1, true)},
			want:   &RankFailed{Rank: 1, Host: "h", Status: 3, Message: "why"}, took: causeTime,
		},
		"consequences without a cause": {
			script: []step{failed(1, true), failed(0, true), exited(0), exited(1)},
			want:   &RankFailed{Rank: 1, Host: "h", Status: 3, Message: "why"},
		},
		"a rank cannot be started": {
			script: []step{{0, &control.Exited{Member: 1, Error: "no room"}}},
			want:   &StartError{Rank: 1, Host: "h", Err: notice.Text("no room").Err()},
		},
		"a rank does not attach": {
			only: []step{attached(0)},
			want: &StartError{Rank: 1, Host: "h", Err: &control.NoAnswer{Limit: 10040 * time.Millisecond}},
			took: 10040 * time.Millisecond,
		},
		"each rank that starts or attaches renews the time of the others": {
			only: []step{{9 * time.Second, &control.Started{Member: 0}}, after(9*time.Second, attached(0))},
			want: &StartError{Rank: 1, Host: "h", Err: &control.NoAnswer{Limit: 10040 * time.Millisecond}},
			took: 28040 * time.Millisecond,
		},
		"slow, but all attached": {script: []step{after(time.Hour, done(0)), done(1), exited(1), exited(0)}, took: time.Hour},
	} {
		script := c.only
		if script == nil {
			script = slices.Concat(both, c.script)
		}
		if p := play(Config{}, 2, script); !alike(p.end.Err, c.want) || p.took != c.took {
			t.Errorf("%s: %v after %v; want %v after %v", name, p.end.Err, p.took, c.want, c.took)
		}
	}
}

func TestAgentSpeaksNonsense(t *testing.T) {
	for fact, m := range map[string]control.Message{
		"Stop":       &control.Stop{}, // which only agents get
		"2":          &control.Started{Member: 2},
		"4294967295": &control.Line{Member: 1<<32 - 1},
	} {
		err := play(Config{}, 2, []step{{0, m}}).end.Err
		if want := (&RankDied{Rank: AgentRank, Host: "h", Cause: Nonsense}); !alike(err, want) || !strings.Contains(err.Error(), fact) {
			t.Errorf("a %T: %v; want %+v with %q", m, err, want, fact)
		}
	}
}

// All ranks get all values once every rank has reached the fence.
func TestFences(t *testing.T) {
	put := func(id uint32, key string) step {
		return step{0, &control.Fence{Member: id, Epoch: 1, Values: map[string][]byte{key: {byte(id)}}}}
	}
	got := sentOf[*control.Table](play(Config{}, 2, []step{put(0, "a"), put(0, "b"), put(1, "c"), put(1, "d"), put(0, "e"), put(1, "never")}))
	want := []*control.Table{
		{Epoch: 1, Values: map[string][]byte{"a": {0}, "b": {0}, "c": {1}}},
		{Epoch: 1, Values: map[string][]byte{"d": {1}, "e": {0}}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("sent %v; want %v", got, want)
	}
}

// Messages that arrive while the job is being stopped update the result, but are not events.
func TestHearWhileStopping(t *testing.T) {
	p := play(Config{}, 1, []step{{0, &control.Attached{}}})
	actions := p.Step(p.now, Stop{}, Received{0, &control.Finished{Status: 1, Result: []byte("half")}}, Received{0, &control.Exited{Signal: 9, MaxRSSBytes: 5}})
	isEvent := func(a Action) bool { _, ok := a.(Event); return ok }
	if r := p.Summary(); slices.ContainsFunc(actions, isEvent) || string(r.Ranks[0].Result) != "half" || r.Ranks[0].Signal != 9 || r.Ranks[0].MaxRSSBytes != 5 {
		t.Errorf("result %+v", r)
	}
}
