package jpeg2000

import (
	"context"
	"errors"
	"image"
	"iter"
	"sync"

	"halorun/internal/codec/jpeg2000/ebcot"
	"halorun/internal/codec/jpeg2000/wavelet"
	"halorun/internal/rowbuf"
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
	*memory = rowbuf.Resized(*memory, n)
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
		return errors.New("jpeg2000: the area lies outside the image")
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
				m.tileCache.Delete(number) // the next attempt may be able to read it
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

// neededOf returns the samples of a component that a request shows and that lie in the given tile.
func (m *Image) neededOf(number int, q request, component int) image.Rectangle {
	return m.needed(q, component).Intersect(m.samplesOf(m.tileBounds(number), component, q.level))
}

// tilesUnder yields the tiles that have samples for a request.
func (m *Image) tilesUnder(q request) iter.Seq[int] {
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

// keptTile returns a tile from the cache, and loads it if necessary.
func (m *Image) keptTile(d *directory, number int) (*tile, error) {
	return m.tileCache.Get(context.Background(), number, m.tableLimit(), func() (*tile, int64, error) {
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
