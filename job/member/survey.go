package member

import (
	"cmp"
	"time"

	"halorun/internal/platform"
	"halorun/internal/secret"
	"halorun/internal/worker"
	"halorun/launcher/client"
	"halorun/launcher/control"
)

// surveyed answers the launcher's surveys, one at a time.
type surveyed struct {
	self *client.Rank
	work *rankWork
	code *retryingWorkers // nil without python and exec

	demand platform.Demand // at the previous Load
	at     time.Time
}

func (s *surveyed) answer(q control.Survey) (a control.Activity) {
	if s.work.manyImages != nil {
		a.Steps, a.Doing = s.work.manyImages.Activity()
	} else {
		a.Steps, a.Doing = s.work.oneImage.Activity()
	}
	a.Doing = secret.Hide(a.Doing)
	a.InCode = worker.InTrial()
	for _, p := range worker.Paces() {
		a.Steps += int64(p.Done)
		a.InCode = a.InCode || len(p.Running) > 0
	}

	if !q.Asked.IsZero() && !s.work.spec.serves() { // the ranks of a server are meant to idle
		a.Load = s.load(q)
	}
	return a
}

// load describes the time since its previous call.
func (s *surveyed) load(q control.Survey) *control.Load {
	system, threads := s.self.System, max(1, s.self.Threads)
	now := system.Demand()
	wanted := max(0, now.Ran-s.demand.Ran) + max(0, now.Queued-s.demand.Queued) // a thread that ends takes its times along
	l := &control.Load{Asked: q.Asked, Bytes: now.Bytes, UsualCall: usualCall()}
	l.Busy = wanted.Seconds() / max(time.Since(s.at).Seconds(), 0.001) / float64(threads)
	l.Calls = s.code != nil && s.code.running.any()
	if now.File != "" {
		l.Awaits = "its disk or mount (" + now.File + ")"
	}
	if s.work.spec.store().Remote.IsAwaited() {
		l.Awaits = cmp.Or(l.Awaits, "its link to the store")
	}

	if q.Examine {
		if l.Calls {
			go s.code.compare()
		}
		l.Speed = system.Speed(threads)
		now = system.Demand() // the probe is not work
	}
	if s.work.manyImages != nil {
		l.Link = s.work.manyImages.Traffic()
	}
	s.demand, s.at = now, time.Now()
	return l
}
