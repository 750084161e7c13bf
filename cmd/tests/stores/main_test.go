// Package stores runs jobs whose images or checkpoints are shared. With the build tag services, they are in MinIO and Azurite.
package stores

import (
	"testing"

	"halorun/cmd/tests/harness"
)

func TestMain(m *testing.M) { harness.Run(m) }
