package roster

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"halorun/hostfiles"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/control"
)

// world plays the agents and ranks of a job. Messages keep their order for each agent, but any agent
// may be the next to get or to send one.
type world struct {
	*Roster
	rand   *rand.Rand
	now    time.Time
	agents []*fakeAgent // by host; nil if none runs
	asked  []Reach
	trace  []any

	start     *control.Start // of the latest epoch
	members   map[uint32]int // of that epoch: 0, 1 if it has joined, 2 if it has finished
	vacated   map[uint32]bool
	lost      map[int]bool // hosts that have been disconnected
	open      map[any]bool // tickets
	committed bool
	end       *End
}

type fakeAgent struct {
	in, out []control.Message
	ranks   []uint32 // members that run
	epoch   uint32
	working []uint32 // members that may finish
	gone    uint32   // the epoch of the latest Gone
	failing []uint32 // members that wait for a retry
}

func entry(i, slots int) hostfiles.Host {
	return hostfiles.Host{Name: fmt.Sprint("h", i), Slots: slots}
}

func newWorld(c Config, rng *rand.Rand) *world {
	w := &world{
		Roster: New(c), rand: rng, now: time.Unix(1, 0), agents: make([]*fakeAgent, 40),
		start: new(control.Start), vacated: map[uint32]bool{}, lost: map[int]bool{}, open: map[any]bool{},
	}
	for i, h := range c.Hosts {
		if h.Machine != "" {
			w.agents[i] = new(fakeAgent)
		} else if h.Late {
			w.asked = append(w.asked, Reach{Host: i})
		}
	}
	w.step(Begin{})
	return w
}

func must(holds bool, law string) {
	if !holds {
		panic(law)
	}
}

func (w *world) allAre(stage int) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(w.members)), func(s int) bool { return s < stage })
}

// step checks the laws for the actions of an input.
func (w *world) step(in Input) {
	actions := w.Step(w.now, in)
	w.trace = append(w.trace, in, actions)
	for _, a := range actions {
		switch a := a.(type) {
		case Send:
			must(w.agents[a.Host] != nil, "only running agents get messages")
			w.sent(w.agents[a.Host], a)
		case Reach:
			must(w.agents[a.Host] == nil && !slices.ContainsFunc(w.asked, func(o Reach) bool { return o.Host == a.Host }), "a host has one agent")
			w.asked = append(w.asked, a)
		case Dismiss:
			for _, m := range w.agents[a.Host].ranks {
				must(a.Lost || w.vacated[m], "a dismissed agent has no members")
			}
			w.agents[a.Host], w.lost[a.Host] = nil, a.Lost
		case Vacated:
			must(!w.vacated[a.Member], "a member leaves once")
			w.vacated[a.Member] = true
		case Answer:
			must(w.open[a.Ticket], "an order gets one answer")
			delete(w.open, a.Ticket)
		case Commit:
			must(!w.committed && w.allAre(2), "Commit comes once, after all have finished")
			must(!w.AwaitsVerdicts(), "Commit waits for the required hosts")
			w.committed = true
		case End:
			must(w.committed == (a.Err == nil), "a job succeeds if it has committed")
			w.end = &a
		}
	}
	must(len(w.members) == len(w.start.Hosts), "each member has an agent")
}

func (w *world) sent(to *fakeAgent, s Send) {
	to.in = append(to.in, s.Message)
	switch m := s.Message.(type) {
	case *control.Gone:
		must(to.gone < m.Epoch, "an epoch has one Gone")
		to.gone = m.Epoch
	case *control.Start:
		if m.Epoch != w.start.Epoch {
			must(m.Epoch == w.start.Epoch+1 && !w.committed, "epochs follow each other until Commit")
			must(!m.Planned || w.allAre(1), "a planned epoch follows one that all have joined")
			must(m.Size > m.Leaving, "a rank stays")
			must(!w.config.FixedSize || (m.Size == len(w.config.Placement) && m.Leaving == 0), "a fixed size never changes")
			w.start, w.members = m, map[uint32]int{}
		}
		if h := w.hosts.all[s.Host]; w.config.KeepSlots && h != w.hosts.head {
			must(len(m.Ranks) <= h.Slots, "user code keeps to the slots")
		}
		for _, r := range m.Ranks {
			must(!w.vacated[r.Member], "a member never returns")
			must(r.Rank != m.Head || s.Host == w.config.Head, "the head is on this machine")
			w.members[r.Member] = 0
		}
	}
}

