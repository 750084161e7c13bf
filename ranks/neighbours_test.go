package ranks_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/ranks"
)

// With halo-t or batch-images, a thread decodes each chunk once, and results do not depend on ranks that die, join or leave.
func TestNeighbouringFrames(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 102))
	for _, ops := range []string{
		"exec:command=a,halo-t=1,block=8,halo=2,type=uint8,bands=1",
		"equalize exec:command=a,halo-t=2,type=uint8,bands=1 blur exec:command=b,halo-t=1,block=16,type=uint8,bands=1",
		"invert exec:command=a,block=whole,batch-images=3,type=uint8,bands=1",
		"equalize exec:command=a,block=whole,batch-images=4,halo-t=1,type=uint8,bands=1 exec:command=b,block=8,type=uint8,bands=1 " +
			"exec:command=c,block=whole,batch-images=3,type=uint8,bands=1",
	} {
		z := teststack.Any(rng, 19, 13)
		z.Shape[0] += 4
		job := ranks.Job{Input: stackFile(t, z), Recipe: recipe.Recipe{Format: "npy", Ops: strings.Fields(ops + " threshold components")}}
		job.Caller.Workers = new(mirror)

		s := setup{size: 1, threads: 1}
		s.reports = make([]*rankstats.Report, s.members())
		run(t, job, s)
		if pixels := int64(z.Shape[0] * z.Shape[1] * z.Shape[2] * z.Shape[3]); s.decoded() != pixels {
			t.Errorf("%s, %+v: %d pixels decoded for %d", ops, z, s.decoded(), pixels)
		}
		mustHaveSameTable(t, rng, job)
	}
}
