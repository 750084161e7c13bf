package formats

import (
	"fmt"
	"io"
	"math"

	"halorun/internal/codec/npy"
	"halorun/internal/codec/pyramid"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
)

func arrayPlane(o raster.Output) npy.Plane {
	if raster.Named(o.Format).Scan {
		o.Axes = map[bool]string{true: "tzyxc", false: "ctzyx"}[o.IsRGB()]
	}
	return npy.Plane{Rows: o.PlainRows(), Axes: o.Axes}
}

// outputArray describes a .npy with all its planes.
func outputArray(o raster.Output) *npy.Array {
	if o.Stack == nil {
		return arrayPlane(o).Standalone()
	}
	return npy.NewArray(arrayPlane(o), o.Stack.Series[0].Planes)
}

// hasAxes reports whether the file is an array whose dimensions follow a stack or option axes.
func hasAxes(o raster.Output) bool {
	return raster.Named(o.Format).Array() && (o.Stack != nil || o.Axes != "")
}

// ArrayAxes returns Options.Axes for reading the file, or "" if it needs none.
func ArrayAxes(o raster.Output) string {
	if !hasAxes(o) {
		return ""
	}
	return outputArray(o).Order()
}

func beginNPY(o raster.Output) ([]byte, bool) { return outputArray(o).Header(), true }

// npyPlane implements Encoding.Plane.
func npyPlane(o raster.Output) (pyramid.Container, error) {
	if o.Width > math.MaxInt32/o.PixelBytes() {
		return nil, fmt.Errorf("the rows of %d pixels are too long for a .npy with further axes; the limit is 2 GiB", o.Width)
	}
	return arrayPlane(o), nil
}

// npyStack implements Encoding.Stack.
func npyStack(o raster.Output, planes *cascade.Planes) error {
	s, title := o.Stack, raster.Named(o.Format).Title
	if len(s.Series) > 1 {
		return notice.Errorf("a %s holds one image, and the file has %d series; choose one with option series=N, "+
			"or write OME-TIFF, or OME-Zarr on the command line", title, len(s.Series))
	}
	same := func(a, b int) bool {
		return s.Forms[a].Channels == s.Forms[b].Channels && s.Forms[a].Type == s.Forms[b].Type
	}
	if err := s.CheckArrays(same, fmt.Errorf("the planes of a %s must have the same size, bands and type", title)); err != nil {
		return err
	}
	planes.File = outputArray(o)
	return nil
}

// npyReorder implements Encoding.Reorder.
func npyReorder(o raster.Output) raster.Reordering {
	if !hasAxes(o) || outputArray(o).InOrder() {
		return nil
	}
	return func(pieces *io.SectionReader, write func([]byte) error) error {
		a := outputArray(o)
		if err := write(a.Header()); err != nil {
			return err
		}
		return a.Reorder(bodyOf(a, pieces), write)
	}
}

// bodyOf returns the collected pieces of an array without their header.
func bodyOf(a *npy.Array, pieces *io.SectionReader) *io.SectionReader {
	return io.NewSectionReader(pieces, int64(len(a.Header())), math.MaxInt64)
}