// kill ends the processes that are chosen.
func (a *fakeAgent) kill(chosen func(member uint32) bool) {
	for _, m := range filter(a.ranks, chosen) {
		a.out = append(a.out, &control.Exited{Member: m, Signal: 9})
	}
	a.ranks, a.working = slices.DeleteFunc(a.ranks, chosen), slices.DeleteFunc(a.working, chosen)
}

func (a *fakeAgent) obey(m control.Message) {
	switch m := m.(type) {
	case *control.Start:
		a.epoch, a.working = m.Epoch, nil
		for _, r := range m.Ranks {
			if !slices.Contains(a.ranks, r.Member) {
				a.ranks, a.out = append(a.ranks, r.Member), append(a.out, &control.Attached{Member: r.Member})
			}
			a.working, a.out = append(a.working, r.Member), append(a.out, &control.Joined{Member: r.Member, Epoch: m.Epoch})
			if r.Rank >= m.Size-m.Leaving && r.Rank < m.Size {
				a.out = append(a.out, &control.Drained{Member: r.Member})
			}
		}
		wanted := slices.Clone(a.working)
		a.kill(func(id uint32) bool { return !m.Planned && !slices.Contains(wanted, id) })
	case *control.Paired:
		if i := slices.Index(a.failing, m.Member); i >= 0 && !m.Second {
			a.failing, a.out = slices.Delete(a.failing, i, i+1), append(a.out, &control.Retried{Member: m.Member, Succeeded: m.Retry%4 != 0})
		}
	case *control.Gone:
		a.working = nil
	case *control.Retire:
		a.kill(func(id uint32) bool { return id == m.Member })
	case *control.Release:
		a.kill(func(uint32) bool { return true })
	}
}

// move lets one thing happen that is no fault, and reports whether there was any.
func (w *world) move(finish bool) bool {
	n := len(w.hosts.all)
	for first, i := w.rand.IntN(n), 0; i < n && w.end == nil; i++ {
		h := (first + i) % n
		switch a, asked := w.agents[h], slices.IndexFunc(w.asked, func(r Reach) bool { return r.Host == h }); {
		case asked >= 0:
			w.asked, w.agents[h] = slices.Delete(w.asked, asked, asked+1), new(fakeAgent)
			w.step(Reached{Host: h, Machine: fmt.Sprint(h)})
		case a == nil:
			continue
		case len(a.in) > 0 && (len(a.out) == 0 || w.rand.IntN(2) == 0):
			a.obey(a.in[0])
			a.in = a.in[1:]
		case len(a.out) > 0:
			w.receive(h, a)
		case finish && len(a.working) > 0 && !slices.Contains(a.failing, a.working[0]):
			a.working, a.out = a.working[1:], append(a.out, &control.Finished{Member: a.working[0], Epoch: a.epoch})
		default:
			continue
		}
		return true
	}
	return false
}

func (w *world) receive(h int, a *fakeAgent) {
	m := a.out[0]
	a.out = a.out[1:]
	if j, ok := m.(*control.Joined); ok && j.Epoch == w.start.Epoch {
		w.members[j.Member] = 1
	} else if f, ok := m.(*control.Finished); ok && f.Epoch == w.start.Epoch {
		w.members[f.Member] = 2
	}
	w.step(Received{h, m})
}

