package raster

import (
	"fmt"
	"math"
	"strings"

	"halorun/internal/codec/npy"
	"halorun/internal/codec/pyramid"
	"halorun/internal/notice"
	"halorun/internal/raster/cascade"
)

// ResultAxes returns the value for Output.Axes: Axes, without the one that a projection removes.
func (o Options) ResultAxes() string {
	axis, _, named := strings.Cut(o.Project, ":")
	switch {
	case o.Project == "":
		return o.Axes
	case named:
	case strings.Contains(o.Along+o.Axes, "z"):
		axis = "z"
	default:
		axis = "t"
	}
	return strings.Replace(o.Axes, axis, "", 1)
}

func (o Output) npyPlane() npy.Plane {
	if o.isNIfTI() {
		o.Axes = map[bool]string{true: "tzyxc", false: "ctzyx"}[o.isRGB()]
	}
	return npy.Plane{Size: pyramid.Size{Width: o.Width, Height: o.Height}, Bands: o.Channels, Type: o.Type, Axes: o.Axes}
}

// array describes a .npy with all its planes.
func (o Output) array() *npy.Array {
	if o.Stack == nil {
		return o.npyPlane().Standalone()
	}
	return npy.NewArray(o.npyPlane(), o.Stack.Series[0].Planes)
}

// hasAxes reports whether the file is an array whose dimensions follow a stack or option axes.
func (o Output) hasAxes() bool { return Named(o.Format).Array() && (o.Stack != nil || o.Axes != "") }

// ArrayAxes returns Options.Axes for reading the file, or "" if it needs none.
func (o Output) ArrayAxes() string {
	if !o.hasAxes() {
		return ""
	}
	return o.array().Order()
}

func beginNPY(o Output) ([]byte, bool) { return o.array().Header(), true }

// npyPlane implements Encoding.plane.
func npyPlane(o Output) (pyramid.Container, error) {
	if o.Width > math.MaxInt32/o.PixelBytes() {
		return nil, fmt.Errorf("the rows of %d pixels are too long for a .npy with further axes; the limit is 2 GiB", o.Width)
	}
	return o.npyPlane(), nil
}

// npyStack implements Encoding.stack.
func npyStack(o Output, planes *cascade.Planes) error {
	s, title := o.Stack, Named(o.Format).Title
	if len(s.Series) > 1 {
		return notice.Errorf("a %s holds one image, and the file has %d series; choose one with option series=N, or write OME-TIFF, or OME-Zarr on the command line", title, len(s.Series))
	}
	same := func(a, b int) bool {
		return s.Forms[a].Channels == s.Forms[b].Channels && s.Forms[a].Type == s.Forms[b].Type
	}
	if err := s.checkArrays(same, fmt.Errorf("the planes of a %s must have the same size, bands and type", title)); err != nil {
		return err
	}
	planes.File = o.array()
	return nil
}
