package zarr

import (
	"io"
	"slices"
)

// flat is a file that has all values of an array one after the other, as a .npy does.
type flat struct {
	src     io.ReaderAt
	body    int64
	strides []int // in bytes
}

// Flat returns the image of an array whose values lie in src from byte body on. Its axes are as in Store. The caller
// has checked that src is long enough.
func Flat(src io.ReaderAt, body int64, e Element, shape []int, fortran bool, axes string) (*Image, error) {
	m := &Image{Element: e, Plain: true, given: axes}
	if err := m.assignGiven(shape, nil); err != nil {
		return nil, err
	}
	order := firstNumbers(len(shape))
	if fortran {
		slices.Reverse(order)
	}
	a := &array{Element: e, shape: shape, separator: "."}
	files := &chunkFiles{array: a, flat: &flat{src, body, stridesOf(shape, order, e.Size)}}
	a.chunk = files.flat.chunk(m, shape, order)
	a.strides = stridesOf(a.chunk, order, e.Size)
	m.add(files, transform{})
	m.Search(0, nil, Chunk)
	return m, nil
}

// chunk cuts the file into runs of bytes, which are read as chunks. A run has several pages or bands only if these
// lie between the pixels of one.
func (f *flat) chunk(m *Image, shape, order []int) []int {
	first := slices.IndexFunc(order, func(axis int) bool { return axis == m.x || axis == m.y })
	most := 1 << 20 // stays in the processor's cache
	if order[first] == m.x {
		most = largeChunk / 4 // rows of a few pixels are slow
	}
	chunk := slices.Repeat([]int{1}, len(shape))
	for _, axis := range order[first:] {
		chunk[axis] = min(shape[axis], max(1, most/f.strides[axis]))
	}
	return chunk
}

// find returns the bytes of a chunk. A chunk at the edge of the array reaches into other values, or
// beyond the file.
func (f *flat) find(a *array, chunk []int) *io.SectionReader {
	at := f.body
	for axis, i := range chunk {
		at += int64(i * a.chunk[axis] * f.strides[axis])
	}
	return io.NewSectionReader(f.src, at, int64(a.chunkBytes()))
}

// Contiguous returns where a page of a Flat image begins in its file, if its rows of whole pixels follow each other.
func (p *Plane) Contiguous() (at int64, ok bool) {
	f, m := p.files.flat, p.image
	if pixel := m.Bands * m.Size; f == nil || m.Bands > 1 && !p.Interleaved || f.strides[m.x] != pixel || f.strides[m.y] != p.Width*pixel {
		return 0, false
	}
	_, at, _ = f.find(p.files.array, p.chunkAt).Outer()
	return at + int64(p.offset), true
}
