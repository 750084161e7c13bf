package launcher

import (
	"bytes"
	"context"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/control"
)

// nowhere is a stream that accepts all data and contains none.
type nowhere struct{ bytes.Reader }

func (*nowhere) Write(b []byte) (int, error) { return len(b), nil }
func (*nowhere) Close() error                { return nil }

// ended is a program that has already ended.
type ended struct{}

func (ended) Stdin() io.WriteCloser { return &nowhere{} }
func (ended) Stdout() io.ReadCloser { return &nowhere{} }
func (ended) Stderr() io.ReadCloser { return &nowhere{} }
func (ended) Kill()                 {}
func (ended) Wait() exit            { return exit{} }

// step is a message from an agent, and how long after the previous one it is sent.
type step struct {
	after time.Duration
	m     control.Message
}

// newTestJob returns a job with n ranks on one agent, and that agent.
func newTestJob(n int) (*job, *agentProcess) {
	c := &Config{Fleet: NewFleet(), Hosts: []hostfiles.Host{{Name: "h"}}, Placement: make([]int, n), Heartbeat: time.Second}
	conn := control.NewConn(&nowhere{}, &nowhere{})
	a := &agentProcess{label: "h", local: true, conn: conn, in: newInbox(conn), out: newOutbox(conn), program: ended{}, done: make(chan struct{})}
	close(a.done)
	close(a.in.messages)
	l := &launch{config: c, events: make(chan event)}
	return newJob(l, &crew{hosts: c.Hosts, isLocal: []bool{true}, agents: []*agentProcess{a}, of: []*agentProcess{a}, failed: []bool{false}, head: a}, &Result{}), a
}

// sendAll sends the job an agent's messages.
func (j *job) sendAll(ctx context.Context, a *agentProcess, script []step) {
	for _, s := range script {
		time.Sleep(s.after) // synctest's clock takes no real time; elsewhere it is 0
		select {
		case j.events <- event{a, s.m}:
		case <-ctx.Done():
			return
		}
	}
}

// followed runs a job of n ranks with an agent that sends the given messages. It returns how the
// job ended, and how long it took.
func followed(t *testing.T, n int, script []step) (j *job, a *agentProcess, took time.Duration, err error) {
	t.Helper()
	j, a = newTestJob(n)
	j.reporter = newReporter()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go j.sendAll(ctx, a, script)
	began := time.Now()
	err = j.follow(ctx)
	j.reporter.close(ctx, ctx)
	return j, a, time.Since(began), err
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
			want:   &StartError{Rank: 1, Host: "h", Err: errors.New("no room")},
		},
		"a rank does not attach": {
			only: []step{attached(0)},
			want: &StartError{Rank: 1, Host: "h", Err: &NoAnswer{10040 * time.Millisecond}},
			took: 10040 * time.Millisecond,
		},
		"slow, but all attached": {script: []step{after(time.Hour, done(0)), done(1), exited(1), exited(0)}, took: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				script := c.only
				if script == nil {
					script = append(both[:len(both):len(both)], c.script...)
				}
				_, _, took, err := followed(t, 2, script)
				if !Alike(err, c.want) {
					t.Errorf("%T %v; want %T %v", err, err, c.want, c.want)
				}
				if took != c.took {
					t.Errorf("it took %v; want %v", took, c.took)
				}
			})
		})
	}
}

func TestAgentSpeaksNonsense(t *testing.T) {
	for fact, m := range map[string]control.Message{
		"Stop":       &control.Stop{}, // which only agents get
		"2":          &control.Started{Member: 2},
		"4294967295": &control.Line{Member: 1<<32 - 1},
	} {
		_, _, _, err := followed(t, 2, []step{{0, m}})
		if want := (&RankDied{Rank: AgentRank, Host: "h", Cause: Nonsense}); !Alike(err, want) || !strings.Contains(err.Error(), fact) {
			t.Errorf("a %T: %v; want %+v with %q", m, err, want, fact)
		}
	}
}

// All ranks get all values once every rank has reached the fence.
func TestFences(t *testing.T) {
	put := func(id uint32, key string) step {
		return step{0, &control.Fence{Member: id, Epoch: 1, Values: map[string][]byte{key: {byte(id)}}}}
	}
	lost := step{0, &control.Stop{}} // ends the job
	_, a, _, _ := followed(t, 2, []step{put(0, "a"), put(0, "b"), put(1, "c"), put(1, "d"), put(0, "e"), put(1, "never"), lost})
	a.out.close()
	var got []control.Message
	for m := range a.out.queue {
		if _, start := m.(*control.Start); !start {
			got = append(got, m)
		}
	}
	want := []control.Message{
		&control.Table{Epoch: 1, Values: map[string][]byte{"a": {0}, "b": {0}, "c": {1}}},
		&control.Table{Epoch: 1, Values: map[string][]byte{"d": {1}, "e": {0}}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("sent %v; want %v", got, want)
	}
}

// Messages that arrive while the job is being stopped update the result, but are not events.
func TestHearWhileStopping(t *testing.T) {
	j, a := newTestJob(1)
	j.summarize()
	j.stopping = true
	for _, m := range []control.Message{
		&control.Finished{Status: 1, Message: "stopped", Result: []byte("half")}, &control.Exited{Signal: 9, MaxRSSBytes: 5},
	} {
		if err := j.handle(t.Context(), event{a, m}); err != nil {
			t.Error(err)
		}
	}
	j.summarize()
	if r := j.result; len(r.Events) != 0 || string(r.Ranks[0].Result) != "half" || r.Ranks[0].Signal != 9 || r.Ranks[0].MaxRSSBytes != 5 {
		t.Errorf("result %+v", r)
	}
}

// A reader that stops reading loses its stream, and the sender never blocks.
func TestOutboxOfOneWhoDoesNotRead(t *testing.T) {
	r, w := io.Pipe()
	conn := control.NewConn(r, w)
	o := newOutbox(conn)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		o.run()
	}()
	for range outboxRoom + 2 { // one more message may be on its way
		o.post(&control.Stop{})
	}
	<-ended
	if err := conn.Send(&control.Stop{}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("send: %v; want a closed stream", err)
	}
}
