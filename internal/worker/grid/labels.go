package grid

import (
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/kernels/stitch"
)

// packLabels returns the result of block b, as the decision after the op takes it. b is from blockOf. It may change the
// labels, which the code has returned.
func (g *Grid) packLabels(number int, b worker.Block, labels []byte, returned worker.Result) []byte {
	op, pixels, halo := g.op, dtype.View[uint32](labels), g.op.Code.Halo
	if op.Keeps {
		clearMissing(op, b, pixels, returned)
	}
	p, ok := g.packers.Get().(*stitch.Packer)
	if !ok {
		p = new(stitch.Packer)
	}
	defer g.packers.Put(p)
	dst := p.Pack(nil, op.Blocks(), number, pixels)
	if !op.PassesPartners {
		return dst
	}
	width, size := b.Width-2*halo, op.With.Bytes()
	for y := range innerRows(op, b) {
		at := len(dst)
		dst = slices.Grow(dst, width*size)[:at+width*size]
		rowbuf.CopyParts(dst[at:], size, b.Samples[(y*b.Width+halo)*op.In.Channels+op.InBytes():], op.In.Channels, size, width)
	}
	return dst
}

// clearMissing makes background of the pixels that an input lacks. It includes the halo, so that neighbours agree.
func clearMissing(op *kernels.Grid, b worker.Block, labels []uint32, returned worker.Result) {
	inputs := withMissing(op, returned)
	if len(inputs) == 0 {
		return
	}
	m, size := newMarker(op, b.Width), b.Width*op.In.Channels
	for y := range len(labels) / b.Width { // of all planes
		if !m.findAll(inputs, b.Samples[y*size:][:size]) {
			continue
		}
		for x, hole := range m.missing {
			if hole || m.clear[x] {
				labels[y*b.Width+x] = 0
			}
		}
	}
}
