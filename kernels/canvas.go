package kernels

import (
	"fmt"
	"slices"

	"halorun/internal/codec/icc"
	"halorun/internal/colour"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/projection"
)

// Canvas describes the image to which a chain is adapted: what its bands mean, and how the colours look that
// operations add, as an overlay or around a framed or warped image.
type Canvas struct {
	Colours    int         // bands, without alpha
	KeepsGrey  bool        // added colours become grey on a grey image
	In, Out    icc.Space   // of the image, and as the result's file will declare it
	Background *colour.RGB // replaces alpha after the last operation; may be nil
	Behind     *colour.RGB // what the user wants behind transparent parts, for a notice; may be nil

	Pixel        Pixel
	Measurements bool     // the bands are not colours, even if there are three
	Labels       bool     // the samples number objects
	LikeLabels   bool     // they look as if they did
	Lossy        bool     // the samples were stored as a JPEG or a medical scan, so they are not classes
	Names        []string // of the bands, for calc; may be nil
	NoMissing    bool     // a NaN that calc makes is missing only if its formula names missing samples
	Mask         maskFacts
	Holes        Holes    // for python and exec
	With         Partners // in the rows of the image
	World        World    // for crop:bbox, resize:pixel and terrain
	Planes       int      // how many project reduces; 0 if that is unknown
	AlphaHides   bool     // project leaves out transparent pixels

	// Cut draws the polygons of crop on a canvas that lies on the chain's input as at says. It
	// returns their extent, and the pixels within that which they hold. If the canvas can mark no
	// pixel as missing, it gets the Alpha or else the Nodata of marks; without either, its type's
	// spare value.
	Cut func(on Canvas, at Placement) (extent Area, inside Sparse, marks Pixel, err error)
}

// Key is equal for equal canvases.
func (c Canvas) Key() string {
	return fmt.Sprintf("%v %q", []any{
		c.Colours, c.KeepsGrey, c.Background, c.In.Key(), c.Out.Key(), c.Pixel, c.Measurements, c.Labels, c.Lossy,
		c.NoMissing, c.Mask, c.Holes, c.With, c.World,
	}, c.Names)
}

// Adaptation says what Chain.Adapt has done.
type Adaptation struct {
	Coloured     string // the operation for which a grey image becomes RGB, or ""
	Greyed       string // an operation whose colours become grey, or ""
	Converted    bool   // an overlay has other samples than its file
	Unconverted  bool   // an overlay or the image has a profile that cannot be used
	Unmixed      bool   // an operation that makes colours grey works on each of three bands instead
	Picked       bool   // labels are picked where other samples are averaged
	MarksNaN     bool   // the result of calc has missing samples, although its input has none
	MakesMissing bool   // valid samples may give a missing one
	InUnits      bool   // terrain has converted units, or has followed the direction of the map despite spacing
	Wrapped      bool   // crop has taken longitudes that differ from those of its box by 360 degrees
}

// Adapted is a chain for a canvas. It is for computing only: Parse may refuse its Strings.
type Adapted struct {
	Chain Chain
	Adaptation
	Result  Canvas
	Notices []string
}

// On returns the chain of Adapt.
func (c Chain) On(canvas Canvas) (adapted Chain, did Adaptation, err error) {
	a, err := c.Adapt(canvas)
	return a.Chain, a.Adaptation, err
}

