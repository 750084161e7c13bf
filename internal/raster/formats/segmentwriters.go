package formats

import (
	"io"

	"halorun/internal/raster"
	"halorun/internal/rowbuf"
)

// checked returns an encoder for an image that Check has accepted.
func checked[E raster.Encoder](e E, err error) raster.Encoder {
	if err != nil {
		panic(err)
	}
	return e
}

// plainJoiner writes a header, and then segments as they are.
type plainJoiner struct {
	to     io.Writer
	header []byte
}

func (j plainJoiner) Begin() error { return j.WriteSegment(j.header) }

func (j plainJoiner) WriteSegment(b []byte) error { _, err := j.to.Write(b); return err }

func (j plainJoiner) Finish() error { return nil }

// wholeEncoder passes rows on as they are, for formats that need the whole image before they can be
// written.
type wholeEncoder struct{ raster.Output }

func newWholeEncoder(o raster.Output) raster.Encoder { return wholeEncoder{o} }

const wholeBytes = 1 << 20 // of a segment

func (e wholeEncoder) rowBytes() int { return e.Width * e.PixelBytes() }

// SegmentRows implements Encoder.
func (e wholeEncoder) SegmentRows() int { return max(1, min(wholeBytes/e.rowBytes(), e.Height)) }

// Bound implements Encoder.
func (e wholeEncoder) Bound() int { return e.SegmentRows() * e.rowBytes() }

// Encode implements Encoder.
func (e wholeEncoder) Encode(dst []byte, _ int, rows [][]byte) ([]byte, error) {
	return rowbuf.Append(dst, rows), nil
}
