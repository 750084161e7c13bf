package raster

import (
	"io"
	"os"

	"halorun/ranks/raster/scratch"
	"halorun/ranks/raster/tiff"
)

// tiff returns the picture's description for package tiff.
func (o Output) tiff() tiff.Output {
	t := tiff.Output{Width: o.Width, Height: o.Height, Channels: o.Channels, Alpha: o.Alpha, Compression: tiff.None, Meta: o.Meta}
	if o.Compression != "" {
		t.Compression, t.Level = tiff.Compression(o.Compression), o.Level
	}
	return t
}

// compressedTIFF reports whether the picture is written as a compressed TIFF.
func (o Output) compressedTIFF() bool {
	return o.Format == "tiff" && o.Compression != "" && o.Compression != "none"
}

// tiffEncoder returns the encoder of a compressed TIFF. Check must have accepted the picture.
func (o Output) tiffEncoder() *tiff.Encoder {
	e, err := tiff.NewEncoder(o.tiff())
	if err != nil {
		panic(err) // Check would have refused the picture
	}
	return e
}

// newTIFFJoiner returns a writer of a compressed TIFF to f. The header is written last, so a stream
// receives the whole file at the end.
func newTIFFJoiner(e *tiff.Encoder, f *os.File, stream bool, make scratch.Maker) joiner {
	if !stream {
		return e.NewWriter(f)
	}
	return &spooled{encoder: e, to: f, make: make}
}

// spooled writes a compressed TIFF into a scratch file, and then copies it to a stream.
type spooled struct {
	joiner
	encoder *tiff.Encoder
	to      *os.File
	make    scratch.Maker
	file    *os.File
}

func (s *spooled) Begin() (err error) {
	if s.file, err = s.make(); err != nil {
		return err
	}
	s.joiner = s.encoder.NewWriter(s.file)
	return s.joiner.Begin()
}

func (s *spooled) Finish() error {
	defer s.file.Close()
	if err := s.joiner.Finish(); err != nil {
		return err
	}
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err := io.Copy(s.to, s.file)
	return err
}
