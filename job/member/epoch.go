package member

import (
	"context"
	"sync"

	"halorun/comm"
	"halorun/launcher/client"
	"halorun/launcher/control"
	"halorun/ranks"
)

// epoch returns what the work on an image needs of an epoch. quit gets an error with which this process
// must end.
func (work *rankWork) epoch(self *client.Rank, m *client.Membership, quit func(error)) ranks.Epoch {
	return ranks.Epoch{
		Context: m.Context(), Latest: m.Latest(), Planned: m.Planned, Key: m.Key,
		Ranks: m.Ranks, Leaving: m.Leaving, Head: m.Head, Shrink: m.Shrink, Crowded: m.Crowded,
		Linked: m.Linked, Fence: m.Fence, Lose: m.Lose, Joined: sync.OnceValue(m.Joined), Quit: quit,
		CutOff:  func(err error) { _ = self.CutOff(err.Error()) }, // an error means that the agent is gone
		Drained: func() { sendDrained(self, work) },
		Join: func(ctx context.Context) (*comm.World, error) {
			config, err := work.spec.Network.WithTunnels(self, m)
			if err != nil {
				return nil, err
			}
			world, err := comm.Join(ctx, config)
			if err != nil {
				return nil, joinError{err}
			}
			self.Use(world)
			return world, nil
		},
		Stuck: func(lost *comm.RankError) {
			status := control.StatusRanks
			if lost.Op == comm.JoinWith && work.manyImages == nil { // a job with many images has started long ago
				status = control.StatusStart
			}
			m.Stuck(lost, status)
		},
	}
}
