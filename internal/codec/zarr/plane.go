package zarr

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// Plane reads one page of one level, or several that share their chunks. After Deliver, its methods are safe for
// concurrent use.
type Plane struct {
	Level
	// Interleaved says that a Step gets whole pixels, and not a row for each band.
	Interleaved bool

	image      *Image
	chunkAt    []int // the first chunk that has the page
	offset     int   // of the first page in its chunks
	offsets    []int // of each page, from offset on
	layer      bool  // chunks are decoded for all their pages
	x, y, band chunkAxis
	pages      int // in a chunk

	step       *samples.Step
	groups     [][]int // of the bands that the step reads; each group is decoded at once
	inParts    bool    // only the needed bytes of a chunk are decoded
	cacheBytes int     // 0 unless chunks are kept for other pages
	decoded    atomic.Int64
}

// chunkAxis is an axis of a chunk.
type chunkAxis struct{ size, stride int }

// sharedChunks holds chunks of several pages. All images of a process share it, since the input is opened again
// for each page that becomes a file of its own.
var sharedChunks cache[chunkKey]

type chunkKey struct {
	version any
	at      int64
	bytes   int
	packing packing
}

const (
	// sliceBytes is about the size of Blosc's blocks. Smaller parts cost as much as a block.
	sliceBytes = 128 << 10
	// largeChunk is the size from which a chunk is not worth its memory, if a part of it will do.
	largeChunk = 32 << 20
)

// Plane returns a page of a level. Both count from 0.
func (m *Image) Plane(level, page int) *Plane {
	p := &Plane{Level: m.Levels[level], image: m, band: chunkAxis{size: 1}, pages: 1, offsets: []int{0}}
	a := p.files.array
	along := func(axis int) chunkAxis { return chunkAxis{a.chunk[axis], a.strides[axis]} }
	p.x, p.y = along(m.x), along(m.y)
	if m.band >= 0 {
		p.band = along(m.band)
	}
	p.Interleaved = m.Bands > 1 && p.band == chunkAxis{m.Bands, a.Size} && p.x.stride == m.Bands*a.Size
	p.chunkAt = make([]int, len(a.shape))
	for i, at := range m.place(page) {
		axis := m.Axes[i].index
		size := a.chunk[axis]
		p.chunkAt[axis], p.offset = at/size, p.offset+at%size*a.strides[axis]
		p.pages *= min(size, a.shape[axis]-at/size*size)
	}
	return p
}

// span returns the distance from the first to the end of the last value of an area of one band.
func (p *Plane) span(width, height int) int {
	return (height-1)*p.y.stride + (width-1)*p.x.stride + p.valueBytes()
}

// valueBytes returns the size of a pixel in a row that the step gets.
func (p *Plane) valueBytes() int {
	if p.Interleaved {
		return p.x.stride
	}
	return p.files.Size
}

// Deliver sets the step that converts decoded rows. Bands that it does not read are not decoded, unless they share
// a chunk with others. Chunks of several pages are kept in up to cacheBytes of memory.
//
// Deliver also chooses how chunks are decoded: only the needed bytes (inParts), whole and cached
// for their other pages, or whole for a single use. Parts are preferred if the packing makes them
// cheap, or if a large chunk does not fit into the cache.
func (p *Plane) Deliver(step *samples.Step, cacheBytes int) {
	p.step = step
	packing, chunk, span := p.files.packing, p.files.chunkBytes(), p.span(p.x.size, p.y.size)
	fits, pageStride := p.pages > 1 && chunk <= cacheBytes/2, p.band.size == 1 || p.band.stride >= span
	switch {
	case p.layer:
		p.inParts = p.files.flat != nil
	case fits && p.image.remote != nil && (packing.compressor != nil || span < 2*sliceBytes): // a part takes several requests
	case packing.canDecodePart() && packing.compressor == nil:
		p.inParts = true
	case packing.canDecodePart():
		p.inParts = !fits && (p.pages > 1 || chunk >= largeChunk) || span >= sliceBytes && 2*span <= chunk
	case packing.canStream():
		p.inParts = !fits && p.pages > 1 && chunk >= largeChunk
	}
	if fits && !p.inParts {
		p.cacheBytes = cacheBytes
	}
	bands := step.Planes()
	if step.UsesMask() {
		bands = append(bands, p.image.Bands-1)
	}
	for _, band := range bands {
		last := len(p.groups) - 1
		if last >= 0 && p.groups[last][0]/p.band.size == band/p.band.size && !(p.inParts && packing.canDecodePart() && pageStride) {
			p.groups[last] = append(p.groups[last], band)
		} else {
			p.groups = append(p.groups, []int{band})
		}
	}
}

// Block returns the size of the areas that should be read at once.
func (p *Plane) Block() (width, height int) {
	width, height = min(p.x.size, p.Width), min(p.y.size, p.Height)
	if p.inParts && p.files.packing.canDecodePart() && p.y.stride > p.x.stride {
		height = min(height, max(1, largeChunk/4/p.y.stride))
	}
	return width, height
}

