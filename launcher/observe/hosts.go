package observe

import (
	"slices"
	"time"

	"halorun/launcher/roster"
)

// Host is a host that has or had a part in the job.
type Host struct {
	Name  string           `json:"host"`
	State roster.HostState `json:"state"`
	Since time.Time        `json:"since"`
	Ranks []int            `json:"ranks"` // that run there now
}

// FollowHosts sets the function from which snapshots get the state of the hosts.
func (b *Board) FollowHosts(hosts func() []roster.HostStatus) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hosts = hosts
}

// addHosts adds the hosts to a snapshot, and sets the ranks apart that have left. The caller holds
// the lock.
func (b *Board) addHosts(s *Status) {
	s.Left, s.Fleet = []Rank{}, []Host{}
	if b.hosts == nil {
		return
	}
	var running, drained []int
	names := []string{}
	for _, h := range b.hosts() {
		s.Fleet = append(s.Fleet, Host{h.Name, h.State, h.Since, append([]int{}, h.Ranks...)})
		running, drained = append(running, h.Ranks...), append(drained, h.Drained...)
		if len(h.Ranks) > 0 && !slices.Contains(names, h.Name) {
			names = append(names, h.Name)
		}
	}
	if b.changed {
		s.Size, s.Hosts = len(running), names
	}
	all := s.Ranks
	s.Ranks = all[:0]
	for _, r := range all {
		// A rank that is lost while its host drains may be replaced on another host.
		if slices.Contains(drained, r.Rank) && !slices.Contains(running, r.Rank) {
			s.Left = append(s.Left, r)
		} else {
			s.Ranks = append(s.Ranks, r)
		}
	}
}
