package kernels

import (
	"errors"
	"iter"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/internal/rank"
	"halorun/kernels/slabs"
)

// Volumetric is an Op that also reads other planes along z. Its Border holds along z, too. It takes care of alpha and
// nodata itself. As a plain Op it computes a volume of one plane.
type Volumetric interface {
	Op
	// OutPlanes returns the number of planes of the result for a volume of so many. Its error says what is wrong and what
	// to do.
	OutPlanes(planes int) (int, error)
	// InPlanes returns the planes that plane z of the result needs. They may lie outside the volume. Neither end
	// decreases with z, unless the op has a method Reorders that returns true. Such an op only copies one plane.
	InPlanes(z, planes int) Rows
	// BindPlanes returns the fast path for a volume whose planes have the shape in.
	BindPlanes(in Shape, planes int) PlanesApplier
	// ReferencePlanes plainly computes the result for a volume, which has an element for each
	// plane.
	ReferencePlanes(in []Planes) []Planes
}

// PlanesApplier computes the same rows of successive planes, so it may keep work from one call for the next. Only one
// goroutine may use it at a time.
type PlanesApplier interface {
	// ApplyPlanes computes the rows out of plane z of the result. src has the rows InRows(out) of
	// each plane of InPlanes(z). Border has already replaced planes and rows outside the volume.
	ApplyPlanes(dst [][]byte, src [][][]byte, z int, out Rows)
}

// VolumeGlobal is a Global whose decision must know where the rows of a volume lie. Others, such as those that count a
// histogram, take a volume as one tall image.
type VolumeGlobal interface {
	Global
	// DecideVolume returns an empty decision for planes of the shape in, whose rows have the
	// numbers of a layout.
	DecideVolume(in Shape, layout slabs.Layout, runs []Rows, room Room) (Decision, error)
}

// onePlane is the Applier of a Volumetric as a plain Op.
type onePlane struct {
	op Volumetric
	in Shape
}

// Apply implements Applier.
func (p onePlane) Apply(dst, src [][]byte, out Rows) {
	p.op.BindPlanes(p.in, 1).ApplyPlanes(dst, slices.Repeat([][][]byte{src}, p.op.InPlanes(0, 1).Len()), 0, out)
}

// AlongZ reports whether the call has a parameter that makes it work on a volume.
func (c Call) AlongZ() bool { return c.Def.alongZ != nil && c.Def.alongZ(c.Args) }

// AlongZ reports whether any argument of Parse is a call that works on a volume.
func AlongZ(args []string) bool { return slices.ContainsFunc(skim(args, true), Call.AlongZ) }

// overParam is the parameter of operations that count a histogram.
var overParam = Param{
	Name: "over", Label: "Histogram of", Kind: KindChoice, Text: "plane", Choices: []string{"plane", "volume"}, optional: true,
	Doc: "volume counts all planes along z together",
}

func overVolume(a Args) bool { return a.Text(overParam.Name) == "volume" }

// errFlattened guards against an op that wraps a Volumetric, since it would compute each plane by itself.
var errFlattened = errors.New("cannot work along z on such samples")

// alongZ counts the steps and decisions that work along z.
func (l stageList) alongZ() (n int) {
	for _, s := range l {
		if s.OverVolume {
			n++
		}
		for _, step := range s.Steps {
			if step.IsVolumetric() {
				n++
			}
		}
	}
	return n
}

// IsVolumetric reports whether the step's op is a Volumetric.
func (s Step) IsVolumetric() bool {
	_, ok := s.Op.(Volumetric)
	return ok
}

// Around returns the parts of a stage before and after step i.
func (s Stage) Around(i int) (before, after Stage) {
	pixel := s.InPixel
	for _, step := range s.Steps[:i] {
		pixel = pixel.after(step.Op)
	}
	before = Stage{Rearrange: s.Rearrange, Steps: s.Steps[:i], In: s.In, Out: s.Steps[i].In, InPixel: s.InPixel, OutPixel: pixel}
	return before, Stage{Steps: s.Steps[i+1:], In: s.Steps[i].Out, Out: s.Out, InPixel: pixel.after(s.Steps[i].Op), OutPixel: s.OutPixel}
}