// extent returns how many bytes of a chunk are decoded for an area of a group of bands.
func (p *Plane) extent(group []int, width, height int) int {
	if !p.inParts {
		return p.files.chunkBytes()
	}
	return p.span(width, height) + (group[len(group)-1]-group[0])*p.band.stride + slices.Max(p.offsets)
}

// inPlace reports whether the step can read rows where they were decoded, without much memory for other values.
func (p *Plane) inPlace() bool {
	return p.x.stride == p.valueBytes() && (p.pages < 2*len(p.offsets) || len(p.groups) == 1)
}

// Memory returns about how many bytes a call of ReadAreas takes, and how many all calls share.
func (p *Plane) Memory() (each, shared int64) {
	width, height := p.Block()
	largest, kept := 0, 0
	for _, group := range p.groups {
		n := p.extent(group, width, height)
		largest = max(largest, n)
		if !p.inPlace() {
			n = len(p.offsets) * len(group) * width * height * p.valueBytes()
		}
		kept += n
	}
	if !p.inPlace() {
		kept += largest
	}
	if packing := p.files.packing; p.inParts && packing.canStream() {
		kept += streamBytes
	} else if packing.compressor != nil {
		kept += largest
	}
	whole := float64(p.Width) * float64(p.Height) * float64(p.pages*p.image.Bands*p.files.Size)
	return int64(kept), int64(min(float64(p.cacheBytes), whole))
}

// Decoded returns how many pixels of the pages have been decoded, including repetitions.
func (p *Plane) Decoded() int64 { return p.decoded.Load() }

// reading holds the buffers of one goroutine.
type reading struct {
	unpacker
	files   openFiles
	chunk   []int
	buffers [][]byte // for each band
	decoded []byte
	mask    []byte
	views   []view
	rows    [][]byte
}

// view is an area of a band in all pages, beginning with its top left pixel.
type view struct {
	bytes      []byte
	stride     int
	offsets    []int // of the pages; if it is nil, they are apart by the same distance
	pageStride int
}

func (v *view) page(i int) []byte {
	if v.offsets != nil {
		return v.bytes[v.offsets[i]:]
	}
	return v.bytes[i*v.pageStride:]
}

var readings = sync.Pool{New: func() any { return new(reading) }}

// ReadAreas reads the area whose top left pixel is at x and y, with rows for each page. Those of a page that is not
// wanted are nil.
func (p *Plane) ReadAreas(x, y int, dst [][][]byte) error {
	wanted := slices.IndexFunc(dst, func(rows [][]byte) bool { return len(rows) > 0 })
	if wanted < 0 {
		return nil
	}
	size := p.step.PixelBytes()
	right, bottom := x+len(dst[wanted][0])/size, y+len(dst[wanted])
	if y < 0 || bottom > p.Height || x < 0 || right > p.Width {
		return fmt.Errorf("%d×%d pixels at %d,%d lie outside the Zarr, which has %d×%d", right-x, bottom-y, x, y, p.Width, p.Height)
	}
	r := readings.Get().(*reading)
	defer func() {
		r.files.keep(0)
		clear(r.views)
		clear(r.rows)
		readings.Put(r)
	}()
	if n := p.image.Bands; len(r.views) < n {
		r.buffers, r.views, r.rows = make([][]byte, n), make([]view, n), make([][]byte, n)
	}
	r.chunk = append(r.chunk[:0], p.chunkAt...)
	_, most := p.Block()
	for top, height := y, 0; top < bottom; top += height {
		height = min(bottom-top, most, p.y.size-top%p.y.size)
		for left, width := x, 0; left < right; left += width {
			width = min(right-left, p.x.size-left%p.x.size)
			if err := p.decode(r, left, top, width, height); err != nil {
				return err
			}
			for page, rows := range dst {
				if len(rows) > 0 {
					p.convert(r, page, rows[top-y:][:height], (left-x)*size, width*size)
				}
			}
		}
	}
	return nil
}

// convert passes the views of a page through the step, into n bytes of each row from at on.
func (p *Plane) convert(r *reading, page int, rows [][]byte, at, n int) {
	if p.step.Copies() { // rows of chunks are so short that a call of the step would take longer than the copy
		v := &r.views[p.groups[0][0]]
		src := v.page(page)
		for i, row := range rows {
			copy(row[at:][:n], src[i*v.stride:])
		}
		return
	}
	for i, row := range rows {
		for _, group := range p.groups {
			for _, band := range group {
				v := &r.views[band]
				r.rows[band] = v.page(page)[i*v.stride:]
			}
		}
		if p.step.UsesMask() {
			r.mask = maskOf(r.mask, r.rows[p.image.Bands-1], n/p.step.PixelBytes(), p.files.Size)
		}
		p.step.Row(row[at:][:n], r.rows, 0, r.mask)
	}
}

// maskOf returns a byte for each of the first samples, which is 0 if the sample is.
func maskOf(buffer, samples []byte, count, size int) []byte {
	mask := resized(buffer, count)
	clear(mask)
	for i, b := range samples[:count*size] {
		if b != 0 {
			mask[i/size] = 0xff
		}
	}
	return mask
}

