package member

import (
	"context"
	"encoding/json"

	"halorun/comm"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/traffic"
	"halorun/launcher/client"
	"halorun/launcher/control"
)

// joinedKey is put before the fence that follows the fences of comm.Join.
const joinedKey = "traffic.joined"

// trafficMain runs a rank of 'halorun bench comm'.
func trafficMain(ctx context.Context) error {
	self, spec, err := attach(ctx)
	if err != nil {
		return err
	}
	if self.Rank >= self.Ranks {
		return standBy(self)
	}
	config, err := spec.Network.config(self, self.Membership)
	if err != nil {
		return err
	}
	config.Size, config.Hosts, config.Hub, config.Sparse = self.Ranks, self.Hosts[:self.Ranks], 0, self.Ranks > meshSize
	ctx = self.Context()
	world, err := comm.Join(ctx, config)
	if err != nil {
		return sendFailure(self.Membership, joinError{err}, nil)
	}
	defer world.Abandon()
	self.OnPause(world.Suspend)
	measured := traffic.Measured{Transport: world.Transport(), Cores: platform.CPUs(), Boot: platform.Boot()}
	if err = self.Put(ctx, joinedKey, []byte{1}); err == nil {
		err = self.Fence(ctx)
	}
	if err == nil {
		measured.Microseconds, err = spec.Traffic.Run(ctx, world)
	}
	if err == nil {
		err = world.Close()
	}
	if err != nil {
		return sendFailure(self.Membership, err, nil)
	}
	result, _ := json.Marshal(measured)
	return self.Done(result)
}

// standBy is the part of a head without a rank. It is not measured, but every fence waits for it.
func standBy(self *client.Rank) error {
	for {
		if err := self.Fence(self.Context()); err != nil {
			return self.Fail(control.StatusStart, notice.TextOf(err), nil, true)
		}
		if _, err := self.Get(self.Context(), joinedKey); err == nil {
			return self.Done(nil)
		}
	}
}
