package grid

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"

	"halorun/internal/worker"
	"halorun/kernels"
)

// Call computes a batch of blocks into results, as worker.Pool.Call does. It adds the facts of the image's file to
// the Info of each block.
type Call func(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error)

// compute returns the result of a batch, whose blocks follow each other in samples. If the code returns pixels, those
// of the blocks follow each other, too, with their halos. Other results have the form that parts reads.
func (g *Grid) compute(numbers []int, samples []byte) ([]byte, error) {
	op, n := g.op, len(numbers)
	pixels, resultPixels := op.Pixels(numbers[0]), op.Result().Pixels(numbers[0])
	var result, spare []byte
	if op.Code.Returns != kernels.ReturnsRows {
		result = g.store.buffer(n * resultPixels * op.Out.Channels)
	}
	if op.Repacks() {
		spare = g.store.buffer(n * max(pixels, resultPixels) * max(op.In.Channels, op.Out.Channels))
		defer g.store.recycle(spare)
	}
	blocks, given, results := make([]worker.Block, n), make([]worker.Block, n), make([][]byte, n)
	for i, number := range numbers {
		blocks[i] = blockOf(op, number, share(samples, i, n))
		given[i] = asGiven(op, blocks[i], share(spare, i, n))
		AsStored(&given[i], g.OwnNodata)
		if result != nil {
			results[i] = share(result, i, n)[:resultPixels*op.Code.Bands*op.Code.Type.Bytes()]
		}
	}
	returned, err := g.call(g.life, op.Code, given, results)
	if e, ok := errors.AsType[*worker.Error](err); ok && pixels < op.Pixels(0) {
		e.Remark("blocks at this edge are smaller; pad=true gives them the full size")
	}
	if err != nil {
		g.store.recycle(result)
		return nil, err
	}
	var packed, zoomed []byte
	if op.Code.Zoom != "" {
		zoomed = g.store.buffer(resultPixels * op.In.Channels)
		defer g.store.recycle(zoomed)
	}
	for i, b := range blocks {
		unify(given[i].Samples, given[i])
		if frames := op.Code.Frames; frames > 0 {
			b.Samples, b.Height = share(b.Samples, frames/2, frames), b.Height/frames
			given[i].Height = b.Height
		}
		if zoomed != nil {
			b = onResult(op, b, blockOf(op.Result(), numbers[i], zoomed), returned[i])
			given[i].Height, given[i].Width = b.Height, b.Width
		}
		switch op.Code.Returns {
		case kernels.ReturnsPixels:
			if op.Code.Type == given[i].Type && op.Code.Bands == given[i].Bands {
				unify(results[i], given[i])
			}
			g.finishPixels(b, share(result, i, n), share(spare, i, n), returned[i])
		case kernels.ReturnsLabels:
			packed = appendPart(packed, g.packLabels(numbers[i], b, results[i], returned[i]))
		case kernels.ReturnsRows:
			packed = appendPart(packed, returned[i].Rows)
		}
	}
	if op.Code.Returns == kernels.ReturnsPixels {
		return result, nil
	}
	g.store.recycle(result)
	return g.store.adopt(packed), nil
}

// finishPixels turns what the code has returned for block b, at the beginning of result, into pixels of the op's rows.
// b has the size of the result.
func (g *Grid) finishPixels(b worker.Block, result, spare []byte, returned worker.Result) {
	op := g.op.Result()
	if found := markBlock(op, b, result, returned); found != 0 {
		for _, text := range found.notices(op) {
			g.note(text)
		}
	}
	if op.AddsAlpha {
		addAlpha(op, b, spare, result)
		copy(result, spare)
	}
	hideWithPartners(op, b, result, returned)
	if op.PassesPartners {
		addPartners(op, b, spare, result)
		copy(result, spare)
	}
}

// emptyPixel returns the pixel that fills the result of a skipped block. It is missing or transparent if it can be, and
// so are its partners, which were not read. Otherwise it is 0.
func emptyPixel(op *kernels.Grid) (pixel []byte) {
	parts := kernels.Partners{{Pixel: op.OutPixel, Bands: resultBands(op)}}
	if op.PassesPartners {
		parts = append(parts, op.With...)
	}
	for _, p := range parts {
		own := make([]byte, p.Bytes())
		if value, marks := p.Nodata.In(p.Type); marks {
			copy(own, bytes.Repeat(p.Type.Sample(value), p.Bands))
		}
		pixel = append(pixel, own...)
	}
	return pixel
}

// share returns part i of n equal parts.
func share(b []byte, i, n int) []byte {
	size := len(b) / n
	return b[i*size : (i+1)*size : (i+1)*size]
}

// appendPart appends the result of one block to that of its batch.
func appendPart(b, part []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(part))), part...)
}

// parts returns the results of the n blocks of a batch.
func parts(b []byte, n int) ([][]byte, error) {
	all := make([][]byte, n)
	for i := range all {
		size, at := binary.Uvarint(b)
		if at <= 0 || size > uint64(len(b)-at) {
			return nil, errors.New("internal error: the result of a batch is cut short")
		}
		all[i], b = b[at:][:size], b[at:][size:]
	}
	return all, nil
}
