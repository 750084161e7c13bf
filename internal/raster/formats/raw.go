package formats

import (
	"io"

	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

var (
	_ = raster.Register(raster.Format{
		Name: "raw", Title: ".raw", Extensions: []string{"raw"}, Data: true, Order: 100,
		Reads: raster.Decoding{
			Code:  raster.Code{Codec: "halorun/raw", Doc: "with --geometry: 8 bits; any number of bands"},
			Bands: true, Scale: true, Parse: parseRaw,
		},
		Writes: rawEncoding(0, "the result's bands and type, little-endian"),
	})
	_ = raster.Register(raster.Format{Name: "rgb", Title: ".rgb", Extensions: []string{"rgb"}, Data: true, Order: 101, Writes: rawEncoding(3, "three channels")})
	_ = raster.Register(raster.Format{Name: "gray", Title: ".gray", Extensions: []string{"gray", "grey"}, Data: true, Order: 102, Writes: rawEncoding(1, "one channel")})
)

func rawEncoding(channels int, doc string) raster.Encoding {
	e := raster.Encoding{
		Codec: "halorun/raw", Doc: "pixels only, with " + doc, Channels: channels,
		Header: func(raster.Output) ([]byte, bool) { return nil, true },
	}
	if channels == 0 {
		e.Types, e.AnyBands, e.Alpha = raster.AllTypes, true, true
	}
	return e
}

// parseRaw takes the geometry from the options. It checks only that the file is large enough.
func parseRaw(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	g := *o.Geometry
	h := new(source.Header)
	h.Width, h.Height, h.Stored = g.Width, g.Height, samples.Plain(g.Channels, 8)
	rowBytes := int64(g.Width) * int64(g.Channels)
	if rest := src.Size() - g.Offset; rest < 0 || rest/int64(g.Height) < rowBytes {
		return nil, option.Errorf("geometry", " needs %d rows of %d bytes from byte %d on, but the file has only %d bytes", g.Height, rowBytes, g.Offset, src.Size())
	} else if left := rest - int64(g.Height)*rowBytes; left > 0 {
		h.Notices.Addf("bytes ignored after the %d×%d×%d samples of option geometry: %d", g.Width, g.Height, g.Channels, left)
	}
	return h, h.SetRows(g.Offset, src.Size())
}
