package raster

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"halorun/internal/files"
	"halorun/ranks/storage"
	"halorun/ranks/storage/local"
)

// newOutput creates an output file as it is before other hosts may write to it.
func newOutput(t *testing.T, o Output) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	size, _ := o.Size()
	if err := errors.Join(files.Reserve(f, size), NewWriter(context.Background(), local.Of(f), o, false).Begin()); err != nil {
		t.Fatal(err)
	}
	return f
}

// Two new files for the same picture differ only in their marks.
func TestMark(t *testing.T) {
	for _, o := range []Output{
		{Width: 300, Height: 200, Channels: 3, Format: "ppm"},
		{Width: 16, Height: 1, Channels: 1, Format: "pgm"},
		{Width: 5, Height: 90000, Channels: 1, Format: "tiff"},
	} {
		a, b := newOutput(t, o), newOutput(t, o)
		then := time.Unix(1000, 7)
		if err := errors.Join(os.Chtimes(a.Name(), then, then), os.Chtimes(b.Name(), then, then)); err != nil {
			t.Fatal(err)
		}
		here, errA := storage.Identify(local.Read(t.Context(), a), nil)
		there, errB := storage.Identify(local.Read(t.Context(), b), nil)
		if there.Boot = "another machine's"; errA != nil || errB != nil || !here.Same(there) {
			t.Errorf("%v: the files are distinguished without a mark, so marks are unnecessary", o)
		}
		before, err := os.ReadFile(a.Name())
		if err != nil {
			t.Fatal(err)
		}
		mark, err := o.Mark(t.Context(), local.Of(a), 0)
		if err != nil || mark == nil {
			t.Fatalf("%v: mark %x, %v", o, mark, err)
		}
		if !o.Marked(a, mark, 0) || o.Marked(b, mark, 0) || o.Marked(a, nil, 0) || o.Marked(b, nil, 0) || o.Marked(b, make([]byte, 1), 0) {
			t.Errorf("%v: not marked, or both are", o)
		}
		if other, err := o.Mark(t.Context(), local.Of(b), 0); err != nil || bytes.Equal(other, mark) || o.Marked(b, mark, 0) {
			t.Errorf("%v: both files have the same mark, %v", o, err)
		}
		after, err := os.ReadFile(a.Name())
		if err != nil {
			t.Fatal(err)
		}
		header, _ := o.Layout()
		if len(after) != len(before) || !bytes.Equal(after[:header], before[:header]) {
			t.Errorf("%v: the mark stands in the header or makes the file longer", o)
		}
	}
}

// Very small files and compressed formats get no mark.
func TestNoMark(t *testing.T) {
	for _, o := range []Output{{Width: 5, Height: 1, Channels: 3, Format: "ppm"}, {Width: 15, Height: 1, Channels: 1, Format: "tiff"}} {
		f := newOutput(t, o)
		before, err := os.ReadFile(f.Name())
		if err != nil {
			t.Fatal(err)
		}
		mark, err := o.Mark(t.Context(), local.Of(f), 0)
		after, _ := os.ReadFile(f.Name())
		if mark != nil || err != nil || !bytes.Equal(before, after) {
			t.Errorf("%v: %x, %v", o, mark, err)
		}
	}
	if mark, err := (Output{Width: 50, Height: 50, Channels: 3, Format: "png"}).Mark(t.Context(), local.Of(nil), 0); mark != nil || err != nil {
		t.Errorf("png: %x, %v", mark, err)
	}
}
