package originals

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/files/filestest"
	_ "halorun/internal/raster/formats"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// replace commits a result, as a rank does.
func replace(path, content string) error {
	return cmp.Or(os.WriteFile(path+".draft", []byte(content), 0o666), os.Rename(path+".draft", path))
}

func TestBackupStaysUnlessItIsCertainlyNeedless(t *testing.T) {
	for name, c := range map[string]struct {
		job   func(path string) error
		stays bool
	}{
		"not replaced":               {job: func(string) error { return nil }},
		"replaced by the same bytes": {job: func(path string) error { return replace(path, "original") }},
		"replaced":                   {stays: true, job: func(path string) error { return replace(path, "result") }},
		"replaced by another host": {stays: true, job: func(path string) error {
			filestest.Elsewhere(t, filepath.Dir(path), func() error { return replace(path, "result") })
			return nil
		}},
		"the cached name still leads to the original": {stays: true, job: func(path string) error {
			return cmp.Or(os.Remove(path), os.Symlink(path+"~", path))
		}},
	} {
		dir, err := filepath.EvalSymlinks(t.TempDir())
		path, k := dir+"/a.png", new(Keeper)
		must(t, err, replace(path, "original"))
		k.Protect(path, "", Result{})
		must(t, c.job(path))
		backups, lost := k.Settle()

		if kept, _ := os.ReadFile(path + "~"); (string(kept) == "original") != c.stays {
			t.Errorf("%s: the backup has %q", name, kept)
		}
		if slices.Contains(backups, path+"~") != c.stays || lost != nil {
			t.Errorf("%s: Settle reports %v and %v", name, backups, lost)
		}
	}
}

func TestOriginalOfAnotherHostIsProtected(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	filestest.Elsewhere(t, dir, filestest.Write(dir+"/a.png", "original"))
	new(Keeper).Protect(dir+"/a.png", "", Result{})
	if kept, err := os.ReadFile(dir + "/a.png~"); string(kept) != "original" {
		t.Errorf("the backup has %q: %v", kept, err)
	}
}
