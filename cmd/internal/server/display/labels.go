package display

import (
	"encoding/binary"
	"math"
	"strconv"

	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

// ID returns the label of a pixel with all its bits. It is 0 for the background and for a missing sample.
func (s Samples) ID(x, y int) uint64 {
	row, at := s.Rows[y], x*s.Count+s.Index
	v := s.Type.At(row, at)
	switch {
	case v == 0 || s.isMissing(x, y, v):
		return 0
	case s.Type == dtype.Uint64 || s.Type == dtype.Int64:
		return binary.LittleEndian.Uint64(row[8*at:])
	}
	return uint64(int64(v))
}

// isMissing reports whether a pixel, whose sample is v, has no data.
func (s Samples) isMissing(x, y int, v float64) bool {
	if s.Nodata != "" {
		nodata, marked := s.Nodata.In(s.Type)
		if marked && v == nodata {
			return true
		}
	}
	return math.IsNaN(v) || s.Alpha && s.Type.At(s.Rows[y], (x+1)*s.Count-1) == 0
}

// Text returns the sample of a pixel with all its digits, or "" if it is missing.
func (s Samples) Text(x, y int) string {
	v := s.Type.At(s.Rows[y], x*s.Count+s.Index)
	switch {
	case s.isMissing(x, y, v):
		return ""
	case s.Type == dtype.Uint64:
		return strconv.FormatUint(s.ID(x, y), 10)
	case s.Type.IsFloat() && (v != math.Trunc(v) || math.Abs(v) > 1e15):
		return strconv.FormatFloat(v, 'g', -1, 8*s.Type.Bytes())
	}
	return strconv.FormatInt(int64(s.ID(x, y)), 10)
}

// labelColour returns the colour that the operation components gives to a label.
func labelColour(id uint64) (rgb [3]byte) {
	short := uint32(id) + uint32(id>>32)*0x85ebca6b
	if short == 0 && id != 0 {
		short = 0x85ebca6b // only the background is black
	}
	label.Paint(rgb[:], []uint32{short})
	return rgb
}

// Margin is the number of pixels on each side of a tile that Paint needs and does not paint. So a label that goes on
// in the next tile has no outline there.
const Margin = 2

// Paint returns labels over a transparent background. Outlines are up to Margin pixels wide, and 0 fills the labels.
func Paint(ids [][]uint64, outline int) Screen {
	shape := kernels.Shape{Width: len(ids[0]) - 2*Margin, Height: len(ids) - 2*Margin, Channels: 4}
	out := Screen{Shape: shape, Alpha: true}
	var last uint64
	var pixel [4]byte
	for y := Margin; y < Margin+shape.Height; y++ {
		row := make([]byte, shape.RowBytes())
		for x := Margin; x < Margin+shape.Width; x++ {
			id := ids[y][x]
			if id == 0 || outline > 0 && !isNearBorder(ids, x, y, outline) {
				continue
			}
			if id != last {
				last, pixel = id, overlayColour(id, outline > 0)
			}
			*(*[4]byte)(row[4*(x-Margin):]) = pixel
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

func isNearBorder(ids [][]uint64, x, y, reach int) bool {
	id := ids[y][x]
	for i := 1; i <= reach; i++ {
		if id != ids[y][x-i] || id != ids[y][x+i] || id != ids[y-i][x] || id != ids[y+i][x] {
			return true
		}
	}
	return false
}

// overlayColour makes outlines paler than fills, or a blue one would vanish around a blue nucleus.
func overlayColour(id uint64, outline bool) [4]byte {
	rgb := labelColour(id)
	for i, v := range rgb {
		if outline {
			rgb[i] += (math.MaxUint8 - v) / 4
		}
	}
	return [4]byte{rgb[0], rgb[1], rgb[2], math.MaxUint8}
}
