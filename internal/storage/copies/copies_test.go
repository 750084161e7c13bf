package copies

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// countedImage returns an image of two files, and counts how often they are opened.
func countedImage(t *testing.T, key string, opened *atomic.Int32) Image {
	return Image{
		Key:  key,
		List: func() ([]string, int64, error) { return []string{"/data/a.mrxs", "s3://bucket/../../a/1.dat"}, 0, nil },
		Open: func(name string) (storage.File, error) {
			opened.Add(1)
			return storage.File{Context: t.Context(), Object: anywhere.InMemory([]byte(name), storage.Info{Size: int64(len(name))})}, nil
		},
	}
}

func newFolder(t *testing.T, dir string) *Folder {
	f, err := New(dir, "job")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func TestAHostCopiesOnce(t *testing.T) {
	dir := t.TempDir()
	var opened atomic.Int32
	var ranks sync.WaitGroup
	folders := []*Folder{newFolder(t, dir), newFolder(t, dir), newFolder(t, dir)}
	for _, f := range folders {
		ranks.Go(func() {
			folder, err := f.Copy(t.Context(), new(Holder), countedImage(t, "a", &opened))
			if got, _ := os.ReadFile(Path(folder, "/data/a.mrxs")); string(got) != "/data/a.mrxs" {
				t.Errorf("the copy has %q: %v", got, err)
			}
		})
	}
	ranks.Wait()
	if opened.Load() != 2 {
		t.Errorf("two files were opened %d times", opened.Load())
	}

	for _, f := range folders {
		f.Close()
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestOnlyTheLastReleasedImageStays(t *testing.T) {
	f := newFolder(t, t.TempDir())
	var opened atomic.Int32
	for _, key := range []string{"a", "a", "b", "c", "c"} {
		var h Holder
		if _, err := f.Copy(t.Context(), &h, countedImage(t, key, &opened)); err != nil {
			t.Fatal(err)
		}
		h.Release()
	}
	if opened.Load() != 6 {
		t.Errorf("the files of three images were opened %d times", opened.Load())
	}
	if left, _ := os.ReadDir(f.shared); len(left) != 3 {
		t.Errorf("want two files and the folder of this process, got %v", left)
	}
}

func TestTooLittleDiskIsSaidFirst(t *testing.T) {
	var opened atomic.Int32
	image := countedImage(t, "a", &opened)
	image.List = func() ([]string, int64, error) { return []string{"/a"}, 1 << 60, nil }
	_, err := newFolder(t, t.TempDir()).Copy(t.Context(), new(Holder), image)
	if !files.IsFull(err) || opened.Load() > 0 {
		t.Errorf("%v, after %d files", err, opened.Load())
	}
}

// source is a file whose calls fail on request. It notes where it is read.
type source struct {
	storage.Object
	statError, readError error
	firstRead            int64
}

func (s *source) Stat(ctx context.Context) (storage.Info, error) {
	info, _ := s.Object.Stat(ctx)
	return info, s.statError
}

func (s *source) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if s.firstRead = at; s.readError != nil {
		return 0, s.readError
	}
	return s.Object.ReadAt(ctx, at, bufs...)
}

// imageOf returns an image with the one file /a.
func imageOf(t *testing.T, key, content string) (Image, *source) {
	s := &source{Object: anywhere.InMemory([]byte(content), storage.Info{Size: int64(len(content))})}
	return Image{
		Key:  key,
		List: func() ([]string, int64, error) { return []string{"/a"}, 0, nil },
		Open: func(string) (storage.File, error) { return storage.File{Context: t.Context(), Object: s}, nil },
	}, s
}

// hasCopy copies an image of imageOf, and checks its content.
func hasCopy(t *testing.T, f *Folder, h *Holder, image Image, want string) (path string) {
	t.Helper()
	folder, err := f.Copy(t.Context(), h, image)
	path = Path(folder, "/a")
	if got, _ := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("the copy of %s has %q, want %q: %v", image.Key, got, want, err)
	}
	return path
}

func TestFailedCopyIsNeverTakenForComplete(t *testing.T) {
	f := newFolder(t, t.TempDir())
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, step := range []string{"list", "open", "stat", "read", "close", "context"} {
		ctx, want := t.Context(), error(syscall.EIO)
		image, s := imageOf(t, step, "content")
		closeDuplicate := files.CloseDuplicate
		switch step {
		case "list":
			image.List = func() ([]string, int64, error) { return nil, 0, want }
		case "open":
			image.Open = func(string) (storage.File, error) { return storage.File{}, want }
		case "stat":
			s.statError = want
		case "read":
			s.readError = want
		case "close":
			files.CloseDuplicate = func(fd int) error { return errors.Join(closeDuplicate(fd), want) }
		case "context":
			ctx, want = ended, context.Canceled
		}

		var h Holder
		_, err := f.Copy(ctx, &h, image)
		files.CloseDuplicate = closeDuplicate
		if !errors.Is(err, want) {
			t.Errorf("%s: %v", step, err)
		}
		image, _ = imageOf(t, step, "content")
		hasCopy(t, f, &h, image, "content")
	}
}

func TestCopyContinuesWhereAKilledProcessHasStopped(t *testing.T) {
	f := newFolder(t, t.TempDir())
	err := errors.Join(os.Mkdir(f.shared, 0o777), os.WriteFile(f.sharedPath(&copied{key: "a"}, "/a"), []byte("con"), partial))
	if err != nil {
		t.Fatal(err)
	}
	image, s := imageOf(t, "a", "content")
	hasCopy(t, f, new(Holder), image, "content")
	if s.firstRead != 3 {
		t.Errorf("it read from byte %d", s.firstRead)
	}
	if err := files.IsPrivate(f.shared); err != nil {
		t.Error(err)
	}
}

// Other users can guess the name of the folder.
func TestCopiesFollowNoPreparedLink(t *testing.T) {
	f, theirs := newFolder(t, t.TempDir()), t.TempDir()
	if err := os.Symlink(theirs, f.shared); err != nil {
		t.Fatal(err)
	}
	image, _ := imageOf(t, "a", "content")
	_, err := f.Copy(t.Context(), new(Holder), image)
	if left, _ := os.ReadDir(theirs); err == nil || len(left) > 0 {
		t.Errorf("the other folder has %v: %v", left, err)
	}
}

func TestNameThatCannotBeCopiedIsAnError(t *testing.T) {
	f := newFolder(t, t.TempDir())
	for _, names := range [][]string{{"/a", "/a/b"}, {"/"}, {"/" + strings.Repeat("a", 300)}} {
		image, _ := imageOf(t, names[0], "content")
		image.List = func() ([]string, int64, error) { return names, 0, nil }
		if _, err := f.Copy(t.Context(), new(Holder), image); err == nil {
			t.Errorf("%.20q were copied", names)
		}
	}
}

func TestCopyStaysWhileAnyoneHoldsIt(t *testing.T) {
	dir := t.TempDir()
	mine, theirs := newFolder(t, dir), newFolder(t, dir)
	first, _ := imageOf(t, "version 1", "1")
	second, _ := imageOf(t, "version 2", "2")
	var a, b, other Holder
	path := hasCopy(t, mine, &a, first, "1")
	hasCopy(t, mine, &b, first, "1")
	hasCopy(t, theirs, &other, first, "1")
	hasCopy(t, mine, &a, second, "2")
	kept, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer kept.Close()

	first.Open = func(string) (storage.File, error) { return storage.File{}, errors.New("it was fetched again") }
	for _, h := range []*Holder{&a, &a, &b} {
		h.Release()
		mine.expire()
		if _, err := os.Stat(path); (err == nil) != (h == &a) {
			t.Errorf("want the copy until its last holder has released it: %v", err)
		}
		hasCopy(t, theirs, &other, first, "1")
	}
	hasCopy(t, mine, &a, first, "1")

	a.Release()
	other.Release()
	mine.expire()
	theirs.expire()
	if st, err := kept.Stat(); err != nil || st.Size() > 0 {
		t.Errorf("a file that a library keeps open still takes space: %v", err)
	}
}

func TestFullDiskIsWaitedForOnlyIfThatCanHelp(t *testing.T) {
	f := newFolder(t, t.TempDir())
	var waiting, other Holder
	image, _ := imageOf(t, "a", "1")
	hasCopy(t, f, &waiting, image, "1")
	helps := func(ctx context.Context, bytes int64) (helps bool) {
		synctest.Test(t, func(*testing.T) { helps = f.makeSpace(ctx, &waiting, waiting.held[0], bytes) })
		return helps
	}
	ctx := context.Background()
	if helps(ctx, 1) {
		t.Error("it waits for its own files")
	}

	image, _ = imageOf(t, "b", "2")
	hasCopy(t, f, &other, image, "2")
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if !helps(ctx, 1) || helps(ctx, 1<<60) || helps(ended, 1) {
		t.Error("want it to wait for another image, if its own then fits, and until it is interrupted")
	}
	hasCopy(t, f, &waiting, image, "2")
	if helps(ctx, 1) {
		t.Error("a holder of two images waits")
	}
	other.Release()
	f.expiry.Stop()
	if !helps(ctx, 1) {
		t.Error("it gives up although it has just dropped a released image")
	}
}
