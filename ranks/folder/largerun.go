package folder

import (
	"cmp"
	"slices"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/ranks/sink"
)

// largeRun is the Dispatcher's state of the large image that all members compute. Dispatcher.mu
// guards it.
//
// The Dispatcher opens the output, and sends orderLarge to the members of an epoch. Each member
// answers with a verdict: its part is done, has failed or was interrupted. If all parts are done,
// the Dispatcher commits the output. One failure fails the image. Otherwise the members of the next
// epoch continue it.
type largeRun struct {
	*ticket
	dispatcher *Dispatcher
	began      time.Time
	out        *pendingOutput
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
	epoch         uint32
	members       []*service
	waits         map[*service]bool // members whose verdict is missing
	done          int               // how many have finished their parts
	hostsWithLoss map[string]bool   // the hosts of members that died
}

// dealLarge takes the next step with large images. d.mu must be held.
func (d *Dispatcher) dealLarge() {
	if g := d.largeRun; g != nil && !g.busy {
		g.advance()
	}
	// Only one large image is at work at a time. Once the list has ended, small images go first.
	if d.largeRun != nil || d.failure != nil || len(d.large) == 0 || d.complete && !d.smallImagesEnded() {
		return
	}
	t := slices.MinFunc(d.large, func(a, b *ticket) int { return a.N - b.N })
	g := &largeRun{ticket: t, dispatcher: d, began: time.Now(), parts: make(map[*service]float64), busy: true}
	d.large, d.largeRun, t.part = without(d.large, t), g, 0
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
func (run *largeRun) open() {
	d := run.dispatcher
	out, err := d.openLarge(d.store.ctx, run.job)
	d.mu.Lock()
	defer d.mu.Unlock()
	run.out, run.busy = out, false
	if err != nil {
		run.fail(d.job.verdict(run.Entry, err))
	}
	d.deal()
}

// advance ends the image, or tells the members of a new epoch of it.
func (run *largeRun) advance() {
	d := run.dispatcher
	switch {
	case run.failure != nil || run.cancelled:
		if len(run.waits) == 0 {
			run.out.abort()
			run.conclude(run.failure)
		}
	case run.done > 0 && run.done == len(run.members):
		run.busy = true
		d.outputs.Go(run.commit)
	default:
		// After a loss, the verdicts show who has died.
		if m := d.latest(); m != nil && m[0].place.Epoch > run.epoch && (m[0].place.Planned || len(run.waits) == 0) {
			run.enter(m)
		}
	}
}

// enter lets the members of an epoch compute the image, unless it has ended too many ranks.
func (run *largeRun) enter(members []*service) {
	d := run.dispatcher
	run.countHostLosses(run.hostsWithLoss)
	if run.lostTooManyRanks(d.job) {
		run.fail(verdict{Failed: run.record(run.Entry)})
		run.advance()
		return
	}
	run.epoch, run.members, run.done = members[0].place.Epoch, members, 0
	run.waits, run.hostsWithLoss = make(map[*service]bool), make(map[string]bool)
	job := *run.job
	job.Epoch, job.Share = run.epoch, !d.complete || !d.smallImagesEnded()
	for _, s := range members {
		run.waits[s], s.holds = true, s.holds || !s.place.Leaving
		s.post(order{Kind: orderLarge, Large: &job})
	}
}

// handleVerdict handles a member's verdict.
func (run *largeRun) handleVerdict(s *service, v *verdict) {
	if !run.waits[s] || v.N != run.N {
		return
	}
	run.findings, run.seams = run.findings.With(v.Findings), run.seams.With(v.Seams)
	run.damage = max(run.damage, v.Damage)
	if v.Notices != nil {
		run.notices = v.Notices
	}
	if v.Failed != nil {
		run.fail(*v)
	}
	if v.Left > 0 && (run.left == 0 || v.Left < run.left) {
		run.left = v.Left
		if run.dispatcher.job.RestartsInRow {
			clear(run.lossesByHost)
		}
	}
	if v.Epoch == run.epoch {
		delete(run.waits, s)
		if v.Done {
			run.done, run.table = run.done+1, cmp.Or(v.Table, run.table)
		}
	}
}

// lose handles the end of a member.
func (run *largeRun) lose(s *service, died bool, how error) {
	if run.waits[s] && died && !run.excuses(how) {
		run.hostsWithLoss[s.place.Host] = true
		run.dispatcher.suspect(run.ticket, s, how)
	}
	delete(run.waits, s)
}

// fail gives up the image. If the failure ends the job, the tiles stay for a later attempt.
func (run *largeRun) fail(v verdict) {
	d := run.dispatcher
	if v.Fatal {
		d.fail(&sink.Error{Name: d.job.Output, Err: v.Failed.Reason.Err()})
	} else if run.failure == nil {
		run.failure = v.Failed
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
func (run *largeRun) commit() {
	d := run.dispatcher
	r := *run.job.Record
	files.Refresh(run.job.Job.Output.Path) // other hosts have written the draft
	err := run.job.checkInput(d.store.ctx)
	if err == nil {
		if err = run.out.commit(&r); err != nil {
			err = &sink.Error{Name: run.Out, Err: d.job.outputFailure(err)}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	run.busy = false
	if err != nil {
		run.fail(d.job.verdict(run.Entry, err))
	} else {
		r.Notices = slices.Concat(r.Notices, raster.DamageNotices(run.damage, run.With.Options()),
			notice.Plain(run.findings.Notices()...), notice.Plain(run.notices...))
		r.Table, r.Seams = run.table, run.seams.Total()
		run.conclude(&r)
		d.forgetLarge(true)
	}
	d.deal()
}

// conclude ends the image, and completes and adds its record.
func (run *largeRun) conclude(r *Record) {
	run.dispatcher.largeRun = nil
	if run.cancelled {
		return
	}
	from := run.job.Record
	r.Size, r.Tag, r.Sample, r.Rank, r.Seconds = from.Size, from.Tag, from.Sample, from.Rank, time.Since(run.began).Seconds()
	r.Borrowed = from.Borrowed
	run.dispatcher.conclude(run.ticket, r)
}
