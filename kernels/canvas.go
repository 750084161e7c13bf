package kernels

import (
	"fmt"
	"maps"
	"slices"

	"halorun/internal/codec/icc"
	"halorun/internal/colour"
	"halorun/kernels/dtype"
)

// Canvas describes the picture to which operations add colours of their own: an overlay, or the pixels
// around a framed or warped picture.
type Canvas struct {
	Colours    int         // bands, without alpha
	KeepsGrey  bool        // added colours become grey on a grey picture
	In, Out    icc.Space   // of the picture, and as the result's file will declare it
	Background *colour.RGB // replaces alpha after the last operation; may be nil
	Holes      Holes       // for python and exec
}

// Key is equal for equal canvases.
func (c Canvas) Key() string {
	return fmt.Sprint(c.Colours, c.KeepsGrey, c.Background, c.Holes, c.In.Key(), c.Out.Key())
}

// Adaptation says what Chain.On has done.
type Adaptation struct {
	Coloured    string // the operation for which a grey picture becomes RGB, or ""
	Greyed      string // an operation whose colours become grey, or ""
	Converted   bool   // an overlay has other samples than its file
	Unconverted bool   // an overlay or the picture has a profile that cannot be used
}

// On returns a chain whose added colours look on the canvas as they are meant to. A grey picture becomes
// RGB before it gets a colour, and overlays are converted to the picture's colour space. The chain is for
// computing only: Parse may refuse its Strings.
func (c Chain) On(canvas Canvas) (adapted Chain, did Adaptation, err error) {
	c = c.withHoles(canvas.Holes)
	if !slices.ContainsFunc(c, func(call Call) bool { return call.Def.Decodes || call.fillsInColour() }) {
		return c, did, nil
	}
	channels := canvas.Colours
	for _, call := range c {
		coloured := call.fillsInColour()
		var over *laidPicture
		if call.Def.Decodes && call.Args.Float("opacity") > 0 {
			if over, err = decodeOverlay(call.Args.Text("picture"), true); err != nil {
				return nil, did, fmt.Errorf("%s: %w", Short(call.String()), err)
			}
			coloured = over.coloured()
		}
		switch {
		case !coloured || channels != 1:
		case canvas.KeepsGrey:
			did.Greyed = call.Def.Name
		default:
			adapted, channels, did.Coloured = append(adapted, toRGB(canvas.Out)), 3, call.Def.Name
		}
		if over != nil {
			if own := over.space.Key(); own != canvas.In.For(channels).Key() {
				did.Unconverted = over.convert(canvas.Out.For(channels)) != nil || did.Unconverted
			}
			did.Converted = did.Converted || over.converted
			call.Args = maps.Clone(call.Args)
			call.Args["picture"] = value{text: call.Args.Text("picture"), picture: over.NRGBA}
		}
		adapted, channels = append(adapted, call), call.channelsAfter(channels)
	}
	return adapted, did, nil
}

// channelsAfter returns the number of channels of the call's result.
func (c Call) channelsAfter(channels int) int {
	if c.Def.RunsCode {
		return c.Args.Int("bands")
	}
	ops, _ := c.Def.Build(c.Args, channels) // for 8 bits; Stages reports the error
	shape, pixel := Shape{1, 1, channels}, Pixel{}
	for _, op := range ops {
		if _, keeps := op.(Fitted); !keeps {
			shape, pixel = op.OutShape(shape), pixel.after(op)
		}
	}
	return pixel.Bands(shape)
}

// toRGB returns the call that gives a grey picture three channels. A profile for grey cannot stay with
// the result, so the tones of uint8 and uint16 become those of sRGB.
func toRGB(space icc.Space) Call {
	conversion, _ := icc.New(space.For(1).Profile) // without a usable profile the tones stay
	return Call{Def: &Definition{Name: "rgb", colours: true, Build: func(a Args, channels int) ([]Op, error) {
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
