package kernels

import (
	"halorun/kernels/dtype"
	"halorun/kernels/orient"
)

var _ = register(Definition{
	Name: "border", Order: 63, Label: "Add border", Group: groupSize, Aliases: []string{"pad"}, Border: BorderNone, keeps: keepsUnits,
	Short:   "ALL",
	Summary: "add pixels around the image",
	Doc:     "adds pixels around the image (copyMakeBorder)",
	Example: "border:all=20,value=255",
	Params: []Param{
		pixelsParam("all", "All sides", 0, 0, 200, "pixels on each side for which no other number is given"),
		pixelsParam("top", "Top", -1, -1, 200, "pixels above the image; -1: as all says"),
		pixelsParam("bottom", "Bottom", -1, -1, 200, "pixels below"),
		pixelsParam("left", "Left", -1, -1, 200, "pixels on the left"),
		pixelsParam("right", "Right", -1, -1, 200, "pixels on the right"),
		{Name: "type", Label: "Content", Kind: KindChoice, Text: "constant", Choices: []string{"constant", "replicate", "reflect", "reflect-101", "wrap"},
			Doc: "one colour, the edge's pixels, the image mirrored with or without its edge (reflect-101), or the image again"},
		valueParam,
		{Name: "front", Label: "Front", Kind: KindInt, Max: maxPlanes, Usual: Range{0, 100}, Step: 1, optional: true, Doc: "planes before the first one along z; all does not set it"},
		{Name: "back", Label: "Back", Kind: KindInt, Max: maxPlanes, Usual: Range{0, 100}, Step: 1, optional: true, Doc: "planes after the last one"},
	},
	alongZ: func(a Args) bool { return addedPlanes(a) > 0 },
	fills: func(a Args) bool {
		return a.Text("type") == "constant" && max(a.side("top"), a.side("bottom"), a.side("left"), a.side("right"), addedPlanes(a)) > 0
	},
	Build: func(a Args, _ int) ([]Op, error) {
		return []Op{moved(framed(a))}, nil
	},
})

func addedPlanes(a Args) int { return a.Int("front") + a.Int("back") }

// side returns the width of one side of a border.
func (a Args) side(name string) int {
	if n := a.Int(name); n >= 0 {
		return n
	}
	return a.Int("all")
}

// frame is the op that adds pixels around an image. Added rows and columns are copies of the
// image's, or have one colour.
type frame struct {
	in, out   Shape
	top, left int
	at        func(i, n int) int // the row or column that stands for one outside; nil: pixel
	pixel     []byte
	kind      dtype.Type
}

// framed returns the function that fits the op to images.
func framed(a Args) func(in Shape) ([]Op, error) {
	return func(in Shape) (_ []Op, err error) {
		f := &frame{in: in, kind: a.Type(), top: a.side("top"), left: a.side("left")}
		f.out = Shape{in.Width + f.left + a.side("right"), in.Height + f.top + a.side("bottom"), in.Channels}
		if err := checkSize(f.out); err != nil {
			return nil, err
		}
		along := planeFrame{front: a.Int("front"), back: a.Int("back"), at: BorderReplicate.At, kind: f.kind}
		var within Op = f
		switch a.Text("type") {
		case "constant":
			f.pixel, err = a.addedPixel(in)
			along.pixel = f.pixel
		case "replicate":
			f.at = BorderReplicate.At
		default:
			f.at = repeatingBorders[a.Text("type")]
			along.at, along.reorders = f.at, true
			within = newReordered(f)
		}

		switch {
		case addedPlanes(a) == 0:
			return []Op{within}, err
		case f.out == in:
			return []Op{along}, err
		}
		return []Op{within, along}, err
	}
}

// repeatingBorders has frame.at for the types that repeat the image in another order.
var repeatingBorders = map[string]func(i, n int) int{
	"reflect":     func(i, n int) int { return min(modulo(i, 2*n), modulo(-1-i, 2*n)) },
	"reflect-101": BorderReflect101.At,
	"wrap":        modulo,
}

// modulo returns the remainder of i/n from 0 to n−1.
func modulo(i, n int) int {
	if i < -n || i >= n { // a division takes as long as copying a kilobyte
		i %= n
	}
	if i < 0 {
		return i + n
	}
	return i
}

func (f *frame) OutShape(Shape) Shape { return f.out }
func (f *frame) Border() Border       { return BorderNone }
func (f *frame) Bind(Shape) Applier   { return f }
func (f *frame) Place() Placement     { return shifted(float64(-f.left), float64(-f.top)) }