// Adapt returns a chain that respects what the samples mean, and whose added colours look on the canvas as they are
// meant to. Measurements are not mixed, labels are not averaged, names of bands become their positions, and units of the
// world become pixels.
func (c Chain) Adapt(canvas Canvas) (a Adapted, err error) {
	a.Result = canvas
	if _, ok := canvas.Pixel.Nodata.In(canvas.Pixel.Type); !ok {
		a.Result.Pixel.Nodata = ""
	}
	// Checkpoints of calls of user code, and of volumes, depend on more of the stages than their numbers.
	streams := !slices.ContainsFunc(c, func(call Call) bool { return call.Def.RunsCode || call.AlongZ() })
	for _, call := range c.fittedFirst() {
		a.MakesMissing = a.MakesMissing || call.hasPolygons() || call.givesDistances() || call.Def.RunsCode
		if call.Def.Name == "rgb" && a.Result.Colours == 3 {
			continue
		}
		if call.hasPolygons() && canvas.Cut != nil {
			if err := a.addCutout(call); err != nil {
				return Adapted{}, err
			}
			continue
		}
		if call, err = a.Result.World.inPixels(call); err == nil {
			call, err = a.forColours(call)
		}
		if err == nil && call.Def.Formula {
			call, err = a.forFormula(call)
		}
		if err != nil {
			return Adapted{}, err
		}
		if call.resamplesVoxels() {
			call = a.forVoxels(call)
		}
		if a.Result.areMeasurements() {
			call = a.forMeasurements(call)
		} else {
			call = a.forPhoto(call)
		}
		if a.Result.Labels {
			call = a.forLabels(call)
		}
		a.noteBlackFill(call)
		a.noteGround(call, canvas.World)
		a.Wrapped = a.Wrapped || call.Args[wrapKey].wrap != nil
		if text := call.Args.Text(wrapKey); text != "" {
			a.notice("%s", notice.Text(text))
		}
		call = a.forClasses(call)
		if call.Def.RunsCode {
			call = call.with(holesKey, value{holes: canvas.Holes})
			a.noteScaledPartners(func(int) bool { return true })
		}
		if call.Def.Name == distanceName && streams {
			call = call.told(streamsKey)
		}
		call = call.with(maskKey, value{mask: a.Result.Mask})
		if call.projects(projection.IsMethod) {
			call = a.Result.forProjection(call)
		}
		a.add(call)
	}
	return a, nil
}

func (a *Adapted) add(call Call) { a.Chain, a.Result = append(a.Chain, call), a.Result.after(call) }

// forColours makes a grey image RGB before the call gives it a colour, and returns the call with its overlay in
// the image's colour space.
func (a *Adapted) forColours(call Call) (_ Call, err error) {
	if call.Def.Name == "rgb" && a.Result.Colours == 1 {
		return toRGB(a.Result.Out), nil
	}

	coloured := call.fillsInColour()
	var over *laidImage
	if call.Def.Decodes && call.Args.Float("opacity") > 0 {
		if over, err = sharedOverlay(call.Args.Text("picture")); err != nil {
			return call, fmt.Errorf("%s: %w", Short(call.String()), err)
		}
		coloured = over.coloured()
	}
	switch {
	case !coloured || a.Result.Colours != 1:
	case a.Result.KeepsGrey:
		a.Greyed = call.Def.Name
	default:
		a.Coloured = call.Def.Name
		a.add(toRGB(a.Result.Out))
	}
	if over == nil {
		return call, nil
	}
	if canvas := a.Result; over.space.Key() != canvas.In.For(canvas.Colours).Key() {
		a.Unconverted = over.convert(canvas.Out.For(canvas.Colours)) != nil || a.Unconverted
	}
	a.Converted = a.Converted || over.converted
	return call.with("picture", value{text: call.Args.Text("picture"), image: over.NRGBA}), nil
}

// channelsAfter returns the number of channels of the call's result.
func (c Call) channelsAfter(channels int) int {
	ops, _ := c.Def.Build(c.Args, channels) // for 8 bits; Stages reports the error
	shape, pixel := Shape{1, 1, channels}, Pixel{}
	for _, op := range ops {
		if _, keeps := op.(Fitted); !keeps {
			shape, pixel = op.OutShape(shape), pixel.after(op)
		}
	}
	return pixel.Bands(shape)
}

// toRGB returns the call that gives a grey image three channels. A profile for grey cannot stay with
// the result, so the tones of uint8 and uint16 become those of sRGB.
func toRGB(space icc.Space) Call {
	conversion, _ := icc.New(space.For(1).Profile) // without a usable profile the tones stay
	return Call{Def: &Definition{Name: "rgb", colours: true, keeps: keepsUnits, Build: func(a Args, channels int) ([]Op, error) {
		if conversion == nil || a.Type().IsSigned() {
			return inColour(a, channels), nil
		}
		return append([]Op{toned(a.Type(), conversion)}, inColour(a, channels)...), nil
	}}}
}

// toned returns the op that converts grey. The conversion has 8 bits; finer samples lie on lines between its values.
func toned(t dtype.Type, c *icc.Conversion) pointwise {
	var tones [257]byte
	for v := range 256 {
		tones[v] = byte(v)
	}
	c.Apply(tones[:256], 1)
	step := int(t.White()) / 255
	return byFunction(t, "", func(v float64) float64 {
		below, part := int(v)/step, int(v)%step
		return float64(int(tones[below])*(step-part) + int(tones[below+1])*part)
	})
}
