package member

import (
	"context"
	"encoding/json"

	"halorun/internal/platform"
	"halorun/internal/traffic"
)

// trafficMain runs a rank of 'halorun bench comm'.
func trafficMain(ctx context.Context) error {
	self, spec, err := attach(ctx)
	if err != nil {
		return err
	}
	world, err := spec.Network.JoinRanks(self, self.Membership)
	if err != nil {
		return sendFailure(self.Membership, joinError{err}, nil)
	}
	if world == nil {
		return self.Done(nil)
	}
	defer world.Abandon()
	measured := traffic.Measured{Transport: world.Transport(), Cores: platform.CPUs(), Boot: platform.Boot()}
	measured.Microseconds, err = spec.Traffic.Run(self.Context(), world)
	if err == nil {
		err = world.Close()
	}
	if err != nil {
		return sendFailure(self.Membership, err, nil)
	}
	result, _ := json.Marshal(measured)
	return self.Done(result)
}
