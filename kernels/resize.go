package kernels

import (
	"errors"
	"math"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/sizing"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/resize"
	"halorun/kernels/internal/srgb"
	"halorun/kernels/internal/vec"
)

// The filters of resize. auto is area along a side that shrinks, and linear along one that grows; see also Adapted.forPhoto.
var (
	filters     = []string{"linear", "area", "cubic", "lanczos4", "lanczos3", "nearest", "nearest-exact", "mode", "auto"}
	filterParam = Param{Name: "filter", Label: "Method", Kind: KindChoice, Text: "auto", Choices: filters, Doc: filterDoc}
	lightParam  = Param{Name: "light", Label: "Average", Kind: KindChoice, Text: "codes", Choices: []string{"codes", "linear"}, Doc: "average the samples, or the light that they stand for (sRGB)"}
	filterDoc   = "auto is lanczos3 for RGB, and otherwise area to shrink and linear to enlarge; area and lanczos3 suit smaller results; linear, cubic and lanczos4 alias there, since they skip pixels; nearest and nearest-exact keep the values of masks, and mode takes the most frequent class"
)

var multipleParam = Param{Name: "multiple", Label: "Multiple of", Kind: KindInt, Default: 1, Min: 1, Max: 4096, Usual: Range{1, 32}, Step: 1, optional: true,
	Doc: "rounds width and height to a multiple of this; 2 suits video"}

var _ = register(Definition{
	Name: "resize", Order: 60, Label: "Change size", Group: groupSize, Aliases: []string{"scale"},
	Border: BorderReplicate, keeps: keepsUnits,
	Short:   "WIDTH or FIT or PIXEL or WIDTHx or xHEIGHT or WIDTHxHEIGHT!",
	Summary: "change the size, or resample to a pixel or voxel size",
	Doc:     "changes the size (resize)",
	Example: "resize:width=800,filter=lanczos3",
	Params: []Param{
		{Name: "width", Label: "Width", Kind: KindText, Normalise: normaliseLength, Doc: "pixels or a percentage; without it, the proportions stay"},
		{Name: "height", Label: "Height", Kind: KindText, Normalise: normaliseLength, Doc: "the same for the height"},
		{Name: "fit", Label: "Fit into", Kind: KindText, Normalise: normaliseBox, Doc: "WIDTHxHEIGHT of a box that the result fills, with the same proportions"},
		{Name: "pixel", Label: "Pixel size", Kind: KindText, Normalise: normalisePixel, optional: true, Doc: "the size of the result's pixels in nm, um, mm or m, such as 0.5um"},
		filterParam, lightParam,
		{Name: "planes", Label: "Planes", Kind: KindText, Normalise: normaliseLength, optional: true, Doc: "planes along z, or a percentage; width and height do not follow it"},
		{Name: "voxel", Label: "Voxel size", Kind: KindText, Normalise: normaliseVoxel, optional: true,
			Doc: "the size of the result's voxels, such as 1mm or 0.5,0.5,2um; the default filter is then linear, and picks labels"},
		canvasParam, canvasValueParam, gravityParam, multipleParam,
	},
	alongZ: func(a Args) bool { return a.Text("planes")+a.Text("voxel") != "" },
	Check: func(a Args) error {
		sides := a.Text("width") + a.Text("height")
		others := sides + a.Text("fit") + a.Text("pixel") + a.Text("planes")
		switch {
		case others+a.Text("voxel")+a.Text("canvas") == "" && a.Int("multiple") <= 1:
			return errors.New("the size is missing; use width=800, height=50%, fit=1200x1200 or pixel=0.5um")
		case a.Text("voxel") != "" && others != "":
			return errors.New("voxel sets all three sides; leave out width, height, fit, pixel and planes")
		case a.Text("pixel") != "" && sides+a.Text("fit") != "":
			return errors.New("use either pixel, or width, height or fit")
		case a.Text("pixel")+a.Text("voxel") != "" && a.Int("multiple") > 1:
			return errors.New("multiple would change the size that pixel or voxel sets; if that is meant, add a second operation such as resize:multiple=2")
		case sides != "" && a.Text("fit") != "":
			return errors.New("use either fit, or width and height")
		case a.Text("planes")+a.Text("voxel") != "" && a.Text("light") == "linear":
			return errors.New("light=linear works only within planes; resize the planes in a second operation")
		}
		return checkCanvas(a, others+a.Text("voxel"))
	},
	notice: func(a Args, in operand) surprise {
		width, height := resizeTarget(a).Of(in.Width, in.Height)
		return filterNotice(a, in, width, height)
	},
	resolve: resolveResize,
	reduce:  reduceSides("width", "height", "fit", "canvas"),
	fills:   hasCanvas,
	Build: func(a Args, _ int) ([]Op, error) {
		if a.Text("pixel")+a.Text("voxel") != "" {
			return nil, errNoWorld
		}
		ops := []Op{resizeTo(a, resizeTarget(a).Of)}
		if a.Text("planes") != "" {
			ops = append(ops, newPlaneResize(a))
		}
		return append(ops, toBox(a)...), nil
	},
})

