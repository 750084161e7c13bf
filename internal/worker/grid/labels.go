package grid

import (
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/kernels/stitch"
)

// packLabels appends the result of block b to dst, as the decision after op takes it. b is from blockOf. It may change
// the labels, which the code has returned.
func packLabels(dst []byte, p *stitch.Packer, op *kernels.Grid, b worker.Block, labels []byte, returned worker.Result) []byte {
	pixels, halo := dtype.View[uint32](labels)[:b.Height*b.Width], op.Code.Halo
	if op.Keeps {
		clearMissing(op, b, pixels, returned)
	}
	dst = p.Pack(dst, op.Blocks(), b.Y/op.Height*op.Across()+b.X/op.Width, pixels)
	width, size := b.Width-2*halo, op.With.Bytes()
	for y := halo; op.PassesPartners && y < b.Height-halo; y++ {
		at := len(dst)
		dst = slices.Grow(dst, width*size)[:at+width*size]
		rowbuf.CopyParts(dst[at:], size, b.Samples[(y*b.Width+halo)*op.In.Channels+op.InBytes():], op.In.Channels, size, width)
	}
	return dst
}

// clearMissing makes background of the pixels that an input lacks. It includes the halo, so that neighbours agree.
func clearMissing(op *kernels.Grid, b worker.Block, labels []uint32, returned worker.Result) {
	inputs := withHoles(op, returned)
	if len(inputs) == 0 {
		return
	}
	m, size := newMarker(op, b.Width), b.Width*op.In.Channels
	for y := range b.Height {
		if !m.findAll(inputs, b.Samples[y*size:][:size]) {
			continue
		}
		for x, hole := range m.holes {
			if hole || m.clear[x] {
				labels[y*b.Width+x] = 0
			}
		}
	}
}
