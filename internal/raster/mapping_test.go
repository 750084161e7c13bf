package raster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func readArea(r *Reader, y, x int, dst [][]byte) error {
	return r.WithAreas(func() error {
		lent := slices.Clone(dst)
		err := r.LendArea(y, x, lent)
		for i := range dst {
			copy(dst[i], lent[i])
		}
		return err
	})
}

func TestWithAreasReturnsTheErrorOfItsCaller(t *testing.T) {
	r, failure := openFile(t, fixture{Image: "p6.ppm"}.path()), errors.New("failure")

	if err := r.WithAreas(func() error { return failure }); err != failure {
		t.Errorf("got the error %v", err)
	}
}

// Areas have the same samples as whole rows.
func TestReadArea(t *testing.T) {
	t.Parallel()
	tried := 0
	for _, f := range fixtures(t) {
		r := openFile(t, f.path())
		if !r.Reading().Areas {
			continue
		}
		tried++
		all, in := readAll(t, r), r.Info()
		x, n := in.Channels*(in.Width/3), in.Channels*(in.Width/2)
		part := make([][]byte, in.Height-in.Height/2)
		for i := range part {
			part[i] = make([]byte, n)
		}
		if err := readArea(r, in.Height/2, x, part); err != nil {
			t.Fatal(f.Image, err)
		}
		for i, row := range part {
			if want := all.row(in.Height/2 + i)[x : x+n]; !bytes.Equal(row, want) {
				t.Fatalf("%s: row %d differs", f.Image, in.Height/2+i)
			}
		}
	}
	if tried < 3 {
		t.Errorf("only %d pictures can be read in areas", tried)
	}
}

// A file that loses its end while it is read gives an error, and does not end the process.
func TestReadAreaOfTruncatedFile(t *testing.T) {
	t.Parallel()
	const width, height = 4096, 100
	path := filepath.Join(t.TempDir(), "in.pgm")
	head := fmt.Sprintf("P5\n%d %d\n255\n", width, height)
	if err := os.WriteFile(path, append([]byte(head), make([]byte, width*height)...), 0o666); err != nil {
		t.Fatal(err)
	}
	r := openFile(t, path)
	last := [][]byte{make([]byte, width)}
	if err := readArea(r, height-1, 0, last); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, width); err != nil {
		t.Fatal(err)
	}
	var input *InputError
	if err := readArea(r, height-1, 0, last); !errors.As(err, &input) {
		t.Errorf("error %v", err)
	}
}

// A mistake of the caller is not taken for a damaged file.
func TestReadAreaOutside(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "in.pgm")
	if err := os.WriteFile(path, []byte("P5\n2 1\n255\nab"), 0o666); err != nil {
		t.Fatal(err)
	}
	r := openFile(t, path)
	defer func() {
		if recover() == nil {
			t.Error("no panic")
		}
	}()
	err := readArea(r, 9, 0, [][]byte{make([]byte, 2)})
	t.Errorf("error %v", err)
}
