package raster

import (
	"io"

	"halorun/internal/codec/tiff"
	"halorun/internal/scratch"
)

// tiff returns the picture's description for package tiff.
func (o Output) tiff() tiff.Output {
	t := tiff.Output{Width: o.Width, Height: o.Height, Channels: o.Channels, Alpha: o.Alpha, Compression: tiff.None, Meta: o.Meta}
	if o.Compression != "" {
		t.Compression, t.Level = tiff.Compression(o.Compression), o.Level
	}
	return t
}

func tiffHeader(o Output) ([]byte, bool) {
	t := o.tiff()
	if t.Compression != tiff.None {
		return nil, false
	}
	header, _ := t.Layout()
	return header, true
}

// tiffJoiner returns the writer of a compressed TIFF. The header is written last, so a stream receives
// the whole file at the end.
func tiffJoiner(o Output, e Encoder, to destination) joiner {
	if to.stream {
		return &spooled{encoder: e.(*tiff.Encoder), to: to, make: o.Scratch}
	}
	return e.(*tiff.Encoder).NewWriter(to)
}

// spooled writes a compressed TIFF into a scratch file, and then copies it to a stream.
type spooled struct {
	joiner
	encoder *tiff.Encoder
	to      io.Writer
	make    scratch.Maker
	file    *scratch.File
}

func (s *spooled) Begin() (err error) {
	if s.file, err = scratch.New(s.make); err != nil {
		return err
	}
	s.joiner = s.encoder.NewWriter(io.NewOffsetWriter(s.file, 0))
	return s.joiner.Begin()
}

func (s *spooled) Finish() error {
	defer s.file.Close()
	if err := s.joiner.Finish(); err != nil {
		return err
	}
	_, err := io.Copy(s.to, s.file.Descriptor())
	return err
}
