package raster

import (
	"cmp"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/samples"
	"halorun/internal/codec/zarr"
	"halorun/internal/notice"
)

const impliedUnit = "unit of the map" // a correction

// takeMeta keeps the metadata that still holds after the picture was turned upright.
func (in *Info) takeMeta(m metadata.Metadata, orientation int, s *samples.Step, o Options) {
	in.Notices, m.Ignored = slices.Concat(in.Notices, m.Ignored), nil
	profile := metadata.Metadata{ICC: m.ICC, Colours: m.Colours}
	m.Picture = in.picture(m.Picture, s)
	m.Resolution = m.ExactResolution()
	if o.Units.Pixel {
		m = m.ToScale()
		if unit := m.ImpliedUnit(); unit != "" && unit != "m" {
			in.Corrections = append(in.Corrections, impliedUnit)
		}
	}
	m, beyond := m.Limited()
	if transposes(orientation) || transposes(m.Orientation()) { // the decoder of HEIC turns by itself
		width, height := in.FullSize()
		m = m.Sized(width, height, transposes(orientation))
	}
	m, turned := m.Alone().Upright(orientation)
	var outdated notice.List
	if o.PixelSize.X > 0 {
		m, outdated = m.Calibrated(o.PixelSize, in.Type)
	}
	in.Image, in.Meta = m.Image(in.Image.Kind, in.colours()), metadata.Metadata{}
	if o.Strip && o.KeepProfile {
		in.Meta, beyond = profile.Limited()
		in.Notices = slices.Concat(in.Notices, beyond)
	}
	if o.Strip {
		return
	}
	var damaged notice.List
	if o.NoPlace {
		m, damaged = m.WithoutPlace()
	}
	if in.srgb {
		m = m.InSRGB()
	}
	in.Meta, in.Recoloured = m, in.srgb || s.Converted
	in.Notices = slices.Concat(in.Notices, beyond, turned, outdated, damaged)
}

// picture returns what is known about the picture as it is read. k is what its decoder knows, if anything.
func (in *Info) picture(k metadata.Picture, s *samples.Step) metadata.Picture {
	switch {
	case k.Bands == nil:
		k = metadata.Stored(max(in.Channels, slices.Max(s.Picked)))
	case s.Indexes: // the decoder has described their colours
		k.Bands = metadata.Stored(k.StoredBands).Bands
	}
	if in.Mask == samples.MaskIsAlpha {
		k.Bands = append(slices.Clip(k.Bands), metadata.Band{From: k.StoredBands, Gain: 1})
	}
	var numbers []int
	if s.Chosen || s.Picked[len(s.Picked)-1] != len(s.Picked) {
		numbers = s.Picked
	}
	k = k.Picked(in.Channels, numbers)
	k.Width, k.Height = in.FullSize()
	if in.srgb || s.Gain == 0 {
		return k.Computed(metadata.Maps, in.Channels)
	}
	return k.Scaled(s.Gain, s.Offset)
}

// Carry copies the fineness of a JPEG, and the metadata that the format of o can hold, and returns notices for the user
// about the rest. Places and scales become those of the result, which lies on the input as p says. changed says that it
// has other samples.
func (o *Output) Carry(in Info, p metadata.Placement, changed bool) notice.List {
	if o.Format == NoPicture {
		return nil
	}
	o.Fineness, o.Corrections, o.Masked = in.Fineness, nil, in.Mask == samples.MaskIsNodata && o.Nodata != ""
	o.Tagged, o.AlphaFromMask = o.Masked && in.Tag != Untagged, o.Alpha && in.Mask == samples.MaskIsAlpha
	if in.HasLabels() && o.Filter == "" && o.tiled() {
		o.Filter = pyramid.Nearest
	}
	if o.tiled() && o.isTIFF() && o.tileSide() != cmp.Or(o.Block, DefaultBlock) {
		o.Corrections = append(o.Corrections, "default block")
	}
	o.NotRGB = o.staysNotRGB(in, changed)
	o.followChannels(in)
	changed = changed || in.Recoloured
	m, ofNodata := o.carryNodata(in, changed)
	m, ofPlace := o.carryPlace(in, m, p)
	m, ofDescriptions := o.carryDescriptions(in, m)
	ofPalette := o.carryPalette(in, changed)
	colours := o.colours()
	if o.Palette != nil {
		colours = 3
	}
	var lost notice.List
	_, m.Texts = zarr.CutLegend(m.Texts)
	o.Meta, lost = o.writes().Meta.Carried(Named(o.Format).Title, colours, m)
	return slices.Concat(ofNodata, ofPlace, ofDescriptions, ofPalette, lost, o.finishZarr(), o.carryLegend(in, changed), o.markLabels(in))
}

// staysNotRGB returns Output.NotRGB. Older jobs get it only in tiles.
func (o Output) staysNotRGB(in Info, changed bool) bool {
	bands := in.Meta.Picture.Bands
	unmixed := !changed || len(bands) > 0 && bands[0].From >= 0
	if o.KeepsAll || in.Banded {
		return o.colours() >= 3 && (in.Image.Kind == metadata.Measurements || in.NotRGB && (unmixed || o.colours() > 3))
	}
	return in.NotRGB && (o.colours() > 3 || unmixed && o.Channels == in.Channels) && o.tiled()
}

