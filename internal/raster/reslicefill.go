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

// fillNotices warns if the zeros around a resliced volume look like signal, or if option nodata, which users give
// as a fill, also hides voxels inside. The least sample at the left of the middle plane counts as the background.
// Voxels that stay missing are judged where OUTPUT is written.
func fillNotices(v *view.Resliced, own metadata.Image, o Options) (notices notice.List, _ error) {
	nodata, given := dtype.Nodata(o.GivenNodata()).Value()
	addsZeros := v.Outside == view.OutsideZero && v.Exceeds(own.VolumeSize())
	if (!addsZeros && !given) || o.Scale != nil {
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

	fill, gap := in.FileBand(0).Zero(), (most-background)/10
	if v.Filter == view.FilterNearest { // any other number is a label
		gap = min(gap, 0.9)
	}
	isPadding := slices.Contains(in.Padding, string(dtype.NodataOf(nodata)))
	fillsItself := o.Policy.Use == samples.ToFloats // the chain begins with calc
	if given && hides && !v.Picks() && !isPadding && !fillsItself {
		notices.Addf("option nodata also leaves voxels inside the volume out of the interpolation, which suits only padding; "+
			"to fill only the outside, replace it by %s", FillCommand(in.Image, nodata))
	} else if addsZeros && in.Nodata == "" && !in.Alpha && fill-background > gap {
		notices.Addf("the voxels outside the volume are stored as %g, which looks like signal; to fill them with the background, begin with %s",
			fill, FillCommand(in.Image, background))
	}
	return notices, err
}

// FillCommand returns the words that give the missing samples of an image the value of a stored number.
func FillCommand(m metadata.Image, stored float64) notice.Text {
	bands := "b1"
	if m.Channels > 1 {
		bands = "b[*]"
	}
	if b := m.FirstBand(); b.IsScaled() {
		return notice.Textf("option unscale 'calc:expr=first(%s,%.7g)'", bands, stored*cmp.Or(b.Scale, 1)+b.Offset)
	}
	words := notice.Textf("'calc:expr=first(%s,%.7g)'", bands, stored)
	if m.Type.Computes() && !m.Type.IsFloat() { // cast has no other integers
		words += notice.Textf(" cast:%v", m.Type)
	}
	return words
}
