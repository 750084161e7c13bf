package npy

import (
	"io"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// The pieces are the results of Plane.Encode: chunks of whole rows, plane after plane. If the array
// has another order of dimensions, Reorder builds the file block by block. A block is a contiguous
// part of the final file, whose samples are gathered from the pieces.

// blockBytes is the most that Reorder writes at a time. If x is a slow dimension, each block takes a pass over all pieces.
const blockBytes = 16 << 20

// Reorder reads the pieces, which follow each other, and passes the file after its header to write.
func (a *Array) Reorder(pieces io.ReaderAt, write func([]byte) error) error {
	return a.reorder(pieces, blockBytes, write)
}

func (a *Array) reorder(pieces io.ReaderAt, most int, write func([]byte) error) error {
	r := &reordering{Array: a, pieces: pieces, planeAt: make([]int, len(a.places))}
	for plane, at := range a.places {
		r.planeAt[r.index(at.T, at.Z, at.C)] = plane
	}
	// A block has the fast dimensions whole, a part of the next one, and one step of the others.
	steps, size := a.length, a.Type.Bytes()
	for _, d := range slices.Backward(a.order) {
		steps[d] = max(1, min(steps[d], most/size))
		size *= steps[d]
		if steps[d] < a.length[d] {
			most = 0
		}
	}
	block := make([]byte, size)
	for from, more := (box{}), true; more; more = a.advance(&from, steps) {
		length, n := steps, a.Type.Bytes()
		for d := range length {
			length[d] = min(steps[d], a.length[d]-from[d])
			n *= length[d]
		}
		if err := r.fill(block, from, length); err != nil {
			return err
		}
		if err := write(block[:n]); err != nil {
			return err
		}
	}
	return nil
}

// advance moves to the next block, and reports whether there is one.
func (a *Array) advance(from *box, steps box) bool {
	for _, d := range slices.Backward(a.order) {
		from[d] += steps[d]
		if from[d] < a.length[d] {
			return true
		}
		from[d] = 0
	}
	return false
}

// reordering is the state of a call of Reorder.
type reordering struct {
	*Array
	pieces  io.ReaderAt
	planeAt []int // by index
	read    []byte
}

func (r *reordering) index(t, z, c int) int {
	return (t*r.length[alongZ]+z)*(r.length[alongC]/r.Bands) + c
}

// fill reads a block of the array.
func (r *reordering) fill(block []byte, from, length box) error {
	stride, size, chunkRows := r.strides(length), r.Type.Bytes(), r.chunkRows()
	together := r.Bands // in a pixel of a chunk
	if r.separatesBands() {
		together = 1
	}
	for i := range length[alongT] * length[alongZ] {
		t, z := i/length[alongZ], i%length[alongZ]
		for c, bands := 0, 0; c < length[alongC]; c += bands {
			channel, band := (from[alongC]+c)/r.Bands, (from[alongC]+c)%r.Bands
			plane := r.planeAt[r.index(from[alongT]+t, from[alongZ]+z, channel)]
			bands = min(together-band%together, length[alongC]-c)
			for y, rows := 0, 0; y < length[alongY]; y += rows {
				inChunk := (from[alongY] + y) % chunkRows
				top := from[alongY] + y - inChunk
				height := min(chunkRows, r.Height-top)
				rows = min(height-inChunk, length[alongY]-y)
				at := (plane*r.Height+top)*r.Width*r.Bands + ((band/together*height+inChunk)*r.Width+from[alongX])*together + band%together
				to := block[(t*stride[alongT]+z*stride[alongZ]+c*stride[alongC]+y*stride[alongY])*size:]
				if err := r.copyArea(to, stride, at, together, box{alongY: rows, alongX: length[alongX], alongC: bands}); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// copyArea copies a part of a chunk that begins at a sample of the pieces, and whose pixels have that many samples.
func (r *reordering) copyArea(to []byte, stride box, at, pixel int, length box) error {
	const cheapGap = 8 << 10 // reading this many bytes costs less than another call
	size, row := r.Type.Bytes(), r.Width*pixel
	wanted, atOnce := (length[alongX]-1)*pixel+length[alongC], length[alongY]
	if (row-wanted)*size > cheapGap {
		atOnce = 1
	}
	n := ((atOnce-1)*row + wanted) * size
	r.read = rowbuf.Resized(r.read, n)
	for y := range length[alongY] {
		if y%atOnce == 0 {
			if _, err := r.pieces.ReadAt(r.read, int64(at+y*row)*int64(size)); err != nil {
				return err
			}
		}
		for band := range length[alongC] {
			copySamples(to[(y*stride[alongY]+band*stride[alongC])*size:], stride[alongX], r.read[(y%atOnce*row+band)*size:], pixel, length[alongX], size)
		}
	}
	return nil
}

// copySamples copies n samples of a size. The steps count samples.
func copySamples(dst []byte, dstStep int, src []byte, srcStep, n, size int) {
	switch {
	case dstStep == 1 && srcStep == 1:
		copy(dst, src[:n*size])
	case size == 1:
		copyEvery[uint8](dst, dstStep, src, srcStep, n)
	case size == 2:
		copyEvery[uint16](dst, dstStep, src, srcStep, n)
	case size == 4:
		copyEvery[uint32](dst, dstStep, src, srcStep, n)
	default:
		copyEvery[uint64](dst, dstStep, src, srcStep, n)
	}
}

func copyEvery[T any](dst []byte, dstStep int, src []byte, srcStep, n int) {
	to, from := dtype.View[T](dst), dtype.View[T](src)
	for i := range n {
		to[i*dstStep] = from[i*srcStep]
	}
}
