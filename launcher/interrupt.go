package launcher

import (
	"context"
	"errors"
	"slices"
	"time"

	"halorun/launcher/control"
	"halorun/launcher/notice"
)

// watchNotices tells the launcher when the cloud is about to take this host away.
func (a *agent) watchNotices(ctx context.Context, url string) {
	kind, err := notice.Await(ctx, url, func(text string) { a.send(&control.Warning{Text: text}) })
	if err == nil {
		a.send(&control.Interruption{Why: "got an interruption notice (" + kind + ")"})
	}
}

// interrupted drains a host that will soon be taken away.
func (j *job) interrupted(ctx context.Context, a *agentProcess, why string) {
	if f := j.config.HeadInterrupted; a.local && f != nil {
		f(why)
	}
	host := slices.Index(j.of, a)
	if j.stopping || a.local || host < 0 || j.departures[a] != nil {
		return
	}
	needed := len(j.seatsOf(a)) > 0
	if arrival := j.arrivalOf(host); arrival != nil && arrival.seats == nil {
		j.refuse(ctx, arrival, errors.New("it "+why))
		needed = true // it may be a spare that was to take over
	}
	if j.of[host] != nil {
		j.depart(ctx, a, why)
		j.hurry = time.After(hurryTime)
	}
	if needed && j.head != nil {
		j.takeOver(ctx, a)
	}
}

// hurryTime is how long a host with a notice waits for new ranks that are connecting.
const hurryTime = 2 * time.Second

// makeWay refuses the hosts whose ranks keep the next epoch waiting because they cannot connect, as
// behind a firewall.
func (j *job) makeWay(ctx context.Context) {
	for _, a := range slices.Clone(j.arrivals) {
		if a.seats != nil && !j.linked {
			j.refuse(ctx, a, errors.New("its ranks had not connected when another host had to leave; add it again"))
		}
	}
}

// takeOver lets a spare host take the place of an agent's host. Without one, this machine does if no
// other host has ranks.
func (j *job) takeOver(ctx context.Context, a *agentProcess) {
	ignore := func(error) {} // events report failures
	for _, i := range j.config.Spares {
		if j.of[i] != nil && j.add(ctx, j.hosts[i], j.isLocal[i], nil, ignore) == nil {
			return
		}
	}
	// A spare that has not answered yet may never do so.
	for _, i := range j.config.Spares {
		if j.of[i] == nil && !j.down[i] && !j.trying[i] && j.add(ctx, j.hosts[i], j.isLocal[i], nil, ignore) == nil {
			break
		}
	}
	if !j.hasRanksBesides(a) {
		ignore(j.add(ctx, j.here, true, nil, ignore))
	}
}
