package source

import (
	"cmp"
	"iter"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/kernels"
)

// StackInfo describes all planes of a stack.
type StackInfo struct {
	*Arrangement
	Forms []Form           // the first is that of plane 0
	Form  metadata.Numbers `json:",omitempty"` // of each plane; nil if there is only one
	// WithAlongZ says that a partner has planes of its own along z.
	WithAlongZ bool `json:",omitempty"`
}

// Form describes the planes whose samples the same stages can compute, by the first of them.
type Form struct {
	Plane   int
	Info    Info
	Reading Reading
	// Strip is nil if each plane must be read by itself. Among several forms, only those with layers have one.
	Strip *Strip `json:",omitempty"`
}

// FormOf returns the index in Forms for a plane.
func (s *StackInfo) FormOf(plane int) int {
	if s.Form == nil {
		return 0
	}
	return s.Form[plane]
}

// Strip numbers the rows of a stack in the order of its chunks, so that all planes of a Form are read as one tall image:
//
//	for each layer, for each chunk row, for each plane of the layer, its rows in that chunk row
//
// A chunk of the stack is then a chunk of that image, whatever its depth. Numbers beyond a plane's last row or a
// layer's last plane are unused.
type Strip struct {
	chunkrows.Grid     // of one plane
	Depth          int // the most planes in a layer
	Down           int // chunk rows of a plane
	Work           int64
	Shared         bool `json:",omitempty"` // as in Chunks
}

// Tall returns the chunks of the tall image.
func (s Strip) Tall() chunkrows.Grid {
	return chunkrows.Grid{Width: s.Width, Height: s.Depth * s.Height, Left: s.Left}
}

// Least returns the memory with which a Cache of some columns works.
func (s Strip) Least(columns chunkrows.Span, pixelBytes int) int64 {
	return chunkrows.Source{Grid: s.Tall(), Columns: columns, PixelBytes: pixelBytes, Work: s.Work}.Least()
}

// Numbering gives the numbers of a Strip.
type Numbering struct {
	Strip
	Info         *Info   // of each plane
	layers       [][]int // the planes of each; nil if each plane is a layer
	layer, place []int   // by plane
}

// Numbering returns nil unless all planes have one Form, which has a Strip.
func (s *StackInfo) Numbering() *Numbering {
	if len(s.Forms) > 1 {
		return nil
	}
	return s.Numberings()[0]
}

// Numberings returns the row numbering of each Form, or nil for one without a Strip.
func (s *StackInfo) Numberings() []*Numbering {
	all, layers, place := make([]*Numbering, len(s.Forms)), s.Layers(), make([]int, len(s.Layer))
	for _, planes := range layers {
		for i, plane := range planes {
			place[plane] = i
		}
	}
	for i, f := range s.Forms {
		if f.Strip == nil {
			continue
		}
		all[i] = &Numbering{Strip: *f.Strip, Info: &s.Forms[i].Info}
		if f.Strip.Depth > 1 {
			all[i].layers, all[i].layer, all[i].place = layers, s.Layer, place
		}
	}
	return all
}

// Runs yields the numbers of some rows of a plane, from top to bottom.
func (n *Numbering) Runs(plane int, rows chunkrows.Span) iter.Seq[chunkrows.Span] {
	return func(yield func(chunkrows.Span) bool) {
		if n.layers == nil {
			top := plane * n.Down * n.Height
			yield(chunkrows.Span{Lo: top + rows.Lo, Hi: top + rows.Hi})
			return
		}
		for y := rows.Lo; y < rows.Hi; {
			first := ((n.layer[plane]*n.Down+y/n.Height)*n.Depth+n.place[plane])*n.Height + y%n.Height
			count := min(rows.Hi-y, n.Height-y%n.Height)
			y += count
			if !yield(chunkrows.Span{Lo: first, Hi: first + count}) {
				return
			}
		}
	}
}

// Parts yields the planes of each layer that some numbers touch, with the rows that they cover.
func (n *Numbering) Parts(numbers chunkrows.Span) iter.Seq2[[]int, chunkrows.Span] {
	return func(yield func([]int, chunkrows.Span) bool) {
		each, height := n.Down*n.Height*n.Depth, n.Info.Height
		for layer := numbers.Lo / each; layer*each < numbers.Hi; layer++ {
			rows := chunkrows.Span{Lo: max(0, numbers.Lo-layer*each), Hi: min(each, numbers.Hi-layer*each)}
			if n.Depth > 1 {
				rows = n.Tall().Around(rows)
				rows = chunkrows.Span{Lo: rows.Lo / n.Depth, Hi: rows.Hi / n.Depth}
			}
			rows.Hi = min(rows.Hi, height)
			planes := []int{layer}
			if n.layers != nil {
				planes = n.layers[layer]
			}
			if rows.Lo < rows.Hi && !yield(planes, rows) {
				return
			}
		}
	}
}

// Sparse returns what is needed of the numbers. of returns what is needed of a plane, and never nil.
func (n *Numbering) Sparse(of func(plane int) kernels.Sparse) kernels.Sparse {
	return func(numbers kernels.Rows) (all []kernels.Rows) {
		for planes, rows := range n.Parts(numbers) {
			for _, plane := range planes {
				all = append(all, of(plane)(rows)...)
			}
		}
		return kernels.Merged(all)
	}
}

// Rows returns how many numbers a stack of so many planes has.
func (n *Numbering) Rows(planes int) int {
	return cmp.Or(len(n.layers), planes) * n.Down * n.Depth * n.Height
}

// At returns the row of a plane that a number stands for. It is beyond the plane's height if the number is unused.
func (n *Numbering) At(number int) (plane, y int) {
	chunkRow, place := number/n.Height/n.Depth, number/n.Height%n.Depth
	layer, y := chunkRow/n.Down, chunkRow%n.Down*n.Height+number%n.Height
	switch {
	case n.layers == nil:
		return layer, y
	case place < len(n.layers[layer]):
		return n.layers[layer][place], y
	}
	return 0, n.Down * n.Height
}
