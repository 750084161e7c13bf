package kernels

import (
	"errors"
	"maps"

	"halorun/internal/sizing"
)

var _ = register(Definition{
	Name: "thumbnail", Order: 61, Label: "Thumbnail", Group: groupSize, Border: BorderReplicate, keeps: keepsUnits, Shrinks: true,
	Short:   "FIT",
	Summary: "shrink to fit a box, quickly and without moiré",
	Doc:     "makes a small image; a JPEG is decoded at a smaller size, which is faster",
	Example: "thumbnail:fit=400x400",
	Params: []Param{
		{Name: "fit", Label: "Fit into", Kind: KindText, Normalise: normaliseBox, Doc: "WIDTHxHEIGHT of a box that the result fits into, with the same proportions; a smaller image keeps its size"},
		{Name: "fill", Label: "Fill", Kind: KindText, Normalise: normaliseBox, Doc: "WIDTHxHEIGHT of the result; what does not fit is cut off"},
		{Name: "filter", Label: "Method", Kind: KindChoice, Text: "lanczos3", Choices: filters, Doc: filterDoc},
		lightParam, canvasParam, canvasValueParam, gravityParam, multipleParam,
	},
	Check: func(a Args) error {
		fit, fill := a.Text("fit"), a.Text("fill")
		switch {
		case fit+fill+a.Text("canvas") == "":
			return errors.New("the size is missing; use fit=400x400, fill=400x400 or canvas=400x400")
		case fit != "" && fill != "":
			return errors.New("use either fit or fill")
		}
		return checkCanvas(a, fit+fill)
	},
	notice: func(a Args, in operand) surprise {
		width, height := thumbnailTarget(a).Of(in.Width, in.Height)
		return filterNotice(a, in, width, height)
	},
	reduce: reduceSides("fit", "fill", "canvas"),
	fills:  hasCanvas,
	Build: func(a Args, _ int) ([]Op, error) {
		return append([]Op{resizeTo(a, thumbnailTarget(a).Of)}, toBox(a)...), nil
	},
})

// thumbnailTarget returns the size before anything is cut off or added.
func thumbnailTarget(a Args) sizing.Target {
	if a.Text("fill") != "" {
		return boxOf(a, sizing.Around)
	}
	return boxOf(a, sizing.Below)
}

// Shrink returns by how much a decoder may shrink an image of shape in before the chain: 1, 2, 4 or
// 8. It is 1 unless the chain begins with thumbnail. The rule depends only on sizes, so that all
// ranks decide alike.
func (c Chain) Shrink(in Shape) int {
	if len(c) == 0 || !c[0].Def.Shrinks {
		return 1
	}
	return c.Target().Shrink(in.Width, in.Height)
}

// Resized returns the size to which a leading thumbnail or resize brings an image of shape in. It is the
// size of in if the chain begins otherwise, or with resize:pixel before Adapt.
func (c Chain) Resized(in Shape) (width, height int) { return c.Target().Of(in.Width, in.Height) }

// Target returns the rule behind Resized.
func (c Chain) Target() sizing.Target {
	switch {
	case len(c) == 0:
	case c[0].Def.Name == "thumbnail":
		return thumbnailTarget(c[0].Args)
	case c[0].Def.Name == "resize" && c[0].Args.Text("pixel") == "":
		return resizeTarget(c[0].Args)
	}
	return sizing.Target{}
}

// Pinned returns a chain whose result has the size that c gives to an image of shape in, whichever reduced
// copy it reads. c must begin with thumbnail or resize.
func (c Chain) Pinned(in Shape) Chain {
	width, height := c.Resized(in)
	args := maps.Clone(c[0].Args)
	args["width"], args["height"], args["fit"] = value{text: formatNumber(float64(width))}, value{text: formatNumber(float64(height))}, value{}
	args["fill"], args["canvas"] = value{}, value{}
	args["multiple"] = value{number: 1}
	resize := Call{registry["resize"], args}
	if toBox(c[0].Args) == nil {
		return append(Chain{resize}, c[1:]...)
	}
	return append(Chain{resize}, c...) // the first call then only cuts or pads
}
