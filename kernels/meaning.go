package kernels

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/kernels/dtype"
	"halorun/kernels/formula"
	"halorun/kernels/projection"
)

// This file has the rules by which Chain.Adapt changes calls to suit what the samples mean.
// Measurements are bands that are not colours, so they should not be mixed into grey. Labels number
// objects, so they are picked, which means copied, instead of averaged. A Canvas describes the
// image that a call gets.

// The keys of Args by which Chain.Adapt tells a call what its samples mean. No parameter has such a name.
const (
	eachBandKey = " each band" // three bands are not colours, or calc makes each band from itself
	labelsKey   = " labels"
	sameTypeKey = " same type" // labels that become float32 for the call get their type again
	missingKey  = " missing"   // a NaN that the call makes is missing
	outputsKey  = " outputs"   // the number of bands that calc makes

	askedFilterKey = " asked filter" // that of a resize before it was changed for labels or colours; it holds for partners
)

// with returns the call with another argument.
func (c Call) with(name string, v value) Call {
	args := Args{}
	maps.Copy(args, c.Args)
	args[name] = v
	return Call{c.Def, args}
}

// told returns the call for which one of the keys is true.
func (c Call) told(key string) Call { return c.with(key, value{number: 1}) }

// OnEachBand reports whether Chain.Adapt has made the call work on each band, instead of on their grey.
func (c Call) OnEachBand() bool { return c.Args.Bool(eachBandKey) }

// forMeasurements returns the call for several bands that are not colours.
func (a *Adapted) forMeasurements(call Call) Call {
	switch def := call.Def; {
	case def.eachBand:
		a.Unmixed = a.Unmixed || a.Result.Colours == 3
		return call.told(eachBandKey)
	case def.Name == "components" || def.Name == distanceName:
		a.notice("%s: all bands were mixed into one image of objects; choose one band with option bands", def.Name)
	case def.colours && a.Result.Colours == 3:
		a.notice("%s: three measurements were mixed as RGB, although they are not colours; choose one band with option bands, or combine them with calc", def.Name)
	}
	return call
}

// forPhoto returns the call in which filter=auto keeps colours sharp. lanczos3 overshoots at edges, so volumes, samples
// that may be missing, and lengths of the world keep the plain average.
func (a *Adapted) forPhoto(call Call) Call {
	p, filter := a.Result.Pixel, call.Args["filter"]
	isPhoto := a.Result.Colours == 3 && !p.Type.IsSigned() && p.Nodata == ""
	if filter.text != "auto" || !isPhoto || call.AlongZ() || call.Args.Float(stepKeys[0]) > 0 {
		return call
	}
	return call.with(askedFilterKey, filter).with("filter", value{text: "lanczos3"})
}

// resamplesVoxels reports whether the call was resize:voxel before it got its size.
func (c Call) resamplesVoxels() bool { return c.Args.Float(stepKeys[2]) > 0 }

// forVoxels returns the call of resize:voxel with the filter that auto stands for.
func (a *Adapted) forVoxels(call Call) Call {
	linear, picking := value{text: "linear", omitted: true}, value{text: "nearest-exact"}
	switch filter := call.Args.Text("filter"); {
	case filter == "nearest": // which would move the labels against their scan
		return call.with("filter", picking)
	case filter != "auto":
		return call
	case a.Result.LikeLabels && !a.Result.Labels:
		a.notice("resize: the samples look like labels, so they were picked; add filter=nearest for labels, or filter=linear for measurements")
		return call.with(askedFilterKey, linear).with("filter", picking)
	}
	return call.with("filter", linear)
}

// forLabels returns the call that picks labels instead of averaging them, if there is one.
func (a *Adapted) forLabels(call Call) Call {
	call = call.told(labelsKey)
	switch name, filter := call.Def.Name, call.Args["filter"]; {
	case name == "resize" || name == "thumbnail":
		if call.picks() {
			break
		}
		if !filter.omitted && filter.text != "auto" && filter.text != call.Def.param("filter").Text {
			a.notice("%s: filter=%s would invent labels, so they were picked as by nearest-exact; to average their numbers, put calc:expr=b1 first", name, filter.text)
		}
		a.Picked = true
		return call.with(askedFilterKey, filter).with("filter", value{text: "nearest-exact"})
	case name == "rotate" || name == "affine" || name == "pyrdown" || name == "pyrup":
		a.Picked = a.Picked || !call.with(labelsKey, value{}).picks()
	case call.ranks() && !a.Result.Pixel.Type.Computes() && !a.Result.Pixel.Type.IsFloat():
		return call.told(sameTypeKey)
	case call.mixes():
		a.notice("%s invents labels, because it computes with their numbers; median, erode, dilate, open and close keep them", name)
	}
	return call
}

