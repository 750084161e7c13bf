package kernels

import (
	"iter"
	"math"
	"slices"
	"sort"
	"sync"

	"halorun/kernels/dtype"
	"halorun/kernels/features"
)

var _ = register(Definition{
	Name: "keypoints", Order: 53, Label: "Keypoints", Group: groupEdges, Border: BorderNone, colours: true, Global: true, ownNodata: true,
	Summary: "draw the corners by which copies are found",
	Doc:     "draws the corners by which copies of an image are found, as green circles with their direction; the result is RGB",
	Params: []Param{
		{Name: "count", Label: "Number", Kind: KindInt, Default: 50, Min: 1, Max: 255, Usual: Range{1, 100}, Step: 1, Doc: "largest number of keypoints; the strongest are drawn"},
	},
	Build: func(a Args, channels int) ([]Op, error) {
		return inColour(a, channels, keypoints{count: a.Int("count"), pixel: a.Pixel()}), nil
	},
})

// keypoints is a Global on RGB. The ranks add up a small 8-bit grey copy of the image. Each finds the
// same keypoints in the copy, and draws them on its own rows.
type keypoints struct {
	keep
	count int
	pixel Pixel
}

// samples implements sampler. The grey copy and the marks have no vector instructions.
func (keypoints) samples() int { return 8 }

// Decide implements Global.
func (k keypoints) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	rows, err := k.keep.Decide(in, runs, room)
	if err != nil {
		return nil, err
	}
	return &keypointsDecision{Decision: rows, op: k, grey: newGreyCopy(in)}, nil
}

// Reference implements Op.
func (k keypoints) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	g, pixel := newGreyCopy(Shape{w, h, 3}), make([]byte, 3)
	bytes := eightBits(k.pixel.Type).Reference(in)
	for y := range h {
		for x := range w {
			bytes.pixel(x, y, pixel)
			grey := int64(features.Grey(pixel[0], pixel[1], pixel[2]))
			for row, down := range cellsOf(y, h, g.height) {
				for column, across := range cellsOf(x, w, g.width) {
					g.sums[row*g.width+column] += grey * down * across
				}
			}
		}
	}
	out := newMarks(g.keypoints(k.count), g.in).reference(in, k.pixel.Type)
	for c := 0; k.pixel.Nodata != "" && c < len(out); c++ {
		k.pixel.restoreMissing(k.pixel, out[c].RawMatrix().Data, in[c].RawMatrix().Data)
	}
	return out
}

type keypointsDecision struct {
	Decision // keeps the rows without marks
	op       keypoints
	marks    marks

	mu   sync.Mutex
	grey greyCopy // of this rank's rows
}

// Put implements Decision.
func (d *keypointsDecision) Put(y int, row []byte) error {
	g, bytes := &d.grey, row
	if d.op.pixel.Type != dtype.Uint8 {
		bytes = make([]byte, 3*g.in.Width)
		eightBits(d.op.pixel.Type).row(bytes, row)
	}
	across := g.across(bytes)
	d.mu.Lock()
	for to, share := range cellsOf(y, g.in.Height, g.height) {
		for x, sum := range across[:g.width] {
			g.sums[to*g.width+x] += share * sum
		}
	}
	d.mu.Unlock()
	return d.Decision.Put(y, row)
}

// Resolve implements Decision.
func (d *keypointsDecision) Resolve(peers Peers) error {
	whole := d.grey
	whole.sums = slices.Clone(whole.sums)
	if err := peers.Sum(whole.sums); err != nil {
		return err
	}
	d.marks = newMarks(whole.keypoints(d.op.count), whole.in)
	return nil
}

// Row implements Decision.
func (d *keypointsDecision) Row(y int, dst []byte) error {
	if err := d.Decision.Row(y, dst); err != nil {
		return err
	}
	if d.op.pixel.Nodata == "" {
		d.marks.draw(y, dst, d.op.pixel.Type)
		return nil
	}
	before := slices.Clone(dst)
	d.marks.draw(y, dst, d.op.pixel.Type)
	missingRestorer(d.op.pixel, d.op.pixel)(dst, before)
	return nil
}

// greyCopy is an RGB image in grey, reduced to at most features.Side. Its cells are exact sums over
// areas, so the order of rows does not matter.
type greyCopy struct {
	in            Shape
	width, height int
	sums          []int64 // the mean of each cell × the number of the image's pixels
}

func newGreyCopy(in Shape) greyCopy {
	w, h := features.Fit(in.Width, in.Height, min(features.Side, max(in.Width, in.Height)))
	return greyCopy{in, w, h, make([]int64, w*h)}
}

// cellsOf yields the cells that pixel i overlaps along a side, and its share in each. The shares in
// one cell add up to pixels.
func cellsOf(i, pixels, cells int) iter.Seq2[int, int64] {
	return func(yield func(int, int64) bool) {
		pixel := Rows{i * cells, (i + 1) * cells}
		for c := pixel.Lo / pixels; c*pixels < pixel.Hi; c++ {
			if !yield(c, int64(pixel.Intersect(Rows{c * pixels, (c + 1) * pixels}).Len())) {
				return
			}
		}
	}
}

// across returns the sums of one row, with the shares of cellsOf.
func (g *greyCopy) across(row []byte) (sums [features.Side]int64) {
	from, used := 0, 0 // the cell's first pixel, and the part of its grey that the previous cell has
	for c := range g.width {
		end := (c + 1) * g.in.Width
		to, sum, part := end/g.width, 0, 0
		for p := row[3*from : 3*to]; len(p) >= 3; p = p[3:] {
			sum += int(features.Grey(p[0], p[1], p[2]))
		}
		if p := row[3*to:]; len(p) >= 3 {
			part = end % g.width * int(features.Grey(p[0], p[1], p[2]))
		}
		sums[c] = int64(sum*g.width - used + part)
		from, used = to, part
	}
	return sums
}

