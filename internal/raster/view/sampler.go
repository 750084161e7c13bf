package view

import (
	"image"
	"math"
	"slices"
	"sort"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/resample"
	"halorun/internal/raster/source"
)

// Sampler assembles areas of a grid from the cells of a plane. All areas must lie on that plane. It is safe for
// concurrent use.
//
//	plane ─► cells, in the spill buffer until the grid has used them up ─► picked or weighted ─► box of the grid
type Sampler struct {
	*Cells
	// Plan weighs the pixels. If it is nil, they are picked.
	Plan *resample.Plan
	// Columns and Rows map the grid's positions from lo to hi-1 to the plane's, which rise or fall.
	Columns, Rows func(lo, hi int) []int
}

// piece is an area of the grid that is filled at once. Without a Plan, it shows some columns and rows of one cell.
type piece struct {
	image.Rectangle
	xs, ys []int
}

// under returns the area of the plane from which the piece picks.
func (p piece) under() image.Rectangle {
	area := image.Rect(p.xs[0], p.ys[0], p.xs[len(p.xs)-1], p.ys[len(p.ys)-1])
	area.Max = area.Max.Add(image.Pt(1, 1))
	return area
}

// copies reports whether the piece has the pixels of that area as they are.
func (p piece) copies() bool { return p.xs != nil && consecutive(p.xs) && consecutive(p.ys) }

// consecutive reports whether each number is 1 more than that before it.
func consecutive(numbers []int) bool {
	for i, n := range numbers {
		if n != numbers[0]+i {
			return false
		}
	}
	return true
}

// pieces divides an area, row by row.
func (s *Sampler) pieces(area image.Rectangle) (all []piece) {
	if area.Empty() {
		return nil
	}
	if s.Plan != nil {
		for part := range s.weighedAtOnce(area).Parts(area.Sub(area.Min)) {
			all = append(all, piece{Rectangle: part.Add(area.Min)})
		}
		return all
	}
	across, y := byCell(s.Columns(area.Min.X, area.Max.X), s.Left, s.Width), area.Min.Y
	for _, ys := range byCell(s.Rows(area.Min.Y, area.Max.Y), s.Top, s.Height) {
		x := area.Min.X
		for _, xs := range across {
			all = append(all, piece{image.Rect(x, y, x+len(xs), y+len(ys)), xs, ys})
			x += len(xs)
		}
		y += len(ys)
	}
	return all
}

// byCell cuts columns or rows where they leave a cell. The first cell begins so far before 0.
func byCell(all []int, before, size int) (runs [][]int) {
	for len(all) > 0 {
		n := sort.Search(len(all), func(i int) bool { return (all[i]+before)/size != (all[0]+before)/size })
		runs, all = append(runs, all[:n]), all[n:]
	}
	return runs
}

// weighedAtOnce returns the size of the pieces of an area, for a Plan.
func (s *Sampler) weighedAtOnce(area image.Rectangle) (g chunkrows.Grid) {
	const mostColumns = 1024 // for the processor's caches
	const mostRows = 1 << 16 // of the plane, whose weights are in memory
	step := math.Abs(s.Plan.X.Step)
	columns := min(float64(max(s.Width, PartBytes/s.PixelBytes/s.Height))/step, mostColumns)
	if step >= 1 { // many rows of cells would wait for their other columns
		columns = max(columns, float64(s.Width)/step)
	}
	g.Width = min(int(columns)+2, area.Dx())
	g.Height = max(1, min(PartBytes/s.resultBytes()/g.Width, int(mostRows/max(1, math.Abs(s.Plan.Y.Step)))))
	return g
}

// resultBytes returns the size of a pixel of the grid.
func (s *Sampler) resultBytes() int {
	if s.Plan == nil {
		return s.PixelBytes
	}
	return len(s.Plan.Bands) * s.Plan.Result().Bytes()
}

// Missing returns the cells that an area needs, and that the spill buffer lacks.
func (s *Sampler) Missing(area image.Rectangle) (cells []image.Rectangle) {
	if s.Plan != nil {
		cells = slices.Collect(s.Parts(s.Plan.Under(area)))
	} else {
		for _, p := range s.pieces(area) {
			cells = append(cells, p.under())
		}
	}
	for i, part := range cells {
		cells[i] = s.around(part)
	}
	return slices.DeleteFunc(cells, func(cell image.Rectangle) bool { return s.Spill.has(s.Cells, cell) })
}

// Read fills a box.
func (s *Sampler) Read(b source.Box) error {
	for _, p := range s.pieces(b.Rectangle) {
		if err := s.fill(p, b.Part(p.Rectangle)); err != nil {
			return err
		}
	}
	return nil
}

// Lend passes the pixels of an area to a function, in boxes that it must neither change nor keep.
func (s *Sampler) Lend(area image.Rectangle, use func(source.Box)) error {
	for _, p := range s.pieces(area) {
		b, done, err := s.borrow(p)
		if err != nil {
			return err
		}
		use(b)
		done()
	}
	return nil
}

// borrow returns the pixels of a piece, which are valid until done is called.
func (s *Sampler) borrow(p piece) (b source.Box, done func(), err error) {
	if p.copies() {
		b, done, err = s.take(p.under(), p.Dx()*p.Dy())
		b.Rectangle = p.Rectangle
		return b, done, err
	}
	b, done = source.BorrowBox(p.Rectangle, s.resultBytes())
	return b, done, s.fill(p, b)
}

func (s *Sampler) fill(p piece, to source.Box) error {
	if s.Plan != nil {
		return s.weigh(to)
	}
	under := p.under()
	if p.copies() && (s.AnyArea || !s.Shared && s.around(under) == under) { // nothing else needs the cell
		to.Rectangle = under
		return s.Decode(to)
	}
	cell, done, err := s.take(under, p.Dx()*p.Dy())
	if err != nil {
		return err
	}
	defer done()
	rows, inRow := to.Rows(), consecutive(p.xs)
	for i, y := range p.ys {
		switch from := cell.Rows()[y-under.Min.Y]; {
		case inRow:
			copy(rows[i], from)
		case i > 0 && y == p.ys[i-1]:
			copy(rows[i], rows[i-1])
		default:
			resample.Gather(rows[i], from, p.xs, under.Min.X, s.PixelBytes)
		}
	}
	return nil
}

// weigh fills a box by the Plan. Each of its pixels uses each cell that it touches once.
func (s *Sampler) weigh(to source.Box) error {
	under, sum := s.Plan.Under(to.Rectangle), s.Plan.Begin(to.Rows(), to.Rectangle)
	held := source.Borrow(min(s.Height, under.Dy()) * under.Dx() * s.PixelBytes)
	defer source.Recycle(held)
	cellRows := chunkrows.Grid{Width: s.Size.X, Height: s.Height, Top: s.Top}
	for area := range cellRows.Parts(under) {
		line := source.BoxIn(held, area, s.PixelBytes)
		err := line.Assemble(s.Grid, func(part source.Box) error {
			uses := s.Plan.Touching(to.Rectangle, part.Rectangle).Size()
			cell, done, err := s.take(part.Rectangle, uses.X*uses.Y)
			if err == nil {
				part.CopyFrom(cell)
				done()
			}
			return err
		})
		if err != nil {
			return err
		}
		for _, row := range line.Rows() {
			sum.Add(row)
		}
	}
	return nil
}
