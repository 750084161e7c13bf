package ranks_test

import (
	"bytes"
	"path/filepath"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
)

// Quarter turns of tiles repeat at most a row of blocks for each border between ranks.
func TestQuarterTurnsOfTiles(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	const width, height, blockRows = 700, 75, 32
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, width, height, 3, 3)
	for orientation, upright := range map[int]string{1: "crop", 3: "rotate:angle=180"} {
		in := inBlocks(t, ppm, blocks{width: 16, height: blockRows, orientation: orientation})
		for _, ops := range [][]string{{"rotate:angle=90"}, {"rotate:angle=270", "edges"}, {"transpose", "blur:size=5", "rotate"}} {
			job := ranks.Job{Input: ranks.File{Path: ppm}, Recipe: recipe.Recipe{Format: "ppm", Ops: append([]string{upright}, ops...)}}
			want := run(t, job, setup{size: 1})
			job.Input.Path, job.Ops = in, ops
			for _, s := range []setup{{size: 1}, {size: 3, head: 3}, {size: 2, threads: 2}, {size: 2, private: true}, {size: 2, stream: true, tileRows: 5}} {
				s.hosts, s.reports = 1, make([]*rankstats.Report, s.members())
				got := run(t, job, s)
				if most := width * (height + (s.size-1)*blockRows); !bytes.Equal(got, want) || s.decoded() > int64(most) {
					t.Errorf("orientation %d, %s, %+v: same bytes: %v; %d pixels decoded", orientation, ops, s, bytes.Equal(got, want), s.decoded())
				}
			}
		}
	}
}
