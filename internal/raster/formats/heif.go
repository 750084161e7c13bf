package formats

import (
	"errors"
	"io"
	"strings"

	"halorun/internal/codec/heif"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

var (
	_ = raster.Register(heifFormat("heic", 1, 50, "heif", "hif"))
	_ = raster.Register(heifFormat("avif", 0, 51))
)

func heifFormat(name string, revision, order int, others ...string) raster.Format {
	return raster.Format{
		Name: name, Title: strings.ToUpper(name), Others: append([]string{name}, others...), MediaType: "image/" + name, Order: order,
		Reads: raster.Decoding{
			Code: raster.Code{Codec: raster.ProgramCodec, Revision: revision, Doc: "8 to 12 bits, with alpha; " +
				"turned and cropped as the file says, whatever its EXIF says; of a video or burst only the main image"},
			Becomes:   "jpeg", // phones write photographs in these formats
			Recognise: func(begin []byte) bool { return heif.Format(begin) == name },
			Parse:     func(src *io.SectionReader, o raster.Options) (*source.Header, error) { return parseHEIF(name, src, o) },
		},
	}
}

// parseHEIF reads the header of a HEIC or AVIF. Another program decodes the pixels.
func parseHEIF(format string, src *io.SectionReader, o raster.Options) (*source.Header, error) {
	m, err := heif.Parse(src, src.Size())
	if err != nil {
		if errors.As(err, new(*heif.UnknownError)) {
			return nil, err
		}
		return nil, source.Damaged(format, err)
	}
	h := &source.Header{Orientation: m.Orientation}
	h.Info = raster.Info{Width: m.Width, Height: m.Height, Meta: m.Meta, Depth: m.Depth, Notices: m.Notices}
	h.Compression = "HEVC"
	if m.Codec == "avif" {
		h.Compression = "AV1"
	}
	if m.AnimatedAlpha() {
		h.Corrections = append(h.Corrections, "alpha of animated AVIF")
	}
	h.Stored = samples.Bytes(3, false)
	if m.Alpha && o.NeedsAlpha() {
		h.Stored = samples.Bytes(4, true)
	} else if m.Alpha {
		h.Notices.Add(metadata.NoAlpha())
	}
	task := []string{map[bool]string{false: codec.Decode, true: codec.DecodeAlpha}[h.Stored.Alpha > 0]}
	keepsDepth := o.Policy.Depth >= samples.KeepDepth || o.Scale != nil || o.Depth != ""
	if m.Depth > 8 && keepsDepth && o.Depth != raster.Depth8 {
		h.Stored.Type, h.Stored.Bits, task = dtype.Uint16, 16, append(task, codec.Deep)
		h.Corrections = append(h.Corrections, "depth of HEIF")
	}
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		if m.Depth > 8 { // the samples are not the stored ones
			s.Converted, s.Gain = true, 0
		}
		least := codec.ProgramBytes + m.ModuleMemory()
		need := source.Need{Full: least + int64(m.Width)*int64(m.Height)*4*int64(h.Stored.Type.Bytes()), Least: least}
		return h.Streamed(need, need, func(b source.Budget) (source.Stream, error) {
			if err := m.CheckFrames(); err != nil {
				return nil, source.Refuse(err)
			}
			return decode(src, task, b.Scratch)
		}).Converted(), nil
	}
	if m.Multiplied && h.Stored.Alpha > 0 {
		h.Corrections = append(h.Corrections, "premultiplied AVIF")
	}
	return h, nil
}

// decodedRows are the rows of an image that another program has decoded into a scratch file.
type decodedRows struct {
	file *scratch.File
	at   int64
}

func decode(src *io.SectionReader, task []string, create scratch.Maker) (*decodedRows, error) {
	if create == nil {
		create = scratch.InMemory
	}
	image, err := scratch.New(create) // the program cannot open every store
	if err != nil {
		return nil, err
	}
	defer image.Close()
	if _, err := io.Copy(io.NewOffsetWriter(image, 0), io.NewSectionReader(src, 0, src.Size())); err != nil {
		return nil, err
	}
	f, err := scratch.New(create)
	if err != nil {
		return nil, err
	}
	if err := codec.Run(image.Descriptor(), f, task[0], task[1:]...); err != nil {
		f.Close()
		return nil, err
	}
	return &decodedRows{file: f}, nil
}

// ReadRows implements Stream.
func (s *decodedRows) ReadRows(dst [][]byte) error {
	for _, row := range dst {
		if _, err := s.file.ReadAt(row, s.at); err != nil {
			return err
		}
		s.at += int64(len(row))
	}
	return nil
}

// Close implements Stream.
func (s *decodedRows) Close() error {
	s.file.Close()
	return nil
}
