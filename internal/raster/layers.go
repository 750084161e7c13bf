package raster

import (
	"cmp"
	"image"
	"iter"
	"slices"
	"sync"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
)

// Strip numbers the rows of a stack in the order of its chunks, so that all planes are read as one tall picture:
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
	layers       [][]int // the planes of each; nil if each plane is a layer
	layer, place []int   // by plane
}

// Numbering returns nil unless the stack has a Strip.
func (s *StackInfo) Numbering() *Numbering {
	if s.Strip == nil {
		return nil
	}
	n := &Numbering{Strip: *s.Strip}
	if n.Depth == 1 {
		return n
	}
	n.layer, n.place = s.Layer, make([]int, s.Count)
	n.layers = make([][]int, slices.Max(s.Layer)+1)
	for plane, layer := range s.Layer {
		n.place[plane], n.layers[layer] = len(n.layers[layer]), append(n.layers[layer], plane)
	}
	return n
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

// findStrip returns the Strip of a stack whose planes all have the form of the first one, and are read in chunks.
func (s *Stack) findStrip(first *Reader) (*Strip, error) {
	how := first.Reading()
	strip := &Strip{Grid: how.Chunks, Depth: 1}
	if b := first.access.chunks; b != nil {
		strip.Work = b.work
	}
	if source, ok := s.source.(layerSource); ok && s.Layer != nil && first.colour == nil {
		depths := make([]int, s.Count)
		var planes []int
		for plane, layer := range s.Layer {
			depths[layer]++
			if layer == 0 {
				planes = append(planes, plane)
			}
		}
		layer, err := source.layer(planes, s.options)
		if err != nil {
			return nil, err
		}
		strip.Grid, strip.Depth, strip.Work = layer.Grid, slices.Max(depths), layer.work
	} else if !how.Direct {
		return nil, nil
	}
	if len(s.Forms) > 1 || !strip.Any() || strip.Top != 0 {
		return nil, nil
	}
	strip.Height = min(strip.Height, first.info.Height)
	strip.Down = (first.info.Height-1)/strip.Height + 1
	return strip, nil
}

// Least returns the memory with which a Cache of some columns works.
func (s Strip) Least(columns chunkrows.Span, pixelBytes int) int64 {
	return chunkrows.Source{Grid: s.Tall(), Columns: columns, PixelBytes: pixelBytes, Work: s.Work}.Least()
}

// Cache is Reader.Cache for the numbers of a Strip. It must be closed before done is called.
func (s *Stack) Cache(n *Numbering, wanted []chunkrows.Span, columns chunkrows.Span, memory int64) (_ *chunkrows.Cache, done func()) {
	t := &tall{Stack: s, Numbering: n, form: s.Forms[0]}
	src := chunkrows.Source{Grid: n.Tall(), Columns: columns, PixelBytes: t.form.Info.PixelBytes(), Read: t.read, Work: n.Work}
	if s.prefetches {
		src.Prefetch = t.prefetch
	}
	budget := s.options.budget()
	return chunkrows.New(src, wanted, cmp.Or(memory, budget.memory), budget.scratch), t.close
}

// tall reads a stack by the numbers of its Strip.
type tall struct {
	*Stack
	*Numbering
	form Form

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
		each, height := t.Down*t.Height*t.Depth, t.form.Info.Height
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
	layer, err := t.source.(layerSource).layer(planes, t.options)
	if err != nil {
		return &InputError{t.name, err}
	}
	// A Reader with this access prefetches, and words errors, as for one plane.
	r := &Reader{name: t.name, file: t.file.in, info: t.form.Info}
	r.access.chunks = &chunks{Grid: layer.Grid, prefetch: layer.prefetch, read: func(x, y int, _ [][]byte) error { return layer.read(x, y, to) }}
	err = r.ReadPart(x, rows.Lo, all[:height])
	t.decoded.Add(layer.decoded())
	return err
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
		} else if l, err := t.source.(layerSource).layer(t.layers[layer], t.options); err == nil && l.prefetch != nil {
			l.prefetch(part, v)
		}
	}
}
