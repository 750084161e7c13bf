package files

import (
	"os"
	"testing"
)

func TestTryingAMountLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	var m Mount
	if !m.try(dir) || m != (Mount{}) {
		t.Errorf("a disk has limits: %+v", m)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v stays", left)
	}
	if m.try(dir + "/missing") {
		t.Error("a missing folder gives a verdict")
	}
}

func TestMountsRefuseOnlyWhatTheyCannotDo(t *testing.T) {
	for name, c := range map[string]struct {
		mount                 Mount
		file, folder, journal bool // are refused
	}{
		"a disk":     {},
		"rclone":     {mount: Mount{InOrder: true}, journal: true},
		"gcsfuse":    {mount: Mount{noFolders: true}, folder: true},
		"Mountpoint": {mount: Mount{noFiles: "delete files"}, file: true, folder: true, journal: true},
	} {
		got := [...]bool{c.mount.Check(false) != nil, c.mount.Check(true) != nil, c.mount.CheckAmends() != nil}
		if want := [...]bool{c.file, c.folder, c.journal}; got != want {
			t.Errorf("%s refuses %v, want %v", name, got, want)
		}
	}
}

func TestTruncatedDraftIsNotUploaded(t *testing.T) {
	name := t.TempDir() + "/result"
	p, err := NewPending(name)
	if err != nil {
		t.Fatal(err)
	}
	p.Size, p.uploads = 3, true
	if err := p.Put([]byte("ab")); err == nil || exists(name) {
		t.Errorf("the result exists: %t; error: %v", exists(name), err)
	}
}