// carryNodata returns the metadata of the input, with its value for missing samples only if that still holds.
func (o *Output) carryNodata(in Info, changed bool) (m metadata.Metadata, notices notice.List) {
	m = in.Meta
	m.Picture.Type = o.Type
	if o.Nodata != "" { // the writer marks these samples
		m = m.WithoutNoData()
	}
	if !changed && !m.LosesNoData() {
		return m, nil
	}
	m.Picture.Copied = m.Picture.Copied && !in.Recoloured
	if (m.KeepsNoData() || !changed) && o.writes().Meta.Geo > 0 {
		o.Corrections = append(o.Corrections, "nodata")
	}
	m, notices = m.Changed()
	switch {
	case len(notices) == 0 || in.Tag != Unheeded:
	case o.marksMissing():
		notices[0] = notices[0].Keeps("nodata=file", "such samples missing")
	default:
		notices[0] = notices[0].Use("nodata=file", "{} keeps such samples out of the operations")
	}
	return m, notices
}

// carryPlace returns m with the place and the axes of the result.
func (o *Output) carryPlace(in Info, m metadata.Metadata, p metadata.Placement) (_ metadata.Metadata, notices notice.List) {
	if p != metadata.Identity || o.Width != in.Width || o.Height != in.Height {
		m, notices = m.Placed(p, o.Width, o.Height)
	}
	m.Picture = m.Picture.Computed(metadata.KeepsUnits, o.Channels)
	o.Image = m.Image(in.Image.Kind, o.colours())
	var lost notice.List
	if o.writes().Meta.Axes {
		m, lost = m.WithAxes(Named(o.Format).Title, in.Meta, p)
	}
	switch can := o.writes().Meta; {
	case in.Image.Ground.Height > 0 && in.Meta.CitesHeightCode():
		o.Corrections = append(o.Corrections, impliedUnit)
	case !can.Axes && !can.Channels:
	case in.Meta.HasVipsResolution():
		o.Corrections = append(o.Corrections, "pixel size of 25.4 dpi")
	case in.Meta.ImpliedUnit() != "":
		o.Corrections = append(o.Corrections, impliedUnit)
	}
	return m, append(notices, lost...)
}

// carryDescriptions returns m with descriptions that are true of the result.
func (o *Output) carryDescriptions(in Info, m metadata.Metadata) (metadata.Metadata, notice.List) {
	if o.alphaAsMask() {
		m.Picture = m.Picture.Picked(o.colours(), nil)
	}
	m.Picture.NotRGB = o.NotRGB && !o.lossyTiles()
	m, corrected, notices := m.Described(in.Meta, o.capacity(m))
	if corrected {
		o.Corrections = append(o.Corrections, "descriptions")
	}
	if (o.Apart || o.writes().Meta.Channels) && o.Channels > 1 && m.HasMeasures() {
		o.Corrections = append(o.Corrections, "scale in each channel's page")
	}
	if in.Format == o.Format && Named(o.Format).Array() { // its only description is made from option axes
		m.EXIF = nil
	}
	return m, notices
}

// carryPalette sets Palette, or returns a notice.
func (o *Output) carryPalette(in Info, changed bool) (notices notice.List) {
	bands := o.Channels
	if o.alphaAsMask() {
		bands--
	}
	o.Palette = nil
	switch {
	case in.Intensities && (o.Type != in.Type || bands != 1 || !o.isTIFF() && (changed || !o.writes().Palette)):
		return notice.List{notice.Dropped.Of("colour table dropped: the samples are the intensities").
			Advise("only a TIFF of one band and the same type keeps the table")}
	case in.Palette == nil || o.writes().HoldsPalette(o.Type, bands):
		o.Palette = in.Palette
		return nil
	}
	if o.tiled() { // the average of two indexes would be a third one
		o.Filter = cmp.Or(o.Filter, pyramid.Nearest)
	}
	what := "it"
	if o.AlphaFromMask {
		what = "it beside a mask"
	}
	return notice.List{notice.Dropped.Of("palette dropped: %s cannot hold %s; the samples are its indexes", Named(o.Format).Title, what).
		Use("depth=8", "{} gives the colours")}
}

// followChannels decides whether bands that were pages become pages of a TIFF again. GDAL would not find those of a map.
func (o *Output) followChannels(in Info) {
	o.From = nil
	if in.Banded && o.Stacked && o.writes().Pages {
		for _, b := range in.Meta.Picture.Bands {
			o.From = append(o.From, b.From)
		}
	}
	areColours := o.colours() == 1 || o.colours() == 3 && !o.NotRGB
	o.Apart = o.From != nil && !areColours && !in.IsMap() && HoldsType("ome-tiff", o.Type)
}

// capacity says which parts of m the file gets.
func (o Output) capacity(m metadata.Metadata) metadata.Capacity {
	can := o.writes().Meta
	inPlane := o.Stacked && o.Channels == 1 && m.IsPlane() // the description of the stack has the name
	can.Channels = can.Channels || o.Apart || inPlane && o.From != nil
	can.Descriptions = o.KeepsAll && can.Geo > 0 && !can.Channels && !inPlane
	return can
}

// markLabels puts the mark of labels into Meta, or returns a notice.
func (o *Output) markLabels(in Info) (notices notice.List) {
	if o.Image.Kind != metadata.Labels {
		return nil
	}
	var marked bool
	o.Meta, marked = o.Meta.WithLabelMark(o.writes().Meta)
	switch {
	case marked && o.Meta.MarksLabels():
		o.Corrections = append(o.Corrections, "mark of labels")
	case !marked && (o.KeepsAll || in.Classes): // the caller sets Classes if INPUT has the mark
		return notice.List{notice.Dropped.Of("the mark of labels dropped: %s cannot hold it, so later jobs may average them", Named(o.Format).Title)}
	}
	return nil
}
