package jpeg2000

import (
	"errors"
	"image"
	"math"
	"slices"
	"sync"

	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/jpeg2000/ebcot"
	"halorun/internal/codec/jpeg2000/wavelet"
)

// worker is the memory of one call of Read.
type worker struct {
	decoder  ebcot.Decoder
	segments []ebcot.Segment
	coded    []byte // of a code-block
	whole    []byte // of a tile
	row      []int32
	ints     planes[int32]
	floats   planes[float32]
}

type planes[T wavelet.Sample] struct {
	components [3][]T
	bands      [3][]T
	lower      [2][]T // resolutions take turns
	scratch    wavelet.Scratch[T]
}

var workers = sync.Pool{New: func() any { return new(worker) }}

func resized[T any](memory *[]T, n int) []T {
	*memory = slices.Grow((*memory)[:0], n)[:n]
	return *memory
}

func newPlane[T wavelet.Sample](memory *[]T, r image.Rectangle) wavelet.Plane[T] {
	return wavelet.Plane[T]{Pix: resized(memory, count(r)), Stride: r.Dx(), Rect: r}
}

// request is an area of a level, in the coordinates of Image.levelBounds.
type request struct {
	level int
	area  image.Rectangle
	rows  [][]byte
	left  int // column of the first pixel of rows
}

// Read decodes the area of a level whose top left pixel is at x and y into rows of equal length, with interleaved
// channels. Subsampled components repeat their samples.
func (m *Image) Read(level, x, y int, dst [][]byte) error {
	if len(dst) == 0 {
		return nil
	}
	area := image.Rect(x, y, x+len(dst[0])/m.pixelBytes(), y+len(dst))
	if !m.has(level, area) {
		return errors.New("jpeg2000: the area lies outside the picture")
	}
	d, err := m.directory()
	if err != nil {
		return err
	}
	w := workers.Get().(*worker)
	defer workers.Put(w)
	g, origin := m.Grid(level), m.levelBounds(level).Min
	size, shift := image.Pt(g.Width, g.Height), image.Pt(g.Left, g.Top)
	for index := range points(cellsUnder(area.Add(shift), size)) {
		part := cell(index, size).Sub(shift).Intersect(area)
		q := request{level, part.Add(origin), dst[part.Min.Y-y : part.Max.Y-y], x + origin.X}
		for number := range m.tilesUnder(q) {
			if err := m.readTile(w, d, number, q); err != nil {
				m.tileCache.forget(number) // the next attempt may be able to read it
				return err
			}
		}
		m.convert(q)
	}
	return nil
}

// samplesOf returns the samples of a component that a rectangle of the reference grid has at a level.
func (m *Image) samplesOf(r image.Rectangle, component, level int) image.Rectangle {
	return halved(shrunk(r, m.components[component].step), level)
}

// needed returns the samples of a component that a request shows. Pixels at the edges take the nearest sample.
func (m *Image) needed(q request, component int) image.Rectangle {
	all, ratio := m.samplesOf(m.bounds, component, q.level), m.ratio(component)
	nearest := func(p image.Point) image.Point {
		p = divide(p, ratio)
		return image.Pt(min(max(p.X, all.Min.X), all.Max.X-1), min(max(p.Y, all.Min.Y), all.Max.Y-1))
	}
	one := image.Pt(1, 1)
	return image.Rectangle{nearest(q.area.Min), nearest(q.area.Max.Sub(one)).Add(one)}
}

// neededOf returns the part of those samples that a tile has.
func (m *Image) neededOf(number int, q request, component int) image.Rectangle {
	return m.needed(q, component).Intersect(m.samplesOf(m.tileBounds(number), component, q.level))
}

