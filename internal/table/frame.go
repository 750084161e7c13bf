package table

import (
	"strconv"
	"strings"
)

// Frame says where the pixels of rows lie. The corner (x, y) of a pixel is at
// (t[0]·x + t[1]·y + t[2], t[3]·x + t[4]·y + t[5]) for the Transform t.
type Frame struct {
	Transform [6]float64
	// CRS is such as EPSG:32633, or WKT, for the coordinates of a map. It is Pixels if they are pixels, and "" if it is unknown.
	CRS string
}

// Pixels is the Frame.CRS of an image that is not a map.
const Pixels = "pixels"

// Append appends the line that applies the frame to the following rows. A nil Frame has no line.
func (f *Frame) Append(b []byte) []byte {
	if f == nil {
		return b
	}
	b = append(b, frameMark)
	for _, v := range f.Transform {
		b = append(strconv.AppendFloat(b, v, 'g', -1, 64), ',')
	}
	return append(appendEscaped(b, f.CRS), '\n')
}

func parseFrame(text string) (_ *Frame, err error) {
	f, cells := new(Frame), strings.Split(text, ",")
	if len(cells) != len(f.Transform)+1 {
		return nil, ErrDamaged
	}
	for i := range f.Transform {
		if f.Transform[i], err = strconv.ParseFloat(cells[i], 64); err != nil {
			return nil, ErrDamaged
		}
	}
	f.CRS = unescaped(cells[len(f.Transform)])
	return f, nil
}
