package folder

import (
	"os"
	"testing"

	"halorun/internal/files"
	"halorun/internal/files/filestest"
	"halorun/internal/platform"
)

func TestReservedSpaceIsNotAResult(t *testing.T) {
	const size = 1 << 20
	path := t.TempDir() + "/a.pgm"
	f, _ := os.Create(path) // Reserve then fails
	defer f.Close()
	if err := files.Reserve(f, size); err != nil {
		t.Fatal(err)
	}
	zeros, _ := os.ReadFile(path)
	r := &Record{Bytes: size, unproven: true}
	if r.isAt(t.Context(), path, nil) {
		t.Error("space that was only read counts as written")
	}

	_, err := f.Write(zeros)
	if disk, _ := platform.DiskOf(f); r.isAt(t.Context(), path, nil) != disk.Ordered {
		t.Errorf("a black image is misjudged on %+v: %v", disk, err)
	}
}

func TestResultThatAnotherHostHasCutIsNotDone(t *testing.T) {
	path := t.TempDir() + "/a.pgm"
	if err := os.WriteFile(path, []byte("whole"), 0o666); err != nil {
		t.Fatal(err)
	}
	filestest.Elsewhere(t, path, filestest.Write(path, "cut"))
	if (&Record{Bytes: 5}).isAt(t.Context(), path, nil) {
		t.Error("the cached size counts")
	}
}
