package formats

import (
	"cmp"
	"fmt"
	"io"

	"halorun/internal/raster"
	"halorun/internal/raster/formats/netpbm"
	"halorun/internal/raster/source"
)

var (
	_ = raster.Register(raster.Format{
		Name: "ppm", Title: "PPM", Extensions: []string{"ppm"}, Family: "netpbm", Order: 80, Writes: pnmEncoding(3, "P6"),
	})
	_ = raster.Register(raster.Format{
		Name: "pgm", Title: "PGM", Extensions: []string{"pgm"}, Family: "netpbm", Order: 81, Writes: pnmEncoding(1, "P5"),
	})
	_ = raster.Register(raster.Format{
		Name: "pnm", Title: "PNM", Extensions: []string{"pnm"}, Others: []string{"pbm"}, Family: "netpbm", Order: 82,
		Reads: raster.Decoding{
			Code:  raster.Code{Codec: "halorun/pnm", Doc: "PBM, PGM and PPM (P1 to P6); 8 and 16 bits"},
			Bands: true, Scale: true, Parse: parsePNM,
			Recognise: func(b []byte) bool {
				return len(b) > 2 && b[0] == 'P' && b[1] >= '1' && b[1] <= '6' && (netpbm.IsSpace(b[2]) || b[2] == '#')
			},
		},
		Writes: pnmEncoding(0, "P5 or P6"),
	})
)

func pnmEncoding(channels int, doc string) raster.Encoding {
	return raster.Encoding{
		Codec: "halorun/pnm", Doc: doc + "; 8 or 16 bits",
		Channels: channels, Types: raster.UnsignedTypes, BigEndian: true,
		White: raster.WhiteAsLimit,
		Header: func(o raster.Output) ([]byte, bool) {
			kind := map[int]byte{1: '5', 3: '6'}[cmp.Or(channels, o.Channels)]
			return fmt.Appendf(nil, "P%c\n%d %d\n%.0f\n", kind, o.Width, o.Height, maxval(o)), true
		},
	}
}

// maxval returns the sample that a header of Netpbm calls white.
func maxval(o raster.Output) float64 { return cmp.Or(o.White, o.Type.White()) }

func parsePNM(src *io.SectionReader, _ raster.Options) (*source.Header, error) {
	return netpbm.ParsePNM(src)
}
