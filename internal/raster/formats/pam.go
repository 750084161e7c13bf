package formats

import (
	"fmt"
	"io"

	"halorun/internal/raster"
	"halorun/internal/raster/formats/netpbm"
	"halorun/internal/raster/source"
)

var _ = raster.Register(raster.Format{
	Name: "pam", Title: "PAM", Extensions: []string{"pam"}, Family: "netpbm", Order: 83,
	Reads: raster.Decoding{
		Code: raster.Code{Codec: "halorun/pnm", Doc: "P7: GRAYSCALE, RGB and BLACKANDWHITE, also with alpha, " +
			"and any other bands; 8 and 16 bits"},
		Bands: true, Scale: true, Recognise: beginsWith("P7\n"), Parse: parsePAM,
	},
	Writes: raster.Encoding{
		Code:  raster.Code{Codec: "halorun/pnm", Doc: "GRAYSCALE or RGB; 8 or 16 bits"},
		Types: raster.UnsignedTypes, Alpha: true, White: raster.WhiteAsLimit, BigEndian: true, Header: beginPAM,
	},
})

func beginPAM(o raster.Output) ([]byte, bool) {
	kind := map[int]string{1: "GRAYSCALE", 3: "RGB"}[o.Colours()]
	if o.Alpha {
		kind += "_ALPHA"
	}
	header := fmt.Appendf(nil, "P7\nWIDTH %d\nHEIGHT %d\nDEPTH %d\nMAXVAL %.0f\nTUPLTYPE %s\nENDHDR\n",
		o.Width, o.Height, o.Channels, maxval(o), kind)
	return header, true
}

func parsePAM(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	return netpbm.ParsePAM(src, o.Request)
}
