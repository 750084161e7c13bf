package spmd

import (
	"context"
	"encoding/json"
	"os"
	"syscall"

	"halorun/comm"
	"halorun/launcher/client"
	"halorun/launcher/control"
	"halorun/launcher/spmd/inspect"
	"halorun/launcher/spmd/program"
)

// spec is what ranks need to know of the launcher's options.
type spec struct {
	Dir     []byte // may not be UTF-8
	Network client.Network
}

func runRank(run func(context.Context, *comm.World) error) error {
	self, err := client.AttachWith(context.Background(), exitWithChildren)
	if err != nil {
		return err
	}
	var s spec
	if err := json.Unmarshal(self.Spec, &s); err != nil {
		return err
	}
	_ = os.Chdir(string(s.Dir)) // as with mpirun, a host that lacks the launcher's folder uses the home folder

	program.Run(self, program.Process{Network: s.Network, Inspect: inspect.Rank}, run)

	self.Detach()
	return nil
}

// exitWithChildren kills the rank's process group, which a dead agent can no longer do.
func exitWithChildren() {
	_ = syscall.Kill(-os.Getpid(), syscall.SIGKILL) // fails only if the program has left its group
	os.Exit(control.StatusFailed)
}
