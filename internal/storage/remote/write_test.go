package remote_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
	"halorun/internal/testutil/testsample"
)

func succeed(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func failWith(t testing.TB, want, err error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

func errorOf(_ any, err error) error { return err }

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func createDraft(t testing.TB, s *remote.Store, name string, o storage.Options) storage.Target {
	t.Helper()
	target, err := s.Create(t.Context(), name, o)
	succeed(t, err)
	return target
}

func writerOf(t testing.TB, s *remote.Store, target storage.Target) storage.Writer {
	t.Helper()
	w, err := s.Write(t.Context(), target.Draft())
	succeed(t, err)
	return w
}

func hasObject(t testing.TB, server *remotetest.Server, name string, want []byte, mediaType string) {
	t.Helper()
	if got, gotType, ok := server.Object(name); !ok || !bytes.Equal(got, want) || gotType != mediaType {
		t.Fatalf("%s has %d bytes of %q, want %d others of %q", name, len(got), gotType, len(want), mediaType)
	}
}

// traffic is what a rank has asked.
type traffic struct{ messages, bytes, largest atomic.Int64 }

func watchedRank(launcher *remote.Store) (*remote.Store, *traffic) {
	seen := new(traffic)
	return remote.Connect(func(ctx context.Context, question []byte) ([]byte, error) {
		seen.messages.Add(1)
		seen.bytes.Add(int64(len(question)))
		seen.largest.Store(max(seen.largest.Load(), int64(len(question))))
		return launcher.Answer(ctx, question), nil
	}, ""), seen
}

func TestGrid(t *testing.T) {
	for _, l := range []storage.Limits{{Count: 10_000, Least: 5 << 20, Most: 5 << 30}, {Count: 50_000, Least: 5 << 20, Most: 4000 << 20}} {
		count := int64(l.Count)
		for _, size := range []int64{1, count * l.Least, count*l.Least + 1, 5e12, 5 << 40, count * l.Most} {
			grid, err := remote.Grid(l, size, 0)
			bound, _ := remote.Grid(l, 0, size)
			if err != nil || grid != bound || grid < l.Least || grid > l.Most || grid*count < size || grid > l.Least && (grid-1)*count >= size {
				t.Errorf("%+v, %d bytes: %d, %d, %v", l, size, grid, bound, err)
			}
		}
		if _, err := remote.Grid(l, count*l.Most+1, 0); err == nil {
			t.Errorf("%+v: too many bytes fit", l)
		}
		if grid, err := remote.Grid(l, 0, 1<<63-1); grid != l.Most || err != nil {
			t.Errorf("%+v: a loose bound: %d, %v", l, grid, err)
		}
	}
}

// The last bytes of 5 TB belong to the highest part, and cost no more than their size.
func TestFiveTerabytes(t *testing.T) {
	for _, flavour := range remotetest.Flavours {
		const size = 5e12
		server := remotetest.New(t, flavour)
		launcher := server.Launcher()
		target := createDraft(t, launcher, server.Address("a.ppm"), storage.Options{Size: size})
		w := writerOf(t, remotetest.Rank(launcher), target).(storage.PartWriter)
		if w.Grid()*int64(w.Limits().Count) != size || w.WriteAt(t.Context(), size-1, []byte("ab")) == nil {
			t.Errorf("a grid of %d, or bytes beyond the end", w.Grid())
		}
		succeed(t, w.WriteAt(t.Context(), size-2, []byte("ab")), w.Close())
		failWith(t, storage.ErrPartsLost, target.Commit(t.Context(), false))
		target.Abort(t.Context())
		if server.Uploads() > 0 || len(server.Names()) > 0 {
			t.Error("something is left")
		}
	}
}

// Any writers may write any rows, in any order and several times. So many parts are open that writers pass them
// early, and that the launcher needs its scratch file.
func TestRowsInAnyOrder(t *testing.T) {
	const rows, rowBytes = 1500, 700
	ctx, rng := t.Context(), rand.New(rand.NewPCG(testsample.Seed(t), 0))
	server, want := remotetest.New(t, remotetest.S3), randomBytes(rows*rowBytes)
	launcher, name := server.Launcher(), server.Address("a.bmp")
	launcher.UseScratch(t.TempDir())
	target := createDraft(t, launcher, name, storage.Options{Size: int64(len(want) * rng.IntN(2))})
	writers := []storage.Writer{writerOf(t, launcher, target), writerOf(t, remotetest.Rank(launcher), target), writerOf(t, remotetest.Rank(launcher), target)}
	var threads errgroup.Group
	threads.SetLimit(8)
	for _, row := range rng.Perm(rows + rows/10) {
		w, at, syncs := writers[rng.IntN(len(writers))], row%rows*rowBytes, rng.IntN(100) == 0
		threads.Go(func() error {
			err := w.WriteAt(ctx, int64(at), want[at:at+rowBytes])
			if syncs && err == nil {
				err = w.Sync(ctx)
			}
			return err
		})
	}
	succeed(t, threads.Wait(), writers[0].Close(), writers[1].Close(), writers[2].Close(), target.Commit(ctx, false))
	hasObject(t, server, name, want, "image/bmp")
}

func TestLauncherGetsOnlyPieces(t *testing.T) {
	const grid = 1 << 20
	ctx, server, want := t.Context(), remotetest.New(t, remotetest.Blob), randomBytes(5*grid+9)
	server.Limits.Least = grid
	launcher, name := server.Launcher(), server.Address("a.tif")
	rank, seen := watchedRank(launcher)
	target := createDraft(t, launcher, name, storage.Options{Size: int64(len(want))})
	w := writerOf(t, rank, target)
	succeed(t, w.WriteAt(ctx, 0, want[:8]), w.WriteAt(ctx, 8, want[8:grid+50]), w.Sync(ctx), w.WriteAt(ctx, grid+50, want[grid+50:]), w.Close(), target.Commit(ctx, false))
	hasObject(t, server, name, want, "image/tiff")
	if seen.bytes.Load() > grid+5000 || seen.largest.Load()*4/3 > 1<<20 || server.Counts().BytesWritten != int64(len(want)) {
		t.Errorf("questions of %d bytes, up to %d; %+v", seen.bytes.Load(), seen.largest.Load(), server.Counts())
	}
}

// A header of several parts is written again at the end. An attempt that failed before has left none of it.
func TestLongHeader(t *testing.T) {
	ctx, server, want := t.Context(), remotetest.New(t, remotetest.S3), randomBytes(10_000)
	launcher, name := server.Launcher(), server.Address("a")
	target := createDraft(t, launcher, name, storage.Options{Type: "image/tiff"})
	for _, last := range []bool{false, true} {
		w := writerOf(t, remotetest.Rank(launcher), target)
		succeed(t, w.Reset(ctx), w.WriteAt(ctx, 0, make([]byte, 3500)), w.WriteAt(ctx, 3500, want[3500:]), w.Sync(ctx))
		if last {
			succeed(t, w.WriteAt(ctx, 0, want[:3500]))
		}
		succeed(t, w.Close())
	}
	succeed(t, target.Commit(ctx, false))
	hasObject(t, server, name, want, "image/tiff")
	if c := server.Counts(); c.BytesWritten != int64(len(want)) {
		t.Errorf("%+v", c)
	}
}

func TestResumeUpload(t *testing.T) {
	for _, flavour := range remotetest.Flavours {
		ctx, server, want := t.Context(), remotetest.New(t, flavour), randomBytes(10_000)
		name, o := server.Address("a#halorun-draft:.png"), storage.Options{Size: int64(len(want))}
		attempt := func(to int) storage.Target {
			launcher := server.Launcher()
			target := createDraft(t, launcher, name, o)
			w := writerOf(t, remotetest.Rank(launcher), target)
			succeed(t, w.WriteAt(ctx, 0, want[:1]), w.WriteAt(ctx, 1, want[1:to]), w.Close())
			o.Resume = target.Draft()
			return target
		}
		attempt(7000)
		failWith(t, storage.ErrNoDraft, errorOf(server.Launcher().Create(ctx, name, storage.Options{Size: 1, Resume: o.Resume})))
		failWith(t, errors.ErrUnsupported, errorOf(server.Launcher().Open(ctx, o.Resume)))
		succeed(t, attempt(len(want)).Commit(ctx, false))
		hasObject(t, server, name, want, "image/png")
		if c := server.Counts(); c.BytesWritten != int64(len(want)) {
			t.Errorf("%+v", c)
		}

		o.Resume = ""
		attempt(7000)
		succeed(t, server.Launcher().Discard(ctx, o.Resume, nil), server.Launcher().Discard(ctx, name, nil))
		if server.Uploads() > 0 {
			t.Error("the upload is left")
		}
		failWith(t, storage.ErrNoDraft, errorOf(server.Launcher().Create(ctx, name, o)))

		o.Resume = ""
		expired := attempt(len(want))
		server.ExpireUploads()
		failWith(t, storage.ErrPartsLost, expired.Commit(ctx, false))
		hasObject(t, server, name, want, "image/png")
	}
}

func TestPrivateDraft(t *testing.T) {
	ctx, server := t.Context(), remotetest.New(t, remotetest.Blob)
	launcher, name := server.Launcher(), server.Address("out/a.JPG")
	rank, seen := watchedRank(launcher)
	failWith(t, errors.ErrUnsupported, errorOf(rank.Create(ctx, name, storage.Options{})))
	want := slices.Concat(make([]byte, 300_000), []byte("ab"), make([]byte, 5))
	target := createDraft(t, rank, name, storage.Options{Private: true, Size: int64(len(want))})
	w := writerOf(t, rank, target)
	if err := w.WriteAt(ctx, 6e9, []byte("a")); err == nil || !strings.Contains(err.Error(), "5 GB") {
		t.Error(err)
	}
	succeed(t, w.WriteAt(ctx, 300_000, []byte("ab")), w.Close())
	if !bytes.Equal(storagetest.Get(t, rank, target.Draft()), want) || seen.messages.Load() > 0 {
		t.Errorf("other bytes, or %d questions", seen.messages.Load())
	}
	failWith(t, fs.ErrPermission, target.Commit(ctx, false))
	launcher.AllowWrites(server.Address("out/"))
	succeed(t, target.Commit(ctx, false))
	hasObject(t, server, name, want, "image/jpeg")
	if info, err := rank.Describe(ctx, name); err != nil || info.Tag != remote.TagOf(target) || server.Counts().Puts != 1 {
		t.Errorf("%+v, %v, %+v", info, err, server.Counts())
	}
}
