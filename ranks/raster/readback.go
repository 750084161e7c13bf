package raster

import (
	"errors"

	"halorun/ranks/storage"
)

// ReadBack reads rows that a direct writer has written to f, beginning with row y. It returns them
// as they were passed to WriteRows.
func (o Output) ReadBack(f storage.File, y int, dst [][]byte) error {
	l := o.layout()
	place := l.rows()
	if !o.greyAsRGB() {
		return place.read(f, y, dst)
	}
	wide := make([]byte, len(dst)*l.rowBytes)
	rows := make([][]byte, len(dst))
	for i := range rows {
		rows[i] = wide[i*l.rowBytes : (i+1)*l.rowBytes]
	}
	if err := place.read(f, y, rows); err != nil {
		return err
	}
	for i, row := range rows {
		for x := range dst[i] {
			if row[3*x] != row[3*x+1] || row[3*x] != row[3*x+2] {
				return errors.New("the three samples of a grey pixel differ")
			}
			dst[i][x] = row[3*x]
		}
	}
	return nil
}

// greyAsRGB reports whether each grey sample is written three times.
func (o Output) greyAsRGB() bool { return o.Channels == 1 && o.writes().Channels == 3 }