// undecided hides that an op is a Global.
type undecided struct{ Op }

// Undecided returns the stage that only computes the rows for the decision of s.
func (s Stage) Undecided() Stage {
	if s.Global() == nil {
		return s
	}
	s.Steps, s.OverVolume = slices.Clone(s.Steps), false
	last := &s.Steps[len(s.Steps)-1]
	last.Op = undecided{last.Op}
	return s
}

// Tall returns a stage that stands for all planes of one with OverVolume. It has only the Global, and before it a Grid of
// the volume. It cannot have a Pipeline.
func (s Stage) Tall(layout slabs.Layout) Stage {
	s.Out.Height = layout.Len()
	steps := []Step{{Op: s.Global(), In: s.Out, Out: s.Out}}
	g := s.Grid()
	if g != nil && g.Code.AlongZ() {
		steps = slices.Insert(steps, 0, Step{Op: g, In: s.Out, Out: s.Out})
	}
	return Stage{Steps: steps, In: s.Out, Out: s.Out, InPixel: s.OutPixel, OutPixel: s.OutPixel, OverVolume: true, Layout: layout}
}

// Decide returns an empty decision of the stage's Global for some runs of its rows.
func (s Stage) Decide(runs []Rows, room Room) (Decision, error) {
	return emptyDecision(s.Global(), s.Out, s.Layout, runs, room)
}

// emptyDecision returns an empty decision of a Global. all is the shape of the rows of all planes,
// and layout is zero for an image.
func emptyDecision(g Global, all Shape, layout slabs.Layout, runs []Rows, room Room) (Decision, error) {
	volume, ok := g.(VolumeGlobal)
	if ok && layout.IsVolume() {
		return volume.DecideVolume(Shape{all.Width, layout.Height, all.Channels}, layout, runs, room)
	}
	return g.Decide(all, runs, room)
}

// planeKeeper is a Volumetric whose applier has scratch memory that grows with the rows. planesBytes returns it.
type planeKeeper interface {
	planesBytes(in Shape, rows, window int) int64
}

// PlanesBytes returns the scratch memory of a Volumetric's applier that gets so many rows of a window of planes.
func (s Step) PlanesBytes(rows, window int) int64 {
	k, ok := s.Op.(planeKeeper)
	if ok {
		return k.planesBytes(s.In, rows, window)
	}
	return 0
}

// Filters along z share the code below.

// sizeZParam is the parameter of filters whose windows have no weights.
func sizeZParam(most float64) Param {
	return Param{
		Name: "size-z", Label: "Planes", Kind: KindInt, Default: 1, Min: 1, Max: most, Odd: true, Usual: Range{1, 9}, Step: 2, optional: true,
		Doc: "planes of the window along z; 1 takes each plane by itself",
	}
}

func hasSizeZ(a Args) bool { return a.Int("size-z") != 1 }

// reachZ has the methods of a Volumetric that reads so many planes on each side.
type reachZ int

func (r reachZ) OutPlanes(planes int) (int, error) { return planes, nil }
func (r reachZ) InPlanes(z, _ int) Rows            { return Rows{z, z + 1}.Grow(int(r)) }
func (r reachZ) depth() int                        { return 2*int(r) + 1 }

// windowOf returns some planes of a volume, which may lie outside it.
func windowOf[P any](volume []P, planes Rows, border Border) (window []P) {
	for z := planes.Lo; z < planes.Hi; z++ {
		window = append(window, volume[border.At(z, len(volume))])
	}
	return window
}

// planeWindow is the input of a call of ApplyPlanes, for an op that reads as many rows above as below.
type planeWindow struct {
	planes [][][]byte
	first  int      // the number of their first row
	column [][]byte // one row of each plane
}

func (w *planeWindow) set(src [][][]byte, out Rows) {
	w.planes, w.first = src, out.Lo-(len(src[0])-out.Len())/2
}

