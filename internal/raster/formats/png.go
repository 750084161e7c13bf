package formats

import (
	"io"

	"halorun/internal/codec/png"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

var _ = raster.Register(raster.Format{
	Name: "png", Title: "PNG", Extensions: []string{"png"}, MediaType: "image/png", Order: 10,
	Reads: raster.Decoding{
		Code:  raster.Code{Codec: "halorun/png", Doc: "1 to 16 bits; grey, RGB, palette, with alpha; interlaced"},
		Scale: true, Recognise: beginsWith("\x89PNG\r\n\x1a\n"), Parse: parsePNG, Walks: true, Explains: true,
	},
	Writes: raster.Encoding{
		Code:    raster.Code{Codec: "halorun/png", Doc: "grey or RGB of 8 or 16 bits, or a palette"},
		Purpose: "without loss", Types: raster.UnsignedTypes, Palette: true, Alpha: true, MaxSide: source.MaxSide,
		Compressions: []raster.Compression{{Name: "deflate", Most: 9, Unnamed: true}}, Usual: "fast",
		UsesCompressor: func(raster.Output) bool { return true },
		Meta: metadata.Capacity{
			ICC: metadata.MaxICC, EXIF: metadata.MaxEXIF, XMP: metadata.MaxXMP, IPTC: metadata.MaxText / 4,
			Resolution: metadata.OwnResolution, Colours: true, Texts: metadata.AllTexts,
		},
		Parts: true, Note: png.TrailerBytes, Encoder: pngEncoder,
		Joiner: func(_ raster.Output, e raster.Encoder, to raster.Destination) raster.Joiner {
			return e.(*png.Encoder).NewWriter(to)
		},
	},
})

func parsePNG(src *io.SectionReader, _ raster.Options) (*source.Header, error) {
	m, err := png.Parse(src, src.Size())
	if err != nil {
		return nil, err
	}
	h := source.NewHeader(m.Width, m.Height, m.Stored)
	h.Meta, h.Notices = m.Meta, m.Notices
	h.Orientation, h.Compression = m.Orientation, "deflate"
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		m.Deliver(s)
		return source.StreamOf(h, m), nil
	}
	return h, nil
}

func pngEncoder(o raster.Output) raster.Encoder {
	if o.Compression == "" {
		o.Level = 1
	}
	return checked(png.NewEncoder(png.Options{
		Width: o.Width, Height: o.Height, Channels: o.Channels, Alpha: o.Alpha, Deep: o.Type.Bytes() == 2,
		Palette: o.Palette, Compression: o.Level, Meta: o.Meta,
	}))
}
