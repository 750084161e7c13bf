package ranks_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/ranks"
)

// bucket has the OUTPUT of a job in an object store. A nil bucket leaves it on the disk.
type bucket struct {
	*remotetest.Server
	format   string
	launcher *remote.Store
	target   storage.Target
}

// anyBucket returns a bucket for half of all jobs. Its parts are small and few.
func anyBucket(t *testing.T, rng *rand.Rand, format string) *bucket {
	if rng.IntN(2) == 0 {
		return nil
	}
	b := &bucket{Server: remotetest.New(t, remotetest.Flavours[rng.IntN(2)]), format: format}
	b.Limits.Least, b.Limits.Count = 200<<rng.IntN(4), 8<<rng.IntN(4)
	b.Limits.Equal = rng.IntN(3) == 0
	b.launch(t)
	return b
}

// launch starts a new launcher, which continues the draft of the last one.
func (b *bucket) launch(t *testing.T) {
	if b == nil {
		return
	}
	o := storage.Options{Most: 50_000, Folder: raster.FolderOf(b.format)}
	if b.target != nil {
		o.Resume = b.target.Draft()
	}
	var err error
	b.launcher = b.Launcher()
	b.target, err = b.launcher.Create(t.Context(), b.Address("out."+b.format), o)
	must(t, err)
}

// direct makes a member's job write to the bucket.
func (b *bucket) direct(job *ranks.Job) {
	if b != nil {
		job.Output = ranks.File{Name: "out", Path: b.target.Draft(), Store: remotetest.Rank(b.launcher)}
	}
}

// content commits OUTPUT, and returns it as the function content does. draft is the empty one on the disk.
func (b *bucket) content(t *testing.T, draft string) []byte {
	if b == nil {
		return content(t, draft)
	}
	must(t, b.target.Commit(t.Context(), false))
	names := strings.NewReplacer(b.Address("out_"), "/", b.Address("out.dzi"), "/picture.dzi", b.Address("out."+b.format), "")
	for _, name := range b.Names() {
		object, _, _ := b.Object(name)
		path := draft + names.Replace(name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, object, 0o666)))
	}
	if n := b.Uploads(); n > 0 {
		t.Errorf("%d uploads are left", n)
	}
	return content(t, draft)
}

// Each byte is uploaded once, the head moves no more than others, and a later attempt uploads only what is missing.
func TestRanksUploadTheirParts(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 96, 512, 3, 4)
	for _, asked := range []recipe.Recipe{{Format: "jpeg"}, {Format: "cog", Tiling: raster.Tiling{Block: 16}}, {Format: "ppm"}, {Format: "gif"}} {
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: asked}
		want := run(t, job, setup{size: 1})
		b := &bucket{Server: remotetest.New(t, remotetest.S3), format: asked.Format}
		s := setup{size: 4, threads: 2, reports: make([]*rankstats.Report, 4)}
		for attempt := range 2 {
			b.launch(t)
			runWorld(t, job, s, func(m int) member {
				return member{host: string(rune('a' + m)), job: func(job ranks.Job) ranks.Job {
					b.direct(&job)
					job.Checkpoint.Resume = attempt > 0
					return job
				}}
			})
		}
		if got := b.content(t, emptyOutput(t, asked.Format).Path); !bytes.Equal(got, want) {
			t.Errorf("%s: other bytes", asked.Format)
		}
		if sent := b.Counts().BytesWritten; sent > int64(len(want))*11/10 {
			t.Errorf("%s: %d bytes were uploaded for %d", asked.Format, sent, len(want))
		}
		if got := s.reports[0].BytesReceived; asked.Format != "gif" && got > int64(len(want))/2 {
			t.Errorf("%s: the head has received %d bytes for %d", asked.Format, got, len(want))
		}
	}
}
