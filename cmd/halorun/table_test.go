package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestTableOfStoredJob(t *testing.T) {
	dir := t.TempDir()
	old := filepath.Join(dir, "old.csv")
	if err := os.WriteFile(old, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	for name, taken := range map[string]bool{
		"": true, filepath.Join(dir, "new.csv"): true, "s3://b/run/t.csv": true,
		filepath.Join(dir, "new.parquet"): true, "s3://b/run/t.GeoJSON": true, filepath.Join(dir, "new.json"): false,
		old: false, filepath.Join(dir, ".profile"): false, "s3://b/t.csv": false, "s3://other/run/t.csv": false,
	} {
		if err := checkStoredTable("0", "s3://b/run/out.tif", []string{name}); (err == nil) != taken {
			t.Errorf("%q: %v", name, err)
		}
	}
}

// TestInsideFollowsLinks names a chunk of a Zarr in each way that symbolic links allow.
func TestInsideFollowsLinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/"
	if err := errors.Join(
		os.MkdirAll(dir+"in.zarr/c", 0o755), os.WriteFile(dir+"in.zarr/c/0", nil, 0o644),
		os.Symlink("in.zarr/c/0", dir+"chunk.csv"), os.Symlink("in.zarr/c/1", dir+"absent.csv"),
		os.Symlink("in.zarr/c", dir+"chunks"), os.Symlink("in.zarr", dir+"alias.zarr"), os.Symlink("in.zarr.csv", dir+"beside.csv"),
	); err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{"in.zarr/c/0": true, "chunk.csv": true, "absent.csv": true, "chunks/0": true, "beside.csv": false, "new.csv": false}
	for _, folder := range []string{"in.zarr", "in.zarr/", "alias.zarr", "alias.zarr/"} {
		for name, want := range names {
			if got := isInside(dir+name, dir+folder); got != want {
				t.Errorf("%s in %s: %v, want %v", name, folder, got, want)
			}
		}
	}
}