// settle lets everything happen that would without faults.
func (w *world) settle(finish bool) {
	for n := 0; w.end == nil; n++ {
		must(n < 5000, "changes come to an end")
		if w.move(finish) {
			continue
		}
		if w.Deadline().IsZero() {
			return
		}
		w.now = w.Deadline()
		w.step(nil)
		for _, a := range w.agents {
			if a != nil {
				a.out = append(a.out, &control.Pong{})
			}
		}
	}
}

func (w *world) order(o Order) {
	o.Ticket = len(w.trace)
	w.open[o.Ticket] = true
	w.step(o)
}

// disturb causes a loss, an order or a notice, or lets time pass.
func (w *world) disturb() {
	h := w.rand.IntN(len(w.hosts.all))
	kind := w.rand.IntN(15)
	if w.config.FixedSize {
		kind = []int{4, 5, 6, 8, 8, 9}[kind%6] // only losses and time
	}
	switch a := w.agents[h]; {
	case kind >= 10 && a != nil && len(a.working) > 0:
		w.fail(a, a.working[w.rand.IntN(len(a.working))], kind == 10)
	case kind < 4 && !w.Recovering():
		h = w.rand.IntN(7)
		w.order(Order{Host: entry(h, 1+w.rand.IntN(3)), Here: h == 0 && kind != 3, Remove: kind < 2, Offered: kind == 3})
	case kind < 5 && len(w.asked) > 0:
		h, w.asked = w.asked[0].Host, w.asked[1:]
		w.step(Reached{Host: h, Err: errors.New("down")})
	case kind < 6 || kind >= 10 || a == nil:
		w.now = w.now.Add(time.Duration(w.rand.IntN(3000)) * time.Millisecond)
		w.step(Hold(w.rand.IntN(4) == 0))
	case kind == 6:
		w.step(Disconnected{Host: h, Cause: []Cause{Silent, Unconnected}[w.rand.IntN(2)]})
	case w.config.FixedSize && len(a.working) == 0:
	case kind == 7 || len(a.working) == 0:
		a.out = append(a.out, &control.Interruption{})
	case kind == 8:
		victim := a.ranks[w.rand.IntN(len(a.ranks))]
		a.kill(func(m uint32) bool { return m == victim })
	case a.epoch == w.start.Epoch && a.epoch > firstEpoch:
		a.working, a.out = a.working[1:], append(a.out, &control.Stuck{Member: a.working[0], Epoch: a.epoch, Rank: w.rand.IntN(len(w.members))})
	}
}

// fail lets a member's user code fail, or its host lose the store.
func (w *world) fail(a *fakeAgent, member uint32, cutOff bool) {
	switch m := w.seats.members[member]; {
	case cutOff && m.host != w.hosts.head && member%2 == 0:
		a.out = append(a.out, &control.CutOff{Member: member})
	case cutOff && m.host != w.hosts.head:
		a.out = append(a.out, &control.Finished{Member: member, Epoch: a.epoch, Status: 1, CutOff: true})
	case m.Rank != HeadRank && !slices.Contains(a.failing, member):
		a.failing, a.out = append(a.failing, member), append(a.out, &control.Called{Member: member, Failed: true})
	}
}

func randomConfig(rng *rand.Rand) Config {
	c := Config{Policy: Policy{MaxRestarts: []int{0, 1, 99, 99, 99, 99}[rng.IntN(6)], Shrink: rng.IntN(4) == 0, KeepSlots: rng.IntN(2) == 0, StartTimeout: time.Minute}}
	c.FixedSize = !c.Shrink && rng.IntN(4) == 0
	if rng.IntN(2) == 0 {
		c.RestartsInRow = true
		c.Measure = func([]byte, [][]byte) (float64, bool) { return 0, false }
	}
	if rng.IntN(4) > 0 {
		c.Recalls = func(hostfiles.Host) bool { return true }
		c.OutageWait = time.Duration(rng.IntN(3)) * time.Second
	}
	for i := range 2 + rng.IntN(4) {
		h := Host{Host: entry(i, 1+rng.IntN(2)), Machine: fmt.Sprint(i)}
		switch kind := rng.IntN(6); {
		case i == 0 && kind < 2:
			h.Slots = 0
		case i > 1 && kind == 0:
			h.Spare = true
		case i > 1 && kind == 1:
			h.Machine, h.Spare = "", rng.IntN(2) == 0
		case i > 1 && kind == 2: // a second task on a node
			h.Name, h.Machine = "h1", "1"
			fallthrough
		default:
			c.Placement = append(c.Placement, slices.Repeat([]int{i}, h.Slots)...)
		}
		if i > 1 && h.Machine != "" && !c.FixedSize && rng.IntN(3) == 0 {
			h.Machine, h.Late = "", true
		}
		c.Hosts = append(c.Hosts, h)
	}
	c.SkipUnreachable = rng.IntN(2) == 0
	return c
}

