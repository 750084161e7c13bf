package job

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"halorun/internal/storage/local"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

func TestListImagesFindsNone(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.put("in/notes.txt", "")
	if _, _, err := ListImages(t.Context(), g.Request); Status(err) != StatusInput {
		t.Errorf("a folder without images: %v", err)
	}
	g.listOnStdin("in/a.pgm")
	g.Stacked = g.Many
	g.must(g.Stdin.Close())
	if _, _, err := ListImages(t.Context(), g.Request); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("an unreadable list: %v", err)
	}
}

func TestComputeSmallRefuses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		content, op string
		is          func(error) bool
	}{
		"a bad header":          {"P5 x", "invert", func(err error) bool { return Status(err) == StatusInput }},
		"an unsuitable chain":   {"P5 1 1 255\na", "calc:expr=b3", func(err error) bool { return err != nil && err != ErrLarge }},
		"too much for a thread": {"P5 20000 200 255\n", "blur:size=99", func(err error) bool { return err == ErrLarge }},
	} {
		g := newGallery(t)
		g.Many, g.Input, g.Ops, g.Memory = nil, g.put("a.pgm", c.content), []string{c.op}, ranks.ProgramBytes+folder.MinMemory/16
		g.Format = "pgm"
		g.must(os.Truncate(g.Input, 4<<20))
		f, err := local.Open(t.Context(), g.Input)
		g.must(err)
		if rows, err := ComputeSmall(t.Context(), g.Request, f); !c.is(err) || rows != nil {
			t.Errorf("%s: %d bytes, %v", name, len(rows), err)
		}
	}
}

func TestWriteTableKeepsTheOldOne(t *testing.T) {
	t.Parallel()
	g := newGallery(t)
	g.Table = g.put("t.csv", "old\n")
	if err := WriteTable(t.Context(), g.Request, []byte("#no header\n1\n")); !isA[*sink.Error](err) || g.read("t.csv") != "old\n" {
		t.Errorf("bad lines: %v", err)
	}
	g.Table = g.path("gone/t.csv")
	if err := WriteTable(t.Context(), g.Request, []byte("#int64 0 0 x\n1\n")); !isA[*sink.Error](err) {
		t.Errorf("a missing folder: %v", err)
	}
}
