package bmp

import (
	"io"
	"sync"

	"halorun/internal/raster/source"
)

// runLengths reads the rows of a BMP whose indices are compressed as runs. The rows are stored from
// bottom to top. Pixels that the file leaves out have index 0, as in OpenCV.
type runLengths struct {
	*bmp
	src *io.SectionReader

	once  sync.Once
	err   error
	data  []byte
	begin map[int]run // where each row begins; rows that are left out are missing
}

// run is a position in the data and in a row.
type run struct{ at, x int }

// missing is where data would continue that is cut short.
var missing = run{at: -1}

// Codes after a byte of 0.
const (
	endOfRow   = 0
	endOfImage = 1
	delta      = 2
)

func (r *runLengths) read(b source.Box) error {
	r.once.Do(func() { r.err = r.index() })
	if r.err != nil {
		return r.err
	}
	for i, row := range b.Rows() {
		clear(row)
		if from, there := r.begin[r.Height-1-b.Min.Y-i]; there {
			r.decode(from, row)
		}
	}
	return nil
}

// index reads the data and finds the rows.
func (r *runLengths) index() error {
	r.data = make([]byte, max(0, r.src.Size()-r.bmp.data))
	if _, err := r.src.ReadAt(r.data, r.bmp.data); err != nil && err != io.EOF {
		return err
	}
	r.begin = make(map[int]run)
	for y, from := 0, (run{}); y < r.Height; {
		if _, known := r.begin[y]; !known {
			r.begin[y] = from
		}
		next, up, ended := r.decode(from, nil)
		if ended && next == missing {
			return io.ErrUnexpectedEOF
		}
		if ended {
			return nil
		}
		y, from = y+up, next
	}
	return nil
}

// decode writes the indices of a row from the given position on, unless row is nil. It returns where
// the data continues, how many rows further up that is, and whether the image has ended.
func (r *runLengths) decode(from run, row []byte) (next run, up int, ended bool) {
	at, x := from.at, from.x
	put := func(v byte) {
		if x < len(row) {
			row[x] = v
		}
		x++
	}
	index := func(b byte, i int) byte {
		if r.bits == 8 {
			return b
		}
		return b >> (4 * (1 - i&1)) & 15
	}
	for at+1 < len(r.data) {
		n, v := int(r.data[at]), r.data[at+1]
		at += 2
		switch {
		case n > 0:
			for i := range n {
				put(index(v, i))
			}
		case v == endOfRow:
			return run{at, 0}, 1, false
		case v == endOfImage:
			return run{}, 0, true
		case v == delta:
			if at+1 >= len(r.data) {
				return missing, 0, true
			}
			right, up := int(r.data[at]), int(r.data[at+1])
			at += 2
			x += right
			if up > 0 {
				return run{at, x}, up, false
			}
		default: // pixels as they are, padded to 16 bits
			for i := range int(v) {
				if b := at + i*r.bits/8; b < len(r.data) {
					put(index(r.data[b], i))
				}
			}
			at += (int(v)*r.bits + 15) / 16 * 2
		}
	}
	return missing, 0, true
}
