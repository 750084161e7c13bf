package roster

import (
	"slices"
	"syscall"
	"time"
)

// RankResult says how one rank ended. If several members were this rank, the fields from Member to
// MaxRSSBytes, Status and Signal describe the last one.
type RankResult struct {
	Rank        int
	Member      uint32
	Host        string
	PID         int // 0 if it was not started
	Threads     int
	CPUs        []int // that it was bound to, if any
	MaxRSSBytes int64
	Result      []byte         // what the rank gave to Done or Fail
	Ended       time.Time      // when Result came
	Lost        []Lost         // its earlier members
	Restarts    int            // how many of Lost ended before they had finished their epoch
	LostSeconds float64        // from each loss until all ranks were connected again
	Status      int            // the exit status of the process
	Signal      syscall.Signal // that ended the process; 0 if it exited
}

// Lost is an earlier member of a rank.
type Lost struct {
	Member  uint32
	First   uint32 // its first epoch
	Numbers []int  // its rank number in each epoch, starting with First
	Result  []byte // the last one that it reported
}

// seat is a rank of the job, or its source and sink. Its member changes when a process is replaced.
type seat struct {
	RankResult
	member *member // nil while the seat is vacant
	host   *host   // of its latest member

	arriving bool // its first member has not joined the running job yet
	parked   bool // it is in no epoch, while its member loads the code or is slow
	crowded  bool // it stands in for a lost host, without a slot of its own
	relieved bool // it was crowded, and a rank of a new host takes its place
	aside    bool // it must leave, since work that fails on it or its host succeeds elsewhere
	dropped  bool // permanently: other ranks do its work

	lost    *loss  // from which the job has not recovered yet
	losses  []loss // that may count against MaxRestarts
	crashes int    // members in a row that have died on its host without any finished work
}

// loss describes how a seat lost its member.
type loss struct {
	Who
	at   time.Time
	done float64 // how much of the job was done, in the unit of Config.Measure
	err  error
	told bool // an event has been sent
}

// mustLeave reports whether the seat is to hand over its work, as soon as another one stays.
func (s *seat) mustLeave() bool { return s.relieved || s.aside || s.host.departure != nil }

// stays reports whether the seat has a rank on which the job can count.
func (s *seat) stays() bool {
	return s.member != nil && s.Rank != HeadRank && !s.arriving && !s.mustLeave()
}

// settle closes the seat's open loss, if any, and adds its duration to LostSeconds.
func (s *seat) settle(now time.Time) {
	if s.lost != nil {
		s.LostSeconds += now.Sub(s.lost.at).Seconds()
		s.lost = nil
	}
}

// member is one rank process.
type member struct {
	Who
	seat    *seat
	host    *host
	first   uint32 // its first epoch
	local   int    // its number among the ranks on its machine
	numbers []int  // its rank number in each epoch, starting with first
	result  []byte // the latest that it reported

	answers      answers
	load         load
	loadingFiles string // of user code; "" unless it is loading them
	health       health
	wasOvertaken bool // a copy of one of its calls has ended first
	// failures has a bit for each of 8 successive blocks or images of the member. A bit is set if
	// that work failed here and then succeeded elsewhere. Bit 0 is the latest such failure.
	failures uint8

	required         bool   // it is the first one of its seat, on a required host
	finishedIn       uint32 // the latest epoch in which it has finished its work
	attached         bool
	attachedAt       time.Time
	has              [stages]bool // in its latest epoch
	leaving, drained bool         // it must hand over its work; it has done so
}

// isAlive reports whether the member has its seat, and has not exited.
func (m *member) isAlive() bool { return m.seat.member == m && !m.has[exited] }

// number returns the member's rank number in its latest epoch, or AgentRank if it is parked.
func (m *member) number() int {
	if m.numbers == nil {
		return AgentRank
	}
	return m.numbers[len(m.numbers)-1]
}

