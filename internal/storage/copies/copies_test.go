package copies

import (
	"os"
	"sync"
	"sync/atomic"
	"testing"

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
