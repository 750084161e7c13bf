package hevc

import (
	"sync"
	"sync/atomic"

	"halorun/kernels/simd"
)

//go:generate sh ../../../kernels/_asm/generate internal/codec/hevc

// vectors reports whether the AVX2 routines are used. Results do not depend on it.
var vectors = simd.Uses(simd.AVX2)

// Image is a decoded picture.
type Image struct {
	parameters
	planes  [3]plane
	blocks  []block      // of 8×8 luma samples, row by row
	offset  [][3]offsets // for each coding tree and plane
	streams [][]byte     // one for each wavefront, or one for all
}

type plane struct {
	samples        []uint16
	width, height  int // with the padding of the last blocks
	stride         int
	shiftX, shiftY int
}

// block is what neighbours and the deblocking filter need to know about 8×8 luma samples.
type block struct {
	qp    int8
	size  uint8 // of its coding unit, as a logarithm
	edges uint8 // of transform blocks
}

const leftEdge, topEdge = 1, 2

func (p *Image) blockAt(x, y int) int { return y>>3*(p.codedWidth>>3) + x>>3 }

// Parse reads the headers in the NAL units of a picture, and overwrites the units. It returns nil if it
// refuses them.
func Parse(units [][]byte) *Image {
	const idr, idrAlone, videoSet, sequenceSet, imageSet, delimiter, filler, prefix, suffix = 19, 20, 32, 33, 34, 35, 38, 39, 40
	p, next := new(Image), sequenceSet
	for _, unit := range units {
		payload, removed := unescape(unit)
		f := &fields{b: payload}
		kind := f.bits(7)
		f.require(f.bits(9) == 1) // the first layer
		switch {
		case kind == sequenceSet && next != 0:
			p.sequence = sequence{}
			p.sequence.parse(f)
			next = imageSet
		case kind == imageSet && next == imageSet:
			p.parameters = parameters{sequence: p.sequence}
			p.parameters.parse(f)
			next = idr
		case (kind == idr || kind == idrAlone) && next == idr:
			p.split(f, p.parseSlice(f), removed)
			next = 0
		default:
			f.require(kind == videoSet || kind == delimiter || kind == filler || kind == prefix || kind == suffix)
		}
		if f.refused {
			return nil
		}
	}
	if next != 0 {
		return nil
	}
	for i := range p.Planes {
		q := &p.planes[i]
		q.shiftX, q.shiftY = p.ShiftX*min(i, 1), p.ShiftY*min(i, 1)
		q.width, q.height = p.codedWidth>>q.shiftX, p.codedHeight>>q.shiftY
		q.stride = (q.width+31)&^31 | 32 // with an odd number of cache lines, rows spread over the cache
	}
	return p
}

// split divides the data after the slice's header into streams.
func (p *Image) split(f *fields, sizes, removed []int) {
	from, n := f.at/8, 0 // n bytes were removed before from
	for n < len(removed) && removed[n] < from+n {
		n++
	}
	for _, size := range sizes {
		end := from + n + size
		for n < len(removed) && removed[n] < end {
			n++
		}
		f.require(end-n < len(f.b))
		if f.refused {
			return
		}
		p.streams, from = append(p.streams, f.b[from:end-n]), end-n
	}
	p.streams = append(p.streams, f.b[from:])
}

// Samples returns how many samples Decode needs.
func (p *Image) Samples() (n int) {
	for _, q := range p.planes {
		n += q.stride * q.height
	}
	return n
}

// Decode decodes the picture into samples, on up to so many threads. It reports whether the stream is valid.
func (p *Image) Decode(samples []uint16, threads int) bool {
	for i := range p.Planes {
		q := &p.planes[i]
		q.samples, samples = samples[:q.stride*q.height], samples[q.stride*q.height:]
	}
	p.blocks = make([]block, p.codedWidth*p.codedHeight/64)
	p.offset = make([][3]offsets, p.treeColumns()*p.treeRows())
	fronts := make([]front, len(p.streams))
	for i := range fronts {
		fronts[i].progress = make(chan int, p.treeColumns())
	}
	ok := Each(len(fronts), threads, func() func(int) bool {
		d := &decoder{Image: p}
		return func(i int) bool { return d.decodeStream(fronts, i) }
	})
	p.streams = nil
	if p.lossless { // all blocks are, and filters leave such blocks alone
		p.deblocks, p.offsets = false, [3]bool{}
	}
	if ok && p.deblocks {
		Each((p.codedHeight+7)/bandRows+1, threads, func() func(int) bool { return p.deblock })
	}
	return ok
}

// Each does tasks 0 to n-1 on up to so many threads, each with its own worker. Tasks start in their
// order, until one fails. Each reports whether all succeeded.
func Each(n, threads int, newWorker func() func(task int) bool) bool {
	var next atomic.Int64
	var failed atomic.Bool
	work := func() {
		for do := newWorker(); !failed.Load(); {
			task := int(next.Add(1) - 1)
			if task >= n {
				return
			}
			if !do(task) {
				failed.Store(true)
			}
		}
	}
	var others sync.WaitGroup
	for range min(n, threads) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
	return !failed.Load()
}

// front is what a row of coding trees passes to the row below it.
type front struct {
	progress chan int  // how many trees are decoded; closed at the end, also after a failure
	contexts *contexts // after the second tree
}

// progressSamples is the width after which a row reports progress. Waking a thread takes about as
// long as decoding a tree.
const progressSamples = 512

// decodeStream decodes a wavefront, or all rows of trees if the picture has one stream.
func (d *decoder) decodeStream(fronts []front, i int) bool {
	defer close(fronts[i].progress)
	columns, rows := d.treeColumns(), d.treeRows()
	end, above := rows, columns
	if d.wavefronts {
		end = i + 1
	}
	if i > 0 {
		above = 0
	}
	if !d.start(d.streams[i]) {
		return false
	}
	d.lastQP = d.qp
	for row := i; row < end; row++ {
		for column := range columns {
			for above < min(column+2, columns) {
				if above = <-fronts[i-1].progress; above == 0 {
					return false
				}
			}
			if column == 0 && i > 0 {
				d.contexts = *fronts[i-1].contexts
			} else if column == 0 && row == 0 {
				d.contexts.reset(d.qp)
			}
			d.parseOffsets(column, row)
			d.codingTree(column<<d.treeSize, row<<d.treeSize, d.treeSize)
			if d.refused || d.unread() < 0 || d.ends() != (row == rows-1 && column == columns-1) {
				return false
			}
			if end == rows {
				continue
			}
			if column == 1 {
				fronts[i].contexts = new(d.contexts)
			}
			if done := column + 1; done == columns || done<<d.treeSize%progressSamples == 0 {
				fronts[i].progress <- done
			}
		}
	}
	return end == rows || d.ends() && d.unread() == 0
}
