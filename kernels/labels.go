package kernels

import (
	"context"
	"slices"

	"halorun/kernels/label"
)

// Labelled is the Decision of components and of returns=labels. Its methods work after Resolve, from any number of
// goroutines, also with show=colours.
type Labelled interface {
	Decision
	// Count returns the number of objects of all ranks. Their labels count from 1, in the order of their first pixels.
	Count() uint32
	// Spans appends the pixels of objects in the local row y to dst, from left to right.
	Spans(y int, dst []Span) ([]Span, error)
}

// Span is a run of pixels of one object in a row: the columns [Lo, Hi).
type Span = label.Span

// Team is Peers that can also send messages to single ranks. Labelled needs it if there are several ranks.
type Team interface {
	Peers
	label.Post
	// Context ends when Resolve should give up.
	Context() context.Context
	// Lanes returns the number of goroutines in which this rank may compute.
	Lanes() int
}

// Labels reports whether the stage's decision is Labelled.
func (s Stage) Labels() bool {
	switch g := s.last().(type) {
	case sideBySideGlobal:
		return g.sideBySide.parts[0].Labels()
	case components, stitching:
		return true
	}
	return false
}

func labelRows(runs []Rows) (rows []label.Rows) {
	for _, run := range newRunSet(runs).runs {
		rows = append(rows, label.Rows(run))
	}
	return rows
}

func (r Room) labelScratch() func() (label.File, error) {
	if r.Scratch == nil {
		return nil
	}
	return func() (label.File, error) { return r.Scratch() }
}

// Connects reports whether the stage's decision is Labelled, and each of its objects is connected.
func (s Stage) Connects() bool {
	if g, ok := s.last().(sideBySideGlobal); ok {
		return g.sideBySide.parts[0].Connects()
	}
	_, ok := s.last().(components)
	return ok
}

// LocalBytes returns how many bytes at the beginning of each row of the stage's result count. The rest of a
// row is undefined until the decision fills it, and need not be stored or sent. It is 0 if results have any length.
func (s Stage) LocalBytes() int {
	if s.Measures() {
		return 0
	}
	switch g := s.last().(type) {
	case components:
		return g.rule.MarkBytes(s.Out.Width)
	case planeDistance:
		return g.rule.LocalBytes()
	case solidDistance:
		return g.rule.LocalBytes()
	}
	return s.Out.RowBytes()
}

// FindsObjects reports whether the call is components, or code that returns labels.
func (c Call) FindsObjects() bool {
	return c.Def.Name == "components" || c.Def.RunsCode && c.Args.Text("returns") == ReturnsLabels
}

// showsLabels reports whether the result of a call that finds objects has their numbers.
func (c Call) showsLabels() bool { return c.Args.Text("show") != "colours" }

// BeforeLabels returns the operations before objects are first numbered, including code that returns labels, or before
// distance looks for them. ok is false if the chain does neither.
func (c Chain) BeforeLabels() (before Chain, ok bool) {
	i := slices.IndexFunc(c, func(call Call) bool { return call.FindsObjects() || call.Def.Name == distanceName })
	if i >= 0 && c[i].Def.RunsCode {
		i++
	}
	return c[:max(0, i)], i >= 0
}

// GivesLabels reports whether the samples of the chain's result are the labels of objects that it finds.
func (c Chain) GivesLabels() bool {
	for _, call := range slices.Backward(c) {
		if !call.picks() && call.Def.Name != "cast" {
			return call.FindsObjects() && call.showsLabels()
		}
	}
	return false
}

// measure is the op of a job that measures objects whose labels are a partner. Its Decide keeps nothing, since package
// recipe has the decision.
type measure struct{ keep }

// MeasuringStage returns the stage that passes its rows, with their partners, to the measurement of objects.
func MeasuringStage(in Shape, p Pixel) Stage {
	return Stage{Steps: []Step{{Op: measure{}, In: in, Out: in}}, In: in, Out: in, InPixel: p, OutPixel: p}
}

// Measures reports whether the stage is a MeasuringStage. Its results are subtotals: the sums of some rows, which have
// any number of bytes, and cannot be divided.
func (s Stage) Measures() bool {
	_, ok := s.last().(measure)
	return ok
}

// DecisionBytes implements Global.
func (measure) DecisionBytes(Shape) int64 { return 0 }

// Decide implements Global.
func (measure) Decide(in Shape, _ []Rows, room Room) (Decision, error) { return newKept(in, nil, room) }
