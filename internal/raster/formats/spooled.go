package formats

import (
	"io"

	"halorun/internal/raster"
	"halorun/internal/scratch"
)

// placer is a file that takes bytes in order, and at any place.
type placer interface {
	io.Writer
	io.WriterAt
}

// anyOrder returns a joiner that does not write its file from the beginning to the end. A stream receives
// the whole file at the end.
func anyOrder(o raster.Output, to raster.Destination, open func(placer) raster.Joiner) raster.Joiner {
	if to.Stream {
		return &spooled{open: open, to: to, make: o.Scratch}
	}
	return open(to)
}

// spooled writes into a scratch file, and then copies it to a stream.
type spooled struct {
	raster.Joiner
	open func(placer) raster.Joiner
	to   io.Writer
	make scratch.Maker
	file *scratch.File
}

func (s *spooled) Begin() (err error) {
	if s.file, err = scratch.New(s.make); err != nil {
		return err
	}
	s.Joiner = s.open(io.NewOffsetWriter(s.file, 0))
	return s.Joiner.Begin()
}

func (s *spooled) Finish() error {
	defer s.file.Close()
	if err := s.Joiner.Finish(); err != nil {
		return err
	}
	_, err := io.Copy(s.to, s.file.Descriptor())
	return err
}
