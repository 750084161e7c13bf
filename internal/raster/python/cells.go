package python

import (
	"fmt"
	"image"
	"slices"
	"strings"
	"sync/atomic"

	"halorun/internal/codec/npy"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/internal/shared"
	"halorun/internal/worker"
)

// cellReader reads some planes of a level in cells, each of which consists of whole chunks. A library is always asked for
// whole cells, so its samples cannot depend on how ranks divide the image.
type cellReader struct {
	*Array
	chunkrows.Grid
	level   int
	planes  []int
	stored  samples.Layout
	step    *samples.Step
	runs    [][2]int // the ranges of bands that are read
	decoded atomic.Int64
}

func (l *Array) cells(h *source.Header, level int, planes []int, s *samples.Step) *cellReader {
	const leastRows, leastColumns, leastWithoutChunks = 64, 1024, 8192 // so that a call is worth its cost
	r := &cellReader{Array: l, level: level, planes: planes, stored: h.Stored, step: s, runs: [][2]int{{0, h.Stored.Bands}}}
	multiple := func(axis byte, least int) int {
		n := l.Chunk(level, axis)
		return min(l.Size(level, axis), n*max(1, least/n))
	}
	r.Width, r.Height = multiple('x', leastColumns), multiple('y', leastRows)
	if l.Levels[level].Chunks == nil {
		r.Width = multiple('x', leastWithoutChunks)
	}
	if !h.Stored.Planar {
		return r
	}
	r.runs = nil
	chunk := l.Chunk(level, 'c')
	for _, band := range s.Planes() {
		last := len(r.runs) - 1
		if last >= 0 && (band == r.runs[last][1] || band/chunk == (r.runs[last][1]-1)/chunk) {
			r.runs[last][1] = band + 1
		} else {
			r.runs = append(r.runs, [2]int{band, band + 1})
		}
	}
	return r
}

// span returns the ranges along t and z around some planes.
func (r *cellReader) span(planes []int) (t, z [2]int) {
	depth := r.Size(0, 'z')
	t, z = [2]int{planes[0] / depth, planes[len(planes)-1]/depth + 1}, [2]int{depth, 0}
	for _, plane := range planes {
		z = [2]int{min(z[0], plane%depth), max(z[1], plane%depth+1)}
	}
	return t, z
}

// checkChunks refuses chunks that no host can hold. So cellBytes cannot overflow: a cell has at most 1<<19 chunks,
// and a sample at most 8 bytes.
func (l *Array) checkChunks(level int) error {
	const mostSamples = 1 << 39
	count := float64(l.Size(level, 'c'))
	for _, axis := range []byte("tzyx") {
		count *= float64(l.Chunk(level, axis))
	}
	if count > mostSamples {
		return fmt.Errorf("the reader's chunks %s are too large to read; give smaller ones in the attribute chunks", npy.ShapeText(l.Levels[level].Chunks))
	}
	return nil
}

// cellBytes returns the size of a cell of all planes, and of its mask.
func (r *cellReader) cellBytes() int {
	t, z := r.span(r.planes)
	bands := 0
	for _, run := range r.runs {
		bands += run[1] - run[0]
	}
	return r.Width * r.Height * ((t[1]-t[0])*(z[1]-z[0])*bands*r.stored.Bits/8 + 1)
}

// work counts a cell here and in the interpreter.
func (r *cellReader) work() int64 { return 2 * int64(r.cellBytes()) }

// read implements Decoder.Decode.
func (r *cellReader) read(b source.Box) error {
	var wanted []int
	for i, rows := range b.Planes {
		if rows != nil {
			wanted = append(wanted, r.planes[i])
		}
	}
	var buffer []byte
	defer func() { shared.Put(buffer) }()
	all := image.Rect(0, 0, r.Size(r.level, 'x'), r.Size(r.level, 'y'))
	return b.Assemble(r.Grid, func(part source.Box) error {
		area := r.At(part.Min).Intersect(all)
		c := &loadedCell{cellReader: r, x: [2]int{area.Min.X, area.Max.X}, y: [2]int{area.Min.Y, area.Max.Y}}
		c.t, c.z = r.span(wanted)

		// A whole cell that needs no conversion, such as a frame of a video, goes straight to its rows.
		if len(wanted) == 1 && part.Rectangle == area && r.step.Copies() {
			if whole, ok := rowbuf.Contiguous(slices.Concat(part.Planes...), area.Dx()*part.PixelBytes); ok {
				return c.fetch(whole)
			}
		}

		if buffer == nil {
			buffer = shared.Get(r.cellBytes())
		}
		if err := c.fetch(buffer); err != nil {
			return err
		}
		for i, rows := range part.Planes {
			c.deliver(r.planes[i], part.Sub(area.Min), rows)
		}
		return nil
	})
}

