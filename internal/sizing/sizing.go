// Package sizing has the rules by which resize and thumbnail find the size of their result. A reader gets such a rule
// as a value, to choose among the reduced copies of a file.
package sizing

import (
	"math"
	"strconv"
	"strings"
)

// Target is the size of a result, for an input of any size. The zero value keeps the size.
type Target struct {
	// Width and Height are numbers of pixels, percentages such as 50%, or "" for a side in proportion.
	Width, Height string
	Fit           Fit
	Multiple      int // both sides are rounded to a multiple of it, unless it is 0
}

// Fit says how a result with the proportions of the input lies in the box Width × Height.
type Fit int

// The values of Fit.
const (
	Exact  Fit = iota // there is no box
	Within            // it is the largest one inside the box
	Below             // the same, but no larger than the input
	Around            // it is the smallest one that covers the box
)

// Of returns the size of the result for an input.
func (t Target) Of(inWidth, inHeight int) (width, height int) {
	width, height = t.unrounded(inWidth, inHeight)
	return t.rounded(width, inWidth, t.Width), t.rounded(height, inHeight, t.Height)
}

// rounded returns the nearest multiple that Fit allows, but at least Multiple.
func (t Target) rounded(side, in int, box string) int {
	if t.Multiple <= 1 {
		return side
	}
	side += t.Multiple / 2
	switch t.Fit {
	case Within:
		side = min(side, Length(box, in))
	case Below:
		side = min(side, Length(box, in), in)
	}
	return max(1, side/t.Multiple) * t.Multiple
}

func (t Target) unrounded(inWidth, inHeight int) (width, height int) {
	width, height = Length(t.Width, inWidth), Length(t.Height, inHeight)
	boxIsNarrow := width*inHeight < height*inWidth
	switch {
	case t.Width+t.Height == "", t.Fit == Below && inWidth <= width && inHeight <= height:
		return inWidth, inHeight
	case t.Height == "" && strings.HasSuffix(t.Width, "%"):
		height = Length(t.Width, inHeight)
	case t.Width == "" && strings.HasSuffix(t.Height, "%"):
		width = Length(t.Height, inWidth)
	case t.Height == "", t.Fit != Exact && boxIsNarrow != (t.Fit == Around):
		height = InProportion(width, inWidth, inHeight)
	case t.Width == "", t.Fit != Exact:
		width = InProportion(height, inHeight, inWidth)
	}
	return width, height
}

// Shrink returns by how much a decoder may shrink an input, so that it stays twice as large as the result: 1, 2, 4 or 8.
func (t Target) Shrink(inWidth, inHeight int) int {
	width, height := t.Of(inWidth, inHeight)
	n := 1
	for n < 8 && inWidth >= 4*n*width && inHeight >= 4*n*height {
		n *= 2
	}
	return n
}

// Length returns the pixels that a number or a percentage means for a side of the input, or 0 for "".
func Length(text string, side int) int {
	if number, ok := strings.CutSuffix(text, "%"); ok {
		v, _ := strconv.ParseFloat(number, 64)
		return int(max(1, min(math.Round(float64(side)*v/100), math.MaxInt32)))
	}
	n, _ := strconv.Atoi(text)
	return n
}

// InProportion returns the other side of an image of in × other pixels if the first side becomes
// out, rounded to the nearest pixel.
func InProportion(out, in, other int) int {
	return max(1, int(math.Round(float64(out)*float64(other)/float64(in))))
}
