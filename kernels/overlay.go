package kernels

import (
	"errors"
	"fmt"
	"image"
	"math"
	"strings"
)

var _ = register(Definition{
	Name: "overlay", Order: 64, Label: "Logo or watermark", Group: groupSize, Aliases: []string{"watermark"}, Border: BorderNone, Revision: 2, Decodes: true,
	Doc:         "lays a small picture, such as a logo, over the picture",
	Example:     "overlay:picture=@logo.png,at=bottom-right,x=10,y=10,opacity=0.5",
	withoutFile: "overlay:picture=iVBORw0KGgoAAAANSUhEUgAAAAIAAAACCAYAAABytg0kAAAAF0lEQVQI12P4__9_AxD_Z2FgYGgAYgYAZ1gH_sHYqpoAAAAASUVORK5CYII", // a chequered white square
	Params: []Param{
		{Name: "picture", Label: "Picture", Kind: KindText, Normalise: normaliseOverlay,
			file: &paramFile{kind: "a PNG or JPEG", most: maxOverlayFile, instead: "the picture in base64", text: normaliseOverlayFile},
			Doc:  "@FILE: a PNG, whose transparent parts stay transparent, or a JPEG"},
		{Name: "at", Label: "Place", Kind: KindChoice, Text: "top-left", Choices: []string{"top-left", "top", "top-right", "left", "centre", "center", "right", "bottom-left", "bottom", "bottom-right"}, Doc: "where to lay it"},
		{Name: "x", Label: "Distance sideways", Kind: KindInt, unit: "px", Min: -maxSide, Max: maxSide, Usual: Range{0, 500}, Step: 1, Length: true, Doc: "pixels from that edge towards the middle; from the middle, to the right"},
		{Name: "y", Label: "Distance up or down", Kind: KindInt, unit: "px", Min: -maxSide, Max: maxSide, Usual: Range{0, 500}, Step: 1, Length: true, Doc: "the same downwards or upwards"},
		{Name: "opacity", Label: "Opacity", Kind: KindFloat, Default: 1, Max: 1, Usual: Range{0, 1}, Step: 0.05, Doc: "1 covers the picture, 0 is invisible"},
	},
	Check: func(a Args) error {
		if a.Text("picture") == "" {
			return errors.New("the picture to lay over is missing; use picture=@logo.png")
		}
		return nil
	},
	reduce: reduceOverlay,
	Build: func(a Args, _ int) ([]Op, error) {
		over, err := overlayOf(a)
		if a.Pixel().Alpha {
			return []Op{fitted{fit: laidOnAlpha(over, a), ownAlpha: true}}, err
		}
		return []Op{fitted{fit: laid[uint8](over, a)}}, err
	},
})

// overlay is the op that lays a picture over each picture.
type overlay struct {
	in      Shape
	over    *image.NRGBA
	x, y    int // of its top left corner, which may lie outside
	opacity float64
	mix     func(o *overlay, dst []byte, x, y int) // computes pixel (x, y) of over into a row
}

// laid returns the function that fits the op to pictures with samples of type T.
func laid[T sample](over *image.NRGBA, a Args) func(in Shape) ([]Op, error) {
	return func(in Shape) ([]Op, error) {
		if bands := in.Channels / sizeOf[T](); bands != 1 && bands != 3 {
			return nil, fmt.Errorf("needs a picture of 1 or 3 bands, not %d", bands)
		}
		place := func(from, inner, outer int, first, last string) int {
			switch at := a.Text("at"); {
			case strings.Contains(at, first):
				return from
			case strings.Contains(at, last):
				return outer - inner - from
			}
			return (outer-inner)/2 + from
		}
		size := over.Bounds().Size()
		return []Op{&overlay{
			in: in, over: over, opacity: a.Float("opacity"), mix: mixOverlay[T],
			x: place(a.Int("x"), size.X, in.Width, "left", "right"), y: place(a.Int("y"), size.Y, in.Height, "top", "bottom"),
		}}, nil
	}
}

func (o *overlay) OutShape(in Shape) Shape { return in }
func (o *overlay) InRows(out Rows) Rows    { return out }
func (o *overlay) Border() Border          { return BorderNone }
func (o *overlay) Bind(Shape) Applier      { return o }

// Apply implements Applier.
func (o *overlay) Apply(dst, src [][]byte, out Rows) {
	size := o.over.Bounds().Size()
	for i, row := range dst {
		copy(row, src[i])
		if y := out.Lo + i - o.y; y >= 0 && y < size.Y {
			for x := max(0, -o.x); x < min(size.X, o.in.Width-o.x); x++ {
				o.mix(o, row, x, y)
			}
		}
	}
}

const opaque = 1<<16 - 1

// weight returns the share of pixel (x, y) of over in the result, from 0 to opaque.
func (o *overlay) weight(x, y int) uint64 {
	return uint64(math.RoundToEven(float64(o.over.Pix[o.over.PixOffset(x, y)+3]) / 255 * o.opacity * opaque))
}

// colour returns the samples of pixel (x, y) of over for a picture of 1 or 3 bands.
func (o *overlay) colour(x, y, bands int) []byte {
	c := o.over.Pix[o.over.PixOffset(x, y):][:3]
	if bands == 3 {
		return c
	}
	return []byte{grayOf(c[0], c[1], c[2])}
}

func mixOverlay[T sample](o *overlay, dst []byte, x, y int) {
	bands := o.in.Channels / sizeOf[T]()
	w := o.weight(x, y)
	pixel := typed[T](dst)[(o.x+x)*bands:]
	for c, v := range o.colour(x, y, bands) {
		if sizeOf[T]() == 4 { // white is 1
			share := float32(w) / opaque
			pixel[c] = T(float32(float32(pixel[c])*(1-share)) + float32(float32(v)/255*share))
			continue
		}
		white := uint64(1)<<(8*sizeOf[T]()) - 1
		pixel[c] = T((uint64(pixel[c])*(opaque-w) + uint64(v)*(white/255)*w + opaque/2) / opaque)
	}
}

// Reference implements Op.
func (o *overlay) Reference(in Planes) Planes {
	size := o.over.Bounds().Size()
	out := newPlanes(len(in), o.in.Height, o.in.Width)
	for c, plane := range out {
		plane.Apply(func(y, x int, v float64) float64 {
			x, y = x-o.x, y-o.y
			if x < 0 || y < 0 || x >= size.X || y >= size.Y {
				return v
			}
			w := float64(o.weight(x, y)) / opaque
			return math.Round(v*(1-w) + float64(o.colour(x, y, len(in))[c])*w)
		}, in[c])
	}
	return out
}
