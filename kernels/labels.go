package kernels

// Labelled is the Decision of the operation components. Its methods work after Resolve, from any number of
// goroutines, also with show=colours.
type Labelled interface {
	Decision
	// Count returns the number of objects of all ranks. Their labels count from 1, in the order of their first pixels.
	Count() uint32
	// Spans appends the pixels of objects in the local row y to dst, from left to right.
	Spans(y int, dst []Span) ([]Span, error)
}

// Span is a run of pixels of one object in a row: the columns [Lo, Hi).
type Span struct{ Lo, Hi, Label uint32 }

// labelling is a Global whose Decision is Labelled.
type labelling interface{ labels() }

// Labels reports whether the stage's decision is Labelled.
func (s Stage) Labels() bool {
	_, ok := s.Global().(labelling)
	return ok
}