// tilesUnder yields the tiles that have samples for a request.
func (m *Image) tilesUnder(q request) func(yield func(int) bool) {
	return func(yield func(int) bool) {
		var hull image.Rectangle
		one := image.Pt(1, 1)
		for i, c := range m.components {
			r, step := m.needed(q, i), c.step.Mul(1<<q.level)
			hull = hull.Union(image.Rectangle{times(r.Min, step), times(r.Max.Sub(one), step).Add(one)})
		}
		for index := range points(cellsUnder(hull.Sub(m.firstTile.Min), m.firstTile.Size())) {
			number := index.Y*m.tiles.X + index.X
			if m.hasSamples(number) && !yield(number) {
				return
			}
		}
	}
}

// needsAll reports whether a request needs all bytes of a tile.
func (m *Image) needsAll(number int, q request) bool {
	return q.level == 0 && shrunk(m.tileBounds(number), m.unit).In(q.area)
}

// mostWholeBytes is the size of the largest tile that is read at once.
const mostWholeBytes = 8 << 20

// tileFor returns a tile, or nil if nothing of it can be used. If the request needs all of a small tile, the worker
// gets its bytes with one read for each part, and its tables are not kept.
func (m *Image) tileFor(w *worker, d *directory, number int, q request) (*tile, error) {
	var bytes int64
	for _, part := range d.parts[number] {
		bytes += part.len()
	}
	if bytes > mostWholeBytes || !m.needsAll(number, q) {
		return m.keptTile(d, number)
	}
	if m.src.held != nil {
		return m.loadTile(number, d, &m.src)
	}
	src, rest := &source{r: m.src.r}, resized(&w.whole, int(bytes))
	for _, part := range d.parts[number] {
		data, err := m.src.append(rest[:0], part.span)
		if err != nil {
			return nil, err
		}
		src.held, rest = append(src.held, heldBytes{part.at, data}), rest[len(data):]
	}
	return m.loadTile(number, d, src)
}

func (m *Image) keptTile(d *directory, number int) (*tile, error) {
	return m.tileCache.get(number, m.tableLimit(), func() (*tile, int64, error) {
		t, err := m.loadTile(number, d, &m.src)
		if t == nil {
			return nil, tableBytes(0, 0, 0, 0), err
		}
		return t, tableBytes(len(t.precincts)+len(t.components), len(t.order), t.blockCount, t.layers), err
	})
}

func (m *Image) readTile(w *worker, d *directory, number int, q request) error {
	t, err := m.tileFor(w, d, number, q)
	if err != nil {
		return err
	}
	for i := 0; i < len(m.components); {
		need, n := m.neededOf(number, q, i), 1
		if t != nil && t.colours && i == 0 {
			n = 3
		}
		switch {
		case need.Empty():
		case t == nil: // grey
			row := resized(&w.row, need.Dx())
			clear(row)
			wavelet.Shift(row, row, m.components[i].bits, m.components[i].signed)
			m.store(q, i, need, func(int) []int32 { return row })
		case t.components[i].reversible:
			err = synthesis[int32]{m, w, t, q, &w.ints, wavelet.InverseRCT, wavelet.Shift}.run(i, n, need)
		default:
			err = synthesis[float32]{m, w, t, q, &w.floats, wavelet.InverseICT, wavelet.Round}.run(i, n, need)
		}
		if err != nil {
			return err
		}
		i += n
	}
	return nil
}

// windows returns what some samples of a component need, for each resolution from the smallest. The first of the four
// parts is the window of the resolution itself, and the others are those of its subbands.
func (t *tile) windows(component, level int, need image.Rectangle) [][4]image.Rectangle {
	c := &t.components[component]
	all := make([][4]image.Rectangle, max(0, c.levels-level+1))
	for r := len(all) - 1; r >= 0; r-- {
		switch {
		case r == 0:
		case c.reversible:
			all[r] = wavelet.Needs[int32](need, c.resolutions[r].bounds)
		default:
			all[r] = wavelet.Needs[float32](need, c.resolutions[r].bounds)
		}
		all[r][0], need = need, all[r][0]
	}
	return all
}

