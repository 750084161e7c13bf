package kernels

import "errors"

// The filters of resize. Only these average all samples that a pixel of a smaller result covers.
var (
	filters     = []string{"linear", "area", "cubic", "lanczos4", "lanczos3", "nearest", "nearest-exact"}
	filterParam = Param{Name: "filter", Label: "Method", Kind: KindChoice, Text: "linear", Choices: filters, Doc: filterDoc}
	lightParam  = Param{Name: "light", Label: "Average", Kind: KindChoice, Text: "codes", Choices: []string{"codes", "linear"}, Doc: "average the samples, or the light that they stand for (sRGB)"}
	filterDoc   = "area and lanczos3 suit smaller results; linear, cubic and lanczos4 alias there, since they skip pixels; nearest and nearest-exact keep the values of masks"
)

var _ = register(Definition{
	Name: "resize", Order: 60, Label: "Change size", Group: groupSize, Aliases: []string{"scale"}, Border: BorderReplicate, anyType: true,
	Doc:     "changes the size (resize)",
	Example: "resize:width=800",
	Params: []Param{
		{Name: "width", Label: "Width", Kind: KindText, Normalise: normaliseLength, Doc: "pixels or a percentage; without it, the proportions stay"},
		{Name: "height", Label: "Height", Kind: KindText, Normalise: normaliseLength, Doc: "the same for the height"},
		{Name: "fit", Label: "Fit into", Kind: KindText, Normalise: normaliseBox, Doc: "WIDTHxHEIGHT of a box that the result fills, with the same proportions"},
		filterParam, lightParam,
	},
	Check: func(a Args) error {
		switch sides := a.Text("width") + a.Text("height"); {
		case sides == "" && a.Text("fit") == "":
			return errors.New("the size is missing; use width=800, height=50% or fit=1200x1200")
		case sides != "" && a.Text("fit") != "":
			return errors.New("use either fit, or width and height")
		}
		return checkFilter(a)
	},
	reduce: reduceSides("width", "height", "fit"),
	Build: func(a Args, _ int) ([]Op, error) {
		return []Op{resizeTo(a, func(in Shape) (int, int) { return resizedSides(a, in) })}, nil
	},
})

// resizedSides returns the size of resize's result.
func resizedSides(a Args, in Shape) (width, height int) {
	if fit := a.Text("fit"); fit != "" {
		width, height = parseBox(fit)
		return boxed(in, width, height, false)
	}
	w, h := a.Text("width"), a.Text("height")
	width, height = lengthOf(w, in.Width), lengthOf(h, in.Height)
	percent := func(s string) bool { return s[len(s)-1] == '%' }
	switch {
	case h == "" && percent(w):
		height = lengthOf(w, in.Height)
	case w == "" && percent(h):
		width = lengthOf(h, in.Width)
	case h == "":
		height = inProportion(width, in.Width, in.Height)
	case w == "":
		width = inProportion(height, in.Height, in.Width)
	}
	return width, height
}

// checkFilter returns an error if the parameters filter and light contradict each other.
func checkFilter(a Args) error {
	if filter := a.Text("filter"); a.Text("light") == "linear" && (filter == "nearest" || filter == "nearest-exact") {
		return errors.New("light=linear needs a filter that averages; nearest and nearest-exact do not")
	}
	return nil
}

// resizeTo returns the op for a call with the parameters filter and light. size returns the size of
// the result.
func resizeTo(a Args, size func(in Shape) (width, height int)) Op {
	filter := a.Text("filter")
	resize := func(resized func(filter string, in, out Shape) []Op) func(Shape) ([]Op, error) {
		return func(in Shape) ([]Op, error) {
			width, height := size(in)
			out := Shape{width, height, in.Channels}
			if err := checkSize(out); in == out || err != nil {
				return nil, err
			}
			return resized(filter, in, out), nil
		}
	}
	op := fitted{bytes: resize(resized[uint8]), words: resize(resized[uint16]), floats: resize(resized[float32])}
	if a.Text("light") == "linear" {
		op.bytes, op.light = resize(resizedLight), true
	}
	return op
}

// resized returns the ops that change a picture of type T from the shape in to the shape out, which
// count bytes in a pixel.
func resized[T sample](filter string, in, out Shape) []Op {
	bands := in.Channels / sizeOf[T]()
	if filter == "linear" && step(in.Width, out.Width) == 2 && step(in.Height, out.Height) == 2 {
		filter = "area"
	}
	eight := sizeOf[T]() == 1
	linear := func(columns, rows *axis) []Op {
		if eight {
			return passes(newLinearAcross(columns, bands), newLinearDown(rows, bands))
		}
		return passes(newFloatAcross[T](columns, bands), newFloatDown[T](rows, bands, 0))
	}
	group := 16 / sizeOf[T]() // how many samples OpenCV's vector instructions take at a time
	switch filter {
	case "nearest":
		return []Op{newNearest(in, out, leftSamples)}
	case "nearest-exact":
		return []Op{newNearest(in, out, middleSamples)}
	case "linear":
		return linear(linearAxis(in.Width, out.Width, true), linearAxis(in.Height, out.Height, false))
	case "area":
		switch {
		case out.Width > in.Width || out.Height > in.Height:
			return linear(enlargingAxis(in.Width, out.Width, true), enlargingAxis(in.Height, out.Height, false))
		case wholeStep(in.Width, out.Width) > 0 && wholeStep(in.Height, out.Height) > 0:
			return newCells[T](in, cellAxis(in.Width, out.Width), cellAxis(in.Height, out.Height), bands)
		}
		return passes(newFloatAcross[T](cellAxis(in.Width, out.Width), bands), newFloatDown[T](cellAxis(in.Height, out.Height), bands, 0))
	case "lanczos3":
		return sincResized[T](in, out, bands)
	}
	columns, rows := cubicAxis(in.Width, out.Width), cubicAxis(in.Height, out.Height)
	if filter == "lanczos4" {
		columns, rows = lanczos4Axis(in.Width, out.Width), lanczos4Axis(in.Height, out.Height)
		if sizeOf[T]() == 2 {
			group = 0
		}
	}
	switch {
	case eight && filter == "cubic":
		return passes(newAcross[float32](columns, bands, elevenBits), newCubicDown(rows, bands))
	case eight:
		return passes(newAcross[int32](columns, bands, elevenBits), newWholeDown(rows, bands))
	}
	return passes(newFloatAcross[T](columns, bands), newFloatDown[T](rows, bands, group))
}

// passes returns both passes. The first one leaves out rows that the second one does not need.
func passes(a *across, d *down) []Op {
	a.used = d.needs()
	return []Op{a, d}
}
