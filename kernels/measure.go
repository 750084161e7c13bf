package kernels

// measure is the op of a job that measures objects whose labels are a partner. Its Decide keeps nothing, since package
// recipe has the decision.
type measure struct{ keep }

// MeasuringStage returns the stage that passes its rows, with their partners, to the measurement of objects.
func MeasuringStage(in Shape, p Pixel) Stage {
	return Stage{Steps: []Step{{measure{}, in, in}}, In: in, Out: in, InPixel: p, OutPixel: p}
}

// Measures reports whether the stage is a MeasuringStage. Its results are subtotals: the sums of some rows, which have
// any number of bytes, and cannot be divided.
func (s Stage) Measures() bool {
	_, ok := s.Global().(measure)
	return ok
}

// DecisionBytes implements Global.
func (measure) DecisionBytes(Shape) int64 { return 0 }

// Decide implements Global.
func (measure) Decide(in Shape, _ []Rows, room Room) (Decision, error) { return newKept(in, nil, room) }
