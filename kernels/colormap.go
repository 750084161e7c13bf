package kernels

import (
	_ "embed"
	"encoding/hex"
	"math"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
)

var _ = register(Definition{
	Name: "colormap", Order: 48, Label: "Colour map", Group: groupLight, Border: BorderNone, colours: true,
	Short:   "NAME",
	Summary: "show grey levels in a colour map, such as viridis",
	Doc:     "converts to grey, then to the colours of one of OpenCV's maps (applyColorMap)",
	Params: []Param{
		{Name: "name", Label: "Map", Kind: KindChoice, Text: "jet", Choices: colourMapNames(), Doc: "the map"},
	},
	notice: missedRange,
	Build: func(a Args, channels int) ([]Op, error) {
		return inColourMap(a, channels, a.Text("name")), nil
	},
})

// colourMaps holds OpenCV's colour maps, one in each line: a name, then the red, green and blue of
// 256 colours as hexadecimal digits.
//
//go:embed colormaps.txt
var colourMaps string

func colourMapNames() (names []string) {
	for line := range strings.Lines(colourMaps) {
		name, _, _ := strings.Cut(line, " ")
		names = append(names, name)
	}
	return names
}

// inColourMap returns the ops that map an image in grey to colours of 8 bits. The map reaches from 0 to white.
func inColourMap(a Args, channels int, name string) []Op {
	switch t := a.Type(); {
	case t != dtype.Uint8:
		return inGray(a, channels, eightBits(t), colours(colourMap(name), 1))
	case a.Pixel().Nodata != "": // the grey between the ops may be missing
		return inGray(a, channels, colours(colourMap(name), 1))
	}
	return []Op{colours(colourMap(name), channels)}
}

// missedRange returns the notice for an image that gets only the colours at the ends of a map.
func missedRange(a Args, _ operand) surprise {
	white := a.Type().White()
	return surprise{samples: &limits{most: white, all: true},
		Notice: notice.Of("no sample lies within the colour map's range of 0 to %g, so the result has only the colours of its ends; "+
			"put autocontrast before the map, or cast:from=MIN,to=MAX", white)}
}

// eightBits returns the op that converts samples to uint8, so that white stays white.
func eightBits(t dtype.Type) pointwise { return converted(t, dtype.Uint8, math.MaxUint8/t.White(), 0) }

// colourMap returns the 256 colours of a map, three bytes each.
func colourMap(name string) []byte {
	lines := strings.Fields(colourMaps)
	colours, err := hex.DecodeString(lines[slices.Index(lines, name)+1])
	if err != nil {
		panic(err)
	}
	return colours
}

// colours returns the op that maps the grey of each pixel to one of 256 colours of red, green and blue.
// The pixels have one band or three.
func colours(colourMap []byte, bands int) pointwise {
	op := pointwise{channels: 3, pixel: func(out, in []float64) {
		if bands == 3 {
			gray.pixel(out, in)
			in = out
		}
		v := int(in[0])
		for c := range out {
			out[c] = float64(colourMap[3*v+c])
		}
	}}
	return op.writing(perpixel.ColourMapper(colourMap, bands))
}
