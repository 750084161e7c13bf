package raster

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// fillNotices warns if the voxels around a resliced volume look like signal, or if option nodata, which users
// give as a fill, also hides voxels inside. The least sample at the left of the middle plane counts as the background.
func fillNotices(v *view.Resliced, own metadata.Image, o Options) (notices notice.List, _ error) {
	_, given := dtype.Nodata(o.GivenNodata()).Value()
	if (!v.Exceeds(own.VolumeSize()) && !given) || o.Scale != nil {
		return nil, nil
	}
	planes := v.From.Arranged().Series[0].Volumes()[0]
	s, err := withSeries(v.From).open(planes[len(planes)/2], o)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	in := &s.Describe().Info
	background, most, hides := math.Inf(1), math.Inf(-1), false
	err = middleRows(s, func(row []float64) {
		background = min(background, row[0])
		most = max(most, slices.Max(row))
		hides = hides || slices.ContainsFunc(row, func(v float64) bool { return isMissing(in, v) })
	})

	fill := in.FileBand(0).Zero()
	if v.Outside == view.OutsideNodata && !o.Policy.Holds.Scan {
		fill, _ = in.Type.Spare().Value()
	}
	gap := (most - background) / 10
	if v.Filter == view.FilterNearest { // any other number is a label
		gap = min(gap, 0.9)
	}
	getsNaN := v.Outside == view.OutsideNodata && (in.Type.IsFloat() || o.Policy.Use == samples.ToFloats)
	if given && hides && !v.Picks() {
		background, _ = dtype.Nodata(o.GivenNodata()).Value()
		notices.Addf("option nodata also leaves voxels inside the volume out of the interpolation; to fill only the outside, replace it by %s",
			fillCommand(in, background))
	} else if in.Nodata == "" && !in.Alpha && !getsNaN && fill-background > gap {
		notices.Addf("the voxels outside the volume are stored as %g, which looks like signal; to fill them with the background, begin with %s",
			fill, fillCommand(in, background))
	}
	return notices, err
}

// fillCommand returns the words that give missing voxels the value of a stored number.
func fillCommand(in *Info, stored float64) notice.Text {
	bands := "b1"
	if in.Channels > 1 {
		bands = "b[*]"
	}
	if b := in.FileBand(0); b.IsScaled() && !in.Unscaled {
		return notice.Textf("option unscale 'calc:expr=first(%s,%.7g)'", bands, stored*cmp.Or(b.Scale, 1)+b.Offset)
	}
	return notice.Textf("'calc:expr=first(%s,%.7g)' cast:%v", bands, stored, in.Type)
}
