package kernels

import (
	"errors"
	"slices"

	"halorun/kernels/dtype"
)

// The filters of resize. Only these average all samples that a pixel of a smaller result covers.
var (
	filters     = []string{"linear", "area", "cubic", "lanczos4", "lanczos3", "nearest", "nearest-exact", "mode"}
	filterParam = Param{Name: "filter", Label: "Method", Kind: KindChoice, Text: "linear", Choices: filters, Doc: filterDoc, surprises: true}
	lightParam  = Param{Name: "light", Label: "Average", Kind: KindChoice, Text: "codes", Choices: []string{"codes", "linear"}, Doc: "average the samples, or the light that they stand for (sRGB)"}
	filterDoc   = "area and lanczos3 suit smaller results; linear, cubic and lanczos4 alias there, since they skip pixels; nearest and nearest-exact keep the values of masks, and mode takes the most frequent class"
)

var _ = register(Definition{
	Name: "resize", Order: 60, Label: "Change size", Group: groupSize, Aliases: []string{"scale"},
	Border: BorderReplicate, keeps: keepsUnits,
	Summary: "change the size, or resample to a pixel size",
	Doc:     "changes the size (resize)",
	Example: "resize:width=800,filter=lanczos3",
	Params: []Param{
		{Name: "width", Label: "Width", Kind: KindText, Normalise: normaliseLength, Doc: "pixels or a percentage; without it, the proportions stay"},
		{Name: "height", Label: "Height", Kind: KindText, Normalise: normaliseLength, Doc: "the same for the height"},
		{Name: "fit", Label: "Fit into", Kind: KindText, Normalise: normaliseBox, Doc: "WIDTHxHEIGHT of a box that the result fills, with the same proportions"},
		{Name: "pixel", Label: "Pixel size", Kind: KindText, Normalise: normalisePixel, optional: true, Doc: "the size of the result's pixels in nm, um, mm or m, such as 0.5um; the default filter is then area"},
		filterParam, lightParam,
		{Name: "planes", Label: "Planes", Kind: KindText, Normalise: normaliseLength, optional: true, Doc: "planes along z, or a percentage; width and height do not follow it"},
	},
	alongZ: func(a Args) bool { return a.Text("planes") != "" },
	defaults: func(a Args) {
		if a.Text("pixel") != "" && a["filter"].omitted {
			a["filter"] = value{text: "area"}
		}
	},
	Check: func(a Args) error {
		switch sides := a.Text("width") + a.Text("height"); {
		case sides+a.Text("fit")+a.Text("pixel")+a.Text("planes") == "":
			return errors.New("the size is missing; use width=800, height=50%, fit=1200x1200 or pixel=0.5um")
		case a.Text("pixel") != "" && sides+a.Text("fit") != "":
			return errors.New("use either pixel, or width, height or fit")
		case sides != "" && a.Text("fit") != "":
			return errors.New("use either fit, or width and height")
		case a.Text("planes") != "" && a.Text("light") == "linear":
			return errors.New("light=linear works only within planes; resize the planes in a second operation")
		}
		return checkFilter(a)
	},
	notice: func(a Args, in operand) notice {
		width, height := resizedSides(a, in.Shape)
		return filterNotice(a, in, width, height)
	},
	resolve: resolveResize,
	reduce:  reduceSides("width", "height", "fit"),
	Build: func(a Args, _ int) ([]Op, error) {
		if a.Text("pixel") != "" {
			return nil, errNoWorld
		}
		ops := []Op{resizeTo(a, func(in Shape) (int, int) { return resizedSides(a, in) })}
		if a.Text("planes") != "" {
			ops = append(ops, newPlaneResize(a))
		}
		return ops, nil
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
	case w+h == "": // only the planes change
		return in.Width, in.Height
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
	if a.Text("light") == "linear" && pickingFilters[a.Text("filter")] != nil {
		return errors.New("light=linear needs a filter that averages; nearest, nearest-exact and mode do not")
	}
	return nil
}

// filterNotice returns the notice about the filter for a result of the given size.
func filterNotice(a Args, in operand, width, height int) notice {
	belowHalf := func(in, out int) bool { return 2*out+1 < in } // half of an odd side may be rounded down
	shifted := func(s scaling) bool { return !slices.Equal(leftSamples(s), middleSamples(s)) }
	sides := scalingsOf(a, in.Shape, Shape{width, height, in.Channels})
	switch filter := a.Text("filter"); {
	case checkSize(Shape{width, height, in.Channels}) != nil: // resizeTo reports it
	case filter == "linear" && a["filter"].omitted && in.labels && (width != in.Width || height != in.Height):
		return notice{text: "resize: the default filter blends the numbers of labels; add filter=nearest-exact"}
	case filter == "linear" && a["filter"].omitted && (belowHalf(in.Width, width) || belowHalf(in.Height, height)):
		return notice{text: "resize: the default filter skips pixels below half the size, which can give false patterns; add filter=area or filter=lanczos3"}
	case filter == "nearest" && (shifted(sides[0]) || shifted(sides[1])):
		return notice{onMaps: true, text: "filter=nearest shifts a map by up to half a pixel of the result; filter=nearest-exact keeps its position"}
	}
	return notice{}
}

// pickingFilters has the positions of the samples for the filters that do not average. Those of mode hold along z.
var pickingFilters = map[string]func(scaling) []int{"nearest": leftSamples, "nearest-exact": middleSamples, "mode": middleSamples}

// resizeTo returns the op for a call with the parameters filter and light. size returns the size of
// the result.
func resizeTo(a Args, size func(in Shape) (width, height int)) Op {
	filter, t := a.Text("filter"), a.Type()
	at := pickingFilters[filter]
	return fitted{ownAlpha: at != nil, ownNodata: at != nil, fit: func(in Shape) ([]Op, error) {
		width, height := size(in)
		out := Shape{width, height, in.Channels}
		sides := scalingsOf(a, in, out)
		if err := checkSize(out); sides[0].stays() && sides[1].stays() || err != nil {
			return nil, err
		}
		if filter == "mode" {
			return []Op{newMajority(in, a.Pixel(), sides)}, nil
		}
		if at != nil {
			return []Op{newNearest(in, sides, at)}, nil
		}
		r := &resampling{
			floats: func(in Shape) []Op { return resized[float32](filter, in, sides, false) },
			sides: sidesOf(func() (own, positive [2]*axis) {
				own = resizeAxes(filter, sides)
				positive = own
				if filter == "linear" || filter == "area" {
					return own, positive
				}
				for i, s := range sides { // as gdalwarp does for cubic
					positive[i] = linearAxis(s, true)
					if filter == "lanczos3" && s.step > 1 {
						positive[i] = cellAxis(s)
					}
				}
				return own, positive
			}),
		}
		if a.Text("light") == "linear" {
			r.light = curves[t]()
			r.ops = byType(t, inLight[uint8], inLight[uint16], inLight[int16], inLight[float32])(r.light, r.floats(Shape{in.Width, in.Height, in.Channels / t.Bytes() * 4}))
		} else {
			r.ops = byType(t, resized[uint8], resized[uint16], resized[int16], resized[float32])(filter, in, sides, in.Channels == 3*t.Bytes())
		}
		return []Op{r}, nil
	}}
}

// resizeAxes returns the axes of columns and rows for a filter that averages.
func resizeAxes(filter string, sides [2]scaling) [2]*axis {
	columns, rows := sides[0], sides[1]
	both := func(of func(scaling) *axis) [2]*axis { return [2]*axis{of(columns), of(rows)} }
	switch {
	case filter == "linear":
		return [2]*axis{linearAxis(columns, true), linearAxis(rows, false)}
	case filter == "area" && enlarges(sides):
		return [2]*axis{enlargingAxis(columns.in, columns.out, true), enlargingAxis(rows.in, rows.out, false)}
	case filter == "area":
		return both(cellAxis)
	case filter == "cubic":
		return both(cubicAxis)
	case filter == "lanczos4":
		return both(lanczos4Axis)
	}
	return both(func(s scaling) *axis {
		if s.stays() {
			return wholeAxis(s.in)
		}
		return sincAxis(s, plainSinc)
	})
}

// enlarges reports whether filter area takes OpenCV's way for a side that grows.
func enlarges(sides [2]scaling) bool {
	return !sides[0].given && (sides[0].out > sides[0].in || sides[1].out > sides[1].in)
}

// resized returns the ops that resize a picture of type T, whose shape counts bytes in a pixel. rgb says that
// OpenCV would have its bands in the opposite order.
func resized[T sample](filter string, in Shape, sides [2]scaling, rgb bool) []Op {
	bands, eight := in.Channels/sizeOf[T](), sizeOf[T]() == 1
	if filter == "linear" && sides[0].whole() == 2 && sides[1].whole() == 2 {
		filter = "area"
	}
	if filter == "lanczos3" && eight {
		return sincResized(sides[0], sides[1], bands)
	}
	axes, order := resizeAxes(filter, sides), sumOrder{}
	columns, rows := axes[0], axes[1]
	switch {
	case filter == "area" && sides[0].whole() > 0 && sides[1].whole() > 0:
		return newCells[T](in, columns, rows, bands)
	case eight && (filter == "linear" || filter == "area" && enlarges(sides)):
		return passes(newLinearAcross(columns, bands), newLinearDown(rows, bands))
	case eight && filter == "cubic":
		return passes(newAcross[float32](columns, bands, elevenBits), newCubicDown(rows, bands))
	case eight && filter == "lanczos4":
		return passes(newAcross[int32](columns, bands, elevenBits), newWholeDown(rows, bands))
	case filter == "lanczos3": // it needs all rows, and passes would compute all weights
		return []Op{newFloatAcross[T](columns, bands), newFloatDown[T](rows, bands, order)}
	case filter == "cubic" || filter == "lanczos4" && dtype.Of[T]() != dtype.Uint16:
		order = sumOrder{group: 16 / sizeOf[T](), rgb: rgb}
	}
	return passes(newFloatAcross[T](columns, bands), newFloatDown[T](rows, bands, order))
}

// passes returns both passes. The first one leaves out rows that the second one does not need.
func passes(a *across, d *down) []Op {
	a.used = d.needs()
	return []Op{a, d}
}
