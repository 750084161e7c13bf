package jpeg2000

import (
	"errors"
	"image"
	"math"
	"slices"

	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/jpeg2000/ebcot"
)

// block decodes the coefficients of a code-block into dst.
func (s synthesis[T]) block(w window, b *block, size image.Point, dst []T, stride int) error {
	if err := s.w.gather(s.t.src, b); err != nil {
		return err
	}
	c := &s.t.components[w.component]
	exponent, mantissa := c.stepOf(w.resolution, w.orientation)
	s.m.decoded.Add(1)
	err := s.w.decode(&ebcot.Block{
		Width: size.X, Height: size.Y, Band: ebcot.Band(w.orientation), Style: c.style, Segments: s.w.segments,
		Planes: c.guardBits + exponent - 1 + c.regionShift - int(b.zeroPlanes), Shift: c.regionShift,
	})
	switch {
	case errors.Is(err, ebcot.ErrPlanes):
		return unsupported("more than %d bit planes", ebcot.MaxPlanes)
	case err != nil:
		if err := s.m.tolerance.accept(jpeg.Incomplete, damaged("%v", err)); err != nil {
			return err
		}
	}
	switch dst := any(dst).(type) {
	case []int32:
		s.w.decoder.Ints(dst, stride, image.Rectangle{Max: size})
	case []float32:
		gain := w.orientation&1 + w.orientation>>1
		step := math.Ldexp(float64(2048+mantissa), c.bits+gain-exponent-11)
		s.w.decoder.Floats(dst, stride, image.Rectangle{Max: size}, float32(step))
	}
	return nil
}

// decode forgives a wrong segmentation symbol in the last bit plane of a block. OpenJPEG cuts its layers a few bits too
// short for that one.
func (w *worker) decode(b *ebcot.Block) error {
	err := w.decoder.Decode(b)
	if !errors.Is(err, ebcot.ErrSymbol) {
		return err
	}
	shorter := *b
	shorter.Segments = slices.Clone(b.Segments)
	for i, left := len(b.Segments)-1, 3; i >= 0 && left > 0; i-- {
		n := min(left, b.Segments[i].Passes)
		shorter.Segments[i].Passes, left = b.Segments[i].Passes-n, left-n
	}
	if err := w.decoder.Decode(&shorter); err != nil {
		return err
	}
	_ = w.decoder.Decode(b) // finds the same symbol again
	return nil
}

// stepOf returns the step of a subband (E.1.1).
func (q *quantisation) stepOf(resolution, orientation int) (exponent, mantissa int) {
	below := max(0, resolution-1)
	if q.derived {
		return max(0, int(q.steps[0]>>11)-below), int(q.steps[0] & 2047)
	}
	step := q.steps[3*below+orientation]
	return int(step >> 11), int(step & 2047)
}

// A code-block has 4096 samples, so bytes of a segment beyond this many cannot mean anything.
const mostCodedBytes = 1 << 20

// gather reads the codeword segments of a block.
func (w *worker) gather(src *source, b *block) (err error) {
	w.coded, w.segments = w.coded[:0], w.segments[:0]
	start := 0
	for _, c := range b.chunks {
		if c.opens {
			start, w.segments = len(w.coded), append(w.segments, ebcot.Segment{})
		}
		part := c.span()
		part.end = min(part.end, part.at+int64(mostCodedBytes-len(w.coded)))
		w.coded, err = src.append(w.coded, part)
		if err != nil {
			return err
		}
		last := &w.segments[len(w.segments)-1]
		last.Data, last.Passes = w.coded[start:], last.Passes+int(c.passes)
	}
	return nil
}
