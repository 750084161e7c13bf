package kernels

import (
	"context"
	"errors"
	"fmt"
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

var _ = register(Definition{
	Name: "components", Order: 45, Label: "Find objects", Group: groupDetails, Border: BorderNone, Global: true,
	KeepsDepth: true, AnyType: true, ownAlpha: true, ownNodata: true,
	Doc:     "numbers the connected objects of pixels that are not 0, as uint32 (scipy.ndimage.label)",
	Example: "components:min-area=20", withoutFile: "components:show=colours",
	Params: []Param{
		{Name: "connectivity", Label: "Neighbours", Kind: KindChoice, Text: "8", Choices: []string{"8", "4"}, Doc: "with 8, pixels that share only a corner are connected, too"},
		{Name: "min-area", Label: "Smallest area", Kind: KindInt, Max: mostArea, Usual: Range{0, 1000}, Step: 1, Doc: "objects of fewer pixels become background"},
		{Name: "max-area", Label: "Largest area", Kind: KindInt, Max: mostArea, Usual: Range{0, 100000}, Step: 1, Doc: "objects of more pixels become background; 0 is no limit"},
		{Name: "by", Label: "Connect", Kind: KindChoice, Text: "nonzero", Choices: []string{"nonzero", "value"}, Doc: "value connects only equal pixels, for class maps"},
		{Name: "show", Label: "Show", Kind: KindChoice, Text: "labels", Choices: []string{"labels", "colours"}, Doc: "colours gives 8-bit RGB, with a colour for each object"},
	},
	Check: func(a Args) error {
		if most := a.Float("max-area"); most > 0 && most < a.Float("min-area") {
			return errors.New("max-area must not be less than min-area")
		}
		return nil
	},
	Build: func(a Args, bands int) ([]Op, error) {
		p := a.Pixel()
		return []Op{components{
			label.Rule{Diagonal: a.Text("connectivity") == "8", ByValue: a.Text("by") == "value", MinArea: uint64(a.Float("min-area")), MaxArea: uint64(a.Float("max-area"))},
			label.Samples{Type: p.Type, Bands: bands, Alpha: p.Alpha, Nodata: p.Nodata},
			a.Text("show") == "colours",
		}}, nil
	},
	reduce: func(a Args, r reduction) bool {
		for _, name := range []string{"min-area", "max-area"} {
			a[name] = value{number: math.Ceil(a.Float(name) / float64(r.by*r.by))}
		}
		return true
	},
})

// mostArea is more than any picture has, and exact as a float64.
const mostArea = 1e15

// components is the Global that labels objects. Its Apply writes only the marks of package label, at the
// beginning of each row; see Stage.LocalBytes.
type components struct {
	rule    label.Rule
	samples label.Samples
	colours bool // the result is RGB
}

func (components) Border() Border { return BorderReplicate } // no mark depends on it

// OutShape implements Op.
func (c components) OutShape(in Shape) Shape {
	if c.colours {
		return Shape{in.Width, in.Height, 3}
	}
	return Shape{in.Width, in.Height, 4}
}

// outPixel returns the pixel of the result, which has neither alpha nor missing samples.
func (c components) outPixel() Pixel {
	if c.colours {
		return Pixel{}
	}
	return Pixel{Type: dtype.Uint32}
}

// InRows implements Op.
func (c components) InRows(out Rows) Rows {
	if c.rule.ByValue {
		out.Lo--
	}
	return out
}

// scratchBytes implements scratcher. It includes what each lane needs in Resolve.
func (c components) scratchBytes(in Shape) int64 {
	return c.rule.LaneBytes(in.Width) + 2*int64(in.RowBytes())
}

// Bind implements Op.
func (c components) Bind(in Shape) Applier {
	return marking{label.NewMarker(c.rule, in.Width, c.samples)}
}

type marking struct{ *label.Marker }

// Apply implements Applier.
func (m marking) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range src[len(src)-len(dst):] {
		m.Mark(dst[i], row, src[i])
	}
}

// DecisionBytes implements Global.
func (c components) DecisionBytes(in Shape) int64 { return c.rule.Bytes(in.Width, in.Height) }

// Decide implements Global.
func (c components) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	l, err := label.New(c.rule, in.Width, in.Height, labelRows(runs), room.Bytes, room.labelScratch())
	if err != nil {
		return nil, err
	}
	return labelled{l, c.colours}, nil
}

// labelled implements Labelled.
type labelled struct {
	*label.Labels
	colours bool
}

// Row implements Decision.
func (l labelled) Row(y int, dst []byte) error {
	if l.colours {
		return l.ColourRow(y, dst)
	}
	return l.Labels.Row(y, dst)
}

// Resolve implements Decision.
func (l labelled) Resolve(peers Peers) error {
	if team, ok := peers.(Team); ok {
		return l.Labels.Resolve(team.Context(), team.Lanes(), team)
	}
	return l.Labels.Resolve(context.Background(), 1, nil)
}

// Reference implements Op with a flood fill.
func (c components) Reference(in Planes) Planes {
	height, width := in[0].Dims()
	missing, holes := c.samples.Nodata.In(c.samples.Type)
	pixels := make([]string, width*height) // "" is background, or has been visited
	for i := range pixels {
		values, some := make([]float64, c.samples.Bands), false
		for b := range values {
			if v := in[b].At(i/width, i%width); v != 0 && !(holes && (v == missing || v != v)) {
				values[b], some = v, true
			}
		}
		if !some || c.samples.Alpha && in[len(values)].At(i/width, i%width) == 0 {
			continue
		}
		pixels[i] = "set"
		if c.rule.ByValue {
			pixels[i] = fmt.Sprint(values)
		}
	}
	out, count := newPlanes(1, height, width), 0.0
	for first, pixel := range pixels {
		if pixel == "" {
			continue
		}
		object := []int{first}
		pixels[first] = ""
		for i := 0; i < len(object); i++ {
			y0, x0 := object[i]/width, object[i]%width
			for y := max(0, y0-1); y < min(height, y0+2); y++ {
				for x := max(0, x0-1); x < min(width, x0+2); x++ {
					if at := y*width + x; pixels[at] == pixel && (c.rule.Diagonal || x == x0 || y == y0) {
						pixels[at], object = "", append(object, at)
					}
				}
			}
		}
		if c.rule.Keeps(uint64(len(object))) {
			count++
			for _, at := range object {
				out[0].Set(at/width, at%width, count)
			}
		}
	}
	if !c.colours {
		return out
	}
	return planesFrom(Shape{width, height, 3}, dtype.Uint8, func(y int, row []byte) {
		label.Paint(row, dtype.View[uint32](out.row(y, dtype.Uint32)))
	})
}