// mixes reports whether the call computes new values from neighbouring pixels.
func (c Call) mixes() bool {
	def := c.Def
	seesNeighbours := def.Border != BorderNone || def.Name == "rotate" || def.Name == "affine"
	return seesNeighbours && !def.Global && !def.RunsCode && !c.keepsLabels()
}

// keepsLabels reports whether each sample of the call's result is one of its input, or is added around it.
func (c Call) keepsLabels() bool {
	return c.Def.Name == "cast" && !c.Args.stretches() || c.picks() || c.ranks()
}

// Keeps reports whether each band of an adapted chain's result comes from the same band of its input, and whether its
// values also have the same unit. grey says that the input is grey.
func (c Chain) Keeps(grey bool) (bands, units bool) {
	units = true
	for _, call := range c {
		switch keeps := call.Def.keeps; {
		case givesLabel(call.Args):
		case keeps == keepsBands, call.OnEachBand(), call.Args.stretches(), call.projects(projection.Widens):
			units = false
		case keeps == keepsNothing, keeps == keepsGrey && !grey:
			return false, false
		}
	}
	return true, units
}

// Levels returns the first operation of an adapted chain that has a parameter in the units of the input's samples, or "".
// Differences between samples count only if scaled, or if the result loses the offset. grey is as for Keeps.
func (c Chain) Levels(grey, scaled bool) (operation string) {
	for _, call := range c {
		_, keepsUnits := Chain{call}.Keeps(grey)
		isLevel := func(p Param) bool {
			if p.Name == thresholdMax.Name { // a level of the result
				return false
			}
			return p.level == sampleLevel || (p.level == spanLevel && (scaled || !keepsUnits) && call.Args.Float(p.Name) != 0)
		}
		if slices.ContainsFunc(call.Def.Params, isLevel) || (call.filling() != nil && !call.fillsTransparently()) {
			return call.Def.Name
		}
		if !keepsUnits {
			break
		}
	}
	return ""
}

// ranks reports whether the call chooses a sample around each one by their order.
func (c Call) ranks() bool {
	return slices.Contains([]string{"median", "erode", "dilate", "open", "close"}, c.Def.Name)
}

// addOnLabels adds the ops that make labels float32, apply the call, and restore the labels' type.
func (l *stageList) addOnLabels(call Call) error {
	const exact = 1<<24 - 1
	p := l.pixel()
	if err := l.addAll(call.Def, respect{nodata: true}, computable(p)); err != nil {
		return err
	}
	if err := l.addCall(call.with(sameTypeKey, value{}), true); err != nil {
		return err
	}
	rounded := surprise{samples: &limits{least: -exact, most: exact},
		Notice: notice.Of("%s: labels beyond 16,777,216 were rounded, so different ones may have become the same; number them again with components:by=value", call.Def.Name)}
	return l.addAll(call.Def, respect{nodata: true}, watched([]Op{restored(p)}, rounded, l.pixel())...)
}

// forFormula returns the call of calc with positions instead of the names of bands.
func (a *Adapted) forFormula(call Call) (Call, error) {
	names := a.Result.Names
	if call.formula().HasEveryBand() {
		names = make([]string, a.Result.Colours)
		copy(names, a.Result.Names)
	}
	f, err := formula.Resolve(call.Args.Text("expr"), names, a.Result.With.inputs()...)
	if err == nil {
		err = a.notePositions(call)
	}
	if err != nil {
		return call, fmt.Errorf("%s: %w", Short(call.String()), err)
	}
	a.noteInputs(f)
	call = call.with("expr", value{text: f.String()}).with(outputsKey, value{number: float64(f.Outputs())})
	if f.HasEveryBand() && f.Outputs() == a.Result.Colours && !call.Args.Bool("alpha") {
		call = call.told(eachBandKey)
	}
	p := &a.Result.Pixel
	program := f.For(p.input("", a.Result.Colours))
	namesMissing := f.NamesNaN() || program.NamesMissing()
	a.MakesMissing = a.MakesMissing || namesMissing || program.MayGiveNaN()
	if p.Nodata == "" && (namesMissing || (!a.Result.NoMissing && program.MayGiveNaN())) {
		a.MarksNaN, p.Nodata = true, dtype.Float32.Spare()
		call = call.told(missingKey)
	}
	return call, nil
}

