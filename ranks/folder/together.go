package folder

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/ranks/sink"
)

// together is the Dispatcher's state of the large image that all members compute. Dispatcher.mu
// guards it.
//
// The Dispatcher opens the output, and sends orderLarge to the members of an epoch. Each member
// answers with a verdict: its part is done, has failed or was interrupted. If all parts are done,
// the Dispatcher commits the output. One failure fails the image. Otherwise the members of the next
// epoch continue it.
type together struct {
	*ticket
	dispatcher *Dispatcher
	began      time.Time
	out        *pending
	parts      map[*service]float64 // what each member has done of the image
	damage     raster.Damage        // of the input
	findings   kernels.Findings
	seams      kernels.Seams
	notices    []string // of the writer
	busy       bool     // the output is being opened or committed
	failure    *Record  // the first one
	table      *Rows
	left       int64 // the fewest rows that were left at the start of an epoch, or 0

	// For the latest epoch whose members were told of the image:
	epoch   uint32
	members []*service
	waits   map[*service]bool // members whose verdict is missing
	done    int               // how many have finished their parts
	struck  map[string]bool   // the hosts of members that died
}

// dealLarge takes the next step with large images. d.mu must be held.
func (d *Dispatcher) dealLarge() {
	if g := d.together; g != nil && !g.busy {
		g.advance()
	}
	// Only one large image is at work at a time. Once the list has ended, small images go first.
	if d.together != nil || d.failure != nil || len(d.large) == 0 || d.complete && !d.settled() {
		return
	}
	t := slices.MinFunc(d.large, func(a, b *ticket) int { return a.N - b.N })
	g := &together{ticket: t, dispatcher: d, began: time.Now(), parts: make(map[*service]float64), busy: true}
	d.large, d.together, t.part = without(d.large, t), g, 0
	d.outputs.Go(g.open)
}

// latest returns the members of the latest epoch, or nil unless all of them are there.
func (d *Dispatcher) latest() (members []*service) {
	var epoch place
	for _, s := range d.services {
		if s.place.Epoch > epoch.Epoch {
			epoch, members = s.place, nil
		}
		if s.place.Epoch == epoch.Epoch {
			members = append(members, s)
		}
	}
	if len(members) != epoch.Size {
		return nil
	}
	return members
}

// open prepares the output and the checkpoints.
func (g *together) open() {
	d := g.dispatcher
	out, err := d.openLarge(d.store.ctx, g.job)
	d.mu.Lock()
	defer d.mu.Unlock()
	g.out, g.busy = out, false
	if err != nil {
		g.fail(d.job.verdict(g.Entry, err))
	}
	d.deal()
}

// advance ends the image, or tells the members of a new epoch of it.
func (g *together) advance() {
	d := g.dispatcher
	switch {
	case g.failure != nil || g.cancelled:
		if len(g.waits) == 0 {
			g.out.abort()
			g.conclude(g.failure)
		}
	case g.done > 0 && g.done == len(g.members):
		g.busy = true
		d.outputs.Go(g.commit)
	default:
		// After a loss, the verdicts show who has died.
		if m := d.latest(); m != nil && m[0].place.Epoch > g.epoch && (m[0].place.Planned || len(g.waits) == 0) {
			g.enter(m)
		}
	}
}

// enter lets the members of an epoch compute the image, unless it has ended too many ranks.
func (g *together) enter(members []*service) {
	d := g.dispatcher
	g.strike(g.struck)
	if g.guilty(d.job) {
		g.fail(verdict{Failed: g.record(g.Entry)})
		g.advance()
		return
	}
	g.epoch, g.members, g.done = members[0].place.Epoch, members, 0
	g.waits, g.struck = make(map[*service]bool), make(map[string]bool)
	job := *g.job
	job.Epoch, job.Share = g.epoch, !d.complete || !d.settled()
	for _, s := range members {
		g.waits[s], s.holds = true, s.holds || !s.place.Leaving
		s.post(order{Kind: orderLarge, Large: &job})
	}
}

// hear handles a member's verdict.
func (g *together) hear(s *service, v *verdict) {
	if !g.waits[s] || v.N != g.N {
		return
	}
	g.findings, g.seams = g.findings.With(v.Findings), g.seams.With(v.Seams)
	g.damage = max(g.damage, v.Damage)
	if v.Notices != nil {
		g.notices = v.Notices
	}
	if v.Failed != nil {
		g.fail(*v)
	}
	if v.Left > 0 && (g.left == 0 || v.Left < g.left) {
		g.left = v.Left
		if g.dispatcher.job.RestartsInRow {
			clear(g.strikes)
		}
	}
	if v.Epoch == g.epoch {
		delete(g.waits, s)
		if v.Done {
			g.done, g.table = g.done+1, cmp.Or(v.Table, g.table)
		}
	}
}

// lose handles the end of a member.
func (g *together) lose(s *service, died bool, how error) {
	if g.waits[s] && died {
		g.struck[s.place.Host] = true
		g.dispatcher.suspect(g.ticket, s, how)
	}
	delete(g.waits, s)
}

// fail gives up the image. If the failure ends the job, the tiles stay for a later attempt.
func (g *together) fail(v verdict) {
	d := g.dispatcher
	if v.Fatal {
		d.fail(&sink.Error{Name: d.job.Output, Err: errors.New(v.Failed.Reason)})
	} else if g.failure == nil {
		g.failure = v.Failed
		d.forgetLarge(false)
	}
}

// forgetLarge tells the members to drop what they have of a large image. d.mu must be held.
func (d *Dispatcher) forgetLarge(done bool) {
	for _, s := range d.services {
		s.holds = false
		s.post(order{Kind: orderForget, Keep: done})
	}
	d.drain()
}

// commit gives the output its name and records the image.
func (g *together) commit() {
	d := g.dispatcher
	r := *g.job.Record
	err := g.job.checkInput(d.store.ctx)
	if err == nil {
		if err = g.out.commit(&r); err != nil {
			err = &sink.Error{Name: g.Out, Err: d.job.outputFailure(err)}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	g.busy = false
	if err != nil {
		g.fail(d.job.verdict(g.Entry, err))
	} else {
		r.Notices, r.Table = slices.Concat(r.Notices, raster.DamageNotices(g.damage, g.With.Options()).Lines(), g.findings.Notices(), g.notices), g.table
		r.Seams = g.seams.Total()
		g.conclude(&r)
		d.forgetLarge(true)
	}
	d.deal()
}

// conclude ends the image, and completes and adds its record.
func (g *together) conclude(r *Record) {
	g.dispatcher.together = nil
	if g.cancelled {
		return
	}
	from := g.job.Record
	r.Size, r.Tag, r.Sample, r.Rank, r.Seconds = from.Size, from.Tag, from.Sample, from.Rank, time.Since(g.began).Seconds()
	r.Borrowed = from.Borrowed
	g.dispatcher.conclude(g.ticket, r)
}
