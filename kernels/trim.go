package kernels

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "trim", Order: 62, Label: "Cut off even border", Group: groupSize, Aliases: []string{"autocrop"},
	Border: BorderNone, Content: true, keeps: keepsUnits,
	Summary: "cut off an even border",
	Doc:     "cuts off an even border: all edges like the top left pixel",
	Params: []Param{
		{Name: "tolerance", Label: "Tolerance", Kind: KindInt, level: spanLevel, Default: 10, Max: 255, Usual: Range{0, 100}, Step: 1, Doc: "greatest difference between a sample of the border and the top left pixel"},
		{Name: "over", Label: "Border of", Kind: KindChoice, Text: "plane", Choices: overParam.Choices, optional: true,
			Doc: "volume cuts one box out of all planes, also along z"},
	},
	alongZ: overVolume,
	Build: func(Args, int) ([]Op, error) {
		return nil, errors.New("the image must be measured first")
	},
})

// Remains finds what operation trim leaves of an image.
type Remains struct {
	call       Call
	pixel      Pixel
	tolerance  float64
	missing    float64 // NaN if there is no such value
	background []byte  // the top left pixel
	alpha      bool    // its last sample is alpha
	area       Area    // of all pixels that differ from it so far
	planes     Rows    // that have such pixels
}

// NewRemains returns the Remains for an operation if it is a valid call of trim, or nil.
func NewRemains(op string) *Remains {
	if named(op) != registry["trim"] {
		return nil
	}
	chain, err := Parse([]string{op})
	if err != nil {
		return nil
	}
	r := &Remains{call: chain[0]}
	_ = r.SetPixel(Pixel{}) // the tolerance may be one for other samples
	return r
}

// SetPixel says what the samples are, if they are not 8 bits. Call it before Add. It fails if the
// tolerance does not suit them.
func (r *Remains) SetPixel(p Pixel) error {
	a, err := r.call.on(p)
	if err != nil {
		return fmt.Errorf("%s: %w", r.call, err)
	}
	r.pixel, r.tolerance = p, a.Float("tolerance")
	if given := r.call.Args["tolerance"]; given.omitted && overVolume(a) {
		r.tolerance = min(r.tolerance, given.number) // a share of 16 bits would take a CT's soft tissue for air
	}
	r.missing = math.NaN()
	if v, ok := p.Nodata.In(p.Type); ok {
		r.missing = v
	}
	return nil
}

// Add looks at the next rows of an image, from top to bottom. y is the first one. A pixel has
// channels bytes. alpha reports whether its last sample is alpha.
func (r *Remains) Add(y int, rows [][]byte, channels int, alpha bool) {
	r.AddPlane(0, y, rows, channels, alpha)
}

// AddPlane is Add for plane z of a volume. After the first row, rows may come in any order.
func (r *Remains) AddPlane(z, y int, rows [][]byte, channels int, alpha bool) {
	if r.background == nil {
		r.alpha = alpha
		r.background = append(r.background, rows[0][:channels]...)
	}
	for i, row := range rows {
		width := len(row) / channels
		left := 0
		for left < width && r.isBorder(row[left*channels:]) {
			left += 1 + commonBytes(row[left*channels:], row[(left+1)*channels:])/channels // with its repetitions
		}
		if left == width {
			continue
		}
		right := width
		if rest := row[r.area.Columns.Hi*channels:]; len(rest) > 0 && bytes.HasPrefix(rest, rest[channels:]) && r.isBorder(rest) {
			right = r.area.Columns.Hi // one pixel repeats up to the edge
		}
		for right > r.area.Columns.Hi && r.isBorder(row[(right-1)*channels:]) {
			right--
		}
		r.include(Rows{z, z + 1}, Area{Rows{y + i, y + i + 1}, Rows{left, right}})
	}
}

func (r *Remains) include(planes Rows, a Area) {
	if r.area.Empty() {
		r.planes, r.area = planes, a
	}
	r.planes = r.planes.hull(planes)
	r.area = Area{r.area.Rows.hull(a.Rows), r.area.Columns.hull(a.Columns)}
}

// Join adds what remains of another image of the same size.
func (r *Remains) Join(other *Remains) {
	if !other.area.Empty() {
		r.include(other.planes, other.area)
	}
}

// isBorder reports whether the first pixel of row is like the top left pixel of the image. A missing
// sample is only like another one.
func (r *Remains) isBorder(row []byte) bool {
	t := r.pixel.Type
	if bytes.HasPrefix(row, r.background) {
		return true
	}
	n := len(r.background) / t.Bytes()
	if r.alpha && t.At(r.background, n-1) == 0 && t.At(row, n-1) == 0 {
		return true // both are transparent, and their colours invisible
	}
	for c := range n {
		v, b := float64(row[c]), float64(r.background[c])
		if t != dtype.Uint8 {
			v, b = t.At(row, c), t.At(r.background, c)
		}
		lacks := v != v || v == r.missing
		if lacks != (b != b || b == r.missing) || !lacks && math.Abs(v-b) > r.tolerance {
			return false
		}
	}
	return true
}

// Crop returns the operation that cuts out what remains. ok is false if nothing would remain.
func (r *Remains) Crop() (op string, ok bool) {
	op = fmt.Sprintf("crop:x=%d,y=%d,width=%d,height=%d", r.area.Columns.Lo, r.area.Rows.Lo, r.area.Columns.Len(), r.area.Rows.Len())
	if r.call.AlongZ() {
		op += fmt.Sprintf(",z=%d,planes=%d", r.planes.Lo, r.planes.Len())
	}
	return op, !r.area.Empty()
}
