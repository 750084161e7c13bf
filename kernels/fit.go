package kernels

import "halorun/kernels/dtype"

// Fitted stands for ops that depend on the size of their input, such as those that halve a picture.
type Fitted interface {
	Op
	// Fit returns the ops for pictures of shape in. Its error says what to change.
	Fit(in Shape) ([]Op, error)
}

// fitted implements Fitted. Its Op is nil: until the input's size is known, there is none.
type fitted struct {
	Op
	// By type of samples. For 16-bit integers and float32, Shape.Channels and the rows of the ops
	// still count bytes: a grey picture of float32 has four.
	bytes, words, floats func(in Shape) ([]Op, error)
	// alpha is bytes for pictures with alpha. If it is nil, the ops average: bytes and floats do it.
	alpha func(in Shape) ([]Op, error)
	light bool // samples stand for light, which is averaged
}

// of returns the Fitted for a type of samples.
func (f fitted) of(t dtype.Type) fitted {
	switch t {
	case dtype.Uint8:
	case dtype.Uint16:
		f.bytes = f.words
	case dtype.Float32:
		f.bytes = f.floats
	default:
		f.bytes = func(Shape) ([]Op, error) { return nil, errType }
	}
	return f
}

// Fit implements Fitted for 8 bits.
func (f fitted) Fit(in Shape) ([]Op, error) { return f.bytes(in) }

// moved returns the Fitted of an operation that moves pixels and does not compute with samples.
func moved(fit func(in Shape) ([]Op, error)) fitted {
	return fitted{bytes: fit, words: fit, floats: fit, alpha: fit}
}
