package objects

import (
	"fmt"
	"math"

	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// span is a run of pixels of one object in a row: the columns [lo, hi).
type span struct {
	lo, hi uint32
	key    uint64
}

// NumberError means that a sample of the labels cannot be the number of an object.
type NumberError struct {
	Value float64
	X, Y  int
}

func (e *NumberError) Error() string {
	if e.Value != math.Trunc(e.Value) {
		return fmt.Sprintf("LABELS has the fraction %v at x=%d, y=%d of IMAGE; objects need whole numbers, so check that IMAGE and LABELS are not swapped, and resample LABELS only by nearest", e.Value, e.X, e.Y)
	}
	return fmt.Sprintf("LABELS has %v at x=%d, y=%d of IMAGE, which is too large for the number of an object; if it means missing, make it the file's nodata value", e.Value, e.X, e.Y)
}

// spansOf appends the spans of row y to l.spans, for labels that the job has computed.
func (l *Thread) spansOf(labels kernels.Labelled, y int) (err error) {
	l.given, err = labels.Spans(y, l.given[:0])
	for _, s := range l.given {
		l.spans = append(l.spans, span{s.Lo, s.Hi, uint64(s.Label) ^ signBit})
	}
	return err
}

// spansIn appends the spans of a row to l.spans, for labels from a second input (Layout.Labels).
// Its samples are the last ones of each pixel.
func (l *Thread) spansIn(pixels []byte, y int) error {
	step := len(pixels) / l.layout.Width
	if l.needed == nil {
		return l.spansFrom(0, y, pixels, step)
	}
	for _, run := range l.needed(kernels.Rows{Lo: y, Hi: y + 1}) {
		if err := l.spansFrom(run.Lo, y, pixels[run.Lo*step:run.Hi*step], step); err != nil {
			return err
		}
	}
	return nil
}

// spansFrom is spansIn for some pixels of step bytes, which begin in column x.
func (l *Thread) spansFrom(x, y int, pixels []byte, step int) error {
	p, width := l.layout.Labels, len(pixels)/step
	size := p.Type.Bytes()
	if l.numbers == nil {
		l.numbers = rowbuf.New(1, l.layout.Width*size)[0]
	}
	numbers := l.numbers[:width*size]
	rowbuf.Pick(numbers, pixels[step-p.Bytes():], size, step)
	for i := 0; p.Alpha && i < width; i++ {
		if isZero(pixels[(i+1)*step-size:][:size]) {
			clear(numbers[i*size:][:size])
		}
	}
	return spanFinders[p.Type](l, numbers, x, y)
}

var spanFinders = [...]func(l *Thread, labels []byte, x, y int) error{
	dtype.Uint8: findSpans[uint8], dtype.Int8: findSpans[int8], dtype.Uint16: findSpans[uint16], dtype.Int16: findSpans[int16],
	dtype.Uint32: findSpans[uint32], dtype.Int32: findSpans[int32], dtype.Uint64: findSpans[uint64], dtype.Int64: findSpans[int64],
	dtype.Float32: findSpans[float32], dtype.Float64: findSpans[float64],
}

// findSpans appends the spans of labels from column x on. 0, nodata and NaN are not labels. If
// nodata is not 0, the user may have meant 0 as a zone. So, unless the labels have alpha, the first
// 0 of the row gets a span of one pixel, which appendLine turns into a notice.
func findSpans[T sample](l *Thread, labels []byte, x, y int) error {
	t, numbers := l.layout.Labels.Type, dtype.View[T](labels)
	seeksZero := l.noLabel != 0 && !l.layout.Labels.Alpha
	for lo, hi := 0, 0; lo < len(numbers); lo = hi {
		n := numbers[lo]
		for hi = lo + 1; hi < len(numbers) && numbers[hi] == n; {
			hi++
		}
		v := float64(n)
		if v == 0 && seeksZero { // one pixel travels like an object, also through checkpoints, and becomes a notice
			l.spans, seeksZero = append(l.spans, span{uint32(x + lo), uint32(x + lo + 1), signOf(t)}), false
		}
		if v == 0 || v == l.noLabel || math.IsNaN(v) {
			continue
		}
		if t.IsFloat() && (v != math.Trunc(v) || math.Abs(v) >= 1<<63) {
			return &NumberError{v, x + lo, y}
		}
		l.spans = append(l.spans, span{uint32(x + lo), uint32(x + hi), uint64(int64(n)) ^ signOf(t)})
	}
	return nil
}

func isZero(sample []byte) bool {
	for _, b := range sample {
		if b != 0 {
			return false
		}
	}
	return true
}