// TestLaws checks the laws in the package's comment for random orders of losses, joins and drains.
func TestLaws(t *testing.T) {
	var w *world
	seed := testsample.Seed(t)
	defer func() {
		if broken := recover(); broken != nil {
			for _, step := range w.trace {
				text, _ := json.Marshal(step)
				t.Logf("%T %s", step, text)
			}
			t.Fatalf("seed %d: %v\n%+v\n%s", seed, broken, w.config, debug.Stack())
		}
	}()
	for last := seed + 5000; seed < last; seed++ {
		rng := rand.New(rand.NewPCG(seed, 0))
		w = newWorld(randomConfig(rng), rng)
		for faults := rng.IntN(16); faults > 0 && w.end == nil; faults-- {
			w.disturb()
			for range rng.IntN(1 << rng.IntN(7)) {
				w.move(seed%2 == 0 && faults < 4)
			}
		}
		if w.end == nil {
			w.step(Hold(false))
		}
		w.settle(false)
		if w.end == nil && seed%2 == 1 {
			must(len(w.retries.open) == 0, "each retry ends")
			must(w.Connected() && len(w.hosts.arriving) == 0, "arrivals end before the job does")
			must(len(w.hosts.departing) == 0 || w.config.MaxRestarts < 99, "with enough restarts, departures end before the job does")
		}
		for _, h := range w.hosts.all {
			must(!w.lost[h.id] || w.agents[h.id] != nil || slices.Contains([]HostState{StateLost, StateLeft, StateArriving, StateDraining}, h.state(0)) || h.reserve,
				"a host without its agent is listed as gone")
		}
		w.settle(true)
		must(w.end != nil, "the job ends")
		must(w.end.Err == nil || w.config.MaxRestarts < 99, "enough restarts overcome all losses")
		w.step(Stop{})
		must(len(w.open) == 0, "each order gets an answer")
	}
}

// The work of a lost host ends up on a host that joins, not on the head, whichever comes first.
func TestHeadIsRelieved(t *testing.T) {
	for _, slots := range [][3]int{{0, 1, 1}, {0, 2, 2}, {1, 1, 1}, {4, 1, 1}, {1, 3, 1}, {2, 2, 4}} { // head, lost, new
		joins := Order{Host: entry(2, slots[2])}
		placement := append(make([]int, slots[0]), slices.Repeat([]int{1}, slots[1])...)
		for _, loss := range []Input{Disconnected{Host: 1, Cause: Silent}, Received{1, &control.Interruption{}}} {
			for _, inputs := range [][]Input{{loss, joins}, {joins, loss}} {
				hosts := []Host{{Host: entry(0, slots[0]), Machine: "0"}, {Host: entry(1, slots[1]), Machine: "1"}}
				w := newWorld(Config{Hosts: hosts, Placement: placement, Policy: Policy{MaxRestarts: 1}}, rand.New(rand.NewPCG(1, 1)))
				for _, in := range inputs {
					w.settle(false)
					if in == joins {
						w.order(joins)
					} else {
						w.step(in)
					}
				}
				w.settle(false)
				if len(w.agents[0].ranks) != max(1, slots[0]) || len(w.agents[2].ranks) == 0 {
					t.Errorf("after %+v: %+v", inputs, w.Hosts())
				}
			}
		}
	}
}
