package member

import (
	"cmp"
	"time"

	"halorun/internal/machine"
	"halorun/kernels"
	"halorun/launcher/client"
	"halorun/ranks/worker"
)

// Code says how ranks run the operations python and exec.
type Code struct {
	worker.Config
	Calls   []kernels.UserCode `json:"calls"`
	Threads int                `json:"threads"` // that the code of a rank may use; 0 is the rank's share of its host
}

// openWorkers returns this process's Pool. It is nil for a job without user code.
func (s *Spec) openWorkers(self *client.Rank) *worker.Pool {
	if s.Code == nil {
		return nil
	}
	place := worker.Place{Host: self.Host, Rank: self.Rank, LocalRank: self.Local}
	for _, host := range self.Hosts[:self.Ranks] {
		if host == self.Host {
			place.LocalSize++
		}
	}
	place.LocalSize = max(place.LocalSize, place.LocalRank+1)
	place.Threads = cmp.Or(s.Code.Threads, max(1, machine.CPUs()/place.LocalSize))
	return worker.NewPool(s.Code.Config, place)
}

// checkArrival returns an error if this rank joins a running job, but cannot run its code. Until the rank has
// connected to the others, its failure costs the job only this host.
func (s *Spec) checkArrival(self *client.Rank, pool *worker.Pool) error {
	if pool == nil || !self.Planned {
		return nil
	}
	started := make(chan error, 1)
	go func() { started <- pool.Start(self.Context(), s.Code.Calls) }()
	select {
	case err := <-started:
		return err
	case <-time.After(joinTime / 2): // the other ranks must not give up on a host that loads a large model
		return nil
	}
}
