package raster

import (
	"halorun/internal/raster/bmp"

	"io"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

var _ = Register(Format{
	Name: "bmp", Title: "BMP", Extensions: []string{"bmp"}, MediaType: "image/bmp", Order: 60,
	Reads: Decoding{
		Code: Code{Codec: "halorun/bmp", Doc: "1 to 32 bits, palettes, run lengths"},
		Recognise: func(b []byte) bool {
			return hasPrefixF(b, "BM") && len(b) > 15 && b[14] >= 12 && b[14] <= 124 && b[15] == 0
		},
		Parse: parseBMP,
	},
	Writes: Encoding{
		Code:    Code{Codec: "halorun/bmp", Doc: "grey or RGB; at most 4 GiB"},
		Meta:    metadata.Capacity{Resolution: metadata.OwnResolution},
		Check:   checkBMP,
		Parts:   true,
		Encoder: func(o Output) Encoder { return bmpEncoder{o} },
		Joiner:  func(o Output, _ Encoder, to Destination) Joiner { return plainJoiner{to, bmpEncoder{o}.header()} },
	},
})

func parseBMP(src *io.SectionReader, o Options) (*source.Header, error) {
	if o.Stripped() == metadata.StripAll {
		o.Policy.Holds.Profile = 0
	}
	return bmp.Parse(src, o.Request)
}
