package raster

import (
	"errors"
	"io"
	"strconv"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/codec/webp"
	"halorun/internal/raster/codec"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
)

var _ = register(Format{
	Name: "webp", Title: "WebP", Extensions: []string{"webp"}, MediaType: "image/webp", order: 40,
	Reads: Decoding{
		Code: Code{Codec: "halorun/webp", Doc: "lossy (below 16 MiB a partition; dwebp converts larger ones) and lossless, with alpha; " +
			"of an animation the first frame, or that of --page"},
		recognise: func(b []byte) bool { return len(b) > 8 && hasPrefix(b, "RIFF") && hasPrefix(b[8:], "WEBPVP8") },
		parse:     parseWebP, pages: webpFrames,
	},
	Writes: Encoding{
		Code:    Code{Codec: program, Doc: "lossy or lossless"},
		Purpose: "small, for web pages", Alpha: true, Quality: true, MaxSide: 16383,
		Compressions: []Compression{{Name: codec.Lossless}}, Usual: "lossy",
		Meta: metadata.Capacity{ICC: metadata.MaxICC, EXIF: metadata.MaxEXIF, XMP: metadata.MaxXMP, Resolution: metadata.InEXIF},
		beside: func(o Output) int64 {
			photograph, _ := codec.EncodingMemory(int64(o.Width)*int64(o.Height), o.Compression == codec.Lossless || o.Alpha)
			return codec.ProgramBytes + photograph
		},
		encoder: newWholeEncoder,
		joiner: func(o Output, _ Encoder, to destination) joiner {
			return &webpWriter{Segments: scratch.Segments{Make: o.Scratch}, Output: o, to: to}
		},
	},
})

func parseWebP(src *io.SectionReader, o Options) (*source.Header, error) {
	m, err := webp.Parse(src, src.Size(), o.Page, o.NeedsAlpha())
	if err != nil {
		return nil, source.Damaged("webp", err)
	}
	h := source.NewHeader(m.Width, m.Height, samples.Bytes(m.Channels, m.Alpha))
	h.Meta, h.Notices = m.Meta, m.Notices
	h.Orientation, h.Compression = m.Meta.Orientation(), m.Compression()
	h.SetStream(m.Memory(), func(source.Budget) (source.Stream, error) {
		row, err := m.Rows()
		if errors.Is(err, webp.ErrLarge) {
			err = source.Refuse(err)
		}
		return &rowStream{row: row}, err
	})
	return h, nil
}

func webpFrames(src *io.SectionReader, _ int) (int, error) {
	m, err := webp.Parse(src, src.Size(), 0, false)
	if err != nil {
		return 0, source.Damaged("webp", err)
	}
	return m.Frames, nil
}

// webpWriter keeps the rows until all have arrived. Another program then encodes them.
type webpWriter struct {
	scratch.Segments
	Output
	to io.Writer
}

// Begin implements joiner.
func (w *webpWriter) Begin() error {
	if err := codec.Prepare("webp"); err != nil {
		return err
	}
	return w.Segments.Begin()
}

// Finish implements joiner.
func (w *webpWriter) Finish() error {
	defer w.File.Close()
	coded, err := scratch.New(w.Scratch)
	if err != nil {
		return err
	}
	defer coded.Close()
	quality := strconv.Itoa(w.Quality)
	if w.Quality == KeepQuality {
		quality = strconv.Itoa(DefaultQuality)
	}
	if w.Compression == codec.Lossless {
		quality = codec.Lossless
	}
	if err := codec.Run(w.File.Descriptor(), coded, codec.Encode, strconv.Itoa(w.Width), strconv.Itoa(w.Height), strconv.Itoa(w.Channels), quality); err != nil {
		return err
	}
	return webp.Join(w.to, coded.Descriptor(), w.Meta)
}
