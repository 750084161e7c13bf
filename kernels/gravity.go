package kernels

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// The parameters by which resize and thumbnail put their result on a canvas.
var (
	canvasParam = Param{Name: "canvas", Label: "Canvas", Kind: KindText, Normalise: normaliseBox, optional: true,
		Doc: "WIDTHxHEIGHT of the result; the image is scaled as by fit, and put on the colour value"}
	gravityParam = Param{Name: "gravity", Label: "Place", Kind: KindChoice, Text: "centre", optional: true,
		Choices: slices.Concat(places, strings.Fields("northwest north northeast west east southwest south southeast")),
		Doc:     "where the image lies on the canvas, or which part fill keeps"}
	// The default is empty, so that the normalised form keeps value=0. Unlike no value, 0 does not
	// make samples missing.
	canvasValueParam = Param{Name: "value", Label: "Canvas colour", Kind: KindText, Normalise: unlessEmpty(normaliseColour),
		forBytes: colourForBytes, optional: true, Doc: valueParam.Doc}
)

func hasCanvas(a Args) bool { return a.Text("canvas") != "" }

// checkCanvas returns an error if the canvas contradicts another size, or if a parameter needs a
// canvas and there is none.
func checkCanvas(a Args, otherSize string) error {
	switch {
	case hasCanvas(a) && otherSize != "":
		return errors.New("canvas sets the size, so leave out the others; for a margin, use two operations: thumbnail:900 thumbnail:canvas=1000")
	case !hasCanvas(a) && a.Text("value") != "":
		return errors.New("value needs a canvas; give the size as canvas=WIDTHxHEIGHT")
	case a.Text("canvas")+a.Text("fill") == "" && a.Text("gravity") != gravityParam.Text:
		return errors.New("gravity needs canvas=WIDTHxHEIGHT, or thumbnail's fill")
	}
	return checkFilter(a)
}

// gravitate returns how many of the spare columns and rows lie left of and above the inner box.
func (a Args) gravitate(columns, rows int) (left, top int) {
	gravity := strings.NewReplacer("west", "left", "east", "right", "north", "top", "south", "bottom").Replace(a.Text("gravity"))
	return placed(gravity, 0, columns, "left", "right"), placed(gravity, 0, rows, "top", "bottom")
}

// toBox returns the op that pads a resized image to canvas, or cuts it to fill, if either is given.
func toBox(a Args) []Op {
	if a.Text("canvas")+a.Text("fill") == "" {
		return nil
	}
	width, height := outerBox(a)
	return []Op{moved(func(in Shape) (_ []Op, err error) {
		if !hasCanvas(a) {
			x, y := a.gravitate(in.Width-width, in.Height-height)
			return []Op{crop{Area{Rows{y, y + height}, Rows{x, x + width}}, in}}, nil
		}

		f := &frame{in: in, out: Shape{width, height, in.Channels}, kind: a.Type()}
		f.left, f.top = a.gravitate(width-in.Width, height-in.Height)
		f.pixel, err = a.addedPixel(in)
		return []Op{f}, cmp.Or(checkSize(f.out), err)
	})}
}

// fittedFirst returns the chain with a call that resizes before each call with a canvas, which then
// only pads. The bands that the canvas needs are then added to the small image, and a reduced copy
// still meets the resize first.
func (c Chain) fittedFirst() (all Chain) {
	for _, call := range c {
		if hasCanvas(call.Args) {
			all = append(all, call.with("fit", call.Args["canvas"]).with("canvas", value{}))
		}
		all = append(all, call)
	}
	return all
}
