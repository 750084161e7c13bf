package raster

import (
	"io"
	"math"

	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/notice"
	"halorun/internal/storage"
)

var _ = register(Format{
	Name: "jpeg", Title: "JPEG", Extensions: []string{"jpg", "jpeg"}, Others: []string{"jpe", "jfif"}, MediaType: "image/jpeg", order: 20,
	Reads: Decoding{
		Code:   Code{Codec: "halorun/jpeg", Doc: "baseline, progressive and arithmetic-coded; grey, YCbCr, RGB, CMYK"},
		Opaque: true, recognise: beginsWith("\xff\xd8"), parse: parseJPEG, describe: describeJPEG, explains: true,
	},
	Writes: Encoding{
		Code:    Code{Codec: "halorun/jpeg", Doc: "baseline; 4:2:0, 4:4:4 with --subsampling, as INPUT with --quality keep, or grey"},
		Purpose: "for photographs", Quality: true, MaxSide: math.MaxUint16,
		// A segment has 65533 bytes, with a header. An ICC profile may use 255 segments, the others one.
		Meta: metadata.Capacity{
			ICC: 255 * (65533 - 14), EXIF: 65533 - 6, XMP: 65533 - 29, IPTC: 65533 - 26,
			Resolution: metadata.InJFIF, Texts: metadata.Comments,
		},
		Parts:   true,
		encoder: jpegEncoder,
		joiner:  func(_ Output, e Encoder, to destination) joiner { return e.(*jpeg.Encoder).NewWriter(to) },
	},
})

// parseJPEG reads the segments up to the first scan.
func parseJPEG(src *io.SectionReader, o Options) (*header, error) {
	m, err := jpeg.Parse(src, src.Size())
	if err != nil {
		return nil, err
	}
	if o.Strict {
		if err := m.BeStrict(); err != nil {
			return nil, err
		}
	}
	h := &header{stored: samples.Bytes(m.Channels, false), orientation: m.Orientation, damage: damageOf(m.Damage)}
	h.Info = Info{
		Image: metadata.Image{Width: m.Width, Height: m.Height, Meta: m.Meta},
		Depth: m.Depth, Notices: m.Notices, Fineness: m.Fineness(),
	}
	if m.CMYK() {
		m.Inks = h.inks(m.InkProfile, o)
	}
	if len(m.InkProfile) > 0 && !o.SRGB {
		h.Notices.Add(notice.Dropped.Of("ICC profile dropped: CMYK became RGB without it").Use("profile=srgb", "{} uses it"))
	}
	if o.Shrink != nil {
		// The limits apply to the full size, which determines how long decoding takes.
		if err := h.check(src.Size(), o); err != nil {
			return nil, err
		}
		h.Full = upright([2]int{m.Width, m.Height}, m.Orientation)
		if err := m.Shrink(o.Shrink(h.Full[0], h.Full[1])); err != nil {
			return nil, err
		}
		h.Width, h.Height = m.Width, m.Height
	}
	h.takes = need{m.Memory(), m.Least()}
	// To find its rows, each process reads all bytes before them.
	if !storage.IsRemote(o.file.Object) && (m.Random() || o.Apart && m.Sequential()) {
		h.random, h.share = m.ReadRows, m.Share
	}
	h.need = needOf(m)
	h.stream = func(r budget) (Stream, error) { return m.StreamIn(r.memory, r.scratch) }
	return h, nil
}

func describeJPEG(src *io.SectionReader, d *Description) error {
	frame, err := jpeg.Describe(src, src.Size())
	d.Level = Level{Width: frame.Width, Height: frame.Height, Compression: frame.Process}
	d.Samples = Samples{Type: unsigned(frame.Bits), Bands: frame.Components}
	if m, refused := jpeg.Parse(src, src.Size()); refused == nil {
		d.Orientation, d.Image.Meta = m.Orientation, m.Meta
	}
	return err
}

func jpegEncoder(o Output) Encoder {
	options := jpeg.Options{Width: o.Width, Height: o.Height, Channels: o.Channels, Meta: o.Meta}
	options.Quality, options.Fineness = o.JPEG()
	return checked(jpeg.NewEncoder(options))
}