// noteInputs adds the notices about the inputs of a formula.
func (a *Adapted) noteInputs(f *formula.Formula) {
	if f.RepeatsBands() {
		a.notice("calc: a partner without brackets stands for each of its bands, but b1 always for the same band; to pair them, write b[*] instead of b1")
	}
	ownBits := f.TakesBits() && !slices.ContainsFunc(a.Result.With, func(p Partner) bool { return f.TakesBitsOf(p.Name) })
	if ownBits && slices.ContainsFunc(a.Chain, func(c Call) bool { return c.Def.Name == "resize" && !c.picks() }) {
		a.notice("calc: bit gets samples that resize has averaged; for flags, add filter=nearest-exact, or put resize after calc")
	}
	a.noteScaledPartners(func(i int) bool { return f.Numbers(i+1) != nil })
}

// noteScaledPartners adds a notice for each partner with a scale or an offset whose numbers a call uses.
func (a *Adapted) noteScaledPartners(uses func(partner int) bool) {
	for i, p := range a.Result.With {
		if p.Scaled && uses(i) {
			a.notice("%s", notice.Text(ScaleIgnored(p.Name)))
		}
	}
}

// ScaleIgnored returns the notice about calc on an input whose bands have a scale or an offset.
func ScaleIgnored(input string) string {
	return "the operations compute with the stored numbers of " + input + ", although its bands have a scale or an offset; option unscale applies them"
}

// notePositions tells the user if a position of a formula is also the name of another band, as B8 is in a scene of Sentinel-2.
func (a *Adapted) notePositions(call Call) error {
	names, last := a.Result.Names, 0
	example := ""         // the name that looks like the position last
	hasUnmatched := false // as b1 is among B2 to B7, where band("B2")-b1 would take one band twice
	byNames := call.formula().Rewritten(func(n int) string {
		i := slices.IndexFunc(names, func(name string) bool { return formula.NumberIn(name) == n })
		if i < 0 {
			hasUnmatched = hasUnmatched || (n <= len(names) && formula.NumberIn(names[n-1]) > 0)
			return fmt.Sprint("b", n)
		}
		if n <= len(names) && formula.NumberIn(names[n-1]) == n {
			i = n - 1
		} else if n > last {
			last, example = n, names[i]
		}
		return fmt.Sprintf("band(%q)", names[i])
	})
	byNames = readable.Quote(call.with("expr", value{text: byNames}).String())
	if hasUnmatched {
		byNames = fmt.Sprintf("terms such as band(%q)", example)
	}
	if last > len(names) {
		return fmt.Errorf("no such band: b%d is a position, and the last is b%d; for the bands of these names, write %s", last, len(names), byNames)
	}
	if last > 0 {
		a.notice("calc: b%d is a position, which has the band %.60q; for the bands of these names, write %s", last, names[last-1], byNames)
	}
	return nil
}

func (a *Adapted) notice(format string, args ...any) {
	if text := string(notice.Textf(format, args...)); !slices.Contains(a.Notices, text) {
		a.Notices = append(a.Notices, text)
	}
}

// areMeasurements reports whether the canvas has several bands that are not colours.
func (c Canvas) areMeasurements() bool {
	return c.Colours == 2 || c.Colours > 3 || c.Colours == 3 && (c.Measurements || c.Labels)
}

