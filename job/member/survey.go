package member

import (
	"time"

	"halorun/comm"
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
	l := &control.Load{Asked: q.Asked, UsualCall: usualCall()}
	store := s.work.spec.store().Remote
	l.Moved[control.ByAnyFile] = comm.Stats{Received: now.Read, Sent: now.Written}
	l.Moved[control.ByStore] = comm.Stats{Received: store.Counts().BytesRead, Sent: store.Counts().BytesWritten}
	l.Busy = wanted.Seconds() / max(time.Since(s.at).Seconds(), 0.001) / float64(threads)
	l.Calls = s.code != nil && s.code.running.any()
	if now.File != "" {
		l.Awaits = "its disk or mount (" + now.File + ")"
	} else if store.IsAwaited() {
		l.Awaits, l.AwaitsOn = "its link to the store", control.ByStore
	}

	if q.Examine {
		if l.Calls {
			go s.code.copyOldestCall(q.UsualCall)
		}
		l.Speed = system.Speed(threads)
		now = system.Demand() // the probe is not work
	}
	if s.work.manyImages != nil {
		l.Link = s.work.manyImages.Traffic()
	} else {
		l.Holds = s.work.oneImage.HasWorked()
	}
	s.demand, s.at = now, time.Now()
	return l
}
