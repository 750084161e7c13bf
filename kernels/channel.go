package kernels

import (
	"math"
	"strings"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
)

var (
	_ = register(channelDefinition("red", "rf", 0))
	_ = register(channelDefinition("green", "gf", 1))
	_ = register(channelDefinition("blue", "bf", 2))
)

func channelDefinition(name, alias string, c int) Definition {
	return Definition{
		Name: name, Order: 8 + c, Label: strings.ToUpper(name[:1]) + name[1:] + " filter", Group: groupFilters, Aliases: []string{alias},
		Summary: "set all channels but " + name + " to 0",
		Doc:     "keeps the " + name + " channel and sets the others to 0", Border: BorderNone, colours: true,
		Build: func(a Args, channels int) ([]Op, error) { return inColour(a, channels, keepChannel(a.Type(), c)), nil },
	}
}

func keepChannel(t dtype.Type, keep int) Op {
	var mask perpixel.KeepMask
	for i := range mask {
		if i/t.Bytes()%3 == keep {
			mask[i] = 0xff
		}
	}
	var factors [9]float32
	factors[keep] = math.Float32frombits(math.MaxUint32)
	return speedUp(t, perpixel.Keep, factors, pointwise{
		pixel: func(out, in []float64) {
			clear(out)
			out[keep] = in[keep]
		},
	}.writing(mask.Apply))
}
