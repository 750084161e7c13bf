package raster

import (
	"bytes"
	"errors"
	"slices"

	"halorun/internal/storage"
)

// ReadBack reads rows that a direct writer has written to f, beginning with row y. It returns them
// as they were passed to WriteRows.
func (o Output) ReadBack(f storage.File, y int, dst [][]byte) error {
	l := o.layout()
	place := l.rows()
	if o.storedAsIs() {
		return place.Read(f, y, dst)
	}
	stored := make([]byte, len(dst)*l.rowBytes)
	rows := slices.Collect(slices.Chunk(stored, l.rowBytes))
	if err := place.Read(f, y, rows); err != nil {
		return err
	}
	size := o.Type.Bytes()
	for i, row := range rows {
		step := size * len(row) / len(dst[i])
		for x, at := 0, 0; at < len(row); x, at = x+size, at+step {
			dst[i][x], dst[i][x+size-1] = row[at+size-1], row[at] // samples have one or two bytes
		}
	}
	if o.greyAsRGB() && !bytes.Equal(o.appendStored(nil, dst), stored) {
		return errors.New("the three samples of a grey pixel differ")
	}
	return nil
}

// storedAsIs reports whether a file with a layout has the rows of WriteRows, byte for byte.
func (o Output) storedAsIs() bool {
	return !o.greyAsRGB() && (o.Type.Bytes() == 1 || !o.Writes().BigEndian)
}

// greyAsRGB reports whether each grey sample is written three times.
func (o Output) greyAsRGB() bool { return o.Channels == 1 && o.Writes().Channels == 3 }
