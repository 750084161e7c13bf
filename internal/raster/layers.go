package raster

import (
	"cmp"
	"fmt"
	"image"
	"iter"
	"slices"
	"strings"
	"sync"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
	"halorun/kernels"
)

// Strip numbers the rows of a stack in the order of its chunks, so that all planes of a Form are read as one tall picture:
//
//	for each layer, for each chunk row, for each plane of the layer, its rows in that chunk row
//
// A chunk of the stack is then a chunk of that picture, whatever its depth. Numbers beyond a plane's last row or a
// layer's last plane are unused.
type Strip struct {
	chunkrows.Grid     // of one plane
	Depth          int // the most planes in a layer
	Down           int // chunk rows of a plane
	Work           int64
}

// Tall returns the chunks of the tall picture.
func (s Strip) Tall() chunkrows.Grid {
	return chunkrows.Grid{Width: s.Width, Height: s.Depth * s.Height, Left: s.Left}
}

// Numbering gives the numbers of a Strip.
type Numbering struct {
	Strip
	form         int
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

// Numberings returns that of each Form, or nil for one without a Strip.
func (s *StackInfo) Numberings() []*Numbering {
	all, layers, place := make([]*Numbering, len(s.Forms)), s.layers(), make([]int, len(s.Layer))
	for _, planes := range layers {
		for i, plane := range planes {
			place[plane] = i
		}
	}
	for i, f := range s.Forms {
		if f.Strip == nil {
			continue
		}
		all[i] = &Numbering{Strip: *f.Strip, form: i}
		if f.Strip.Depth > 1 {
			all[i].layers, all[i].layer, all[i].place = layers, s.Layer, place
		}
	}
	return all
}

// layers returns the planes of each layer.
func (a *Arrangement) layers() (all [][]int) {
	for plane, layer := range a.Layer {
		if layer == len(all) {
			all = append(all, nil)
		}
		all[layer] = append(all[layer], plane)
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

// findStrips sets the Strip of each Form. first reads plane 0.
func (s *Stack) findStrips(first *Reader) error {
	deepest := make([][]int, len(s.Forms))
	for _, planes := range s.layers() {
		if i := s.FormOf(planes[0]); len(planes) > len(deepest[i]) && first.colour == nil {
			deepest[i] = planes
		}
	}
	for i, planes := range deepest {
		f := &s.Forms[i]
		strip := &Strip{Grid: f.Reading.Chunks, Depth: 1}
		switch {
		case len(s.Forms) > 1 && len(planes) <= 1, planes == nil && !f.Reading.Direct:
			continue
		case planes != nil:
			layer, err := s.openLayer(planes)
			if err != nil {
				return err
			}
			strip.Grid, strip.Depth, strip.Work = layer.Grid, len(planes), layer.work
			layer.release()
		case first.access.chunks != nil:
			strip.Work = first.access.chunks.work
		}
		if strip.Any() && strip.Top == 0 {
			strip.Height = min(strip.Height, f.Info.Height)
			strip.Down = (f.Info.Height-1)/strip.Height + 1
			f.Strip = strip
		}
	}
	return nil
}

// Least returns the memory with which a Cache of some columns works.
func (s Strip) Least(columns chunkrows.Span, pixelBytes int) int64 {
	return chunkrows.Source{Grid: s.Tall(), Columns: columns, PixelBytes: pixelBytes, Work: s.Work}.Least()
}

// Cache is Reader.Cache for the numbers of a Strip. It must be closed before done is called.
func (s *Stack) Cache(n *Numbering, wanted []chunkrows.Span, columns chunkrows.Span, memory int64) (_ *chunkrows.Cache, done func()) {
	t := &tall{Stack: s, Numbering: n, info: s.Forms[n.form].Info}
	src := chunkrows.Source{Grid: n.Tall(), Columns: columns, PixelBytes: t.info.PixelBytes(), Read: t.read, Work: n.Work}
	if s.prefetches {
		src.Prefetch = t.prefetch
	}
	budget := s.options.budget()
	return chunkrows.New(src, wanted, cmp.Or(memory, budget.memory), budget.scratch), t.close
}

// Sparse returns what is needed of the numbers of a Strip. of returns what is needed of a plane, and never nil.
func (s *Stack) Sparse(n *Numbering, of func(plane int) kernels.Sparse) kernels.Sparse {
	t := &tall{Numbering: n, info: s.Forms[n.form].Info}
	return func(numbers kernels.Rows) (all []kernels.Rows) {
		for layer, rows := range t.parts(numbers) {
			planes := []int{layer}
			if n.layers != nil {
				planes = n.layers[layer]
			}
			for _, plane := range planes {
				all = append(all, of(plane)(rows)...)
			}
		}
		return kernels.Merged(all)
	}
}

// tall reads a stack by the numbers of its Strip.
type tall struct {
	*Stack
	*Numbering
	info Info // of each plane

	mu   sync.Mutex
	open []*openPlane // the latest ones
}

type openPlane struct {
	plane, users int
	reader       func() (*Reader, error)
}

// keptOpen is how many planes stay open, for the lanes and for what is requested ahead of them.
const keptOpen = 32

// with calls do with the Reader of a plane.
func (t *tall) with(plane int, do func(*Reader) error) error {
	t.mu.Lock()
	i := slices.IndexFunc(t.open, func(p *openPlane) bool { return p.plane == plane })
	if i < 0 {
		t.closeUnused(keptOpen)
		i = len(t.open)
		t.open = append(t.open, &openPlane{plane: plane, reader: sync.OnceValues(func() (*Reader, error) { return t.Plane(plane) })})
	}
	p := t.open[i]
	p.users++
	t.mu.Unlock()
	r, err := p.reader()
	if err == nil {
		err = do(r)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p.users--
	return err
}

// closeUnused closes the oldest unused planes until keep are left. t.mu must be held.
func (t *tall) closeUnused(keep int) {
	excess := len(t.open) - keep
	t.open = slices.DeleteFunc(t.open, func(p *openPlane) bool {
		if excess <= 0 || p.users > 0 {
			return false
		}
		if r, err := p.reader(); err == nil {
			r.Close()
		}
		excess--
		return true
	})
}

func (t *tall) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closeUnused(0)
}

// parts yields each layer that the numbers touch, with the rows of its planes that they cover.
func (t *tall) parts(numbers chunkrows.Span) iter.Seq2[int, chunkrows.Span] {
	return func(yield func(int, chunkrows.Span) bool) {
		each, height := t.Down*t.Height*t.Depth, t.info.Height
		for layer := numbers.Lo / each; layer*each < numbers.Hi; layer++ {
			rows := chunkrows.Span{Lo: max(0, numbers.Lo-layer*each), Hi: min(each, numbers.Hi-layer*each)}
			if t.Depth > 1 {
				rows = t.Tall().Around(rows)
				rows = chunkrows.Span{Lo: rows.Lo / t.Depth, Hi: rows.Hi / t.Depth}
			}
			rows.Hi = min(rows.Hi, height)
			if rows.Lo < rows.Hi && !yield(layer, rows) {
				return
			}
		}
	}
}

// read implements chunkrows.Source.
func (t *tall) read(x, y int, dst [][]byte) (err error) {
	for layer, rows := range t.parts(chunkrows.Span{Lo: y, Hi: y + len(dst)}) {
		if t.layers != nil {
			err = t.readLayer(t.layers[layer], x, y, rows, dst)
		} else {
			first := layer*t.Down*t.Height + rows.Lo - y
			err = t.with(layer, func(r *Reader) error { return r.ReadPart(x, rows.Lo, dst[first:][:rows.Hi-rows.Lo]) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readLayer reads rows of all planes of a layer into dst, which begins at the number y, as far as dst has them.
func (t *tall) readLayer(planes []int, x, y int, rows chunkrows.Span, dst [][]byte) error {
	height := rows.Hi - rows.Lo
	all, to := make([][]byte, 0, len(planes)*height), make([][][]byte, len(planes))
	unwanted := make([]byte, len(dst[0]))
	for i, plane := range planes {
		first := len(all)
		for run := range t.Runs(plane, rows) {
			for n := run.Lo - y; n < run.Hi-y; n++ {
				if n < 0 || n >= len(dst) {
					all = append(all, unwanted)
				} else {
					all, to[i] = append(all, dst[n]), all[first:first+height]
				}
			}
		}
	}
	name := messagePrefix(t.name) + t.pagesText(planes)
	layer, err := t.openLayer(planes)
	if err != nil {
		return &InputError{name, err}
	}
	defer layer.release()
	// A Reader with this access prefetches, and words errors, as for one plane.
	r := &Reader{name: name, file: t.file.in, info: t.info}
	r.access.chunks = &chunks{Grid: layer.Grid, prefetch: layer.prefetch, read: func(x, y int, _ [][]byte) error { return layer.read(x, y, to) }}
	err = r.ReadPart(x, rows.Lo, all[:height])
	t.decoded.Add(layer.decoded())
	return err
}

// pagesText names some planes, which are in ascending order.
func (a *Arrangement) pagesText(planes []int) string {
	const mostNamed = 3
	n, first, last := len(planes), a.Page(planes[0]), a.Page(planes[len(planes)-1])
	switch {
	case n == 1:
		return fmt.Sprint("page ", first)
	case last-first == n-1:
		return fmt.Sprintf("pages %d to %d", first, last)
	}
	var names []string
	for _, plane := range planes[:min(n-1, mostNamed)] {
		names = append(names, fmt.Sprint(a.Page(plane)))
	}
	if n-1 > mostNamed {
		names = append(names, "…")
	}
	return fmt.Sprintf("pages %s, %d", strings.Join(names, ", "), last)
}

// prefetch implements chunkrows.Source. Reading reports errors.
func (t *tall) prefetch(area image.Rectangle, v *storage.Prefetch) {
	for layer, rows := range t.parts(chunkrows.Span{Lo: area.Min.Y, Hi: area.Max.Y}) {
		part := image.Rect(area.Min.X, rows.Lo, area.Max.X, rows.Hi)
		if t.layers == nil {
			_ = t.with(layer, func(r *Reader) error {
				r.Prefetch(part, v)
				return nil
			})
		} else if l, err := t.openLayer(t.layers[layer]); err == nil {
			v.AtEnd(l.release)
			if l.prefetch != nil {
				l.prefetch(part, v)
			}
		}
	}
}
