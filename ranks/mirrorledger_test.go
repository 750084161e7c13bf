package ranks_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// Other hosts with empty disks finish a job from the ledger in a store, with the same bytes. A store that refuses
// checkpoints does not stop the job.
func TestResumeFromStore(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 48, 96, 3, 4)
	for _, asked := range []recipe.Recipe{{Format: "png"}, {Format: "cog", Tiling: raster.Tiling{Block: 16}}} {
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: asked}
		want := run(t, job, setup{size: 1})
		server := remotetest.New(t, remotetest.Blob)
		launcher, address := server.Launcher(), server.Address("jobs/0123abcd")
		launcher.AllowWrites(address)
		var tiles [3]int64
		for attempt, size := range []int{2, 3, 2} {
			server.ReadOnly = attempt == 0
			s := setup{size: size, threads: 1, reports: make([]*rankstats.Report, size)}
			got := runWorld(t, job, s, func(m int) member {
				c := checkpoint.Options{
					Mode: checkpoint.All, Dir: t.TempDir(), Name: fmt.Sprint("attempt", attempt), Resume: attempt > 0,
					Mirror: address, Store: anywhere.Store{Remote: remotetest.Rank(launcher)},
				}
				return member{host: string(rune('a' + m)), job: func(job ranks.Job) ranks.Job {
					job.Checkpoint = c
					return job
				}}
			})
			if !bytes.Equal(got, want) {
				t.Errorf("%s, attempt %d: other bytes", asked.Format, attempt)
			}
			for _, r := range s.reports {
				tiles[attempt] += r.Tiles
			}
		}
		if tiles[1] == 0 || tiles[2] > 0 {
			t.Errorf("%s: the attempts have computed %v tiles", asked.Format, tiles)
		}
	}
}
