package job_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"halorun/job"
	"halorun/ranks"
)

func TestJobStartsOnlyRanksThatItCanUse(t *testing.T) {
	in := t.TempDir()
	for i := range 5 {
		if err := os.WriteFile(fmt.Sprint(in, "/", i, ".pgm"), []byte("P5 2 2 255\nabcd"), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		job.Request
		ranks int
	}{
		"small images": {job.Request{InProcess: true, Many: new(job.Many), Options: ranks.Options{Split: 4}}, 5},
		"large images": {job.Request{InProcess: true, Many: new(job.Many), Options: ranks.Options{Split: 3}}, 7},
		"chosen ranks": {job.Request{Many: new(job.Many), Options: ranks.Options{Split: 4}}, 7},
		"one image":    {job.Request{InProcess: true, Input: "0.pgm", Output: "a.zarr"}, 4},
	} {
		c.Input, c.Output = filepath.Join(in, c.Input), filepath.Join(t.TempDir(), c.Output)
		c.Ops, c.Launch.Size, c.Checkpoint.Root = []string{"invert"}, 7, t.TempDir()
		if r, err := job.Run(t.Context(), c.Request); err != nil || r.Size != c.ranks || len(r.Ranks) != c.ranks {
			t.Errorf("%s: size %d, %d ranks; %v", name, r.Size, len(r.Ranks), err)
		}
	}
}
