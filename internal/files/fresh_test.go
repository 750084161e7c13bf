package files_test

import (
	"cmp"
	"errors"
	"os"
	"testing"

	"halorun/internal/files"
	"halorun/internal/files/filestest"
	"halorun/internal/platform"
)

func TestStatSeesOtherHosts(t *testing.T) {
	root := t.TempDir()
	filestest.Elsewhere(t, root, func() error { return os.Mkdir(root+"/new", 0o777) })
	filestest.Elsewhere(t, root+"/new/a", filestest.Write(root+"/new/a", "four"))
	if st, err := files.Stat(root + "/new/a"); err != nil || st.Size() != 4 {
		t.Errorf("a file in a new folder: %v, %v", st, err)
	}
}

func TestFreshFoldersAskOnceFromTheTop(t *testing.T) {
	root, folders := t.TempDir(), make(files.FreshFolders)
	filestest.Elsewhere(t, root, func() error { return os.Mkdir(root+"/new", 0o777) })
	filestest.Elsewhere(t, root+"/new", filestest.Write(root+"/new/a", ""))
	folders.Refresh(root + "/new/a")
	if _, err := os.Stat(root + "/new/a"); err != nil {
		t.Error(err)
	}

	filestest.Elsewhere(t, root+"/new", func() error { return errors.New("the folder was refreshed twice") })
	folders.Refresh(root + "/new/b")
}

func TestReservedFileIsOnDiskWhenItReplacesAnother(t *testing.T) {
	const size = 1 << 20
	path := t.TempDir() + "/out"
	if err := os.WriteFile(path, []byte("old"), 0o666); err != nil {
		t.Fatal(err)
	}
	p, err := files.NewPending(path)
	if err != nil {
		t.Fatal(err)
	}
	f, _ := os.OpenFile(p.Path(), os.O_WRONLY, 0) // Reserve then fails
	defer f.Close()
	if err := files.Reserve(f, size); err != nil {
		t.Fatal(err)
	}
	if !platform.HasUnwritten(f, size) {
		t.Skip("this file system reserves no extents")
	}

	_, err = f.Write(make([]byte, size))
	if err = cmp.Or(err, p.Commit()); err != nil {
		t.Fatal(err)
	}
	if platform.HasUnwritten(f, size) {
		t.Error("a power cut would now leave zeros")
	}
}
