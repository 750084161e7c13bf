package worker

import (
	"os/exec"
	"slices"
	"testing"
)

func TestThreadsUnderPBS(t *testing.T) {
	for _, c := range []struct{ job, ncpus, omp, want string }{
		{"7.server", "4", "4", "2"},
		{"7.server", "1", "1", "1"},
		{"7.server", "4", "3", "3"},
		{"", "4", "4", "4"},
	} {
		t.Setenv("PBS_JOBID", c.job)
		t.Setenv("PBS_NODEFILE", "")
		t.Setenv("NCPUS", c.ncpus)
		t.Setenv("OMP_NUM_THREADS", c.omp)
		t.Setenv("MKL_NUM_THREADS", "")
		t.Setenv("NUMBA_NUM_THREADS", "9")
		env := (&exec.Cmd{Env: Place{Threads: 2}.environ()}).Environ()
		for _, want := range []string{"OMP_NUM_THREADS=" + c.want, "MKL_NUM_THREADS=" + c.want, "NUMBA_NUM_THREADS=9"} {
			if !slices.Contains(env, want) {
				t.Errorf("%+v: %s is missing", c, want)
			}
		}
	}
}
