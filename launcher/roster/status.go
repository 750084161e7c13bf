package roster

import (
	"errors"
	"slices"
	"time"

	"halorun/hostfiles"
)

// HostState says what a host does in a job, as one word.
type HostState string

const (
	StateArriving HostState = "arriving"
	StateWorking  HostState = "working"
	StateIdle     HostState = "idle" // connected, but without ranks
	StateDraining HostState = "draining"
	StateLeft     HostState = "left"
	StateLost     HostState = "lost"
)

// HostStates returns all states of a host.
func HostStates() []HostState {
	return []HostState{StateArriving, StateWorking, StateIdle, StateDraining, StateLeft, StateLost}
}

// HostStatus describes a host that has or had a part in a job.
type HostStatus struct {
	hostfiles.Host
	State HostState `json:"state"`
	Since time.Time `json:"since"`
	Ranks []int     `json:"ranks"` // the ranks that run there now, by the numbers that users see
	Head  bool      `json:"head"`  // it is this machine
	// Drained are the ranks that have ended there on purpose.
	Drained []int `json:"-"`
	Offered bool  `json:"-"` // it has connected to this machine, and ssh may not reach it
}

// Reasons why an Order is refused.
var (
	ErrEnded    = errors.New("the job has ended")
	ErrWorking  = errors.New("it already works for this job; to start more ranks there, give it more slots")
	ErrChanging = errors.New("it is still arriving or draining; try again when it has finished")
	ErrNoPart   = errors.New("it has no part in this job")
	ErrHead     = errors.New("it is the head, which has the files, and cannot be removed")
	ErrLastHost = errors.New("it is the last host with ranks; add another one first")
)

// SameHost reports whether two entries lead to the same login, whatever their slots.
func SameHost(a, b hostfiles.Host) bool {
	return a.Name == b.Name && a.User == b.User && a.Port == b.Port
}

// Hosts returns the state of the hosts that have or had a part, without Since. The tasks of a node are
// one host, in the most active of their states.
func (r *Roster) Hosts() (all []HostStatus) {
	activity := []HostState{StateLeft, StateLost, StateIdle, StateArriving, StateDraining, StateWorking}
	ranks, index := make(map[*host][]int), make(map[hostfiles.Host]int)
	for _, s := range r.seats.ranks() {
		ranks[s.host] = append(ranks[s.host], s.Rank)
	}
	for _, h := range r.hosts.all {
		state := h.state(len(ranks[h]))
		if state == "" {
			continue
		}
		login := hostfiles.Host{Name: h.Name, User: h.User, Port: h.Port}
		if i, known := index[login]; known {
			all[i].Slots += h.Slots
		} else {
			index[login], all = len(all), append(all, HostStatus{Host: h.Host, Ranks: []int{}, Offered: h.offered})
		}
		s := &all[index[login]]
		s.Head, s.Ranks, s.Drained = s.Head || h == r.hosts.head, append(s.Ranks, ranks[h]...), append(s.Drained, h.drained...)
		if slices.Index(activity, state) > slices.Index(activity, s.State) {
			s.State = state
		}
	}
	return all
}

// state returns "" for a host that has never had a part.
func (h *host) state(ranks int) HostState {
	switch {
	case h.arrival != nil:
		return StateArriving
	case h.departure != nil:
		return StateDraining
	case h.left:
		return StateLeft
	case h.running && ranks > 0:
		return StateWorking
	case h.reserve && len(h.drained) == 0:
		return ""
	case h.running:
		return StateIdle
	case h.barred || !h.lostAt.IsZero():
		return StateLost
	}
	return ""
}