// decode sets the views of an area that lies within one chunk of each band.
func (p *Plane) decode(r *reading, x, y, width, height int) error {
	m, rowBytes := p.image, width*p.valueBytes()
	r.chunk[m.x], r.chunk[m.y] = x/p.x.size, y/p.y.size
	pixels := width * height
	if !p.inParts {
		pixels = min(p.x.size, p.Width-x+x%p.x.size) * min(p.y.size, p.Height-y+y%p.y.size)
	}
	if p.layer {
		pixels *= p.pages
	}
	p.decoded.Add(int64(pixels))
	for _, group := range p.groups {
		first := group[0]
		if m.band >= 0 {
			r.chunk[m.band] = first / p.band.size
		}
		buffer := &r.decoded
		if p.inPlace() {
			buffer = &r.buffers[first]
		}
		values, err := p.values(r, buffer, p.offsetOf(group, x, y), p.extent(group, width, height))
		if err != nil {
			return err
		}
		for _, band := range group {
			switch own, at := &r.buffers[band], (band-first)*p.band.stride; {
			case values == nil:
				*own = resized(*own, rowBytes)
				samples.Repeat(*own, p.files.fillOf(band))
				r.views[band] = view{bytes: *own}
			case p.inPlace():
				r.views[band] = view{bytes: values[at:], stride: p.y.stride, offsets: p.offsets}
			default:
				area := height * rowBytes
				*own = resized(*own, len(p.offsets)*area)
				for page, offset := range p.offsets {
					p.gather((*own)[page*area:][:area], values[at+offset:], width)
				}
				r.views[band] = view{bytes: *own, stride: rowBytes, pageStride: area}
			}
		}
	}
	return nil
}

// offsetOf returns where a pixel of the first band of a group lies in its chunk.
func (p *Plane) offsetOf(group []int, x, y int) int {
	return p.offset + y%p.y.size*p.y.stride + x%p.x.size*p.x.stride + group[0]%p.band.size*p.band.stride
}

// pinnedKey returns the key of a remote chunk in sharedChunks. The key has the version of the whole
// Zarr instead of the file's, so a lookup needs no request. ok is false if the Zarr is local or its
// chunks are not cached.
func (p *Plane) pinnedKey(chunk []int) (key chunkKey, ok bool) {
	if p.cacheBytes == 0 || p.image.remote == nil {
		return key, false
	}
	name, entry := p.files.locate(chunk, p.files.separator)
	return chunkKey{[2]any{p.image.remote.Version, name}, int64(entry), p.files.chunkBytes(), p.files.packing}, true
}

// values returns the bytes of r.chunk from at on, or nil if the chunk is missing. n is its extent.
func (p *Plane) values(r *reading, buffer *[]byte, at, n int) (values []byte, err error) {
	key, pinned := p.pinnedKey(r.chunk)
	if pinned {
		if values = sharedChunks.get(key); values != nil {
			return values[at:], nil
		}
	}
	f, stored, err := p.files.find(r.chunk, &r.files)
	if err != nil || stored == nil {
		return nil, inFile(f.name, err)
	}
	packing, total, from := p.files.packing, p.files.chunkBytes(), 0
	if p.inParts {
		from = at
	}
	if p.cacheBytes == 0 {
		*buffer, err = r.unpack(packing, *buffer, from, from+n, total, stored)
		values = *buffer
	} else {
		if !pinned {
			key = chunkKey{version: cmp.Or[any](f.Version, [2]any{p.files, f.name}), at: -1, bytes: total, packing: packing}
			if p.files.shards != nil {
				_, key.at, _ = stored.Outer()
			}
		}
		if values = sharedChunks.get(key); values == nil {
			if values, err = r.unpack(packing, nil, 0, total, total, stored); err == nil {
				sharedChunks.put(key, values, p.pages-1, p.cacheBytes)
			}
		}
	}
	switch {
	case err != nil && p.files.flat != nil:
		return nil, err
	case err != nil:
		return nil, inFile(f.name, err)
	}
	return values[at-from:], nil
}

// gather fills dst with rows of the given width.
func (p *Plane) gather(dst, src []byte, width int) {
	size := p.valueBytes()
	if p.x.stride == size {
		for i := 0; len(dst) > 0; i++ {
			dst = dst[copy(dst, src[i*p.y.stride:][:width*size]):]
		}
		return
	}
	gatherers[size](dst, src, width, p.x.stride/size, p.y.stride/size)
}

var gatherers = [...]func(dst, src []byte, width, across, down int){1: gather[uint8], 2: gather[uint16], 4: gather[uint32], 8: gather[uint64]}

func gather[T any](dst, src []byte, width, across, down int) {
	const columns = 32 // at a time, so that their lines stay in the processor's cache if they are far apart
	from := dtype.View[T](src)
	for left := 0; left < width; left += columns {
		at := left * across
		for row := range slices.Chunk(dtype.View[T](dst), width) {
			for i := range row[left:min(width, left+columns)] {
				row[left+i] = from[at+i*across]
			}
			at += down
		}
	}
}