// loadedCell has the samples of some ranges of the axes.
type loadedCell struct {
	*cellReader
	t, z, y, x [2]int
	samples    [][]byte // of each run of bands
	valid      []byte   // nil unless the step uses a mask
}

func extentOf(span [2]int) int { return span[1] - span[0] }

// fetch reads the cell into a buffer.
func (c *loadedCell) fetch(buffer []byte) error {
	pixels, order := extentOf(c.y)*extentOf(c.x), "tzyxc"
	if c.stored.Planar {
		order = "tzcyx"
	}
	for _, bands := range c.runs {
		n := pixels * extentOf(c.t) * extentOf(c.z) * extentOf(bands) * c.stored.Bits / 8
		if err := c.reader.Read(c.ctx, c.name, c.part(bands, order), buffer[:n]); err != nil {
			return err
		}
		c.samples, buffer = append(c.samples, buffer[:n]), buffer[n:]
	}
	c.decoded.Add(int64(pixels * extentOf(c.t) * extentOf(c.z)))
	if !c.step.UsesMask() {
		return nil
	}
	c.valid = buffer[:pixels]
	valid := worker.Part{Level: c.level, Box: [][2]int{c.y, c.x}, Order: []int{0, 1}, Valid: true, At: c.corner()}
	return c.reader.Read(c.ctx, c.name, valid, c.valid)
}

func (c *loadedCell) corner() worker.Corner {
	if c.Size(0, 'z') > 1 {
		return worker.Corner{c.x[0], c.y[0], c.z[0]}
	}
	return worker.Corner{c.x[0], c.y[0]}
}

// part returns the cell's part of the array, with its axes in the given order.
func (c *loadedCell) part(bands [2]int, order string) worker.Part {
	p := worker.Part{Level: c.level, Box: slices.Repeat([][2]int{{0, 1}}, len(c.axes)), Window: c.window, At: c.corner()}
	if c.Times.Video != nil {
		p.Frame = c.t[1]
	}
	spans := map[rune][2]int{'t': c.t, 'z': c.z, 'c': bands, 'y': c.y, 'x': c.x}
	for _, letter := range order {
		i := strings.IndexRune(c.axes, letter)
		if i >= 0 {
			p.Box[i], p.Order = spans[letter], append(p.Order, i)
		}
	}
	for i := range p.Box {
		if !slices.Contains(p.Order, i) {
			p.Order = append(p.Order, i)
		}
	}
	return p
}

// deliver fills the rows of a plane with an area, which counts from the cell's corner.
func (c *loadedCell) deliver(plane int, area image.Rectangle, dst [][]byte) {
	depth := c.Size(0, 'z')
	width, height := extentOf(c.x), extentOf(c.y)
	nth := (plane/depth-c.t[0])*extentOf(c.z) + plane%depth - c.z[0]
	stored, rowBytes := make([][]byte, 1), width*c.stored.Bands*c.stored.Bits/8
	if c.stored.Planar {
		stored, rowBytes = make([][]byte, c.stored.Bands), width*c.stored.Bits/8
	}
	for n, row := range dst {
		y := area.Min.Y + n
		for i, run := range c.runs {
			if !c.stored.Planar {
				run = [2]int{0, 1}
			}
			for band := range extentOf(run) {
				stored[run[0]+band] = c.samples[i][((nth*extentOf(run)+band)*height+y)*rowBytes:][:rowBytes]
			}
		}
		var valid []byte
		if c.valid != nil {
			valid = c.valid[y*width:][area.Min.X:area.Max.X]
		}
		c.step.Row(row, stored, area.Min.X, valid)
	}
}
