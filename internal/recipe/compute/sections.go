package compute

import (
	"context"
	"image"
	"math"
	"slices"
	"time"

	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/view"
	"halorun/internal/recipe"
	"halorun/internal/regions"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// sections is the Layout of an image that is divided into ranges of columns. A thread computes one like a narrow image.
// Each section is cut into boxes, and the boxes side by side make up a turn. Work goes turn by
// turn, so that the reduced rows of a section (its fragments) do not wait long for its neighbour's:
//
//	           section 0   section 1   section 2
//	          ┌───────────┬───────────┬──────┐
//	turn 0    │   box 0   │   box 1   │  2   │
//	          ├───────────┼───────────┼──────┤
//	turn 1    │   box 3   │   box 4   │  5   │
//	          └───────────┴───────────┴──────┘
//
// A task is a run of rows of a box. Each box decodes the chunks around it again. If tasks are short, those of a box
// share their chunks. The sections and boxes of a stack count on from plane to plane.
//
// Sections have the same width in all levels, as the shards of OME-Zarr do. Two sections thus make one of the next level.
type sections struct {
	image, whole *recipe.Image   // the job, and one of its planes
	images       []*recipe.Image // of each section of a plane
	shape        cascade.Shape
	planes       int
	turn         int // the height of a box

	// Only a plan needs these.
	order   *regions.Order // its planes are the boxes
	windows view.Windows   // the input of each box
	input   *TallInput     // nil if each task decodes its own input
}

func newSections(p *recipe.Image) *sections {
	plane, planes := dividedPlane(p)
	s := &sections{image: p, whole: new(*plane), planes: planes, turn: p.Output.Height}
	s.whole.Output = plane.Output.InSections(p.Output.Section)
	s.shape = s.whole.Output.Chunks().Shape
	// Other sections were chosen for many threads. After a resume with few, their fragments wait in a scratch file.
	if s.shape.Section == usualWidth(plane) {
		s.turn = max(1, s.shape.Section/2/s.shape.Chunk.Height) * s.shape.Chunk.Height
	}
	for section := range s.shape.Sections() {
		own := *s.whole
		stage, have := own.Stages[0].Section(s.columns(section))
		own.Stages, own.Columns = []kernels.Stage{stage}, shifted(have, own.Columns.Lo)
		s.images = append(s.images, &own)
	}
	return s
}

// columns returns the columns that the chunk rows of a section need.
func (s *sections) columns(section int) kernels.Rows {
	return kernels.Rows(s.shape.NeedsColumns(s.shape.InSection(section, 0)))
}

// boxes returns the number of boxes in a plane.
func (s *sections) boxes() int { return len(s.images) * ceilDiv(s.whole.Output.Height, s.turn) }

// box returns where a box lies.
func (s *sections) box(box int) (plane, section int, rows kernels.Rows) {
	top := box % s.boxes() / len(s.images) * s.turn
	return box / s.boxes(), box % len(s.images), kernels.Rows{Lo: top, Hi: top + s.turn}.Clamp(s.whole.Output.Height)
}

// boxAt returns the box that has a row of a section.
func (s *sections) boxAt(plane, section, y int) int {
	return plane*s.boxes() + y/s.turn*len(s.images) + section
}

// form describes a box. Empty space beside other pixels is only filled and copied, so it counts less.
func (s *sections) form(box int) regions.Form {
	const emptyShare = 8
	_, section, rows := s.box(box)
	width := s.columns(section).Len()
	if where, _ := s.whole.Stages[0].Occupies(); where != nil {
		width = 1 + width/emptyShare + rowset.Set(where(rows)).Within(s.columns(section)).Len()
	}
	return regions.Form{Height: rows.Len(), RowBytes: width * s.whole.Output.PixelBytes(), Step: s.shape.Chunk.Height}
}

// inRows returns the rows of INPUT that some chunk rows read.
func (s *sections) inRows(rows kernels.Rows) kernels.Rows {
	return s.whole.Stages[0].InRows(s.shape.MadeFrom(rows))
}

// numbered returns the layout with the fields that a plan for so many threads needs.
func (s sections) numbered(threads int) *sections {
	forms, areas := make([]regions.Form, s.boxes()), make([]image.Rectangle, s.boxes())
	for box := range forms {
		_, section, rows := s.box(box)
		columns, rows := s.images[section].Columns, s.inRows(rows)
		forms[box], areas[box] = s.form(box), image.Rect(columns.Lo, rows.Lo, columns.Hi, rows.Hi)
	}
	s.order = regions.New(s.planes*len(forms), nil, func(box int) regions.Form { return forms[box%len(forms)] })
	// With so many chunk rows for each thread, few are decoded again, and the lists of one cache for all would be long.
	const many = 64
	few := s.order.Len() < many*threads*s.shape.Chunk.Height
	if p := s.whole; few && p.Chunks.Any() && p.Chunks.Width < p.Input.Width {
		s.windows = view.NewWindows(areas, p.Chunks)
		s.input = &TallInput{RowBytes: s.windows.Size.X * p.Stages[0].In.Channels, ChunkRows: p.Chunks.Height, Cache: s.cache}
	}
	return &s
}

// cache implements TallInput.Cache.
func (s *sections) cache(in *raster.Reader, wanted []kernels.Rows, memory int64) (*chunkrows.Cache, func()) {
	cache, done := in.CacheOfWindows(s.windows, Spans(wanted), memory)
	needed := make([]kernels.Sparse, len(s.images))
	for section, p := range s.images {
		needed[section] = p.Stages[0].Input()
	}
	cache.Only(func(numbers kernels.Rows) (all []kernels.Rows) {
		box := numbers.Lo / s.windows.Size.Y
		section, shift := box%len(s.images), s.windows.Shift(box)
		columns := shifted(s.images[section].Columns, shift.X)
		if needed[section] == nil {
			return []kernels.Rows{columns}
		}
		for _, run := range needed[section](shifted(numbers, -shift.Y)) {
			all = append(all, shifted(run, columns.Lo))
		}
		return all
	})
	return cache, done
}

func (s *sections) Next(now State) Part {
	s = s.numbered(now.Ranks * now.Threads)
	p := tallPart(s, s.image.Tall(s.shape.Section, s.order.Len()), s.order)
	p.Input, p.ChunkRows = s.input, now.ChunkRows
	var done []regions.Region
	height, across := s.whole.Output.Height, len(s.images)
	for _, run := range now.Done {
		if s.whole.Output.Stacked {
			p.Finished = p.Finished.With(kernels.Rows{Lo: ceilDiv(run.Lo, height*across), Hi: run.Hi / (height * across)})
		}
		for run.Len() > 0 {
			section, y := run.Lo/height, run.Lo%height
			rows := kernels.Rows{Hi: min(run.Len(), height-y, s.turn-y%s.turn)}
			done = append(done, regions.Region{Plane: s.boxAt(section/across, section%across, y), Rows: shifted(rows, y%s.turn)})
			run.Lo += rows.Len()
		}
	}
	p.Done = s.order.Numbers(done)
	return p
}

func (s *sections) Memory(int) Memory {
	return Memory{Forms: s.images[:1], Lists: eachChunkRow * int64(s.image.Output.Planes().Len()), Cache: math.MaxInt64}
}

func (s *sections) Tasks(_ int, runs []kernels.Rows) (all []Task) {
	for number, r := range s.order.Numbered(runs) {
		plane, section, rows := s.box(r.Plane)
		columns := shifted(kernels.Rows{Hi: s.shape.Section}, section*s.shape.Section).Clamp(s.whole.Output.Width)
		all = append(all, Task{Planes: rowset.One(plane), Rows: shifted(r.Rows, rows.Lo), Columns: columns, Number: number})
	}
	return all
}

// shiftOf returns by how much the input of a task is moved in the TallInput.
func (s *sections) shiftOf(t Task) image.Point {
	return s.windows.Shift(s.boxAt(t.Planes.Lo, t.Columns.Lo/s.shape.Section, t.Rows.Lo))
}

func (s *sections) Reads(tasks []Task) (all []kernels.Rows) {
	for _, t := range tasks {
		all = appendRun(all, shifted(s.inRows(t.Rows), s.shiftOf(t).Y))
	}
	return all
}

// inputOf returns the input of a task, whose section is p.
func (s *sections) inputOf(t *Thread, task Task, p *recipe.Image) planeInput {
	if t.Rows == nil {
		return t.decoding(p, task.Planes.Lo)
	}
	in, shift := p.Stages[0].In, s.shiftOf(task)
	wide := rowbuf.New(ceilDiv(tilesize.LocalBytes, s.input.RowBytes), s.input.RowBytes)
	return unskipped(in.RowBytes(), func(y int, dst [][]byte) error {
		for rows := range slices.Chunk(dst, len(wide)) {
			if err := t.Rows(y+shift.Y, wide[:len(rows)]); err != nil {
				return err
			}
			for i, row := range rows {
				copy(row, wide[i][(p.Columns.Lo+shift.X)*in.Channels:])
			}
			y += len(rows)
		}
		return nil
	})
}

// Run gives put the columns that the chunk rows of the section need.
func (s *sections) Run(ctx context.Context, t *Thread, task Task, put Consumer) error {
	section, began := task.Columns.Lo/s.shape.Section, time.Now()
	p, out := s.images[section], s.whole.Output
	to := target{&s.shape, (task.Planes.Lo*len(s.images) + section) * out.Height, task.Number - task.Rows.Lo}
	columns, size := shifted(s.columns(section), s.whole.Columns.Lo-p.Columns.Lo), out.PixelBytes()
	var parts [][]byte
	err := t.forPlane(s.inputOf(t, task, p)).allStages(ctx, plane{p, to}.part(), task.Rows, func(tile Tile, rows [][]byte) ([][]byte, error) {
		parts = parts[:0]
		for _, row := range rows {
			parts = append(parts, row[columns.Lo*size:columns.Hi*size])
		}
		_, err := put(tile, parts)
		return rows, err
	})
	if err == nil && out.Stacked {
		t.worked(task.Planes.Lo, began, task.Rows.Hi == out.Height && task.Columns.Hi == out.Width)
	}
	return err
}
