package preview

import (
	"bytes"
	"cmp"

	"golang.org/x/sync/errgroup"

	"halorun/cmd/internal/server/display"
	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/png"
	"halorun/internal/metadata"
	"halorun/internal/raster"
)

// quality is that of approximate previews.
const quality = 90

// encoder is what both formats have in common.
type encoder interface {
	SegmentRows() int
	Encode(dst []byte, y int, rows [][]byte) ([]byte, error)
}

// joiner writes a file from its segments.
type joiner interface {
	Begin() error
	WriteSegment(segment []byte) error
	Finish() error
}

// encoded returns the part as a file, and its media type: a PNG if it is exact or needs one, else a
// JPEG, which is smaller. The file names its colours as the result does.
func (p *Part) encoded() (file []byte, mediaType string, err error) {
	var b bytes.Buffer
	colours := p.Shape.Channels
	if p.Alpha {
		colours--
	}
	meta, _ := raster.Named("png").Writes.Meta.Carried("", colours, metadata.Metadata{ICC: p.meta.ICC, Colours: p.meta.Colours})
	if p.meta.IsAdobeRGB() {
		meta.EXIF = p.meta.EXIF
	}
	inJPEG, lost := raster.Named("jpeg").Writes.Meta.Carried("", colours, meta)
	if p.Exact || p.Labels || p.Alpha || len(lost) > 0 {
		e, err := png.NewEncoder(png.Options{Width: p.Shape.Width, Height: p.Shape.Height, Channels: p.Shape.Channels, Alpha: p.Alpha, Compression: 1, Meta: meta})
		if err == nil {
			err = p.encode(e, e.NewWriter(&b))
		}
		return b.Bytes(), "image/png", err
	}
	e, err := jpeg.NewEncoder(jpeg.Options{Width: p.Shape.Width, Height: p.Shape.Height, Channels: p.Shape.Channels, Quality: cmp.Or(p.quality, quality), Fineness: p.fineness, Meta: inJPEG})
	if err == nil {
		err = p.encode(e, e.NewWriter(&b))
	}
	return b.Bytes(), "image/jpeg", err
}

// PNG returns the file of a screen. meta names its colours.
func PNG(s display.Screen, meta metadata.Metadata) ([]byte, error) {
	file, _, err := (&Part{Screen: s, Exact: true, meta: meta}).encoded()
	return file, err
}

// encode encodes all segments side by side.
func (p *Part) encode(e encoder, w joiner) error {
	n, height := e.SegmentRows(), len(p.Rows)
	segments := make([][]byte, (height+n-1)/n)
	var g errgroup.Group
	g.SetLimit(threads())
	for i := range segments {
		g.Go(func() (err error) {
			segments[i], err = e.Encode(nil, i*n, p.Rows[i*n:min((i+1)*n, height)])
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := w.Begin(); err != nil {
		return err
	}
	for _, s := range segments {
		if err := w.WriteSegment(s); err != nil {
			return err
		}
	}
	return w.Finish()
}
