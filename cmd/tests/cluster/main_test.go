// Package cluster runs jobs, and the commands of the manual, on hosts made of namespaces. Only root can create them.
package cluster

import (
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/job"
)

const exitUsage = job.StatusOptions

func TestMain(m *testing.M) { harness.Run(m) }
