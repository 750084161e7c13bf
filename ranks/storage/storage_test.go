package storage_test

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/ranks/storage/local"
	"halorun/ranks/storage/storagetest"
)

func TestMemory(t *testing.T) {
	storagetest.Laws(t, new(storagetest.Memory), func(name string) string { return name })
}

func TestLocal(t *testing.T) {
	dir := t.TempDir()
	storagetest.Laws(t, local.Store{}, func(name string) string {
		if err := os.Mkdir(filepath.Join(dir, name), 0o777); err != nil {
			t.Error(err)
		}
		return filepath.Join(dir, name)
	})
}
