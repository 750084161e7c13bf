package raster

import (
	"io"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/png"
	"halorun/internal/codec/samples"
)

var _ = register(Format{
	Name: "png", Title: "PNG", Extensions: []string{"png"}, MediaType: "image/png", order: 10,
	Reads: Decoding{
		Code:  Code{Codec: "halorun/png", Doc: "1 to 16 bits; grey, RGB, palette, with alpha; interlaced"},
		Scale: true, recognise: beginsWith("\x89PNG\r\n\x1a\n"), parse: parsePNG, walks: true, explains: true,
	},
	Writes: Encoding{
		Code:    Code{Codec: "halorun/png", Doc: "grey or RGB of 8 or 16 bits, or a palette"},
		Purpose: "without loss", Types: unsignedTypes, Palette: true, Alpha: true, MaxSide: maxSide,
		Compressions: []Compression{{Name: "deflate", Most: 9, Unnamed: true}}, Usual: "fast",
		Meta: metadata.Capacity{
			ICC: metadata.MaxICC, EXIF: metadata.MaxEXIF, XMP: metadata.MaxXMP, IPTC: metadata.MaxText / 4,
			Resolution: metadata.OwnResolution, Colours: true, Texts: metadata.AllTexts,
		},
		Parts: true, Note: png.TrailerBytes, encoder: pngEncoder,
		joiner: func(_ Output, e Encoder, to destination) joiner { return e.(*png.Encoder).NewWriter(to) },
	},
})

func parsePNG(src *io.SectionReader, _ Options) (*header, error) {
	m, err := png.Parse(src, src.Size())
	if err != nil {
		return nil, err
	}
	h := &header{stored: m.Stored, orientation: m.Orientation, compression: "deflate"}
	h.Info = Info{Image: metadata.Image{Width: m.Width, Height: m.Height, Meta: m.Meta}, Notices: m.Notices}
	h.deliver = func(s *samples.Step) error {
		m.Deliver(s)
		h.takes, h.need = need{m.Memory(), m.Least()}, needOf(m)
		return nil
	}
	h.stream = func(r budget) (Stream, error) { return m.StreamIn(r.memory, r.scratch) }
	return h, nil
}

func pngEncoder(o Output) Encoder {
	if o.Compression == "" {
		o.Level = 1
	}
	return checked(png.NewEncoder(png.Options{
		Width: o.Width, Height: o.Height, Channels: o.Channels, Alpha: o.Alpha, Deep: o.Type.Bytes() == 2, Palette: o.Palette, Compression: o.Level, Meta: o.Meta,
	}))
}
