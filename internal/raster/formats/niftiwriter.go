package formats

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"

	"halorun/internal/codec/nifti"
	"halorun/internal/codec/npy"
	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
)

// A NIfTI is written like a .npy with another header. In a .nii.gz, the header and each piece are a gzip member, so
// that any rank can compress them. Pieces that must be reordered are compressed after that.

// niftiHeader describes the file.
func niftiHeader(o raster.Output) *nifti.Header {
	h := &nifti.Header{Width: o.Width, Height: o.Height, Type: o.Type, Bands: 1, Components: o.Channels, Labels: o.Kind == metadata.Labels}
	h.Place, h.Z, h.T = o.Place, o.Z, o.T
	h.Unoriented = o.Stripped == metadata.StripAll
	h.Scale, h.Offset = commonScale(o)
	if o.IsRGB() {
		h.Bands, h.Components = o.Channels, 1
	}
	if o.Stack != nil {
		s := o.Stack.KeptSeries()[0]
		if s.Z.Step > 0 { // a projection lies where its first plane does
			h.Z = s.Z
		}
		if o.Stack.MirrorsZ {
			h.Place.Matrix = h.Place.Matrix.Scaled(1, 1, -1)
		}
		h.Z.Size, h.T, h.Components = s.Z.Size, withEvenStep(s.T), h.Components*s.Channels()
	}
	h.Z.Size, h.T.Size = max(1, h.Z.Size), max(1, h.T.Size)
	return h
}

// commonScale returns the scale and the offset that a NIfTI can state for all bands, or else 1 and 0.
func commonScale(o raster.Output) (scale, offset float64) {
	differs := func(b metadata.Meaning) bool { return b.Scale != o.Bands[0].Scale || b.Offset != o.Bands[0].Offset }
	if len(o.Bands) == 0 || o.IsRGB() || slices.ContainsFunc(o.Bands, differs) {
		return 1, 0
	}
	return cmp.Or(o.Bands[0].Scale, 1), o.Bands[0].Offset
}

type niftiRules struct{ raster.UsualRules }

// Place returns m without what the header states, and with the names of what it cannot.
func (niftiRules) Place(o *raster.Output, in raster.Info, m metadata.Metadata, p metadata.Placement) (metadata.Metadata, notice.List) {
	m, notices := m.WithAxes("NIfTI", in.Image, p)
	a := in.Axes()
	o.Z, o.T = a.Z, a.T
	o.Stripped = in.Stripped
	if o.Stripped == metadata.StripAll {
		o.Corrections = append(o.Corrections, "orientation of a stripped NIfTI")
		notices.Add(notice.Of("the NIfTI states no orientation after option strip, so viewers may swap left and right").
			Use("strip=text", "{} keeps the affine"))
	}

	scale, offset := commonScale(*o)
	hadScale := slices.ContainsFunc(in.Bands, metadata.Meaning.IsScaled)
	for _, b := range in.Meta.Derivation.Bands { // a sum of planes loses the scale while it is read
		hadScale = hadScale || (b.Gain == 0 && slices.ContainsFunc(in.FileBands, metadata.Meaning.IsScaled))
	}
	if scale == 1 && offset == 0 && hadScale {
		notices.Add(notice.Dropped.Of("scale and offset dropped: not true of all bands of the result").
			Use("unscale", "{} applies them first"))
	}
	m = m.WithoutScales()
	if slices.ContainsFunc(m.Axes.Channels, metadata.Channel.Named) && !o.IsRGB() {
		m.Rest.Saw("channel names and colours")
	}
	if c := in.T.Coordinates; c != nil && !c.AreDates() && withEvenStep(in.T).Step == 0 {
		m.Rest.Saw("the times")
	}
	return m, notices
}

// Notices reports where viewers may not show what the user expects.
func (niftiRules) Notices(o raster.Output) (notices notice.List) {
	if o.Stacked && o.Stack == nil {
		return nil
	}
	h := niftiHeader(o)
	if h.AssumesOrientation() {
		notices.Addf("the result's orientation is assumed, since INPUT states none; left and right may be swapped")
	}
	return notices
}

