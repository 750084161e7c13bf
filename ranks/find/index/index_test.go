package index_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/testutil/testscene"
	"halorun/kernels/features"
	"halorun/ranks/find"
	"halorun/ranks/find/index"
	"halorun/ranks/find/index/indextest"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// indexed makes the folder dir/photos and its index dir/index, and returns the bytes of the index.
func indexed(t testing.TB, dir string) []byte {
	check(t, os.MkdirAll(dir+"/photos", 0o777))
	for n := range 3 {
		check(t, os.WriteFile(fmt.Sprintf("%s/photos/%d.ppm", dir, n), testscene.New(n, n).PPM(), 0o666))
	}
	indextest.Write(t, dir+"/photos", dir+"/index")
	b, err := os.ReadFile(dir + "/index")
	check(t, err)
	return b
}

// readAll reads all of an index with the given bytes.
func readAll(t testing.TB, b []byte) error {
	path := filepath.Join(t.TempDir(), "index")
	check(t, os.WriteFile(path, b, 0o666))
	x, err := index.Open(path)
	if err != nil {
		return err
	}
	defer x.Close()
	for n := 0; n < x.Len() && err == nil; n++ {
		x.Path(n)
		_, err = x.Detail(n)
	}
	return err
}

func TestMoved(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	check(t, err)
	t.Chdir(dir)
	check(t, os.WriteFile("alone", indexed(t, "a"), 0o666))
	check(t, os.Mkdir("photos", 0o777))
	check(t, os.CopyFS("b", os.DirFS("a")))
	check(t, os.Symlink("b/index", "link"))
	for path, want := range map[string]string{"a/index": "a", "alone": "a", "b/index": "b", "link": "b"} {
		x, err := index.Open(path)
		check(t, err)
		if x.Len() != 3 || x.Name(2) != "2.ppm" || x.Path(1) != filepath.Join(dir, want, "photos/1.ppm") {
			t.Errorf("%s: %d pictures, %s, %s", path, x.Len(), x.Name(2), x.Path(1))
		}
		x.Close()
	}
}

func TestRefused(t *testing.T) {
	good := indexed(t, t.TempDir())
	with := func(old, text string) []byte { return bytes.Replace(good, []byte(old), []byte(text), 1) }
	for want, all := range map[error][][]byte{
		nil:               {good},
		index.ErrNotIndex: {nil, []byte("halorun index photos photos.index\n")},
		index.ErrVersion:  {with("index 1", "index 2"), with(features.Name, "other"), with(find.ModelName, "other")},
		index.ErrDamaged:  {good[:30], good[:len(good)-1], with("1.ppm", "7.ppm"), with(`"pictures":3`, `"pictures":9000000000000000000`)},
	} {
		for i, b := range all {
			if err := readAll(t, b); !errors.Is(err, want) {
				t.Errorf("case %d of %v: %v", i, want, err)
			}
		}
	}
}

// FuzzFile replaces a part of an index. Every change must be noticed.
func FuzzFile(f *testing.F) {
	good := indexed(f, f.TempDir())
	for at := 1; at < len(good); at *= 3 {
		f.Add(uint(at), uint(1), []byte("-"))
		f.Add(uint(len(good)-at), uint(2), []byte("99"))
	}
	f.Fuzz(func(t *testing.T, at, cut uint, text []byte) {
		at %= uint(len(good))
		rest := good[at:]
		b := bytes.Join([][]byte{good[:at], rest[min(cut, uint(len(rest))):]}, text)
		if err := readAll(t, b); (err == nil) != bytes.Equal(b, good) {
			t.Errorf("error: %v", err)
		}
	})
}
