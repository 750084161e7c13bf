package job_test

import (
	"strings"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
)

// With checkpoints in a store, a finished job starts no ranks until its OUTPUT or INPUT changes.
func TestFinishedInStore(t *testing.T) {
	for _, out := range []string{"out.png", "out.zarr", "out.dzi", "out"} {
		t.Run(out, func(t *testing.T) {
			a := newAlbum(t, remotetest.S3, "a.ppm")
			in, many := "in/a.ppm", out == "out"
			if many {
				in = "in"
			}
			isFinished := func() bool {
				r, err := a.run(a.Address(in), a.Address(out), func(o *job.Request) {
					o.Checkpoint.Root, o.Checkpoint.Shared, o.Checkpoint.Resume, o.Overwrite = a.Address("jobs"), true, true, true
					if !many {
						o.Many = nil
					}
				})
				if err != nil {
					t.Fatal(err)
				}
				return len(r.Ranks) == 0
			}
			if isFinished() || !isFinished() {
				t.Fatal("only the second job must find its work done")
			}
			last := ""
			for _, name := range a.Names() {
				if strings.HasPrefix(name, a.Address("out")) && !strings.HasSuffix(name, ".json") {
					last = name
				}
			}
			a.Set(last, []byte("other"))
			if isFinished() || !isFinished() {
				t.Errorf("a change of %s must repeat the job once", last)
			}
			a.add("a.ppm", 9)
			if isFinished() {
				t.Error("INPUT has changed")
			}
		})
	}
}
