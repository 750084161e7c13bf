// Package indextest writes indexes for tests, without ranks.
package indextest

import (
	"crypto/sha256"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/kernels/features"
	"halorun/ranks/find/index"
)

// Describe returns the features that the image at path has as a query.
func Describe(t testing.TB, path string) *features.Features {
	t.Helper()
	return Reduce(t, path, index.Samples{}).Features()
}

// Reduce returns the image at path as an index sees it.
func Reduce(t testing.TB, path string, samples index.Samples) *recipe.Reduced {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	small, err := index.Reduce(t.Context(), local.Read(t.Context(), f), path, samples.Fill(raster.Options{}))
	if err != nil {
		t.Fatal(err)
	}
	return small
}

// Write indexes the images in dir and its subfolders, and creates or replaces the file at path.
func Write(t testing.TB, dir, path string) {
	t.Helper()
	WriteWith(t, dir, path, index.Samples{})
}

// WriteWith writes an index of the images in dir, which it reads with the given bands or scale.
func WriteWith(t testing.TB, dir, path string, samples index.Samples) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, err := platform.Abs(dir)
	check(err)
	content := index.Content{Folder: dir, Samples: samples}
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || raster.ByExtension(path).Name == "" {
			return err
		}
		described := Reduce(t, path, samples).Features()
		hash := sha256.Sum256(described.Encode())
		content.Images = append(content.Images, index.Image{
			Path: path, Hash: hash[:], Features: func() (*features.Features, error) { return described, nil },
		})
		return nil
	})
	check(err)
	f, err := os.Create(path + ".tmp")
	check(err)
	defer f.Close()
	check(content.Write(t.Context(), f, path))
	check(os.Rename(f.Name(), path))
}
