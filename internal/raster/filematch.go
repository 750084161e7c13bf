package raster

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/view"
	"halorun/kernels/dtype"
)

// match fills in the list, apart from its grid: how each file gives the bands and planes of the first, and in what the
// files differ.
func (l *fileList) match(all []fileFacts, names []string, o Options) {
	first := &all[0]
	if strings.Contains(o.Along, "c") && first.stored.Bands == 1 {
		l.Bands = &view.ChannelFiles{Differing: metadata.Items{}}
		for _, f := range all {
			l.Bands.Differing.AddDiffering(f.items, first.items)
		}
	}
	l.Varying = metadata.Items{}
	for i := range all {
		f, n := &all[i], l.model(i)
		l.Names[i], l.Inner = f.root, cmp.Or(l.Inner, f.inner)
		l.Scaled = l.Scaled || f.isScaled()
		l.Varying.AddDiffering(f.items, all[n].items)
		if b := l.Bands; b != nil {
			f.addItems(b, names[i])
			if n == i {
				b.Nodata = append(b.Nodata, f.nodata())
			}
			b.Floats = b.Floats || f.nodata() == view.OnlyMask && f.stored.Type.Computes()
		} else {
			f.matchBands(first, names[0], o)
			l.Differ.Palettes = l.Differ.Palettes || !f.stored.Intensities && !slices.Equal(f.stored.Palette, first.stored.Palette)
		}
		l.compareUnits(f, &all[n], names[n])
		l.Differ.Nodata = l.Differ.Nodata || o.GivenNodata() == "" && f.describeNodata() != all[n].describeNodata()
		if f.white != first.white && f.stored.Type == first.stored.Type {
			l.Differ.White = max(l.Differ.White, f.white, first.white)
		}
		f.matchPlanes(first)
		if f.inner != nil && first.inner != nil {
			f.notices.Add(view.DepthNotices(f.inner.Z, first.inner.Z, names[0])...)
		}
		if m := f.match; m.Planes != nil || m.Order != nil || m.Warp != nil {
			l.Matched[i] = m
		}
		l.Alike = l.Alike && f.alike && f.key == first.key && f.format == first.format && (!l.OwnGrids || len(all) == 1)
		l.Corrections = withCorrections(l.Corrections, f.corrections)
	}
	l.compareScales(all, names, o)
	if b := l.Bands; b != nil {
		if b.NoScales = l.Differ.Scales; l.Differ.Nodata { // each file gets the spare value
			b.Nodata = slices.Repeat([]dtype.Nodata{view.OnlyMask}, len(b.Nodata))
		}
	} else if !l.OwnGrids {
		l.Layer = layersOfFiles(all)
	}
}

// model returns the file whose units, scales and nodata file n should have: the first one, or the
// first of its band.
func (l *fileList) model(n int) int {
	if l.Bands == nil {
		return 0
	}
	return l.placed(n, metadata.Place{}).C * l.Stride("c")
}

// findAxis completes an axis with the steps, positions and dates that the files or their names
// state along it.
func (l *fileList) findAxis(a *FileAxis, all []fileFacts, o Options) {
	if a.Name == "c" {
		return
	}
	own := make([]metadata.Axis, a.Size)
	for i := range own {
		geo := &all[i*l.Stride(a.Name)].geo
		if own[i] = geo.T; a.Name == "z" {
			own[i] = geo.Z
		}
	}
	var uneven bool
	a.Axis, uneven = metadata.AxisOfPlanes(own)
	a.Coordinates = cmp.Or(a.dates(), a.Coordinates)

	hasDates := func(a metadata.Axis) bool { return a.Coordinates.AreDates() }
	switch {
	case o.Project != "" || o.PixelSize.Z > 0 && a.Name == "z":
	case a.Name == "z" && a.Step > 0:
		l.Corrections = withCorrections(l.Corrections, []string{"z step of files"})
	case a.Name == "z" && (uneven || own[0].Step > 0):
		l.Notices.Add(notice.Of("the z step is unknown: the files state different steps, or positions that are not evenly spaced").
			Use("pixel-size=X,Y,Z", "{} gives it"))
	case slices.ContainsFunc(a.Labels, yearLast().MatchString):
		l.Notices.Add(notice.Of("the texts in {t} are sorted as names, not as dates").Advise("begin them with the year, as in 2024-06-11"))
	case a.Coordinates == nil && slices.ContainsFunc(own, hasDates):
		l.Notices.AddDropped("dates dropped: some files have none, or have another calendar")
	}
}

