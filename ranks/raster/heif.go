package raster

import (
	"errors"
	"io"
	"strings"

	"halorun/internal/codec/alpha"
	"halorun/internal/codec/heif"
	"halorun/internal/codec/metadata"
	"halorun/internal/scratch"
	"halorun/ranks/raster/codec"
)

var (
	_ = register(heifFormat("heic", 1, 50, "heif", "hif"))
	_ = register(heifFormat("avif", 0, 51))
)

func heifFormat(name string, revision, order int, others ...string) Format {
	return Format{
		Name: name, Title: strings.ToUpper(name), Others: append([]string{name}, others...), MediaType: "image/" + name, order: order,
		Reads: Decoding{
			Code: Code{Codec: program, Revision: revision, Doc: "8 to 12 bits, with alpha; " +
				"turned and cropped as the file says, whatever its EXIF says; of a film or burst only the main picture"},
			Becomes:   "jpeg", // phones write photographs in these formats
			recognise: func(begin []byte) bool { return heif.Format(begin) == name },
			parse:     func(src *io.SectionReader, o Options) (*header, error) { return parseHEIF(name, src, o) },
		},
	}
}

// parseHEIF reads the header of a HEIC or AVIF. Another program decodes the pixels.
func parseHEIF(format string, src *io.SectionReader, o Options) (*header, error) {
	m, err := heif.Parse(src, src.Size())
	if err != nil {
		if errors.As(err, new(*heif.UnknownError)) {
			return nil, err
		}
		return nil, damaged(format, err)
	}
	h := &header{orientation: m.Orientation, compression: "HEVC"}
	if m.Codec == "avif" {
		h.compression = "AV1"
	}
	h.Info = Info{Width: m.Width, Height: m.Height, Channels: 3, Depth: m.Depth, Notices: m.Notices, Meta: m.Meta}
	if m.AnimatedAlpha() {
		h.Corrections = append(h.Corrections, "alpha of animated AVIF")
	}
	use := alpha.Use{}
	if m.Alpha {
		if use = o.alpha(); use.Drops() {
			h.Notices = append(h.Notices, metadata.NoAlpha)
		} else {
			h.Alpha, h.Channels = use.Keep, use.Channels(3)
		}
	}
	if m.Multiplied && !use.Drops() {
		h.Corrections = append(h.Corrections, "premultiplied AVIF")
	}
	pixels := int64(m.Width) * int64(m.Height) * 4
	least := codec.ProgramBytes + m.ModuleMemory()
	h.need = need{least + pixels, least}
	h.takes = h.need
	h.stream = func(b budget) (Stream, error) {
		if err := m.CheckFrames(); err != nil {
			return nil, refusal{err}
		}
		return decode(src, m.Width, use, b.scratch)
	}
	return h, nil
}

// decodedRows are the rows of a picture that another program has decoded into a scratch file.
type decodedRows struct {
	file *scratch.File
	at   int64
	use  alpha.Use
	row  []byte // with alpha, unless that is dropped
}

func decode(src *io.SectionReader, width int, use alpha.Use, create scratch.Maker) (*decodedRows, error) {
	if create == nil {
		create = scratch.InMemory
	}
	picture, err := scratch.New(create) // the program cannot open every store
	if err != nil {
		return nil, err
	}
	defer picture.Close()
	if _, err := io.Copy(io.NewOffsetWriter(picture, 0), io.NewSectionReader(src, 0, src.Size())); err != nil {
		return nil, err
	}
	f, err := scratch.New(create)
	if err != nil {
		return nil, err
	}
	do, channels := codec.Decode, 3
	if !use.Drops() {
		do, channels = codec.DecodeAlpha, 4
	}
	if err := codec.Run(picture.Descriptor(), f, do); err != nil {
		f.Close()
		return nil, err
	}
	return &decodedRows{file: f, use: use, row: make([]byte, channels*width)}, nil
}

// ReadRows implements Stream.
func (s *decodedRows) ReadRows(dst [][]byte) error {
	for _, d := range dst {
		row := s.row
		if s.use.Drops() {
			row = d
		}
		if _, err := s.file.ReadAt(row, s.at); err != nil {
			return err
		}
		if s.at += int64(len(row)); !s.use.Drops() {
			s.use.Row(d, row)
		}
	}
	return nil
}

// Close implements Stream.
func (s *decodedRows) Close() error {
	s.file.Close()
	return nil
}
