package kernels

import (
	"errors"
	"slices"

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
	// decreases with z.
	InPlanes(z, planes int) Rows
	// BindPlanes returns the fast path for a volume whose planes have the shape in.
	BindPlanes(in Shape, planes int) PlanesApplier
	// ReferencePlanes is Op.Reference for a volume, which has an element for each plane.
	ReferencePlanes(in []Planes) []Planes
}

// PlanesApplier computes the same rows of successive planes, so it may keep work from one call for the next. Only one
// goroutine may use it at a time.
type PlanesApplier interface {
	// ApplyPlanes is Applier.Apply for plane z of the result. src has the rows InRows(out) of each plane of InPlanes(z).
	// Border has already replaced planes and rows outside the volume.
	ApplyPlanes(dst [][]byte, src [][][]byte, z int, out Rows)
}

// VolumeGlobal is a Global whose decision must know where the rows of a volume lie. Others, such as those that count a
// histogram, take a volume as one tall picture.
type VolumeGlobal interface {
	Global
	// DecideVolume is Decide for planes of the shape in, whose rows have the numbers of a layout.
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
	steps := []Step{{s.Global(), s.Out, s.Out}}
	g := s.Grid()
	if g != nil && g.Code.AlongZ() {
		steps = slices.Insert(steps, 0, Step{g, s.Out, s.Out})
	}
	return Stage{Steps: steps, In: s.Out, Out: s.Out, InPixel: s.OutPixel, OutPixel: s.OutPixel, OverVolume: true, Layout: layout}
}

// Decide returns an empty decision of the stage's Global for some runs of its rows.
func (s Stage) Decide(runs []Rows, room Room) (Decision, error) {
	return emptyDecision(s.Global(), s.Out, s.Layout, runs, room)
}

// emptyDecision returns that of a Global. all is the shape of the rows of all planes, and layout is zero for a picture.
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
