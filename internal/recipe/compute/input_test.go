package compute

import (
	"errors"
	"slices"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/kernels"
)

// readSome reads the rows 100, 101 and 250 from an input of the rows 10 to 400. It returns which rows its source gave.
func readSome(f *fault) (given []kernels.Rows, _ error) {
	input := unskipped(4, func(y int, dst [][]byte) error {
		given = append(given, kernels.Rows{Lo: y, Hi: y + len(dst)})
		return f.next()
	})
	err := input(kernels.Rows{Lo: 10, Hi: 400}, nil, func(read kernels.Reader) error {
		if err := read(100, rowbuf.New(2, 4)); err != nil {
			return err
		}
		return read(250, rowbuf.New(1, 4))
	})
	return given, err
}

func TestSkippedRowsAreRead(t *testing.T) {
	given, err := readSome(nil)
	must(t, err)
	if !slices.Equal(eachNumber(given), eachNumber([]kernels.Rows{{Lo: 10, Hi: 400}})) {
		t.Errorf("the rows %v were read", given)
	}

	for at := 1; at <= len(given); at++ {
		if reads, err := readSome(&fault{at: int64(at)}); !errors.Is(err, errBroken) || len(reads) != at {
			t.Errorf("read %d failed: %d reads, and the error %v", at, len(reads), err)
		}
	}
}

// Another rank sends each row once, so a second request would get the samples of another row.
func TestRowIsNotReadAgain(t *testing.T) {
	r := everyRow{read: func(int, [][]byte) error { return nil }, rowBytes: 4}
	must(t, r.readRows(3, rowbuf.New(2, 4)))
	if r.readRows(4, rowbuf.New(1, 4)) == nil {
		t.Error("row 4 was read twice")
	}
}
