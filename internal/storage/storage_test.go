package storage_test

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage/local"
	"halorun/internal/storage/storagetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMemory(t *testing.T) {
	storagetest.Laws(t, new(storagetest.Memory), func(name string) string { return name })
	storagetest.BackendLaws(t, new(storagetest.Memory), func(name string) string { return name })
}

func TestLocal(t *testing.T) {
	dir := t.TempDir()
	folder := func(name string) string {
		if err := os.Mkdir(filepath.Join(dir, name), 0o777); err != nil {
			t.Error(err)
		}
		return filepath.Join(dir, name)
	}
	storagetest.Laws(t, local.Store{}, folder)
	storagetest.BackendLaws(t, local.Store{}, folder)
}
