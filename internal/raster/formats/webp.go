package formats

import (
	"errors"
	"io"
	"strconv"
	"strings"

	"halorun/internal/codec/webp"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
)

var _ = raster.Register(raster.Format{
	Name: "webp", Title: "WebP", Extensions: []string{"webp"}, MediaType: "image/webp", Order: 40,
	Reads: raster.Decoding{
		Code: raster.Code{Codec: "halorun/webp", Doc: "lossy (below 16 MiB a partition; dwebp converts larger ones) and lossless, " +
			"with alpha; of an animation the first frame, or those of --page"},
		Recognise: func(b []byte) bool { return len(b) > 8 && hasPrefix(b, "RIFF") && hasPrefix(b[8:], "WEBPVP8") },
		Parse:     parseWebP,
		Pages:     raster.Paging{Count: webpFrames, Frames: webpAnimation},
	},
	Writes: raster.Encoding{
		Code:    raster.Code{Codec: raster.ProgramCodec, Doc: "lossy or lossless; also animations"},
		Purpose: "small, for web pages", Alpha: true, Quality: true, MaxSide: 16383,
		Compressions: []raster.Compression{{Name: codec.Lossless}}, Usual: "lossy",
		Meta: metadata.Capacity{ICC: metadata.MaxICC, EXIF: metadata.MaxEXIF, XMP: metadata.MaxXMP, Resolution: metadata.InEXIF},
		Beside: func(o raster.Output) int64 {
			return codec.ProgramBytes + codec.EncodingMemory(int64(o.Width)*int64(o.Height), o.Compression == codec.Lossless || o.Alpha)
		},
		Rules: webpRules{}, Encoder: newWholeEncoder, Animate: animateWebP,
		Joiner: func(o raster.Output, _ raster.Encoder, to raster.Destination) raster.Joiner {
			return &webpWriter{Make: o.Scratch, Output: o, to: to}
		},
	},
})

type webpRules struct{ raster.UsualRules }

// Compress keeps a lossless WebP lossless.
func (webpRules) Compress(o *raster.Output, in raster.Info, _ metadata.Kind) {
	if strings.EqualFold(in.Compression, "vp8l") && o.Format == in.Format {
		o.Compression = codec.Lossless
	}
}

func parseWebP(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	m, err := webp.Parse(src, src.Size(), o.Page, o.NeedsAlpha())
	if err != nil {
		return nil, source.Damaged("webp", err)
	}
	return webpHeader(m), nil
}

func webpAnimation(src *io.SectionReader, o raster.Options) (*raster.Animation, error) {
	m, err := webp.Parse(src, src.Size(), metadata.EveryFrame, o.NeedsAlpha())
	if err != nil {
		return nil, source.Damaged("webp", err)
	}
	return &raster.Animation{Timing: m.Animation, Codec: m, Header: func() *source.Header { return webpHeader(m) }}, nil
}

func webpHeader(m *webp.Image) *source.Header {
	h := source.NewHeader(m.Width, m.Height, samples.Bytes(m.Channels, m.Alpha))
	h.Meta, h.Notices = m.Meta, m.Notices
	h.Orientation, h.Compression = m.Meta.Orientation(), m.Compression()
	h.SetStream(m.Memory(), func(source.Budget) (source.Stream, error) {
		row, err := m.Rows()
		if errors.Is(err, webp.ErrLarge) {
			err = source.Refuse(err)
		}
		return &raster.RowStream{Row: row}, err
	})
	return h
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
	raster.Output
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
	return encodeWebP(w.Output, w.File, func(still *io.SectionReader) error {
		return webp.Join(w.to, []*io.SectionReader{still}, metadata.Animation{}, w.Meta)
	})
}

// encodeWebP encodes the rows of a scratch file, and passes the WebP to use.
func encodeWebP(o raster.Output, rows *scratch.File, use func(*io.SectionReader) error) error {
	coded, err := scratch.New(o.Scratch)
	if err != nil {
		return err
	}
	defer coded.Close()
	quality := strconv.Itoa(o.Quality)
	if o.Quality == raster.KeepQuality {
		quality = strconv.Itoa(raster.DefaultQuality)
	}
	if o.Compression == codec.Lossless {
		quality = codec.Lossless
	}
	if err := codec.Run(rows.Descriptor(), coded, codec.Encode, strconv.Itoa(o.Width), strconv.Itoa(o.Height), strconv.Itoa(o.Channels), quality); err != nil {
		return err
	}
	st, err := coded.Descriptor().Stat()
	if err != nil {
		return err
	}
	return use(io.NewSectionReader(coded.Descriptor(), 0, st.Size()))
}

// animateWebP implements Encoding.Animate. The file begins with its size, so the encoded frames wait in a scratch file,
// after the rows of the one that is being encoded.
func animateWebP(o raster.Output, a metadata.Animation, rows io.ReaderAt, to io.Writer) error {
	file, err := scratch.New(o.Scratch)
	if err != nil {
		return err
	}
	defer file.Close()

	var stills []*io.SectionReader
	size := int64(o.Width) * int64(o.Height) * int64(o.PixelBytes())
	end := size
	keep := func(still *io.SectionReader) error {
		n, err := io.Copy(io.NewOffsetWriter(file, end), still)
		stills = append(stills, io.NewSectionReader(file, end, n))
		end += n
		return err
	}
	for frame := range int64(len(a.Delays)) {
		_, err := io.Copy(io.NewOffsetWriter(file, 0), io.NewSectionReader(rows, frame*size, size))
		if err == nil {
			err = encodeWebP(o, file, keep)
		}
		if err == nil {
			_, err = to.Write(nil) // it fails if the job is cancelled
		}
		if err != nil {
			return err
		}
	}
	return webp.Join(to, stills, a, o.Meta)
}
