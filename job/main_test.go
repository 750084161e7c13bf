package job_test

import (
	"context"
	"os"
	"testing"

	"halorun/job/member"
)

// TestMain lets the test program run as a rank, because jobs start their ranks from it.
func TestMain(m *testing.M) {
	if do := member.Main(os.Args); do != nil {
		if do(context.Background()) != nil {
			os.Exit(1)
		}
		return
	}
	state, err := os.MkdirTemp("", "halorun-tests-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(state)
	os.Setenv("XDG_STATE_HOME", state)
	m.Run()
}