// resizeTarget returns the size of resize's result, without a canvas.
func resizeTarget(a Args) sizing.Target {
	if a.Text("fit")+a.Text("canvas") != "" {
		return boxOf(a, sizing.Within)
	}
	return sizing.Target{Width: a.Text("width"), Height: a.Text("height"), Multiple: a.Int("multiple")}
}

// checkFilter returns an error if the parameters filter and light contradict each other.
func checkFilter(a Args) error {
	if a.Text("light") == "linear" && pickingFilters[a.Text("filter")] != nil {
		return errors.New("light=linear needs a filter that averages; nearest, nearest-exact and mode do not")
	}
	return nil
}

// belowHalf reports whether a side shrinks to less than half. Half of an odd side may be rounded down.
func belowHalf(in, out int) bool { return 2*out+1 < in }

const nearestNotice = "filter=nearest shifts a map or volume by up to half a pixel of the result; filter=nearest-exact keeps its position"

func nearestShifts(s resize.Scaling) bool {
	return !slices.Equal(resize.LeftSamples(s), resize.MiddleSamples(s))
}

// filterNotice returns the notice about the filter for a result of the given size.
func filterNotice(a Args, in operand, width, height int) surprise {
	out := Shape{width, height, in.Channels}
	if sides := scalingsOf(a, in.Shape, out); a.Text("filter") == "nearest" && checkSize(out) == nil && slices.ContainsFunc(sides[:], nearestShifts) {
		return surprise{onMaps: true, Notice: notice.Of(nearestNotice)}
	}
	return surprise{}
}

// pickingFilters has the positions of the samples for the filters that do not average. Those of mode hold along z.
var pickingFilters = map[string]func(resize.Scaling) []int{
	"nearest": resize.LeftSamples, "nearest-exact": resize.MiddleSamples, "mode": resize.MiddleSamples,
}

// resizeTo returns the op for a call with the parameters filter and light. size returns the size of
// the result.
func resizeTo(a Args, size func(width, height int) (int, int)) Op {
	filter, t := a.Text("filter"), a.Type()
	at := pickingFilters[filter]
	return fitted{ownAlpha: at != nil, ownNodata: at != nil, fit: func(in Shape) ([]Op, error) {
		width, height := size(in.Width, in.Height)
		out := Shape{width, height, in.Channels}
		sides := scalingsOf(a, in, out)
		if err := checkSize(out); sides[0].Stays() && sides[1].Stays() || err != nil {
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
			sides: sidesOf(func() (own, positive [2]*resize.Axis) {
				own = resizeAxes(filter, sides)
				positive = own
				if isPositive(filter) {
					return own, positive
				}
				for i, s := range sides { // as gdalwarp does for cubic
					positive[i] = resize.LinearAxis(s, true)
					if filter == "lanczos3" && s.Step > 1 {
						positive[i] = resize.CellAxis(s)
					}
				}
				return own, positive
			}),
		}
		if a.Text("light") == "linear" {
			r.light = srgb.Curves[t]()
			r.ops = vec.ByType(t, inLight[uint8], inLight[uint16], inLight[int16], inLight[float32])(r.light, r.floats(Shape{in.Width, in.Height, in.Channels / t.Bytes() * 4}))
		} else {
			r.ops = vec.ByType(t, resized[uint8], resized[uint16], resized[int16], resized[float32])(filter, in, sides, in.Channels == 3*t.Bytes())
		}
		return []Op{r}, nil
	}}
}

