package kernels

import (
	"cmp"
	"math"
)

// wrapKey is the key of Args for the wrap of a crop.
const wrapKey = " wrap"

// wrap follows a crop whose box has other longitudes than the map. All numbers count columns of the crop's result.
type wrap struct {
	columns     Rows    // to keep; those from width on lie a turn earlier
	width, turn int     // of the crop's result, and of 360 degrees
	shift       float64 // from the map's longitudes to those of the box
}

// aroundGlobe is like under, but longitudes that differ by 360 degrees are the same. The value is for wrapKey. Its text is
// a notice.
func (w World) aroundGlobe(wanted box) (_ Area, v value, _ error) {
	plain, err := w.under(wanted)
	m, width := w.Map, w.Width
	if !w.Degrees || m[1] != 0 || m[3] != 0 || plain.Columns.Len() == width {
		return plain, v, err
	}
	turn := 360 / cmp.Or(w.Ground.Degrees, 1) / math.Abs(m[0])
	whole, end := int(turn+0.5), float64(width)
	closed := math.Abs(turn-float64(whole)) < 0.1 && whole <= width // files round their pixel size
	if closed {
		turn, end = float64(whole), float64(whole)
		w.Width = 2 * whole
	}
	west, east := (wanted[0]-m[2])/m[0], (wanted[2]-m[2])/m[0]
	shift := float64(turn * math.Floor((min(west, east)+sliver-end)/turn+1)) // of the first copy of the map in the box
	if !closed && max(west, east)-sliver > shift+turn {
		v.text = "crop: a part of the box is left out, since the map's columns do not make up 360 degrees of longitude"
	}
	w.Map[2] += float64(shift * m[0])
	area, _ := w.under(wanted) // empty after an error
	length := min(area.Columns.Len(), whole)
	if length <= plain.Columns.Len() || math.Abs(shift) > turn || !closed && err == nil {
		return plain, v, err
	}
	from := area.Columns.Lo
	if area.Columns.Hi > width {
		area.Columns = Rows{0, width}
	}
	v.wrap = &wrap{Rows{0, length}.shifted(from - area.Columns.Lo), area.Columns.Len(), whole, shift}
	return area, v, nil
}

// fit also works on the smaller copy of a preview.
func (w wrap) fit(in Shape) ([]Op, error) {
	scale := func(x int) int { return (x*in.Width + w.width - 1) / w.width }
	columns := Rows{0, scale(w.columns.Len())}.shifted(scale(w.columns.Lo))
	return []Op{wrapped{crop{Area{Rows{0, in.Height}, columns}, in}, scale(w.turn), w.shift}}, nil
}

// wrapped is the op of a wrap.
type wrapped struct {
	crop
	turn  int
	shift float64
}

func (w wrapped) Bind(Shape) Applier { return w }
func (w wrapped) Place() Placement   { return shifted(float64(w.Columns.Lo)+w.shift, 0) }

// Apply implements Applier.
func (w wrapped) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range dst {
		n := copy(row, src[i][w.Columns.Lo*w.in.Channels:w.in.RowBytes()])
		copy(row[n:], src[i][max(0, w.in.Width-w.turn)*w.in.Channels:])
	}
}

// Reference implements Op.
func (w wrapped) Reference(in Planes) Planes {
	return picked(in, w.OutShape(w.in), func(y, x int) (int, int) {
		x += w.Columns.Lo
		return y, x - x/w.in.Width*w.turn
	})
}