// after returns the canvas of an adapted call's result.
func (c Canvas) after(call Call) Canvas {
	c.World = c.World.after(call, c.Colours, c.Pixel)
	before := c
	if _, keepsUnits := (Chain{call}).Keeps(c.Colours == 1); !keepsUnits {
		c.Mask.Zero, c.Mask.Step = 0, 0
	}
	c.Pixel.Type = call.typeAfter(c.Pixel.Type)
	if call.fillsTransparently() {
		c.Pixel = c.Pixel.withTransparency()
	} else if call.hasOpaqueCanvas(c.Pixel.Type) {
		c.Pixel = c.Pixel.opaque()
	}
	c.Labels, c.Planes = c.Labels && call.keepsLabels(), call.planesAfter(c.Planes)
	makesMask := call.Def.Name == "threshold" && strings.HasPrefix(call.Args.Text("type"), "binary")
	c.LikeLabels = makesMask || (c.LikeLabels && call.keepsLabels())
	switch def := call.Def; {
	case call.FindsObjects():
		c.Labels, c.Measurements, c.Names = call.showsLabels(), false, nil
		c.Colours, c.Pixel = 3, Pixel{}
		if c.Labels {
			c.Colours, c.Pixel.Type = 1, dtype.Uint32
		}
		return c
	case call.givesDistances():
		c.Colours, c.Pixel, c.Measurements, c.Names = 1, distancePixel, false, nil
	case def.Name == distanceName:
		c.Labels = before.Labels || !c.Pixel.Type.IsFloat()
	case def.RunsCode:
		c = c.afterCode(call, before)
	case call.projects(projection.Widens):
		c.Pixel = newProjecting(call.Args, before.Pixel, c.Colours).outPixel()
		c.Pixel.Alpha = false
	case def.Formula && call.OnEachBand(): // the bands keep their meaning
	case def.Formula:
		c.Colours, c.Measurements, c.Names = call.Args.Int(outputsKey), false, nil
		if call.Args.Bool("alpha") {
			c.Colours, c.Pixel = c.Colours-1, lastAsAlpha{}.outPixel()
		}
	case call.OnEachBand():
		c.Measurements = true
	case def.eachBand:
		c.Colours = 1
	case def.Name == "gray" && c.Colours == 1:
		return before
	case def.colours && !def.Decodes && (c.Colours == 1 || c.Colours == 3):
		c.Colours, c.Measurements, c.Names = call.channelsAfter(c.Colours), false, nil
	}
	if c.Colours != before.Colours {
		c.Labels, c.Measurements, c.Names = false, false, nil
	}
	if names := bandNames(call.Args); names != nil {
		c.Names, c.Measurements = names, len(names) > 1
	}
	c.Measurements = c.Measurements || !c.Labels && c.areMeasurements()
	return c
}

// afterCode returns the canvas with the bands and the pixel that the user's code returns for before.
func (c Canvas) afterCode(call Call, before Canvas) Canvas {
	in := Shape{1, 1, c.Colours * before.Pixel.Type.Bytes()}
	if c.Pixel.Alpha {
		in.Channels += before.Pixel.Type.Bytes()
	}
	if out, pixel, err := outOf(call, in, before.Pixel); err == nil { // StagesOf reports the error
		c.Colours, c.Pixel = pixel.Bands(out), pixel
	}

	// Code that returns the type of its labels has probably edited them.
	c.Labels = before.Labels && c.Pixel.Type == before.Pixel.Type
	return c
}

// Moves reports whether the chain only moves or leaves out pixels, so that all samples of its result are
// samples of its input.
func (c Chain) Moves() bool {
	for _, call := range c {
		switch call.Def.Name {
		case "crop", "flip", "transpose", "trim":
			if call.hasPolygons() {
				return false
			}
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
	return !slices.ContainsFunc(c, func(call Call) bool {
		return !call.picks() || len(call.filling()) > 1 || call.fillsTransparently()
	})
}

// SeesHidden reports whether the samples of transparent pixels can reach others. Then alpha cannot stand for a mask.
func (c Chain) SeesHidden() bool {
	return slices.ContainsFunc(c, func(call Call) bool {
		def := call.Def
		return def.Group != groupSize && (def.Border != BorderNone || def.Global)
	})
}

// picks reports whether each pixel of the call's result is a copy of an input pixel, or is added
// around the input.
func (c Call) picks() bool {
	switch c.Def.Name {
	case "border", "crop", cutoutName:
		return true
	case "project":
		return c.projects(projection.Picks)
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
