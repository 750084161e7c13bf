package formats

import (
	"io"

	"halorun/internal/raster"
	"halorun/internal/raster/formats/netpbm"
	"halorun/internal/raster/source"
)

var _ = raster.Register(raster.Format{
	Name: "pfm", Title: "PFM", Extensions: []string{"pfm"}, Ambiguous: true, Order: 84,
	Reads: raster.Decoding{
		Code: raster.Code{Codec: "halorun/pnm", Doc: "PF and Pf; the factor in the header, usually 1, " +
			"is white unless --scale says otherwise"},
		Bands: true, Scale: true, Parse: parsePFM,
		Recognise: func(b []byte) bool {
			return len(b) > 2 && (hasPrefix(b, "PF") || hasPrefix(b, "Pf")) && netpbm.IsSpace(b[2])
		},
	},
	Writes: pfmEncoding,
})

func parsePFM(src *io.SectionReader, _ raster.Options) (*source.Header, error) {
	return netpbm.ParsePFM(src)
}
