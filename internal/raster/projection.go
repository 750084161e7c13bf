package raster

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"sync/atomic"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// projection reads areas of all pages of a group, piece by piece, and reduces them.
type projection struct {
	*planeGroup
	method string
	out    Info
	gain   float64       // from the samples of the pages to those of out
	step   *samples.Step // from out to the delivered samples; nil if they are the same

	gathered int // most bytes of all pages that a median keeps in memory
	pixels   atomic.Int64
}

// newProjection returns the projection of some stacks, as for a planeGroup, and the header of the first.
func newProjection(source planeSource, stacks [][]int, method string, o Options, bare bool) (*header, *projection, error) {
	p, pages := &projection{method: method, gain: 1}, o
	widens := method == ProjectSum || method == ProjectStd
	if widens { // the options convert the result, whose range is not that of the pages
		pages.Depth, pages.Scale, pages.GreyOrRGB, pages.Alpha = DepthKeep, nil, false, AlphaDrop
		pages.adapt = heedMask
	}
	h, err := source.parse(stacks[0][0], pages, bare)
	if err != nil {
		return nil, nil, err
	}
	p.out = h.Info
	if widens {
		err = p.widen(h, len(stacks[0]), o)
	} else if o.Scale != nil && method != ProjectMax && method != ProjectMin { // it would cut off samples before they are averaged
		pages.Depth, pages.Bands, p.gain = DepthFloat, h.step.Picked, h.Type.White()
	}
	if err == nil {
		p.planeGroup, err = newPlaneGroup(source, stacks, pages)
	}
	if err != nil {
		return nil, nil, err
	}
	p.attach(h, p.chunks())
	return h, p, nil
}

// heedMask makes masked pixels missing where they would be transparent.
func heedMask(h *header, o *Options) error {
	if h.stored.Masked && o.heeds() {
		o.Nodata = cmp.Or(o.Nodata, NodataFile)
	}
	return nil
}

// widen gives the sum or the deviation of n pages its own type, and changes the header of the first page to suit it.
func (p *projection) widen(h *header, n int, o Options) (err error) {
	switch {
	case p.method == ProjectSum:
		p.out.Type = sumType(h.Type, n)
	case h.Type != dtype.Float64:
		p.out.Type = dtype.Float32
	}
	if p.method == ProjectSum && p.out.Type.IsFloat() && !h.Type.IsFloat() {
		h.Notices.Addf("the sums have type float64, which rounds those beyond 2^53")
	}
	if _, marks := h.Nodata.In(h.Type); marks {
		p.out.Nodata = p.out.Type.Spare()
	} else if h.Nodata != "" {
		p.out.Nodata = h.Nodata.For(p.out.Type)
	}
	l, all := samples.Plain(h.Channels, 8*p.out.Type.Bytes()), o.samples()
	l.Type = p.out.Type
	l.NoRange = fmt.Errorf("the %s has type %v, and needs option scale=MIN,MAX or auto: MIN becomes black and MAX white", p.method, l.Type)
	if l.Type == dtype.Uint16 && o.Depth != Depth8 {
		l.NoRange = nil
	}
	policy := samples.Policy{Depth: samples.KeepDepth}
	if o.GreyOrRGB {
		policy.Depth = samples.GreyOrRGB
	}
	p.step, err = samples.New(l, samples.Options{Policy: policy, Depth: o.Depth, Scale: all.Scale, Nodata: string(p.out.Nodata)})
	if err != nil {
		return err
	}
	told := *h.step
	told.Converted, told.Gain, told.Offset = true, 0, 0
	h.step, h.Type, h.Nodata, h.Notices = &told, p.step.Type, p.step.Nodata, append(h.Notices, p.step.Notices...)
	h.Palette, h.Intensities = nil, false
	if h.HasLabels() {
		h.Kind, h.Classes = metadata.Colours, false
	}
	return nil
}

// sumType returns the smallest type that holds all sums of n samples, apart from its spare value.
func sumType(t dtype.Type, n int) dtype.Type {
	if t.IsFloat() {
		return t
	}
	wider := []dtype.Type{dtype.Uint16, dtype.Uint32, dtype.Uint64}
	if t.IsSigned() {
		wider = []dtype.Type{dtype.Int16, dtype.Int32, dtype.Int64}
	}
	least, most := t.Range()
	for _, sum := range wider {
		_, limit := sum.Range()
		if float64(n)*max(-least, most) < min(limit, 1<<53) { // sums are added as float64
			return sum
		}
	}
	return dtype.Float64
}

// chunks chooses the size of pieces, and returns the access to the first plane.
func (p *projection) chunks() *chunks {
	const leastGathered = 8 << 20
	o, pages := p.options, len(p.stacks[0])
	pixels, work := math.MaxInt, p.out.PixelBytes()
	switch p.method {
	case ProjectMean, ProjectSum:
		work += p.in.Channels * (8 + 4)
	case ProjectStd:
		work += p.in.Channels * (8 + 8 + 4)
	case ProjectMedian:
		pixels = leastGathered / pages / p.in.PixelBytes()
	}
	b := p.planeGroup.chunks(pixels, work)
	if p.method == ProjectMedian {
		all := int64(p.width) * int64(p.height) * int64(p.in.PixelBytes()*len(p.stacks)) * int64(pages)
		if o.Scratch != nil {
			all = min(all, max(leastGathered, o.Block))
		}
		p.gathered, b.work = int(all), b.work+all
	}
	b.read = func(x, y int, dst [][]byte) error { return p.read(x, y, [][][]byte{dst}) }
	return b
}

// read implements layerReader.read.
func (p *projection) read(x, y int, dst [][][]byte) error {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	reduced := p.out.PixelBytes()
	size := reduced
	if p.step != nil {
		size = p.step.PixelBytes()
	}
	var area image.Rectangle
	for _, rows := range dst {
		if rows != nil {
			area = image.Rect(x, y, x+len(rows[0])/size, y+len(rows))
		}
	}
	p.pixels.Add(int64(area.Dx() * area.Dy() * len(dst)))
	return p.eachPiece(area, &w.pages, func(piece image.Rectangle, read pageReader) error {
		rowBytes := piece.Dx() * reduced
		w.result = rowbuf.Resized(w.result, len(dst)*piece.Dy()*rowBytes)
		if err := reducers[p.in.Type](p, w, read); err != nil {
			return err
		}
		for plane, rows := range dst {
			for i := 0; rows != nil && i < piece.Dy(); i++ {
				from := w.result[(plane*piece.Dy()+i)*rowBytes:][:rowBytes]
				to := rows[piece.Min.Y-y+i][(piece.Min.X-x)*size:][:piece.Dx()*size]
				if p.step != nil {
					p.step.Row(to, [][]byte{from}, 0, nil)
				} else {
					copy(to, from)
				}
			}
		}
		return nil
	})
}

var reducers = [...]func(p *projection, w *workspace, read pageReader) error{
	dtype.Uint8: reduce[uint8], dtype.Int8: reduce[int8], dtype.Uint16: reduce[uint16], dtype.Int16: reduce[int16],
	dtype.Uint32: reduce[uint32], dtype.Int32: reduce[int32], dtype.Float32: reduce[float32],
	dtype.Uint64: reduce[uint64], dtype.Int64: reduce[int64], dtype.Float64: reduce[float64],
}
