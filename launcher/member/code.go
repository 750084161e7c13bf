package member

import (
	"cmp"

	"halorun/internal/machine"
	"halorun/launcher/client"
	"halorun/ranks/worker"
)

// Code says how ranks run the operations python and exec.
type Code struct {
	worker.Config
	Threads int `json:"threads"` // that the code of a rank may use; 0 is the rank's share of its host
}

// openWorkers gives the job this process's Pool, and returns it. It is nil for a job without user code.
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
	pool := worker.NewPool(s.Code.Config, place)
	if s.Job.Caller.Workers = pool; s.Folder != nil {
		s.Folder.Workers = pool
	}
	return pool
}
