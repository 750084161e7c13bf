package kernels

import (
	_ "embed"
	"encoding/hex"
	"math"
	"slices"
	"strings"
	"unsafe"

	"halorun/kernels/dtype"
)

var _ = register(Definition{
	Name: "colormap", Order: 48, Label: "Colour map", Group: groupLight, Border: BorderNone, colours: true,
	Doc: "converts to grey, then to the colours of one of OpenCV's maps (applyColorMap)",
	Params: []Param{
		{Name: "name", Label: "Map", Kind: KindChoice, Text: "jet", Choices: colourMapNames(), Doc: "the map"},
	},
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

// inColourMap returns the ops that map a picture in grey to colours of 8 bits. The map reaches from 0 to white.
func inColourMap(a Args, channels int, name string) []Op {
	if t := a.Type(); t != dtype.Uint8 {
		return inGray(a, channels, eightBits(t), colours(colourMap(name)))
	}
	return inGray(a, channels, colours(colourMap(name)))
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

// colours returns the op that maps each grey sample to one of 256 colours of red, green and blue.
func colours(colourMap []byte) pointwise {
	var words [256]uint32 // red in the lowest bits
	var planes [768]byte  // a table for each channel
	for v := range words {
		for c := range 3 {
			words[v] |= uint32(colourMap[3*v+c]) << (8 * c)
			planes[256*c+v] = colourMap[3*v+c]
		}
	}
	return pointwise{
		channels: 3,
		row: func(dst, src []byte) {
			n := len(src)
			switch {
			case path >= isaAVX512 && n >= 64:
				coloursAVX512(&dst[0], &src[0], n, &planes)
			case path == isaNEON && n >= 32:
				coloursNEON(&dst[0], &src[0], n, &planes)
			default:
				colourWords(dst, src, &words)
			}
		},
		pixel: func(out, in []float64) {
			for c := range out {
				out[c] = float64(colourMap[3*int(in[0])+c])
			}
		},
	}
}

// colourWords writes four bytes for each pixel. The next pixel overwrites the fourth byte.
func colourWords(dst, src []byte, words *[256]uint32) {
	last := len(src) - 1
	if last < 0 {
		return
	}
	d := at(dst, 0, 3*len(src))
	for i, v := range src[:last] {
		*(*uint32)(unsafe.Add(unsafe.Pointer(d), 3*i)) = words[v]
	}
	colour := words[src[last]]
	dst[3*last], dst[3*last+1], dst[3*last+2] = byte(colour), byte(colour>>8), byte(colour>>16)
}
