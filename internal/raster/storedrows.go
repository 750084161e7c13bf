package raster

import (
	"errors"
	"io"
	"slices"

	"halorun/internal/storage"
)

// storedRows locates the uncompressed rows of a picture in its file.
type storedRows struct {
	rowBytes int
	offset   func(y int) int64
	convert  *conversion // from stored rows to rows of the picture; nil: none is needed
}

// wideRow is the size of a row from which a system call for each part costs little.
const wideRow = 16 << 10

// columns locates n columns from x on, in a picture of the given width. Pixels must have whole bytes
// unless these are all columns.
func (p *storedRows) columns(x, n, width int) *storedRows {
	if n == width {
		return p
	}
	size := p.rowBytes / width
	return &storedRows{rowBytes: n * size, offset: func(y int) int64 { return p.offset(y) + int64(x*size) }, convert: p.convert}
}

// read fills dst with rows, beginning with row y.
func (p *storedRows) read(f storage.File, y int, dst [][]byte) error {
	if p.convert != nil {
		return p.readConverted(f, y, dst)
	}
	return p.adjacent(y, dst, func(rows [][]byte, at int64) error {
		_, err := f.Object.ReadAt(f.Context, at, rows...)
		return truncatedError(err)
	})
}

// truncatedError explains an unexpected end of file. The length of the file was checked when it was
// opened.
func truncatedError(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the file was truncated while it was read")
	}
	return err
}

// write writes rows at their place, beginning with row y. If clip is not nil, only the extents that
// it returns are written.
func (p *storedRows) write(to destination, y int, src [][]byte, clip func(Extent) Extents) error {
	put := func(rows [][]byte, at int64) error { return to.Writer.WriteAt(to.Context, at, rows...) }
	if clip == nil {
		return p.adjacent(y, src, put)
	}
	return p.adjacent(y, src, func(rows [][]byte, at int64) error {
		for _, e := range clip(Extent{at, at + int64(len(rows))*int64(p.rowBytes)}) {
			if err := put(p.part(rows, int(e.From-at), int(e.To-at)), e.From); err != nil {
				return err
			}
		}
		return nil
	})
}

// part returns the bytes from to to-1 of rows that are adjacent in the file.
func (p *storedRows) part(rows [][]byte, from, to int) [][]byte {
	first, last := from/p.rowBytes, (to-1)/p.rowBytes
	rows = slices.Clone(rows[first : last+1])
	rows[last-first] = rows[last-first][:to-last*p.rowBytes]
	rows[0] = rows[0][from-first*p.rowBytes:]
	return rows
}

// adjacent calls do for each run of rows that are adjacent in the file.
func (p *storedRows) adjacent(y int, rows [][]byte, do func([][]byte, int64) error) error {
	for len(rows) > 0 {
		at, n := p.offset(y), 1
		for n < len(rows) && p.offset(y+n) == at+int64(n)*int64(p.rowBytes) {
			n++
		}
		if err := do(rows[:n], at); err != nil {
			return err
		}
		y, rows = y+n, rows[n:]
	}
	return nil
}
