package raster

import (
	"io"

	"halorun/internal/raster/netpbm"
	"halorun/internal/raster/source"
)

var _ = Register(Format{
	Name: "pfm", Title: "PFM", Extensions: []string{"pfm"}, Ambiguous: true, Order: 84,
	Reads: Decoding{
		Code:  Code{Codec: "halorun/pnm", Doc: "PF and Pf; the factor in the header, usually 1, is white unless --scale says otherwise"},
		Bands: true, Scale: true, Parse: parsePFM,
		Recognise: func(b []byte) bool {
			return len(b) > 2 && (hasPrefixF(b, "PF") || hasPrefixF(b, "Pf")) && netpbm.IsSpace(b[2])
		},
	},
	Writes: pfmEncoding,
})

func parsePFM(src *io.SectionReader, _ Options) (*source.Header, error) { return netpbm.ParsePFM(src) }