// resizeAxes returns the axes of columns and rows for a filter that averages.
func resizeAxes(filter string, sides [2]resize.Scaling) [2]*resize.Axis {
	columns, rows := sides[0], sides[1]
	both := func(of func(resize.Scaling) *resize.Axis) [2]*resize.Axis {
		return [2]*resize.Axis{of(columns), of(rows)}
	}
	switch {
	case filter == "linear":
		return [2]*resize.Axis{resize.LinearAxis(columns, true), resize.LinearAxis(rows, false)}
	case filter == "auto":
		return both(func(s resize.Scaling) *resize.Axis {
			if s.Step < 1 {
				return resize.LinearAxis(s, true)
			}
			return resize.CellAxis(s)
		})
	case filter == "area" && enlarges(sides):
		return [2]*resize.Axis{resize.EnlargingAxis(columns.In, columns.Out, true), resize.EnlargingAxis(rows.In, rows.Out, false)}
	case filter == "area":
		return both(resize.CellAxis)
	case filter == "cubic":
		return both(resize.CubicAxis)
	case filter == "lanczos4":
		return both(resize.Lanczos4Axis)
	}
	return both(func(s resize.Scaling) *resize.Axis {
		if s.Stays() {
			return resize.WholeAxis(s.In)
		}
		return resize.SincAxis(s, resize.PlainSinc)
	})
}

// isPositive reports whether a filter that averages has no negative weights.
func isPositive(filter string) bool {
	return slices.Contains([]string{"linear", "area", "auto"}, filter)
}

// enlarges reports whether filter area takes OpenCV's way for a side that grows.
func enlarges(sides [2]resize.Scaling) bool {
	return !sides[0].Given && (sides[0].Out > sides[0].In || sides[1].Out > sides[1].In)
}

// resized returns the ops that resize an image of type T, whose shape counts bytes in a pixel. rgb says that
// OpenCV would have its bands in the opposite order.
func resized[T sample](filter string, in Shape, sides [2]resize.Scaling, rgb bool) []Op {
	bands, eight := in.Channels/vec.SizeOf[T](), vec.SizeOf[T]() == 1
	halves := sides[0].Whole() == 2 && sides[1].Whole() == 2
	if filter == "linear" && halves || filter == "auto" && min(sides[0].Step, sides[1].Step) >= 1 {
		filter = "area"
	}
	if filter == "lanczos3" && eight {
		return sincResized(sides[0], sides[1], bands)
	}
	axes, order := resizeAxes(filter, sides), resize.SumOrder{}
	columns, rows := axes[0], axes[1]
	switch {
	case filter == "area" && sides[0].Whole() > 0 && sides[1].Whole() > 0:
		return newCells[T](in, columns, rows, bands)
	case eight && (filter == "linear" || filter == "area" && enlarges(sides)):
		return passes(resize.LinearHorizontal(columns, bands), resize.LinearVertical(rows, bands))
	case eight && filter == "cubic":
		return passes(resize.WholeHorizontal[float32](columns, bands, resize.ElevenBits), resize.CubicVertical(rows, bands))
	case eight && filter == "lanczos4":
		return passes(resize.WholeHorizontal[int32](columns, bands, resize.ElevenBits), resize.WholeVertical(rows, bands))
	case filter == "lanczos3": // it needs all rows, and passes would compute all weights
		return bothPasses(resize.FloatHorizontal[T](columns, bands), resize.FloatVertical[T](rows, bands, order))
	case filter == "cubic" || filter == "lanczos4" && dtype.Of[T]() != dtype.Uint16:
		order = resize.SumOrder{Group: 16 / vec.SizeOf[T](), Rgb: rgb}
	}
	return passes(resize.FloatHorizontal[T](columns, bands), resize.FloatVertical[T](rows, bands, order))
}

// scalingsOf returns the scalings of the columns and of the rows for a call that resizes.
func scalingsOf(a Args, in, out Shape) [2]resize.Scaling {
	sides := [2]resize.Scaling{resize.ScalingOf(in.Width, out.Width), resize.ScalingOf(in.Height, out.Height)}
	for i, s := range sides {
		sides[i] = withStep(s, a.Float(stepKeys[i]))
		sides[i].Shift = a.Float(shiftKeys[i])
	}
	return sides
}

// withStep returns the scaling with a step that the user has chosen, unless that is 0.
func withStep(s resize.Scaling, step float64) resize.Scaling {
	s.Given = step > 0
	if s.Given && math.Abs(step/s.Step-1) > 1e-13 { // otherwise they differ by rounding
		s.Step = step
	}
	return s
}

// placeOf returns how a resized image lies on its input.
func placeOf(s [2]resize.Scaling) Placement {
	return Placement{s[0].Step, 0, s[0].Shift, 0, s[1].Step, s[1].Shift}
}