// seats are all seats and members that a job has had.
type seats struct {
	all      []*seat
	members  []*member // by ID
	retiring []*member // drained; they work in the previous epoch until all have changed over
	head     *seat     // has INPUT and OUTPUT open, so it stays on this machine
	headPID  int       // the head's process, while it may run
	nextRank int
}

// newRank returns the next number for a rank.
func (ss *seats) newRank() int {
	ss.nextRank++
	return ss.nextRank - 1
}

// add keeps the seats in the order of their ranks.
func (ss *seats) add(h *host, rank, threads int, epoch uint32) *seat {
	s := &seat{Rank: rank, Threads: threads}
	at := slices.IndexFunc(ss.all, func(o *seat) bool { return o.Rank > rank })
	if at < 0 {
		at = len(ss.all)
	}
	ss.all = slices.Insert(ss.all, at, s)
	ss.fill(s, h, epoch)
	return s
}

// addHead adds the seat of a head that does not compute.
func (ss *seats) addHead(h *host, epoch uint32) {
	ss.head = &seat{Rank: HeadRank}
	ss.all = append(ss.all, ss.head)
	ss.fill(ss.head, h, epoch)
}

// fill gives a seat a new member, which starts with an epoch.
func (ss *seats) fill(s *seat, h *host, epoch uint32) {
	m := &member{Who: Who{uint32(len(ss.members)), s.Rank, h.label}, seat: s, host: h, first: epoch}
	ss.members = append(ss.members, m)
	if h != s.host {
		s.aside, s.crashes = false, 0
	}
	s.member, s.Member, s.host, s.Host = m, m.Member, h, h.label
	s.PID, s.CPUs, s.Status, s.Signal = 0, nil, 0, 0
}

// ranks returns the seats whose members compute.
func (ss *seats) ranks() []*seat {
	return filter(ss.all, func(s *seat) bool { return s.member != nil && s.Rank != HeadRank && !s.parked })
}

// vacant returns how many seats wait for a member.
func (ss *seats) vacant() int {
	return len(filter(ss.all, func(s *seat) bool { return s.member == nil && !s.dropped }))
}

// load returns how many ranks each host runs.
func (ss *seats) load() map[*host]int {
	load := make(map[*host]int)
	for _, s := range ss.ranks() {
		load[s.host]++
	}
	return load
}

// anyStays reports whether a rank stays on a host other than these.
func (ss *seats) anyStays(besides ...*host) bool {
	return slices.ContainsFunc(ss.all, func(s *seat) bool { return s.stays() && !slices.Contains(besides, s.host) })
}

// inOrder returns the members: ranks that stay, ranks that leave, and a head that is not a rank.
func (ss *seats) inOrder() (staying, leaving, head []*member) {
	for _, s := range ss.all {
		switch m := s.member; {
		case m == nil, s.parked:
		case s.Rank == HeadRank:
			head = append(head, m)
		case m.leaving:
			leaving = append(leaving, m)
		default:
			staying = append(staying, m)
		}
	}
	return staying, leaving, head
}

// Summary says how the ranks of a job ended, as far as that is known.
type Summary struct {
	Epochs, Restarts int
	Ranks            []RankResult // by rank
	Head             *RankResult  // the source and sink, if it is not a rank
	Standstill       string       // for what the job was waiting, if it did not advance
}

// Summary may be called after Stop.
func (r *Roster) Summary() Summary {
	sum := Summary{Epochs: max(int(r.epoch.number), 1), Standstill: r.standstill.line}
	for _, s := range r.seats.all {
		s.settle(r.now)
		if s.Result == nil && s.member != nil {
			s.Result = s.member.result // it ended without sending a final result
		}
		sum.Restarts += s.Restarts
		if s.Rank == HeadRank {
			sum.Head = &s.RankResult
		} else {
			sum.Ranks = append(sum.Ranks, s.RankResult)
		}
	}
	return sum
}