// withEvenStep returns the axis of time with a step, if it has only coordinates in seconds, and these are evenly spaced.
func withEvenStep(t metadata.Axis) metadata.Axis {
	c := t.Coordinates
	if t.Step > 0 || c == nil || c.Unit != "s" || len(c.Values) < 2 || !slices.IsSorted(c.Values) {
		return t
	}
	planes := make([]metadata.Axis, len(c.Values))
	for i, at := range c.Values {
		planes[i] = metadata.Axis{Origin: at, Unit: c.Unit}
	}
	even, _ := metadata.AxisOfPlanes(planes)
	t.Step, t.Origin, t.Unit = even.Step, even.Origin, even.Unit
	return t
}

// niftiPieces is the container of a plane.
type niftiPieces struct {
	npy.Plane
	out raster.Output
}

// niftiPlane implements Encoding.Plane.
func niftiPlane(o raster.Output) (pyramid.Container, error) {
	plane, err := npyPlane(o)
	if err != nil || (o.Stack == nil && o.Reorders()) {
		return plane, err
	}
	return niftiPieces{arrayPlane(o), o}, nil
}

// Encode implements pyramid.Container.
func (p niftiPieces) Encode(dst []byte, sizes []uint32, c pyramid.Chunk, rows [][]byte) ([]byte, error) {
	rows = zeroed(p.out, rows...)
	if p.out.Format != GzippedNIfTI {
		return p.Plane.Encode(dst, sizes, c, rows)
	}
	all := appendGzipped(dst, rows...)
	sizes[0] = uint32(len(all) - len(dst))
	return all, nil
}

// Header implements pyramid.File.
func (p niftiPieces) Header([][]uint32) ([]byte, error) {
	return packed(p.out, niftiHeader(p.out).Bytes()), nil
}

// Frame implements pyramid.Framer.
func (p niftiPieces) Frame(func(int) [][]uint32) (frame pyramid.Frame, err error) {
	frame.Header, err = p.Header(nil)
	return frame, err
}

// niftiStack implements Encoding.Stack.
func niftiStack(o raster.Output, planes *cascade.Planes) error {
	if err := npyStack(o, planes); err != nil {
		return err
	}
	var plane pyramid.Container = arrayPlane(o)
	if !o.Reorders() {
		file := niftiPieces{arrayPlane(o), o}
		plane, planes.File = file, file
	}
	for i := range planes.Forms {
		planes.Forms[i].Container = plane
	}
	return nil
}

// niftiReorder implements Encoding.Reorder.
func niftiReorder(o raster.Output) raster.Reordering {
	a := outputArray(o)
	if a.InOrder() {
		return nil
	}
	return func(pieces *io.SectionReader, write func([]byte) error) error {
		if err := write(packed(o, niftiHeader(o).Bytes())); err != nil {
			return err
		}
		return a.Reorder(bodyOf(a, pieces), func(b []byte) error { return write(packed(o, zeroed(o, b)[0])) })
	}
}

// zeroed applies ZeroesMissing or Fill to copies of some rows.
func zeroed(o raster.Output, rows ...[]byte) (all [][]byte) {
	nodata, marks := o.Nodata.In(o.Type)
	fill, given := o.Fill.In(o.Type)
	switch {
	case o.Filled:
		return rows
	case marks && o.ZeroesMissing:
		var band metadata.Meaning
		band.Scale, band.Offset = commonScale(o)
		fill = band.Zero()
	case !given || o.Nodata != "nan":
		return rows
	}
	zero := o.Type.Sample(fill)
	for _, row := range rows {
		row = bytes.Clone(row)
		for sample := range slices.Chunk(row, len(zero)) {
			if v := o.Type.At(sample, 0); v == nodata || v != v {
				copy(sample, zero)
			}
		}
		all = append(all, row)
	}
	return all
}

// packed returns a part of the file as it is stored.
func packed(o raster.Output, b []byte) []byte {
	if o.Format == GzippedNIfTI {
		return appendGzipped(nil, b)
	}
	return b
}

var gzipWriters = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid, and that of nibabel
	return w
}}

// appendGzipped appends a gzip member.
func appendGzipped(dst []byte, parts ...[]byte) []byte {
	w, out := gzipWriters.Get().(*gzip.Writer), bytes.NewBuffer(dst)
	defer gzipWriters.Put(w)
	w.Reset(out)
	for _, part := range parts {
		_, _ = w.Write(part) // the buffer accepts all writes
	}
	_ = w.Close()
	return out.Bytes()
}