// synthesis computes samples of a tile with one of the two wavelets.
type synthesis[T wavelet.Sample] struct {
	m       *Image
	w       *worker
	t       *tile
	q       request
	memory  *planes[T]
	colours func(c0, c1, c2 []T)
	finish  func(dst []int32, src []T, bits int, signed bool)
}

// run decodes and stores n components, which is 3 for those of a colour transform and otherwise 1.
func (s synthesis[T]) run(first, n int, need image.Rectangle) error {
	var samples [3][]T
	for i := range n {
		plane := newPlane(&s.memory.components[i], need)
		if err := s.component(first+i, plane); err != nil {
			return err
		}
		samples[i] = plane.Pix
	}
	if n == 3 {
		s.colours(samples[0], samples[1], samples[2])
	}
	row := resized(&s.w.row, need.Dx())
	for i := range n {
		c := s.m.components[first+i]
		s.m.store(s.q, first+i, need, func(y int) []int32 {
			s.finish(row, samples[i][(y-need.Min.Y)*len(row):][:len(row)], c.bits, c.signed)
			return row
		})
	}
	return nil
}

func (s synthesis[T]) component(index int, dst wavelet.Plane[T]) error {
	c, windows := &s.t.components[index], s.t.windows(index, s.q.level, dst.Rect)
	if len(windows) == 0 {
		return unsupported("a tile that lacks level %d", s.q.level)
	}
	var bands [4]wavelet.Plane[T]
	for r, parts := range windows {
		result := dst
		if r < len(windows)-1 {
			result = newPlane(&s.memory.lower[r&1], parts[0])
		}
		for _, orientation := range orientations(r) {
			if r == 0 {
				bands[0] = result
			} else {
				bands[orientation] = newPlane(&s.memory.bands[orientation-1], parts[orientation])
			}
			own := unshared(parts[orientation], dst.Rect, c.resolutions[len(windows)-1].bounds)
			if err := s.band(window{index, r, orientation, parts[orientation]}, own, bands[orientation]); err != nil {
				return err
			}
		}
		if r > 0 {
			wavelet.Inverse(result, c.resolutions[r].bounds, bands, &s.memory.scratch)
		}
		bands[0] = result
	}
	return nil
}

// unshared returns the part of a window that the neighbours of an area in a tile do not need.
func unshared(window, area, tile image.Rectangle) image.Rectangle {
	const overlap = 10 // the margins of both
	inset := func(edge, tileEdge int) int {
		if edge == tileEdge {
			return 0
		}
		return overlap
	}
	window.Min = window.Min.Add(image.Pt(inset(area.Min.X, tile.Min.X), inset(area.Min.Y, tile.Min.Y)))
	window.Max = window.Max.Sub(image.Pt(inset(area.Max.X, tile.Max.X), inset(area.Max.Y, tile.Max.Y)))
	return window
}

// blockName names a code-block, whether or not its tile is loaded again.
type blockName struct {
	tile int
	window
}

// band decodes the coefficients of a window. It keeps the code-blocks that reach out of own for other areas.
func (s synthesis[T]) band(w window, own image.Rectangle, dst wavelet.Plane[T]) error {
	clear(dst.Pix)
	for p := range s.t.precinctsUnder(w) {
		s.t.mu.Lock()
		err := s.t.readHeaders(p, &s.m.tolerance)
		s.t.mu.Unlock()
		if err != nil {
			return err
		}
		for b, bounds := range s.t.blocksUnder(w, p) {
			part := bounds.Intersect(w.bounds)
			to := dst.Pix[indexIn(w.bounds, part.Min):]
			if bounds.In(own) {
				if err := s.block(w, b, bounds.Size(), to, dst.Stride); err != nil {
					return err
				}
				continue
			}
			name := blockName{s.t.number, window{w.component, w.resolution, w.orientation, bounds}}
			kept, err := s.m.blockCache.get(name, s.m.blockLimit(s.q.level), func() (any, int64, error) {
				samples := make([]T, count(bounds))
				return samples, int64(4*len(samples) + 256), s.block(w, b, bounds.Size(), samples, bounds.Dx())
			})
			if err != nil {
				return err
			}
			from := kept.([]T)[indexIn(bounds, part.Min):]
			for y := range part.Dy() {
				copy(to[y*dst.Stride:][:part.Dx()], from[y*bounds.Dx():])
			}
		}
	}
	return nil
}

