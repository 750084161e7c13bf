package ranks_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
)

// remoteStore opens local files as a store at an address does, and counts their bytes.
type remoteStore struct {
	local.Store
	bytes atomic.Int64
}

type countedObject struct {
	storage.Object
	bytes *atomic.Int64
}

func (s *remoteStore) Open(ctx context.Context, name string) (storage.Object, error) {
	o, err := s.Store.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	info, err := o.Stat(ctx)
	return storage.Remote(countedObject{o, &s.bytes}, info.Size), err
}

func (o countedObject) Stat(ctx context.Context) (storage.Info, error) {
	info, err := o.Object.Stat(ctx)
	info.Tag = "1"
	return info, err
}

func (o countedObject) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	n, err := o.Object.ReadAt(ctx, at, bufs...)
	o.bytes.Add(int64(n))
	return n, err
}

// All ranks together request each byte of a remote file once, apart from its header.
func TestRemoteBytesOnce(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	const header = 80 << 10
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, 600, 2000, 3, 3)
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for _, in := range []string{ppm, inBlocks(t, ppm, blocks{width: 64, height: 48, planar: true}), inBlocks(t, ppm, blocks{width: 128, height: 128, compression: tiffPlain})} {
		st, err := os.Stat(in)
		if err != nil {
			t.Fatal(err)
		}
		job := ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Format: []string{"jpeg", "ppm"}[rng.IntN(2)]}}
		job.Ops = [][]string{{"blur"}, {"rotate:angle=90"}, {"rotate:angle=180"}}[rng.IntN(3)]
		want, store := run(t, job, setup{size: 1}), new(remoteStore)
		job.Input.Store = store
		s := setup{size: 1 + rng.IntN(5), threads: 1 + rng.IntN(3), hosts: rng.IntN(2), tight: rng.IntN(3) == 0, stream: rng.IntN(3) == 0}
		if got := run(t, job, s); !bytes.Equal(got, want) || store.bytes.Load() > st.Size()+int64(s.size+1)*header {
			t.Errorf("%s to %s, %+v: same bytes: %v; %d of %d bytes read", job.Ops, job.Format, s, bytes.Equal(got, want), store.bytes.Load(), st.Size())
		}
	}
}
