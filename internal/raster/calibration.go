package raster

import (
	"cmp"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/option"
)

// Options.PixelSize enters where a file's own size does: takeMeta gives it to each plane, and file.series to the axis z.

var errCalibratedMap = option.Errorf("pixel-size", " does not work with a georeferenced image; change its georeferencing with gdal_edit")

// ParsePixelSize parses a value of Options.PixelSize.
func ParsePixelSize(s string) (metadata.Calibration, error) {
	c, ok := metadata.ParseCalibration(s)
	if !ok {
		return c, option.Errorf("pixel-size", " %.40q: use X[,Y[,Z]] above 0 and then nm, um, mm, cm or m, such as 0.325um or 0.325,0.325,2um", s)
	}
	return c, nil
}

// calibrate gives each axis z the step of c, if c has one. Positions then count from the first plane of level 0.
func calibrate(a *Arrangement, c metadata.Calibration) {
	for i := range a.Series {
		z := &a.Series[i].Z
		if c.Z > 0 && isAxis(*z) {
			*z = metadata.Axis{Size: z.Size, Step: c.Z, Unit: c.Unit, Downsample: z.Downsample}.Placed(cmp.Or(z.Downsample, 1), 0)
		}
	}
}

// isAxis reports whether z has several planes, or a single plane with a known step.
func isAxis(z metadata.Axis) bool { return z.Size > 1 || z.Step > 0 }

// stepOfPlanes returns the step of c for the descriptions of the planes, at their level. It is 0 without an axis z.
func stepOfPlanes(a *Arrangement, c metadata.Calibration) float64 {
	for _, s := range a.Series {
		if isAxis(s.Z) || a.Projected {
			return c.Z * cmp.Or(s.Z.Downsample, 1)
		}
	}
	return 0
}

// hasDepth reports whether the image is the first plane of a stack with planes along z.
func hasDepth(in *Info) bool {
	return in.Stack != nil && slices.ContainsFunc(in.Stack.Series, func(s metadata.Series) bool { return s.Z.Size > 1 })
}
