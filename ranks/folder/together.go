package folder

import (
	"errors"
	"slices"
	"time"

	"halorun/ranks"
	"halorun/ranks/raster"
)

// together is a large picture that all members of an epoch compute. Dispatcher.mu guards it.
type together struct {
	*ticket
	dispatcher *Dispatcher
	began      time.Time
	epoch      uint32
	out        *pending
	members    []*service
	parts      map[*service]float64 // what each member has done of the picture
	waits      map[*service]bool    // members whose verdict is missing
	yielded    map[*service]bool    // members that begin no more tiles; nil before orderYield
	begun      bool                 // the members know of the picture
	told       bool                 // they know that it is over
	sum        verdict              // the first failure, or one that only follows from another
	damage     raster.Damage        // of the input
	lost       bool                 // a member was lost
	struck     map[string]bool      // the hosts of members that died
}

// dealLarge begins or continues a large picture if the members are ready for it. d.mu must be held.
func (d *Dispatcher) dealLarge() {
	if d.together == nil && d.paused == nil && (len(d.large) == 0 || d.complete && !d.settled()) {
		return
	}
	// All members of the latest epoch must be there.
	var epoch place
	for _, s := range d.services {
		if s.place.Epoch > epoch.Epoch {
			epoch = s.place
		}
	}
	waits, members := make(map[*service]bool), []*service(nil)
	for _, s := range d.services {
		if s.place.Epoch == epoch.Epoch {
			waits[s] = true
			members = append(members, s)
		}
	}
	if epoch.Epoch <= d.gone || len(waits) != epoch.Size {
		return
	}
	if g := d.together; g != nil {
		if g.epoch < epoch.Epoch {
			g.yield()
		}
		return
	}
	g := &together{dispatcher: d, began: time.Now(), epoch: epoch.Epoch, members: members, parts: make(map[*service]float64), waits: waits, struck: make(map[string]bool)}
	if p := d.paused; p != nil {
		g.ticket, g.out, g.began, g.parts, g.damage = p.ticket, p.out, p.began, p.parts, p.damage
	} else {
		g.ticket = slices.MinFunc(d.large, func(a, b *ticket) int { return a.N - b.N })
		g.part = 0
	}
	for _, s := range members {
		s.holds = s.holds || !s.place.Leaving
	}
	d.large, d.together, d.paused = without(d.large, g.ticket), g, nil
	job := *g.job
	job.Epoch, job.Share = epoch.Epoch, !d.complete || !d.settled()
	d.outputs.Go(func() { g.start(&job) })
}

// start creates the output if necessary, and tells the members to begin.
func (g *together) start(job *largeJob) {
	d := g.dispatcher
	out, err := g.out, error(nil)
	if out == nil {
		out, err = d.store.prepare(g.Entry, job.Bytes)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	g.out = out
	if err != nil {
		err = &ranks.OutputError{Name: g.Out, Err: err}
		g.sum = verdict{Failed: failed(g.Entry, err), Fatal: d.job.fatal(err) != nil}
		clear(g.waits)
	}
	if g.cancelled {
		clear(g.waits)
	}
	if len(g.waits) == 0 {
		g.end()
		return
	}
	job.Job.Output.Path = out.Draft()
	for _, s := range g.members {
		s.post(order{Kind: orderLarge, Large: job})
	}
	g.begun = true
	if g.lost {
		g.over(order{Kind: orderOver})
	}
}

// over tells the members, once, that the picture is over. They leave its world only then, so that no
// member takes another's end for a loss.
func (g *together) over(o order) {
	if g.told || !g.begun {
		return
	}
	g.told = true
	for _, s := range g.members {
		s.post(o)
	}
}

// hear handles a member's verdict.
func (g *together) hear(s *service, v *verdict) {
	if !g.waits[s] {
		return
	}
	delete(g.waits, s)
	g.damage = max(g.damage, v.Damage)
	if v.Gone {
		g.dispatcher.gone = max(g.dispatcher.gone, g.epoch)
	}
	if v.Failed != nil && (g.sum.Failed == nil || g.sum.Echo && !v.Echo) {
		g.sum = *v
	}
	if v.Failed != nil && !v.Echo || v.Gone {
		g.over(order{Kind: orderOver})
	}
	if len(g.waits) == 0 {
		g.end()
	}
}

// lose handles the end of a member.
func (g *together) lose(s *service, died bool, how error) {
	if !g.waits[s] {
		return
	}
	delete(g.waits, s)
	g.lost = true
	if died {
		g.struck[s.place.Host] = true
		g.dispatcher.suspect(g.ticket, s.member, how)
	}
	g.over(order{Kind: orderOver})
	if len(g.waits) == 0 && g.begun {
		g.end()
	}
}

// end handles the end of a picture when all verdicts are known.
func (g *together) end() {
	d := g.dispatcher
	broken := g.sum.Failed != nil && g.sum.Echo && !g.lost && d.gone < g.epoch
	if broken && g.tries < len(retryPauses) {
		g.tries++
		broken = false
	}
	if broken {
		// The members' connections are broken, but all members live. The launcher decides which one to
		// replace, and begins another epoch.
		d.gone = g.epoch
	}
	g.over(order{Kind: orderOver, Keep: g.sum.Failed == nil && !g.lost, Stuck: broken})
	if !g.cancelled && !g.lost && g.sum.Failed == nil {
		d.forgetLarge(true)
		d.outputs.Go(g.commit)
		return
	}
	d.together, d.paused = nil, g
	if g.lost || g.yielded != nil {
		g.strike(g.struck)
	}
	if !g.lost && d.gone < g.epoch { // only a later epoch can continue it
		d.discardPaused()
	}
	switch {
	case g.sum.Fatal:
		d.fail(&ranks.OutputError{Name: d.job.Output, Err: errors.New(g.sum.Failed.Reason)})
	case g.sum.Failed != nil && !g.sum.Echo:
		g.conclude(g.sum.Failed)
	default:
		d.again(g.ticket)
	}
	d.deal()
}

// commit gives the output its name and records the picture.
func (g *together) commit() {
	d := g.dispatcher
	r := *g.job.Record
	err := g.out.commit(&r)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.together = nil
	if err != nil {
		g.out.abort()
		err = &ranks.OutputError{Name: g.Out, Err: err}
		if fatal := d.job.fatal(err); fatal != nil {
			d.fail(fatal)
		} else {
			g.conclude(failed(g.Entry, err))
		}
	} else {
		r.Notices = slices.Concat(r.Notices, raster.DamageNotices(g.damage))
		g.conclude(&r)
	}
	d.deal()
}

// conclude completes and adds the record of the picture.
func (g *together) conclude(r *Record) {
	from := g.job.Record
	r.Size, r.Sample, r.Rank, r.Seconds = from.Size, from.Sample, from.Rank, time.Since(g.began).Seconds()
	g.dispatcher.conclude(g.ticket, r)
}
