package roster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"halorun/launcher/control"
)

// firstEpoch is the number of a job's first epoch.
const firstEpoch = 1

// stage is a point that each member passes in an epoch.
type stage int

const (
	fenced stage = iota // it waits at the next fence
	joined
	finished
	exited
	stages
)

// epoch is the members of a job at one time.
type epoch struct {
	number  uint32
	members []*member         // by rank number
	count   [stages]int       // of the members that have passed each stage
	put     map[string][]byte // by the members that wait at the fence
	linked  bool              // all ranks of a planned epoch are connected to each other
	broken  bool              // a member is lost
	shrink  int               // how often ranks must halve the height of their tiles
	starved bool              // memory ran out, so the next epoch has smaller tiles

	consequence error // the first error that another failure may have caused
	complaints  complaints
	outage      outage

	// Deadlines; the zero time is none.
	attachBy  time.Time // for new members
	linkBy    time.Time // for ranks that arrive while a host with a notice waits
	verdictAt time.Time // for more complaints
	endBy     time.Time // for the cause of the consequence, or for released ranks to exit
}

// pass notes that a member has passed a stage, and reports whether that is news.
func (e *epoch) pass(m *member, s stage) bool {
	if m.has[s] {
		return false
	}
	m.has[s] = true
	if !m.seat.parked {
		e.count[s]++
	}
	return true
}

// member returns the member with a rank number, or nil.
func (e *epoch) member(number int) *member {
	if number < 0 || number >= len(e.members) {
		return nil
	}
	return e.members[number]
}

func (e *epoch) allHave(s stage) bool { return e.count[s] == len(e.members) }

// fence notes that a member waits at the fence. For the last one, it returns the values of all.
//
// A fence is a barrier at which the members exchange values.
func (e *epoch) fence(m *member, values map[string][]byte) *control.Table {
	maps.Copy(e.put, values)
	e.pass(m, fenced)
	if !e.allHave(fenced) {
		return nil
	}
	table := &control.Table{Epoch: e.number, Values: e.put}
	e.linked = e.linked || e.put[control.LinkedKey] != nil
	e.count[fenced], e.put = 0, make(map[string][]byte)
	for _, m := range e.members {
		m.has[fenced] = false
	}
	return table
}

// begin starts an epoch with the members in the seats, and tells the agents.
func (r *Roster) begin() {
	before, e := r.epoch, &r.epoch
	staying, leaving, head := r.seats.inOrder()
	*e = epoch{number: before.number + 1, members: slices.Concat(staying, leaving, head), put: make(map[string][]byte), shrink: before.shrink}
	r.awaitStart()
	r.standstill.begin(r.now)
	if before.starved {
		e.shrink++
	}
	if e.number > firstEpoch && r.seats.head.member.first == e.number {
		r.do(HeadLost{r.seats.headPID})
		r.seats.headPID = 0
	}
	numbered := slices.Concat(staying, leaving)
	for _, h := range r.hosts.running {
		numbered = append(numbered, h.setAside...)
	}
	numberLocally(numbered)
	var labels []string
	var crowded []int
	assigned := make(map[*host][]control.Assigned)
	for number, m := range e.members {
		m.has, m.numbers, labels = [stages]bool{}, append(m.numbers, number), append(labels, m.Label)
		seat := control.Seat{Number: m.Rank, Local: m.local, Required: m.required}
		assigned[m.host] = append(assigned[m.host], control.Assigned{Rank: number, Member: m.Member, Seat: seat})
		if m.seat.crowded {
			crowded = append(crowded, number)
		}
	}
	parked := make(map[*host][]uint32)
	for _, s := range filter(r.seats.all, func(s *seat) bool { return s.parked && s.member != nil }) {
		parked[s.host] = append(parked[s.host], s.Member)
		if m := s.member; m.numbers != nil {
			m.numbers = append(m.numbers, AgentRank)
		}
	}
	for _, h := range r.hosts.running {
		r.do(Send{h.id, &control.Start{
			Epoch: e.number, Hosts: labels, Size: len(staying) + len(leaving), Leaving: len(leaving), Head: r.seats.head.member.number(),
			Planned: e.number > firstEpoch && !before.broken, Shrink: e.shrink, Crowded: crowded, Ranks: assigned[h],
			Parked: parked[h],
		}})
	}
}

// numberLocally gives each new rank the lowest number that is free on its machine. User code
// chooses its GPU by that number, so running ranks keep theirs.
func numberLocally(ranks []*member) {
	type place struct {
		label string
		local int
	}
	taken, next := make(map[place]bool), make(map[string]int)
	for _, m := range ranks {
		if len(m.numbers) > 0 {
			taken[place{m.Label, m.local}] = true
		}
	}
	for _, m := range ranks {
		if len(m.numbers) == 0 {
			for m.local = next[m.Label]; taken[place{m.Label, m.local}]; {
				m.local++
			}
			next[m.Label] = m.local + 1
		}
	}
}

// awaitStart gives the members that have not attached the whole startTime from now on. Each process that
// starts or attaches renews it, so a start that makes progress is never given up.
func (r *Roster) awaitStart() { r.epoch.attachBy = r.now.Add(r.startTime()) }

// startTime is how long the roster waits for a member to start or attach.
func (r *Roster) startTime() time.Duration {
	return cmp.Or(r.config.StartTimeout, 10*time.Second) + time.Duration(len(r.epoch.members))*20*time.Millisecond
}

// failUnattached handles the members that did not attach in time.
func (r *Roster) failUnattached() {
	for _, m := range r.epoch.members {
		if !m.attached && m.seat.member == m {
			r.notStarted(m, &control.NoAnswer{Limit: r.startTime()})
		}
	}
}
