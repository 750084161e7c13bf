package storage_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/storagetest"
)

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

// A mark tells a draft from one with the same zeros, and from one with another mark.
func TestMark(t *testing.T) {
	s := new(storagetest.Memory)
	marks, files := []storage.Mark{{}}, [][]byte{make([]byte, 40)}
	for _, name := range []string{"a", "b"} {
		storagetest.Put(t, s, name, files[0])
		w, _ := s.Write(t.Context(), name)
		m, err := storage.NewMark(t.Context(), w, 24)
		if err != nil {
			t.Fatal(err)
		}
		marks, files = append(marks, m), append(files, storagetest.Get(t, s, name))
	}
	for i, m := range marks {
		for k, b := range files {
			if m.IsIn(bytes.NewReader(b)) != (i == k && i > 0) || len(b) != 40 || !bytes.Equal(b[:24], files[0][:24]) {
				t.Errorf("mark %d, file %d: %x", i, k, b)
			}
		}
	}
}
