package kernels

import (
	"math"
	"slices"
)

// Moves reports whether the chain only moves or leaves out pixels, so that all samples of its result are
// samples of its input.
func (c Chain) Moves() bool {
	for _, call := range c {
		switch call.Def.Name {
		case "crop", "flip", "transpose", "trim":
		case "rotate":
			if quarters := call.Args.Float("angle") / 90; quarters != float64(int(quarters)) {
				return false
			}
		default:
			return false
		}
	}
	return true
}

// Picks reports whether each pixel of the chain's result is a copy of the input's pixel at that place, or
// is added around the input. Unlike Moves, it allows pixels to be skipped, repeated and added.
func (c Chain) Picks() bool {
	return !slices.ContainsFunc(c, func(call Call) bool { return !call.picks() })
}

// KeepsIndexes reports whether the chain can work on the indexes of a palette: it only picks pixels, and adds
// no colour. A single number is an index.
func (c Chain) KeepsIndexes() bool {
	return !slices.ContainsFunc(c, func(call Call) bool { return !call.picks() || len(call.filling()) > 1 })
}

// SeesHidden reports whether the samples of transparent pixels can reach others. Then alpha cannot stand for a mask.
func (c Chain) SeesHidden() bool {
	return slices.ContainsFunc(c, func(call Call) bool {
		def := call.Def
		return def.Group != groupSize && (def.Border != BorderNone || def.Global)
	})
}

func (c Call) picks() bool {
	switch c.Def.Name {
	case "border":
		return true
	case "resize", "thumbnail":
		return pickingFilters[c.Args.Text("filter")] != nil
	case "affine":
		return c.Args.Bool(labelsKey) || isWhole(parseMatrix(c.Args.Text("matrix")))
	case "rotate", "pyrdown", "pyrup":
		return c.Args.Bool(labelsKey) || Chain{c}.Moves()
	}
	return Chain{c}.Moves()
}

// isWhole reports whether a matrix and its inverse have only whole numbers.
func isWhole(m Placement) bool {
	return math.Abs(float64(m[0]*m[4])-float64(m[1]*m[3])) == 1 && !slices.ContainsFunc(m[:], func(v float64) bool { return v != math.Trunc(v) })
}