func (s synthesis[T]) block(w window, b *block, size image.Point, dst []T, stride int) error {
	if err := s.w.gather(s.t.src, b); err != nil {
		return err
	}
	c := &s.t.components[w.component]
	exponent, mantissa := c.stepOf(w.resolution, w.orientation)
	s.m.decoded.Add(1)
	err := s.w.decode(&ebcot.Block{
		Width: size.X, Height: size.Y, Band: ebcot.Band(w.orientation), Style: c.style, Segments: s.w.segments,
		Planes: c.guardBits + exponent - 1 + c.regionShift - int(b.zeroPlanes), Shift: c.regionShift,
	})
	switch {
	case errors.Is(err, ebcot.ErrPlanes):
		return unsupported("more than %d bit planes", ebcot.MaxPlanes)
	case err != nil:
		if err := s.m.tolerance.accept(jpeg.Incomplete, damaged("%v", err)); err != nil {
			return err
		}
	}
	switch dst := any(dst).(type) {
	case []int32:
		s.w.decoder.Ints(dst, stride, image.Rectangle{Max: size})
	case []float32:
		gain := w.orientation&1 + w.orientation>>1
		step := math.Ldexp(float64(2048+mantissa), c.bits+gain-exponent-11)
		s.w.decoder.Floats(dst, stride, image.Rectangle{Max: size}, float32(step))
	}
	return nil
}

// decode forgives a wrong segmentation symbol in the last bit plane of a block. OpenJPEG cuts its layers a few bits too
// short for that one.
func (w *worker) decode(b *ebcot.Block) error {
	err := w.decoder.Decode(b)
	if !errors.Is(err, ebcot.ErrSymbol) {
		return err
	}
	shorter := *b
	shorter.Segments = slices.Clone(b.Segments)
	for i, left := len(b.Segments)-1, 3; i >= 0 && left > 0; i-- {
		n := min(left, b.Segments[i].Passes)
		shorter.Segments[i].Passes, left = b.Segments[i].Passes-n, left-n
	}
	if err := w.decoder.Decode(&shorter); err != nil {
		return err
	}
	_ = w.decoder.Decode(b) // finds the same symbol again
	return nil
}

// stepOf returns the step of a subband (E.1.1).
func (q *quantisation) stepOf(resolution, orientation int) (exponent, mantissa int) {
	below := max(0, resolution-1)
	if q.derived {
		return max(0, int(q.steps[0]>>11)-below), int(q.steps[0] & 2047)
	}
	step := q.steps[3*below+orientation]
	return int(step >> 11), int(step & 2047)
}

// A code-block has 4096 samples, so bytes of a segment beyond this many cannot mean anything.
const mostCodedBytes = 1 << 20

// gather reads the codeword segments of a block.
func (w *worker) gather(src *source, b *block) (err error) {
	w.coded, w.segments = w.coded[:0], w.segments[:0]
	start := 0
	for _, c := range b.chunks {
		if c.opens {
			start, w.segments = len(w.coded), append(w.segments, ebcot.Segment{})
		}
		part := c.span()
		part.end = min(part.end, part.at+int64(mostCodedBytes-len(w.coded)))
		w.coded, err = src.append(w.coded, part)
		if err != nil {
			return err
		}
		last := &w.segments[len(w.segments)-1]
		last.Data, last.Passes = w.coded[start:], last.Passes+int(c.passes)
	}
	return nil
}
