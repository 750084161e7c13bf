package recipe

import (
	"cmp"
	"context"
	"iter"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// Sections divides a wide picture into ranges of columns. A lane computes one like a narrow picture, and reads the
// columns beside it by itself. Work goes through boxes, so that the fragments of a section do not wait long for those of
// its neighbour:
//
//	           section 0   section 1   section 2
//	          ┌───────────┬───────────┬──────┐
//	turn 0    │   box 0   │   box 1   │  2   │
//	          ├───────────┼───────────┼──────┤
//	turn 1    │   box 3   │   box 4   │  5   │
//	          └───────────┴───────────┴──────┘
//
// The sections and boxes of a stack count on from plane to plane.
type Sections struct {
	Shape cascade.Shape
	Form  *Picture // of the first section; it stands for all where only memory matters
	Tall  *Picture // whose rows are those of all boxes, for plans

	whole *Picture       // a plane
	order *regions.Order // its planes are the boxes
	turn  int            // the height of a box
}

const (
	// leastDivided is the width from which a picture gets sections. Most slides are narrower, and decode each chunk once.
	leastDivided = 1 << 17
	// A section has chunk rows of about sectionBytes, and at most sectionPixels. But it is at least sectionChunks chunks of
	// INPUT wide, because the chunks on both sides of it are decoded again.
	sectionBytes, sectionPixels, sectionChunks = 16 << 20, 1 << 15, 16
)

// sectionWidth returns the least width of a section.
func (p *Picture) sectionWidth(chunkHeight int) int {
	column := max(chunkHeight*p.Output.PixelBytes(), p.Chunks.Height*p.Input.PixelBytes())
	width := min(sectionBytes/column, sectionPixels)
	if p.Packed {
		width = max(width, sectionChunks*p.Chunks.Width)
	}
	return width
}

// dividedPlane returns the Picture that stands for all planes, and their number. It is nil if they cannot have sections.
func (p *Picture) dividedPlane() (plane *Picture, count int) {
	plane, count = p, 1
	if s := p.Stack; s != nil {
		if len(s.Forms) > 1 || s.Volumes != nil || s.Out.Deep() || s.pageFiles != nil || s.SharesChunks(0) {
			return nil, 0
		}
		plane, count = s.Forms[0], s.Input.Count
	}
	if !plane.Output.InChunks() || !plane.Streams() || !plane.Parts || p.Untried || !plane.Stages[0].HasSections() {
		return nil, 0
	}
	return plane, count
}

// InSections returns the picture with Sections, if it is wide and its job allows that. width replaces the usual least
// width of a section unless it is 0.
func (p *Picture) InSections(width int) *Picture {
	plane, planes := p.dividedPlane()
	if plane == nil || width == 0 && plane.Output.Width < leastDivided {
		return p
	}
	shape := plane.Output.Chunks().Shape
	width = cmp.Or(width, plane.sectionWidth(shape.Chunk.Height))
	shape.Section = shape.Chunk.Width
	for shape.Section < width || shape.Section%(2*shape.Grain) != 0 {
		shape.Section += shape.Chunk.Width
	}
	if shape.Section > plane.Output.Width/2 {
		return p
	}
	divided, whole := *p, *plane
	divided.Output, whole.Output = p.Output.InSections(shape.Section), plane.Output.InSections(shape.Section)
	s := &Sections{Shape: shape, whole: &whole, turn: max(1, shape.Section/2/shape.Chunk.Height) * shape.Chunk.Height}
	s.Form, _ = s.picture(0)
	forms := make([]regions.Form, s.boxes())
	for box := range forms {
		forms[box] = s.form(box)
	}
	s.order = regions.New(planes*len(forms), nil, func(box int) regions.Form { return forms[box%len(forms)] })
	tall, all := divided, kernels.Shape{Width: shape.Section, Height: s.order.Len(), Channels: p.Output.PixelBytes()}
	tall.Stages, tall.Orders = []kernels.Stage{{In: all, Out: all}}, []*regions.Order{s.order}
	divided.Sections, s.Tall = s, &tall
	return &divided
}

// PlaneOf returns the plane that has a section.
func (s *Sections) PlaneOf(section int) int { return section / s.Shape.Sections() }

// columns returns the columns that the chunk rows of a section need.
func (s *Sections) columns(section int) kernels.Rows {
	return kernels.Rows(s.Shape.NeedsColumns(s.Shape.InSection(section%s.Shape.Sections(), 0)))
}

// boxes returns the number of boxes in a plane.
func (s *Sections) boxes() int { return s.Shape.Sections() * ((s.whole.Output.Height-1)/s.turn + 1) }

// box returns the section and the rows of a box.
func (s *Sections) box(box int) (section int, rows kernels.Rows) {
	across := s.Shape.Sections()
	top := box % s.boxes() / across * s.turn
	return box/s.boxes()*across + box%across, kernels.Rows{Lo: top, Hi: top + s.turn}.Clamp(s.whole.Output.Height)
}

// boxAt returns the box that has a row of a section.
func (s *Sections) boxAt(section, y int) int {
	return s.PlaneOf(section)*s.boxes() + y/s.turn*s.Shape.Sections() + section%s.Shape.Sections()
}

// form describes a box. Empty space beside other pixels is only filled and copied, so it counts less.
func (s *Sections) form(box int) regions.Form {
	const emptyShare = 8
	section, rows := s.box(box)
	width := s.columns(section).Len()
	where, _ := s.whole.Stages[0].Occupies()
	if where != nil {
		width = 1 + width/emptyShare + rowset.Set(where(rows)).Within(s.columns(section)).Len()
	}
	return regions.Form{Height: rows.Len(), RowBytes: width * s.whole.Output.PixelBytes(), Step: s.Shape.Chunk.Height}
}

// picture returns the Picture of a section, and the columns of the whole that it has.
func (s *Sections) picture(section int) (_ *Picture, have kernels.Rows) {
	own := *s.whole
	stage, have := own.Stages[0].Section(s.columns(section))
	own.Stages, own.Sections = []kernels.Stage{stage}, nil
	own.Columns = kernels.Rows{Lo: own.Columns.Lo + have.Lo, Hi: own.Columns.Lo + have.Hi}
	return &own, have
}

// Numbers returns the rows of Tall for rows that count through one section after the other.
func (s *Sections) Numbers(rows rowset.Set) rowset.Set {
	var all []regions.Region
	height := s.whole.Output.Height
	for _, run := range rows {
		for run.Len() > 0 {
			section, y := run.Lo/height, run.Lo%height
			n := min(run.Len(), height-y, s.turn-y%s.turn)
			all = append(all, regions.Region{Plane: s.boxAt(section, y), Rows: kernels.Rows{Lo: y % s.turn, Hi: y%s.turn + n}})
			run.Lo += n
		}
	}
	return s.order.Numbers(all)
}

// Regions yields the sections and rows that a run of Tall stands for.
func (s *Sections) Regions(run kernels.Rows) iter.Seq2[int, kernels.Rows] {
	return func(yield func(int, kernels.Rows) bool) {
		for r := range s.order.Regions(run) {
			section, box := s.box(r.Plane)
			if !yield(section, kernels.Rows{Lo: box.Lo + r.Lo, Hi: box.Lo + r.Hi}) {
				return
			}
		}
	}
}

// Compute computes successive tiles of a section. The lane's Put gets the columns that its chunk rows need. memory is as
// for raster.Reader.Cache.
func (s *Sections) Compute(ctx context.Context, l Lane, in *raster.Reader, memory int64, section int, tiles []kernels.Rows) error {
	if in.Stack() != nil {
		plane, err := in.Stack().Plane(s.PlaneOf(section))
		if err != nil {
			return err
		}
		defer plane.Close()
		in = plane
	}
	p, have := s.picture(section)
	columns, size, put := s.columns(section), p.Output.PixelBytes(), l.Put
	var parts [][]byte
	l.Input = p.inputFrom(in, memory)
	l.Put = func(y int, rows [][]byte) error {
		parts = parts[:0]
		for _, row := range rows {
			parts = append(parts, row[(columns.Lo-have.Lo)*size:(columns.Hi-have.Lo)*size])
		}
		return put(y, parts)
	}
	return p.Compute(ctx, &l, tiles)
}
