package python

import (
	"cmp"
	"fmt"
	"image/color"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/npy"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/readable"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// describe sets the size, the layout and the metadata of a plane.
func (l *Array) describe(h *source.Header, level, plane int) (err error) {
	h.Width, h.Height, h.Files = l.Size(level, 'x'), l.Size(level, 'y'), l.Files
	h.Downsample = [2]float64{float64(l.Size(0, 'x')) / float64(h.Width), float64(l.Size(0, 'y')) / float64(h.Height)}
	by := l.Levels[level].Downsample
	if by > 0 {
		h.Downsample = [2]float64{by, by}
	}
	if h.Stored, err = l.layout(); err != nil {
		return err
	}
	h.SlideCorner = l.Bounds
	if l.Labels {
		h.Kind = metadata.Labels
	}
	values := make([]dtype.Nodata, h.Stored.Bands)
	for band := range values {
		text := ofBand(l.Nodata, band, len(values))
		v, err := strconv.ParseFloat(text, 64)
		if err == nil {
			values[band] = metadata.NoDataOf(text, v)
		} else if text != "" {
			return fmt.Errorf("the reader's nodata is %.40q; give a number, or one for each band", text)
		}
	}
	n := len(values)
	err = cmp.Or(checkBands("nodata", l.Nodata, n), checkBands("scale", l.Scale, n), checkBands("offset", l.Offset, n))
	if err != nil {
		return notice.Errorf("%w; give one for each band, or leave out option axes if it turns bands into planes", err)
	}
	h.SetNodata(values)
	h.Corrections = slices.Clone(l.Corrections)
	if corner := l.Levels[level].Corner; corner != 0 {
		h.Corner, h.Corrections = [2]float64{corner, corner}, append(h.Corrections, source.WaveletPlace)
	}
	h.Samples = source.Samples{Bands: n, Alpha: h.Stored.Alpha > 0, Palette: h.Stored.Palette != nil, Planar: h.Stored.Planar}
	h.Samples.Type, _ = npy.TypeName(l.Descr)
	if d := l.Display; d != nil {
		h.Samples.StoredBits, h.Samples.Window, h.Windowed = d.Bits, d.Window, l.window != nil
		h.Continuous, h.Padding = d.Window != nil || d.Bits > 8, d.Padding
	}
	var lost notice.List
	h.Meta, lost = l.metadata(h.Stored, plane)
	var dropped notice.List
	for _, text := range l.Dropped {
		dropped.Add(notice.Tags.Of("%s", text))
	}
	h.Notices = slices.Concat(l.Array.Chosen, dropped, notice.Quoted(l.Array.Notices...), l.unused, lost, l.misread)
	return nil
}

// checkBands returns an error unless an attribute has a value for each band, or the same for all.
func checkBands[T comparable](name string, values []T, bands int) error {
	if len(values) == bands || len(slices.Compact(slices.Clone(values))) < 2 {
		return nil
	}
	return fmt.Errorf("the reader's %s has %d values that differ, for %s", name, len(values), readable.Count(bands, "band"))
}

// ofBand returns a band's value in a list that has one for each band, or the same for all.
func ofBand[T comparable](values []T, band, bands int) (value T) {
	switch {
	case len(values) == bands:
		return values[band]
	case len(values) > 0 && !slices.ContainsFunc(values, func(v T) bool { return v != values[0] }):
		return values[0]
	}
	return value
}

// layout treats samples as those of a .npy, unless attributes say more.
func (l *Array) layout() (samples.Layout, error) {
	bands := l.Size(0, 'c')
	alpha := l.Alpha && bands > 1
	colours := bands
	if alpha {
		colours--
	}
	s, err := (&npy.Header{Descr: l.Descr}).Layout(colours)
	if err != nil {
		return s, fmt.Errorf("unsupported type of the reader's array, %.40q; supported: integers, floating point and bool", l.Descr)
	}
	s.NoColours = samples.Plain(colours, s.Bits).NoColours
	if s.NoRange != nil {
		name, _ := npy.TypeName(l.Descr)
		s.NoRange = notice.Errorf("an array of type %s needs option scale=MIN,MAX: MIN becomes black and MAX white", name)
		if l.Display != nil {
			s.NoRange = notice.Errorf("%w; option scale=window takes them from the file", s.NoRange)
		}
	}
	if alpha {
		s.Bands, s.Alpha = bands, bands
	}
	if l.RGB != nil {
		s.NotRGB, s.BeginsWithRGB = colours != 3 || !*l.RGB, *l.RGB && colours > 3
	}
	s.Masked, s.Planar = l.HasValid, bands > 1 && strings.IndexByte(l.axes, 'c') < strings.IndexByte(l.axes, 'x')
	if colours == 1 && (s.Type == dtype.Uint8 || s.Type == dtype.Uint16) {
		for _, c := range l.Palette {
			s.Palette = append(s.Palette, color.NRGBA64{R: 257 * uint16(c[0]), G: 257 * uint16(c[1]), B: 257 * uint16(c[2]), A: 257 * uint16(c[3])})
			s.ClearPalette, s.NoRange = s.ClearPalette || c[3] < 255, nil
		}
	}
	return s, nil
}

// scan returns the axes that the attribute affine gives, if it is valid.
func (l *Array) scan() (a metadata.Axes) {
	if l.Affine.Valid() && len(l.Transform) == 0 {
		a.SetPlace(metadata.Affine{Matrix: l.Affine, Unit: "mm", World: 1, Dimensions: 3})
	}
	return a
}

// axis describes x, y, z or t.
func (l *Array) axis(letter byte) (a metadata.Axis) {
	if letter == 'z' || letter == 't' {
		a.Size = l.Size(0, letter)
	}
	if letter == 't' && len(l.Times.Values) == a.Size {
		a.Coordinates = &l.Times
	}
	i := strings.IndexByte("xyz", letter)
	if scan := l.scan(); scan.Place.InSpace() && i >= 0 {
		a.Step, a.Unit = []float64{scan.X.Step, scan.Y.Step, scan.Z.Step}[i], scan.Place.Unit
		return a
	}
	if i == 1 && len(l.PixelSize) == 1 {
		i = 0
	}
	if i >= 0 && i < len(l.PixelSize) && l.PixelSize[i] > 0 {
		a.Step, a.Unit = l.PixelSize[i], strings.Replace(cmp.Or(l.Unit, "µm"), "um", "µm", 1)
		a.Origin = l.Position[strings.IndexByte("xyz", letter)]
	}
	return a
}

// gdal returns the transform and GDAL's items. If bands have become planes, rest only names their items.
func (l *Array) gdal(bands int, rest *metadata.Rest) metadata.GDAL {
	g := metadata.GDAL{Transform: l.Transform}
	for _, item := range l.Items {
		ofBands := item.Band > 0 || strings.HasPrefix(item.Name, "NETCDF_DIM_")
		switch {
		case ofBands && bands != len(l.BandNames):
			rest.Saw("GDAL's items of bands")
		case item.Band == 0 && item.Domain == "" && item.Name == "AREA_OR_POINT":
			g.Items = append(g.Items, [2]string{item.Name, item.Value})
		default:
			g.Others = append(g.Others, item)
		}
	}
	return g
}

// metadata describes a plane of level 0: a map as GDAL does, and all else by its axes.
func (l *Array) metadata(s samples.Layout, plane int) (m metadata.Metadata, notices notice.List) {
	g := l.gdal(s.Bands, &m.Rest)
	g.SRS, _ = metadata.CRSAsWKT(l.CRS)
	if g.SRS == "" && l.CRS != "" {
		notices.AddDropped("the reader's crs %.60q dropped: give WKT or EPSG:N", l.CRS)
	}
	if err := checkBands("band_units", l.BandUnits, s.Bands); err != nil {
		notices.AddDropped("units dropped: %v", err)
	}
	if len(l.BandNames) != s.Bands && strings.Join(l.BandNames, "") != "" {
		notices.Addf("band names dropped: the reader's attribute channels has %s for %s", readable.Count(len(l.BandNames), "name"), readable.Count(s.Bands, "band"))
	}
	isMap, described := len(l.Transform) > 0, len(g.Others) > 0
	a := metadata.Axes{X: l.axis('x'), Y: l.axis('y'), Z: l.axis('z'), T: l.axis('t'), Place: l.scan().Place}
	if l.Affine != (metadata.Matrix{}) && !a.Place.InSpace() {
		notices.AddDropped("the reader's affine dropped: its voxels have no volume, or there is a transform, too")
	}
	a.Z.Origin += float64(a.Z.Step * float64(plane%a.Z.Size))
	a.T.Coordinates = a.T.Coordinates.Slice(plane/a.Z.Size, plane/a.Z.Size+1)
	if times := len(l.Times.Values); a.T.Coordinates == nil && times == s.Bands {
		notices.Add(notice.Dropped.Of("dates dropped: the %d times count as bands", times).Use("axes=tyx", "{} makes planes of them, with their dates"))
	} else if a.T.Coordinates == nil && times > 0 {
		notices.AddDropped("dates dropped: the reader's attribute times has %d for %d along t", times, a.T.Size)
	}
	for _, name := range l.Rest {
		m.Rest.Saw("%s", name)
	}
	for band := range s.Bands {
		b := metadata.GDALBand{Unit: ofBand(l.BandUnits, band, s.Bands), Offset: ofBand(l.Offset, band, s.Bands), Scale: cmp.Or(ofBand(l.Scale, band, s.Bands), 1)}
		if len(l.BandNames) == s.Bands {
			b.Description = l.BandNames[band]
		}
		described = described || b.Scale != 1 || b.Offset != 0 || b.Unit != ""
		apart := b.Description == "" && s.Bands > 1 && s.Type != dtype.Uint8 && s.NotRGB
		g.Bands = append(g.Bands, b)
		a.Channels = append(a.Channels, metadata.Channel{Name: b.Description, Colour: ofBand(l.Colours, band, s.Bands), Apart: apart})
	}
	if !isMap || l.Count > 1 || a.T.Coordinates != nil {
		m.Axes, m.Derivation = &a, metadata.Stored(s.Bands)
	}
	if isMap || described {
		var lost notice.List
		m.Geo, lost = g.Tags()
		notices.Add(lost...)
	}
	if len(l.Profile) > 0 {
		m.ICC = l.Profile
	}
	return m.WithNoData(s.Nodata), notices
}
