package spmd

import (
	"context"
	"os"
	"syscall"

	"halorun/comm"
	"halorun/launcher/client"
	"halorun/launcher/control"
	"halorun/launcher/spmd/program"
)

func runRank(run func(context.Context, *comm.World) error) error {
	self, err := client.AttachWith(context.Background(), exitWithChildren)
	if err != nil {
		return err
	}
	_ = os.Chdir(string(self.Spec)) // as with mpirun, a host that lacks the launcher's folder uses the home folder

	program.Run(self, run)

	self.Detach()
	return nil
}

// exitWithChildren kills the rank's process group, which a dead agent can no longer do.
func exitWithChildren() {
	_ = syscall.Kill(-os.Getpid(), syscall.SIGKILL) // fails only if the program has left its group
	os.Exit(control.StatusFailed)
}