// keypoints returns up to count keypoints of a complete copy.
func (g *greyCopy) keypoints(count int) []features.Keypoint {
	means, pixels := make([]byte, len(g.sums)), int64(g.in.Width)*int64(g.in.Height)
	for i, sum := range g.sums {
		means[i] = byte((sum + pixels/2) / pixels)
	}
	all := distinct(features.Keypoints(features.Plane{Width: g.width, Height: g.height, Samples: means}))
	return all[:min(len(all), count)]
}

// distinct drops keypoints that are close to an earlier one. A strong corner is found in many sizes,
// whose marks would hide each other.
func distinct(all []features.Keypoint) (points []features.Keypoint) {
	for _, p := range all {
		near := func(q features.Keypoint) bool {
			dx, dy, r := int(p.X)-int(q.X), int(p.Y)-int(q.Y), markScale*max(p.Radius(), q.Radius())
			return float64(dx*dx+dy*dy) < r*r
		}
		if !slices.ContainsFunc(points, near) {
			points = append(points, p)
		}
	}
	return points
}

// mark is a circle with a line from its centre to its rim. Lengths are whole pixels, so that all
// processors agree.
type mark struct {
	x, y, radius int
	cos, sin     int     // of the line's direction, × markUnit
	width        int     // of the stroke
	green        float64 // share of white; red and blue are 0
}

const (
	markUnit  = 1 << 10
	markScale = 1.0 / 3 // of a keypoint's radius; whole ones would cover the image
)

// marks are drawn in order on an RGB image.
type marks []mark

// newMarks returns a green mark for each keypoint, over a black shadow that shows on bright and on
// green images.
func newMarks(points []features.Keypoint, in Shape) marks {
	const strokes = 500 // that fill the longer side
	long := max(in.Width, in.Height)
	w, h := features.Fit(in.Width, in.Height, features.Side)
	width := max(1, (long+strokes/2)/strokes)
	var shadows, green marks
	for _, p := range points {
		sin, cos := math.Sincos(float64(p.Angle) * math.Pi / 128)
		m := mark{
			x: (2*int(p.X) + 1) * in.Width / (2 * w), y: (2*int(p.Y) + 1) * in.Height / (2 * h),
			radius: int(math.Round(markScale * p.Radius() * float64(long) / features.Side)),
			cos:    int(math.Round(cos * markUnit)), sin: int(math.Round(sin * markUnit)),
			width: 2 * width,
		}
		shadows = append(shadows, m)
		m.width, m.green = width, 1
		green = append(green, m)
	}
	return append(shadows, green...)
}

// draw draws the part of the marks that lies in row y.
func (ms marks) draw(y int, row []byte, t dtype.Type) {
	size := 3 * t.Bytes()
	for _, m := range ms {
		dy, reach := y-m.y, m.radius+m.width
		if dy < -reach || dy > reach {
			continue
		}
		var colour [3 * 4]byte
		t.Set(colour[:], 1, m.green*t.White())
		beyond := func(diameter int) int { // the first column from the centre that is outside a circle
			return sort.Search(reach, func(dx int) bool { return 4*(dx*dx+dy*dy) >= diameter*diameter })
		}
		inner, outer := beyond(max(0, 2*m.radius-m.width)), beyond(2*m.radius+m.width)
		half := m.width * markUnit / 2
		line := whereWithin(Rows{-reach, reach + 1}, m.cos, m.sin*dy, Rows{-half, m.radius * markUnit})
		line = whereWithin(line, -m.sin, m.cos*dy, Rows{-half, half})
		for _, columns := range [...]Rows{{1 - outer, 1 - inner}, {inner, outer}, line} {
			columns = columns.shifted(m.x).Clamp(len(row) / size)
			for x := columns.Lo; x < columns.Hi; x++ {
				copy(row[size*x:], colour[:size])
			}
		}
	}
}

// whereWithin returns the columns x for which slope × x + offset is one of values.
func whereWithin(columns Rows, slope, offset int, values Rows) Rows {
	if slope < 0 {
		slope, offset, values = -slope, -offset, Rows{1 - values.Hi, 1 - values.Lo}
	}
	reaches := func(v int) int {
		return columns.Lo + sort.Search(columns.Len(), func(i int) bool { return slope*(columns.Lo+i)+offset >= v })
	}
	return Rows{reaches(values.Lo), reaches(values.Hi)}
}

// reference returns the image with the marks, pixel by pixel.
func (ms marks) reference(in Planes, t dtype.Type) Planes {
	out := identity.Reference(in)
	h, w := in[0].Dims()
	for _, m := range ms {
		radius, half, reach := float64(m.radius), float64(m.width)/2, 2*(m.radius+m.width)
		within := func(v, end float64) bool { return -half <= v && v < end }
		for y := max(0, m.y-reach); y < min(h, m.y+reach); y++ {
			for x := max(0, m.x-reach); x < min(w, m.x+reach); x++ {
				dx, dy := x-m.x, y-m.y
				along, across := float64(m.cos*dx+m.sin*dy)/markUnit, float64(m.cos*dy-m.sin*dx)/markUnit
				if within(math.Sqrt(float64(dx*dx+dy*dy))-radius, half) || within(along, radius) && within(across, half) {
					for c, v := range [...]float64{0, m.green * t.White(), 0} {
						out[c].Set(y, x, v)
					}
				}
			}
		}
	}
	return out
}
