//go:build services

// Package engines runs jobs under Slurm, Open MPI and MPICH. It needs root and the build tag services.
package engines

import (
	"testing"

	"halorun/cmd/tests/harness"
)

func TestMain(m *testing.M) { harness.Run(m) }
