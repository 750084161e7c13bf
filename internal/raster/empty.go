package raster

import (
	"bytes"
	"image"

	"halorun/internal/raster/source"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// mostAreas limits the areas of Occupied, since every rank gets all of them.
const mostAreas = 1 << 13

// Occupied says where the image is not empty space: chunks that its file does not store, or
// uncovered parts of a mosaic. It returns nil if that is unknown, or if there is too little of it.
// It may have to list the image's files. For a stack of one form, it says where any plane is not
// empty.
func (r *Reader) Occupied() (*kernels.Occupied, error) {
	stored, known := r.source.Chunks().OccupiedAreas()
	known = known && r.allOthers(func(plane source.Source) bool {
		areas, known := plane.Chunks().OccupiedAreas()
		stored = append(stored, areas...)
		return known
	})
	if !known {
		return nil, nil
	}
	const leastEmpty = 0.1
	whole, side := r.source.Describe().Bounds(), 64
	areas, empty := squaresOver(stored, whole, side)
	for len(areas) > mostAreas {
		side *= 2
		areas, empty = squaresOver(stored, whole, side)
	}
	occupied := 0.0
	for _, a := range areas {
		occupied += float64(a.Rows.Len()) * float64(a.Columns.Len())
	}
	if occupied > (1-leastEmpty)*float64(whole.Dx())*float64(whole.Dy()) {
		return nil, nil
	}
	blank, other := make([]byte, r.Info().PixelBytes()), make([]byte, r.Info().PixelBytes())
	if err := r.ReadPart(empty.X, empty.Y, [][]byte{blank}); err != nil {
		return nil, err
	}
	sameBlank := func(plane source.Source) bool {
		return plane.Read(source.BoxAt(empty.X, empty.Y, len(other), [][]byte{other})) == nil && bytes.Equal(other, blank)
	}
	if !r.allOthers(sameBlank) {
		return nil, nil
	}
	return &kernels.Occupied{Areas: areas, Blank: blank}, nil
}

// allOthers reports whether all planes after the first pass a test. It is true without a stack, and
// false for a stack with several forms or too many planes to test.
func (r *Reader) allOthers(test func(plane source.Source) bool) bool {
	const mostPlanes = 64 // since each may list the files of all
	s := r.stack
	if s == nil {
		return true
	}
	passed := s.Count <= mostPlanes && len(s.Forms) == 1
	for i := 1; passed && i < s.Count; i++ {
		plane, err := s.open(i, s.name, true)
		if err != nil { // reading reports it
			return false
		}
		passed = test(plane)
		plane.Close()
	}
	return passed
}

// squaresOver returns disjoint areas that consist of squares and cover some rectangles, and a pixel outside of them if
// there is one.
func squaresOver(all []image.Rectangle, whole image.Rectangle, side int) (areas []kernels.Area, outside image.Point) {
	lines := make([][]kernels.Rows, (whole.Dy()-1)/side+1)
	for _, a := range all {
		a = a.Intersect(whole)
		columns := kernels.Rows{Lo: a.Min.X / side * side, Hi: (a.Max.X + side - 1) / side * side}.Clamp(whole.Dx())
		for i := a.Min.Y / side; i*side < a.Max.Y; i++ {
			lines[i] = rowset.Set(lines[i]).With(columns)
		}
	}
	above := make(map[kernels.Rows]int) // the latest area with these columns
	for i, line := range lines {
		rows := kernels.Rows{Lo: i * side, Hi: (i + 1) * side}.Clamp(whole.Dy())
		for _, columns := range line {
			k, ok := above[columns]
			if ok && areas[k].Rows.Hi == rows.Lo {
				areas[k].Rows.Hi = rows.Hi
			} else {
				above[columns], areas = len(areas), append(areas, kernels.Area{Rows: rows, Columns: columns})
			}
		}
		free := rowset.Set{{Hi: whole.Dx()}}.Without(line)
		if len(free) > 0 {
			outside = image.Pt(free[0].Lo, rows.Lo)
		}
	}
	return areas, outside
}
