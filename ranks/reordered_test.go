package ranks_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/remote/remotetest"
	"halorun/kernels/dtype"
	"halorun/ranks"
)

// An array whose order is not that of its planes keeps its bytes, in a file and in a store.
func TestReorderedArray(t *testing.T) {
	t.Parallel()
	in, want := filepath.Join(t.TempDir(), "in.npy"), npy.Begin(dtype.Uint8, 20, 30, 6)
	for i := range 20 * 30 * 6 {
		want = append(want, byte(i%251))
	}
	must(t, os.WriteFile(in, want, 0o666))
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Format: "npy"}}
	job.Read = raster.Options{Request: raster.Request{MaxPixels: 1 << 20, Axes: "xyz"}, StackOptions: raster.StackOptions{Planes: raster.MainPlanes}}
	if got := run(t, job, setup{size: 3}); !bytes.Equal(got, want) {
		t.Error("other bytes in a file")
	}
	b := &bucket{Server: remotetest.New(t, remotetest.S3), format: "npy"}
	b.launch(t)
	runWorld(t, job, setup{size: 3, threads: 2, reports: make([]*rankstats.Report, 3)}, func(m int) member {
		return member{host: string(rune('a' + m)), job: func(job ranks.Job) ranks.Job {
			b.direct(&job)
			return job
		}}
	})
	if got := b.content(t, emptyOutput(t, "npy").Path); !bytes.Equal(got, want) {
		t.Error("other bytes in a store")
	}
}
