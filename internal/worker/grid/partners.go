package grid

import (
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/worker"
	"halorun/kernels"
)

// input is the image or a partner in the pixels of a block. A partner is a further input of the job
// (--with). In each pixel, the samples of the partners follow those of the image.
type input struct {
	kernels.Partner
	at int // its first byte in a pixel
}

// taken returns the partners from which the code has computed a result.
func taken(op *kernels.Grid, returned worker.Result) (all []input) {
	for at, p := range op.Offered {
		if !slices.Contains(returned.Ignored, p.Name) {
			all = append(all, input{p, at})
		}
	}
	return all
}

// asGiven returns a block from blockOf as the code gets it: without a mask, and with each partner apart. If op
// Repacks, the samples may be in dst.
func asGiven(op *kernels.Grid, b worker.Block, dst []byte) worker.Block {
	if !op.HidesMask && len(op.With) == 0 {
		return b
	}
	given := b
	given.Samples = dst[:0]
	pick := func(at, size int) []byte {
		plane := dst[len(given.Samples):][:b.Height*b.Width*size]
		rowbuf.Pick(plane, b.Samples[at:], size, op.In.Channels)
		given.Samples = dst[:len(given.Samples)+len(plane)]
		return plane
	}
	if op.HidesMask {
		given.Bands--
	}
	pick(0, given.Bands*b.Type.Bytes())
	for at, p := range op.Offered {
		given.With = append(given.With, p)
		size := p.Bands * p.Type.Bytes()
		bands := pick(at, size)
		if !p.Alpha {
			continue
		}
		alpha := pick(at+size, p.Type.Bytes())
		for i := range b.Height * b.Width {
			if p.Type.At(alpha, i) == 0 {
				clear(bands[i*size:][:size])
			}
		}
	}
	return given
}

// hideWithPartners makes the result of block b transparent where a partner is, if the result has
// alpha and missing samples stay missing.
func hideWithPartners(op *kernels.Grid, b worker.Block, result []byte, returned worker.Result) {
	if !op.OutPixel.Alpha || !op.Keeps {
		return
	}
	bands := resultBands(op)
	for _, p := range taken(op, returned) {
		for i := 0; p.Alpha && i < b.Height*b.Width; i++ {
			if p.Type.At(b.Samples[i*op.In.Channels+p.at:], p.Bands) == 0 {
				op.Code.Type.Set(result, i*(bands+1)+bands, 0)
			}
		}
	}
}

// addPartners copies the result of block b to dst, with all partners of b.
func addPartners(op *kernels.Grid, b worker.Block, dst, result []byte) {
	pixels, own := b.Height*b.Width, op.OutBytes()
	rowbuf.Spread(dst, result[:pixels*own], own, op.Out.Channels)
	rowbuf.CopyParts(dst[own:], op.Out.Channels, b.Samples[op.InBytes():], op.In.Channels, op.With.Bytes(), pixels)
}
