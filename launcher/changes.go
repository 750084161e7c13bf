package launcher

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"halorun/hostfiles"
)

// changes is the state of hosts that join and leave on purpose. Such a change begins a planned epoch,
// for which the ranks connect while they still compute in the one before.
//
//	arrival     connect ─► epoch with new seats ─► all have joined: the host works
//	departure   epoch in which its members get no work ─► they are drained ─► epoch without them
//	            ─► all have joined: its agent ends
type changes struct {
	arrivals   []*arrival
	connected  chan connected
	others     <-chan time.Time // fires when connected arrivals have waited long enough for the others
	hurry      <-chan time.Time // fires when a host with a notice can wait no longer for ranks to connect
	departures map[*agentProcess]*departure
	left       map[int]bool   // by index of hosts
	unreached  map[int]string // by index of hosts: why the latest attempt to connect failed
}

func (c *changes) init() {
	c.connected, c.departures = make(chan connected), make(map[*agentProcess]*departure)
	c.left, c.unreached = make(map[int]bool), make(map[int]string)
}

// nextOrder returns the channel of orders. They wait while the job recovers from a loss.
func (j *job) nextOrder() <-chan order {
	if j.broken {
		return nil
	}
	return j.config.Fleet.orders
}

// obey begins the changes of an order, or says why not.
func (j *job) obey(ctx context.Context, o order) {
	for i, h := range o.hosts {
		answer := func(err error) { o.done <- hostError(h, err) }
		var err error
		if o.remove {
			err = j.remove(ctx, h, o.here[i], answer)
		} else {
			err = j.add(ctx, h, o.here[i], o.conn, answer)
		}
		if err != nil {
			if o.conn != nil {
				go declineOffer(o.conn, err)
			}
			answer(err)
		}
	}
}

// hostError returns err with the name of the host, or nil for nil.
func hostError(h hostfiles.Host, err error) error {
	if _, named := err.(*HostError); named || err == nil {
		return err
	}
	if died, ok := err.(*RankDied); ok && died.Rank == AgentRank {
		err = errors.New("it " + strings.TrimSuffix(died.How, "."))
	}
	return &HostError{Host: h.Name, Err: err}
}

// changeIfDue completes the changes that began this epoch, and begins an epoch for the next ones.
func (j *job) changeIfDue(ctx context.Context) {
	if j.failure != nil || j.consequence != nil || j.broken || j.joined < len(j.current) || j.pause != nil {
		return
	}
	j.completeArrivals(ctx)
	j.completeDepartures(ctx)
	// A process that has finished and exited cannot join another epoch.
	if j.finished == len(j.current) || j.exited > 0 {
		return
	}
	if arrived, departed := j.seatArrivals(), j.advanceDepartures(); arrived || departed {
		j.begin(ctx)
	}
}

// endChanges answers the orders that are open when the job ends.
func (j *job) endChanges() {
	for _, a := range j.arrivals {
		a.answer(ErrEnded)
	}
	for _, d := range j.departures {
		d.answer()
	}
}

// hostEvent reports a change of a host.
func (j *job) hostEvent(ctx context.Context, kind Kind, h hostfiles.Host, what, action string) {
	j.event(ctx, Event{Time: time.Now(), Kind: kind, Rank: AgentRank, Host: h.Name, What: "host " + h.Name + " " + what, Action: action})
}

// seatsOf returns the seats of the ranks that an agent runs.
func (j *job) seatsOf(a *agentProcess) (seats []*seat) {
	for _, s := range j.seats {
		if s.member != nil && s.member.agent == a && s.Rank != HeadRank {
			seats = append(seats, s)
		}
	}
	return seats
}

// publish tells the Fleet the state of the hosts.
func (j *job) publish() {
	for i, h := range j.hosts {
		a := j.of[i]
		s := HostStatus{Host: h, Head: j.isLocal[i], Ranks: []int{}, offered: a != nil && a.offered}
		if a != nil && slices.Index(j.of, a) < i {
			continue // another name of this machine
		}
		for _, seat := range j.seatsOf(a) {
			s.Ranks = append(s.Ranks, seat.Rank)
		}
		switch {
		case j.arrivalOf(i) != nil:
			s.State = StateArriving
		case j.departures[a] != nil:
			s.State = StateDraining
		case j.left[i]:
			s.State = StateLeft
		case a == nil && (j.down[i] || j.hadAgent[i]):
			s.State = StateLost
		case a == nil:
			continue
		case len(s.Ranks) == 0:
			s.State = StateIdle
		default:
			s.State = StateWorking
		}
		j.config.Fleet.update(s)
	}
}
