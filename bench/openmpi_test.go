package bench

import (
	"errors"
	"os/exec"
	"testing"
)

// A failure of mpirun is reported with its first paragraph, not with the end of its advice.
func TestOpenMPIFailure(t *testing.T) {
	const rule = "--------------------\n"
	exit, _ := errors.AsType[*exec.ExitError](exec.Command("false").Run())
	for output, want := range map[string]string{
		rule + "unable to start\ndaemons.\n\n* advice\n" + rule: "unable to start daemons.",
		"sh: orted: not found\n" + rule + "advice\n" + rule:     "sh: orted: not found",
	} {
		err := OpenMPI{Hostfile: []string{"a", "b"}}.explain(&ExitError{ExitError: exit, Output: output})
		if want = "mpirun: exit status 1: " + want + "; check that every host has the same Open MPI"; err.Error() != want {
			t.Errorf("%q, expected %q", err, want)
		}
	}
}
