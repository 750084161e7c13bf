package raster

import (
	"slices"

	"halorun/internal/byterange"
	"halorun/internal/raster/source"
)

// rowsInFile writes uncompressed rows.
type rowsInFile struct{ source.Rows }

// write writes rows at their place, beginning with row y. If clip is not nil, only the extents that
// it returns are written.
func (p *rowsInFile) write(to Destination, y int, src [][]byte, clip func(byterange.Range) byterange.Set) error {
	put := func(rows [][]byte, at int64) error { return to.Writer.WriteAt(to.Context, at, rows...) }
	if clip == nil {
		return p.Adjacent(y, src, put)
	}
	return p.Adjacent(y, src, func(rows [][]byte, at int64) error {
		for _, e := range clip(byterange.Range{From: at, To: at + int64(len(rows))*int64(p.Bytes)}) {
			if err := put(p.part(rows, int(e.From-at), int(e.To-at)), e.From); err != nil {
				return err
			}
		}
		return nil
	})
}

// part returns the bytes from to to-1 of rows that are adjacent in the file.
func (p *rowsInFile) part(rows [][]byte, from, to int) [][]byte {
	first, last := from/p.Bytes, (to-1)/p.Bytes
	rows = slices.Clone(rows[first : last+1])
	rows[last-first] = rows[last-first][:to-last*p.Bytes]
	rows[0] = rows[0][from-first*p.Bytes:]
	return rows
}
