package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCodeCache(t *testing.T) {
	const code = "machine code"
	for name, c := range map[string]struct {
		harm     func(folder, file string) error
		repaired bool
	}{
		"missing":   {func(folder, _ string) error { return os.RemoveAll(folder) }, true},
		"empty":     {func(_, file string) error { return os.Truncate(file, 0) }, true},
		"cut short": {func(_, file string) error { return os.Truncate(file, checksumBytes+3) }, true},
		"link": {func(_, file string) error {
			_ = os.Rename(file, file+"2")
			return os.Symlink(file+"2", file)
		}, true},
		"of another module": {func(folder, file string) error { return os.Rename(filepath.Join(folder, fileName(cacheKey{2})), file) }, true},
		"open to others":    {func(folder, _ string) error { return os.Chmod(folder, 0o777) }, false},
		"not a folder": {func(folder, _ string) error {
			_ = os.RemoveAll(folder)
			return os.WriteFile(folder, nil, 0o600)
		}, false},
	} {
		cache := codeCache{filepath.Join(t.TempDir(), "a", "b"), func() {}}
		add := func(key cacheKey) {
			if err := cache.Add(key, strings.NewReader(code)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		check := func(when string, want bool) {
			r, found, err := cache.Get(cacheKey{1})
			if found != want || err != nil {
				t.Fatalf("%s, %s: found %v, %v", name, when, found, err)
			}
			if found {
				if b, _ := io.ReadAll(r); string(b) != code {
					t.Errorf("%s, %s: %q", name, when, b)
				}
			}
		}
		add(cacheKey{1})
		add(cacheKey{2})
		check("at first", true)
		if err := c.harm(cache.folder, filepath.Join(cache.folder, fileName(cacheKey{1}))); err != nil {
			t.Fatal(err)
		}
		check("harmed", false)
		add(cacheKey{1})
		check("added again", c.repaired)
	}
}
