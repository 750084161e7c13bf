package formats

import (
	"io"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/formats/bmp"
	"halorun/internal/raster/source"
)

var _ = raster.Register(raster.Format{
	Name: "bmp", Title: "BMP", Extensions: []string{"bmp"}, MediaType: "image/bmp", Order: 60,
	Reads: raster.Decoding{
		Code: raster.Code{Codec: "halorun/bmp", Doc: "1 to 32 bits, palettes, run lengths"},
		Recognise: func(b []byte) bool {
			return hasPrefix(b, "BM") && len(b) > 15 && b[14] >= 12 && b[14] <= 124 && b[15] == 0
		},
		Parse: parseBMP,
	},
	Writes: raster.Encoding{
		ForScreens: true,
		Code:       raster.Code{Codec: "halorun/bmp", Doc: "grey or RGB; at most 4 GiB"},
		Meta:       metadata.Capacity{Resolution: metadata.OwnResolution},
		Check:      checkBMP,
		Parts:      true,
		Encoder:    func(o raster.Output) raster.Encoder { return bmpEncoder{o} },
		Joiner: func(o raster.Output, _ raster.Encoder, to raster.Destination) raster.Joiner {
			return plainJoiner{to, bmpEncoder{o}.header()}
		},
	},
})

func parseBMP(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	if o.Stripped() == metadata.StripAll {
		o.Policy.Holds.Profile = 0
	}
	return bmp.Parse(src, o.Request)
}
