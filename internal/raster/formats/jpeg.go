package formats

import (
	"cmp"
	"io"
	"math"
	"strings"

	"halorun/internal/codec/jpeg"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
)

var _ = raster.Register(raster.Format{
	Name: "jpeg", Title: "JPEG", Extensions: []string{"jpg", "jpeg"}, Synonyms: []string{"jpe", "jfif"},
	MediaType: "image/jpeg", Order: 20,
	Reads: raster.Decoding{
		Code:   raster.Code{Codec: "halorun/jpeg", Doc: "baseline, progressive and arithmetic-coded; grey, YCbCr, RGB, CMYK"},
		Opaque: true, Recognise: beginsWith("\xff\xd8"), Parse: parseJPEG, Describe: describeJPEG, Explains: true,
	},
	Writes: raster.Encoding{
		Code: raster.Code{Codec: "halorun/jpeg", Doc: "baseline; 4:2:0, 4:4:4 with --subsampling, " +
			"as INPUT with --quality keep, or grey"},
		Purpose: "for photographs", Quality: true, MaxSide: math.MaxUint16, Rules: jpegRules{},
		// A segment has 65533 bytes, with a header. An ICC profile may use 255 segments, the others one.
		Meta: metadata.Capacity{
			ICC: 255 * (65533 - 14), EXIF: 65533 - 6, XMP: 65533 - 29, IPTC: 65533 - 26,
			Resolution: metadata.InJFIF, Texts: metadata.Comments,
		},
		Parts:   true,
		Encoder: jpegEncoder,
		Joiner: func(_ raster.Output, e raster.Encoder, to raster.Destination) raster.Joiner {
			return e.(*jpeg.Encoder).NewWriter(to)
		},
	},
})

type jpegRules struct{ raster.UsualRules }

func (jpegRules) Notices(o raster.Output) notice.List {
	if max(o.Width, o.Height) <= jpeg.LibjpegMaxSide {
		return nil
	}
	n := notice.Of("most programs cannot open a JPEG of %d×%d pixels: libjpeg reads at most %d per side",
		o.Width, o.Height, jpeg.LibjpegMaxSide)
	return notice.List{n.Advise("write TIFF or PNG instead")}
}

// parseJPEG reads the segments up to the first scan.
func parseJPEG(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	m, err := source.ParseJPEG(src)
	if err != nil {
		return nil, err
	}
	if err := m.Tolerate(o.Tolerated()); err != nil {
		return nil, err
	}
	h := source.NewHeader(m.Width, m.Height, samples.Bytes(m.Channels, false))
	h.Meta, h.Notices = m.Meta, m.Notices
	h.Orientation, h.Depth = m.Orientation, m.Depth
	h.Fineness = m.Fineness()
	if m.IsArithmetic() && m.HasEntries() {
		h.Corrections = append(h.Corrections, "restart markers of arithmetic JPEG")
	}
	if m.CMYK() {
		m.Inks = h.Inks(m.InkProfile, o.Request)
	}
	if m.CMYK() && m.Inks == nil && !o.SRGB {
		h.Notices.Addf("CMYK became RGB by a formula, without a profile")
	}
	if o.Shrink != 0 {
		// The limits apply to the full size, which determines how long decoding takes.
		if err := h.CheckSize(src.Size(), o.Request); err != nil {
			return nil, err
		}
		h.Full = source.Upright([2]int{m.Width, m.Height}, m.Orientation)
		if err := m.Shrink(o.ShrinkFor(h.Full)); err != nil {
			return nil, err
		}
		h.Width, h.Height = m.Width, m.Height
	}
	h.Deliver = func(*samples.Step) (source.Source, error) {
		isLocal := h.File.Object != nil && !storage.IsRemote(h.File.Object)
		// The search for a second frame reads the first one. Photographs are spared that, and ranks that
		// fetch only their part.
		fetchesPart := o.Parallel && storage.TakesPrefetch(h.File.Object) && isLocal
		mayBeVideo := raster.ByExtension(h.File.Name()).Name != "jpeg" || (isLocal && m.Meta.EXIF == nil)
		if mayBeVideo && !fetchesPart && m.Followed() {
			h.Notices.Add(notice.Dropped.Of("other frames dropped: only the first JPEG of a Motion JPEG was read").Use("reader=video", "{} reads all"))
		}
		if strings.HasSuffix(strings.ToLower(h.File.Name()), ".mrxs") {
			h.Notices.Add(notice.Of("this is only the preview of a MIRAX slide").Use("reader=openslide", "{} opens the slide"))
		}

		d := source.StreamOf(h, m)
		if isLocal && m.Random() { // to find its rows, each process reads all bytes before them
			d = m.Rows(h)
		}
		if o.Parallel && (!o.KeepsStages || h.Orientation <= 2) {
			m.IsStream = d.Cost.FromTop
			d = cmp.Or(m.Decoder(h), d)
		}
		d.Damage = m.Damage
		return d.Converted(), nil
	}
	return h, nil
}

func describeJPEG(src *io.SectionReader, d *raster.Description) error {
	frame, err := jpeg.Describe(src, src.Size())
	d.Level = raster.Level{Width: frame.Width, Height: frame.Height, Compression: frame.Process}
	d.Samples = source.Samples{Type: raster.Unsigned(frame.Bits), Bands: frame.Components}
	if m, refused := jpeg.Parse(src, src.Size()); refused == nil {
		d.Orientation, d.Image.Meta = m.Orientation, m.Meta
	}
	return err
}

func jpegEncoder(o raster.Output) raster.Encoder {
	options := jpeg.Options{Width: o.Width, Height: o.Height, Channels: o.Channels, Meta: o.Meta}
	options.Quality, options.Fineness = JPEGQuality(o)
	return checked(jpeg.NewEncoder(options))
}

// JPEGQuality returns the quality for an encoder of JPEG, and the fineness that replaces it, which may be nil.
func JPEGQuality(o raster.Output) (quality int, fineness *metadata.Fineness) {
	quality = o.Quality
	if quality == raster.KeepQuality {
		quality, fineness = raster.UsualQuality(o.Format), o.Fineness
	}
	if o.Subsampling == "" {
		return quality, fineness
	}
	chosen := jpeg.FinenessOf(quality)
	if fineness != nil {
		chosen = *fineness
	}
	chosen.Sampling = metadata.Sampling420
	if o.Subsampling == raster.Subsampling444 {
		chosen.Sampling = metadata.Sampling444
	}
	return quality, &chosen
}