// middle returns row y of the middle plane.
func (w *planeWindow) middle(y int) []byte { return w.planes[len(w.planes)/2][y-w.first] }

// reader returns the Reader whose rows combine makes from the same row of all planes.
func (w *planeWindow) reader(combine func(dst []byte, planes [][]byte)) Reader {
	return func(y int, dst [][]byte) error {
		for i, row := range dst {
			w.column = w.column[:0]
			for _, plane := range w.planes {
				w.column = append(w.column, plane[y+i-w.first])
			}
			combine(row, w.column)
		}
		return nil
	}
}

// planeCache keeps what an applier derives from each plane of its input, for the calls that follow.
type planeCache struct {
	held map[int][][]byte
	free [][][]byte
	next int // the plane after the latest result
	out  Rows
}

// begin starts a call of ApplyPlanes that needs no plane before first.
func (c *planeCache) begin(z int, out Rows, first int) {
	if z != c.next || out != c.out {
		*c = planeCache{held: make(map[int][][]byte), out: out}
	}
	c.next = z + 1
	for k, rows := range c.held {
		if k < first {
			c.free = append(c.free, rows)
			delete(c.held, k)
		}
	}
}

// plane returns the rows for plane z, which have a shape. It calls fill unless it has them.
func (c *planeCache) plane(z int, s Shape, fill func(dst [][]byte)) [][]byte {
	if c.held[z] != nil {
		return c.held[z]
	}
	if len(c.free) == 0 {
		c.free = append(c.free, makeRows(s))
	}
	c.held[z], c.free = c.free[0], c.free[1:]
	fill(c.held[z])
	return c.held[z]
}

// copyAlpha gives a row the alpha of another, if pixels have any.
func (p Pixel) copyAlpha(dst, src []byte, s Shape) {
	if p.Alpha {
		at := s.Channels - p.Type.Bytes()
		rowbuf.CopyParts(dst[at:], s.Channels, src[at:], s.Channels, p.Type.Bytes(), s.Width)
	}
}

// referenceOfPicks is the reference of an op that picks one of the valid samples in a cuboid around each sample. Alpha and
// missing samples stay. The border rule is replicate.
func referenceOfPicks(in []Planes, r rank.Window, reach reachZ, p Pixel, pick func(samples []float64) float64) []Planes {
	missing, isMissing := nodataOf(p)
	var samples []float64
	return eachVoxel(in, p, func(z, band, y, x int) float64 {
		if isMissing(in[z][band].At(y, x)) {
			return missing
		}
		samples = samples[:0]
		for v := range cuboidAt(windowOf(in, reach.InPlanes(z, 0), BorderReplicate), band, y, x, r) {
			if !isMissing(v) {
				samples = append(samples, v)
			}
		}
		return pick(samples)
	})
}

// cuboidAt yields the samples of a window in each plane.
func cuboidAt(planes []Planes, band, y, x int, r rank.Window) iter.Seq[float64] {
	h, w := planes[0][0].Dims()
	return func(yield func(float64) bool) {
		for _, plane := range planes {
			for i := y - r.Height/2; i <= y+r.Height/2; i++ {
				reach := r.Reach(i - y)
				for j := x - reach; j <= x+reach; j++ {
					if !yield(plane[band].At(BorderReplicate.At(i, h), BorderReplicate.At(j, w))) {
						return
					}
				}
			}
		}
	}
}

// eachVoxel returns the volume with the alpha of in, and with the given colours.
func eachVoxel(in []Planes, p Pixel, colour func(z, band, y, x int) float64) (out []Planes) {
	h, w := in[0][0].Dims()
	for z := range in {
		out = append(out, newPlanes(len(in[z]), h, w))
		for band, plane := range out[z] {
			plane.Apply(func(y, x int, v float64) float64 {
				if p.Alpha && band == len(in[z])-1 {
					return v
				}
				return colour(z, band, y, x)
			}, in[z][band])
		}
	}
	return out
}
