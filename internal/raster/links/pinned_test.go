package links

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
)

func init() { patience = 0 }

// bothWays returns the root of an image on the head, and on a host that has none of its files.
func bothWays(t *testing.T, s *Set) []storage.File {
	here, err := s.Open(t.Context(), local.Store{})
	must(t, err)
	t.Cleanup(func() { here.Close() })
	far, err := s.Fetch(t.Context(), otherHost{own: "/nowhere"}, headOf(t, s))
	must(t, err)
	return []storage.File{here, far}
}

// A file gives its surveyed content or an error, whatever has happened to it.
func TestOnlySurveyedContentIsRead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(dir string)
		want   error
	}{
		"untouched":     {func(string) {}, nil},
		"other rights":  {func(dir string) { must(t, os.Chmod(dir+"0/2", 0o600)) }, nil},
		"moved away":    {func(dir string) { must(t, os.Rename(dir+"0", dir+".away")) }, storage.ErrUnseen},
		"a broken link": {func(dir string) { must(t, errors.Join(os.Remove(dir+"0/2"), os.Symlink("no", dir+"0/2"))) }, storage.ErrUnseen},
		"overwritten":   {func(dir string) { write(t, dir+"0/2", []byte("ab"), time.Now()) }, ErrChanged},
		"an older one":  {func(dir string) { write(t, dir+"0/2", []byte("ab"), then.Add(-time.Hour)) }, ErrChanged},
	} {
		dir, chunks := newZarr(t, 4)
		s := survey(t, dir+".zarray")
		roots := bothWays(t, s)
		for now := s; now.ChangeTime == s.ChangeTime; now = survey(t, s.Root) { // until the file system's clock has ticked
			must(t, os.Chmod(dir+"1/0", 0o600))
		}
		c.change(dir)
		for _, root := range roots {
			if got, err := readAll(t.Context(), root, "0/2"); !errors.Is(err, c.want) || err == nil && !bytes.Equal(got, chunks["0/2"]) {
				t.Errorf("%s: %q, %v", name, got, err)
			}
			if _, err := readAll(t.Context(), root, "1/2"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: the chunk that was never there: %v", name, err)
			}
		}
	}
}

func TestOpenFilesStayPinned(t *testing.T) {
	t.Parallel()
	dir, chunks := newZarr(t, 4)
	o, err := survey(t, dir+".zarray").Offer(local.Store{}).Open(t.Context(), dir+"0/2")
	must(t, err)
	defer o.Close()
	for _, at := range []time.Time{then.Add(1), then} { // what was read meanwhile may still be in use
		write(t, dir+"0/2", chunks["0/2"], at)
		if _, err := o.ReadAt(t.Context(), 0, make([]byte, 1)); !errors.Is(err, ErrChanged) || storage.Failure(o) == nil {
			t.Errorf("time %v: %v", at, err)
		}
	}
}

// blinking does not find a file when it is first asked.
type blinking struct {
	local.Store
	asked *bool
}

func (b blinking) Open(ctx context.Context, name string) (storage.Object, error) {
	if !*b.asked {
		*b.asked = true
		return nil, fs.ErrNotExist
	}
	return b.Store.Open(ctx, name)
}

func TestUnseenFilesAreAwaited(t *testing.T) {
	patience = time.Hour
	defer func() { patience = 0 }()
	dir, _ := newZarr(t, 4)
	o, err := pinned{survey(t, dir+".zarray"), blinking{asked: new(bool)}}.Open(t.Context(), dir+"0/2")
	must(t, err)
	o.Close()
}

func TestNameSetIsExact(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for _, form := range []string{"a.zarr/0/c/%d/%d/%d", "s3://b/%d.%d.%d", "x_files/%d/%d_%d.jpeg", "t%d/z%02d-%03d.tif.msk"} {
		var list nameList
		want := make(map[string]bool)
		for i := range 24 * 24 * 24 {
			name := fmt.Sprintf(form, i/24/24, i/24%24, i%24)
			if want[name] = rng.IntN(2) == 0; want[name] {
				list.add(name)
			}
		}
		set := unpackNames(list.pack())
		for name, there := range want {
			if set.has(name) != there {
				t.Fatalf("%s: want %v", name, there)
			}
		}
	}
}

func TestFullGridsTakeLittleBudget(t *testing.T) {
	t.Parallel()
	var list nameList
	for i := range 500 * 500 {
		list.add(fmt.Sprintf("a.zarr/0/c/0/%d/%d", i/500, i%500))
	}
	if packed := list.pack(); len(packed) > 10<<10 || len(unpackNames(packed)) > 500*500/10 {
		t.Errorf("%d bytes, %d entries", len(packed), len(unpackNames(packed)))
	}
}