// InRows implements Op. At the ends of the image it returns at least one row.
func (f *frame) InRows(out Rows) Rows {
	if out.Len() == 0 {
		return Rows{}
	}
	return Rows{BorderReplicate.At(out.Lo-f.top, f.in.Height), BorderReplicate.At(out.Hi-1-f.top, f.in.Height) + 1}
}

// Apply implements Applier for one colour and for the edge's pixels.
func (f *frame) Apply(dst, src [][]byte, out Rows) {
	first := f.InRows(out).Lo
	for i, row := range dst {
		y := out.Lo + i - f.top
		if f.at == nil && (y < 0 || y >= f.in.Height) {
			fillPixels(row, f.pixel)
			continue
		}
		f.extend(row, src[BorderReplicate.At(y, f.in.Height)-first])
	}
}

// extend copies a row of the image and adds one colour or the edge's pixels on both sides.
func (f *frame) extend(dst, src []byte) {
	size := f.in.Channels
	from, to := f.left*size, (f.left+f.in.Width)*size
	copy(dst[from:], src)
	left, right := f.pixel, f.pixel
	if f.at != nil {
		left, right = src[:size], dst[to-size:to]
	}
	fillPixels(dst[:from], left)
	fillPixels(dst[to:], right)
}

// repeat fills dst with copies of a row of the image. Each runs forwards or backwards to an edge.
func (f *frame) repeat(dst, src []byte) {
	size, width := f.in.Channels, f.in.Width
	for x := 0; x < f.out.Width; {
		from, n := f.at(x-f.left, width), 1
		switch f.at(x-f.left+1, width) {
		case from + 1:
			n = min(width-from, f.out.Width-x)
			copy(dst[x*size:][:n*size], src[from*size:])
		case from - 1:
			n = min(from+1, f.out.Width-x)
			orient.Mirror(dst[x*size:][:n*size], src[(from+1-n)*size:], size)
		default:
			copyPixel(dst[x*size:], src[from*size:], size)
		}
		x += n
	}
}

// Reference implements Op.
func (f *frame) Reference(in Planes) Planes {
	at := f.at
	if at == nil {
		at = BorderReplicate.At
	}
	out := picked(in, f.out, func(y, x int) (int, int) { return at(y-f.top, f.in.Height), at(x-f.left, f.in.Width) })
	if f.at != nil {
		return out
	}
	for c, plane := range out {
		plane.Apply(func(y, x int, v float64) float64 {
			y -= f.top
			if y < 0 || y >= f.in.Height || x < f.left || x >= f.left+f.in.Width {
				return f.kind.At(f.pixel, c)
			}
			return v
		}, plane)
	}
	return out
}

// reordered is a frame whose added rows repeat the image in another order.
type reordered struct {
	rearrangement
	frame *frame
}

func newReordered(f *frame) *reordered {
	// block has row y, and the following ones of out if they are those of the image.
	block := func(y int, out Rows) Block {
		from, n := f.at(y-f.top, f.in.Height), 1
		if from == y-f.top {
			n = min(out.Hi-y, f.in.Height-from, max(1, blockMemory/f.in.RowBytes()))
		}
		return Block{Out: Area{Rows{y, y + n}, Rows{0, f.out.Width}}, In: Area{Rows{from, from + n}, Rows{0, f.in.Width}}}
	}
	return &reordered{frame: f, rearrangement: rearrangement{
		in: f.in, out: f.out,
		blocks: func(out Rows) (all []Block) {
			for y := out.Lo; y < out.Hi; y = all[len(all)-1].Out.Rows.Hi {
				all = append(all, block(y, out))
			}
			return all
		},
		fill: func(dst, src [][]byte, _ Block) {
			for i, row := range dst {
				f.repeat(row, src[i])
			}
		},
	}}
}

// Place implements Placed.
func (r *reordered) Place() Placement { return r.frame.Place() }

// Reference implements Op.
func (r *reordered) Reference(in Planes) Planes { return r.frame.Reference(in) }

// copyPixel copies a pixel of the given size.
func copyPixel(dst, src []byte, size int) {
	switch size {
	case 1:
		dst[0] = src[0]
	case 3:
		*(*[3]byte)(dst) = *(*[3]byte)(src)
	default:
		copy(dst[:size], src)
	}
}