func (f *fileFacts) isScaled() bool { return slices.ContainsFunc(f.scales, metadata.Meaning.IsScaled) }

// matchBands sorts the bands by their names, if these are the same as in the first file.
func (f *fileFacts) matchBands(first *fileFacts, firstName string, o Options) {
	if len(f.names) < 2 || first.names == nil || slices.Equal(f.names, first.names) || strings.Contains(o.Along, "c") {
		return
	}
	var order []int
	for i, name := range first.names {
		own := slices.Index(f.names, name) + 1
		if own == 0 || slices.Contains(order, own) || (own == f.stored.Alpha) != (i+1 == first.stored.Alpha) {
			f.notices.Addf("its bands have other names than those of %s, and are stacked by their numbers", firstName)
			return
		}
		order = append(order, own)
	}
	stored := slices.Clone(f.scales)
	for i, own := range order {
		f.scales[i] = stored[own-1]
	}
	f.match.Order, f.corrections = order, append(slices.Clip(f.corrections), "bands of a stack by their names")
}

// matchPlanes finds the plane at each place of the first file. If the channels are pages, their order becomes that of planes.
func (f *fileFacts) matchPlanes(first *fileFacts) {
	if f.inner == nil || first.inner == nil {
		return
	}
	var channels []int
	if f.isPaged() {
		channels, f.match.Order = f.match.Order, nil
	}
	own := make(map[metadata.Place]int)
	for plane, at := range f.inner.Places {
		own[at] = plane
	}
	for _, at := range first.inner.Places {
		if channels != nil {
			at.C = (channels[at.C*f.stored.Bands] - 1) / f.stored.Bands
		}
		f.match.Planes = append(f.match.Planes, own[at])
	}
	if slices.IsSorted(f.match.Planes) {
		f.match.Planes = nil
	}
}

// scalesOfStack names a correction.
const scalesOfStack = "scales of a stack"

// compareUnits names the first band that has another unit than in the first file.
func (l *fileList) compareUnits(f, first *fileFacts, firstName string) {
	for i := range min(len(f.scales), len(first.scales)) {
		if own, other := f.scales[i].Unit, first.scales[i].Unit; own != "" && other != "" && own != other {
			f.notices.Addf("its samples have the unit %.40q, and are not converted to the %.40q of %s; the result has no unit or scale",
				own, other, firstName)
			l.Differ.Scales, l.Corrections = true, withCorrections(l.Corrections, []string{scalesOfStack})
			return
		}
	}
}

// compareScales names the first file whose scales keep it from being compared with the others.
func (l *fileList) compareScales(all []fileFacts, names []string, o Options) {
	if !l.Scaled {
		return
	}
	if o.Unscale {
		if i := slices.IndexFunc(all, func(f fileFacts) bool { return !f.isScaled() }); i >= 0 {
			l.Notices.Addf("%s has no scale or offset, unlike other files, so option unscale leaves its stored numbers", names[i])
		}
		return
	}
	same := func(a, b metadata.Meaning) bool {
		return cmp.Or(a.Scale, 1) == cmp.Or(b.Scale, 1) && a.Offset == b.Offset
	}
	for i := range all {
		if n := l.model(i); !slices.EqualFunc(all[i].scales, all[n].scales, same) {
			l.Differ.Scales, l.Corrections = true, withCorrections(l.Corrections, []string{scalesOfStack})
			l.Notices.Add(notice.Of("%s and %s have different scales or offsets, so the result has their stored numbers, and no scale", names[n], names[i]).
				Use("unscale", "{} applies them"))
			return
		}
	}
}

// addItems gives the file's items to the band that it becomes.
func (f *fileFacts) addItems(b *view.ChannelFiles, name string) {
	items := f.geo.Meta.BandItems(name, b.Differing)
	b.Items = append(b.Items, items)
	if f.items.HasFree() || len(b.Differing) > 0 || strings.Contains(items, metadata.FileNameItem) {
		f.corrections = append(f.corrections, "items of files as bands")
	}
}
