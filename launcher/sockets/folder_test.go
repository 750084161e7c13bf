package sockets

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/files"
)

// Folders that others can enter are made private or ignored, and so are sockets in them.
func TestPrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	if err := os.Mkdir(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	if err := files.MakePrivate(dir); err != nil {
		t.Error(err)
	}
	if st, _ := os.Stat(dir); st.Mode().Perm() != 0o700 {
		t.Errorf("%v", st.Mode())
	}
	link := dir + "-link"
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	if err := files.MakePrivate(link); err == nil {
		t.Error("a symbolic link counts as private")
	}
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	t.Setenv("TMPDIR", t.TempDir())
	l, path, err := Status.Listen("aabbccdd")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := os.Chmod(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if found := Status.Paths(); len(found) != 0 {
		t.Errorf("sockets in an open folder are believed: %v", found)
	}
}
