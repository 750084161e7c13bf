package main

import (
	"testing"

	"halorun/cmd/tests/harness"
)

func TestKilledDuringLogins(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	harness.WriteProgram(t, f.dir+"/ssh", []byte("#!/bin/sh\ncase $* in *' -- node7 '*) : > login; cat > /dev/null;; esac; exit 255\n"))
	job := harness.Command(t, "run", "--ssh", "./ssh", "--host", "node7", "--launch-timeout", "5m", f.in, f.out, "invert")
	job.Dir = f.dir
	if err := job.Start(); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the login has begun", func() bool { return isPresent(f.dir + "/login") })
	if len(harness.Temporaries(t, f.dir)) == 0 {
		t.Error("there is no draft to remove")
	}

	if err := job.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = job.Wait()
	checkNothingLeft(t, f.dir, f.processes())
}
