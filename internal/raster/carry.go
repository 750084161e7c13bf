package raster

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

const impliedUnit = "unit of the map" // a correction

// Carry gives o the metadata of the input that the output format can hold, and the quantisation
// tables and subsampling of a JPEG. It returns notices about the metadata that is lost. Positions
// and scales become those of the result, which lies on the input as p says. changed says that the
// result has other samples than the input.
func (o *Output) Carry(in Info, p metadata.Placement, changed bool) notice.List {
	if o.Format == NoImage {
		return nil
	}
	o.Corrections = nil
	o.carryFineness(in, p)
	o.Kind, o.Tagged = in.Kind, in.Tagged
	o.Mask = metadata.MaskUnused
	if in.Mask == metadata.MaskIsNodata && o.Nodata != "" || in.Mask == metadata.MaskIsAlpha && o.Alpha {
		o.Mask = in.Mask
	}
	if in.HasLabels() && o.Filter == "" && o.Tiled() {
		o.Filter = pyramid.Nearest
	}
	o.NotRGB = o.staysNotRGB(in, changed)
	o.followChannels(in)
	changed = changed || in.Recoloured
	var outdated notice.List
	in.Image = in.Stated()
	in.Meta, outdated = in.UpToDate()
	can := o.Writes().Meta
	if v := in.Meta.Varying; len(v) > 0 && (in.Projected > 1 || (o.Stacked && can.Axes)) {
		in.Meta = in.Meta.WithoutItems(v)
		if can.EXIF > 0 || (can.Axes && v.HasFree()) { // other results never had these items
			o.Corrections = append(o.Corrections, "items of single planes")
		}
		if v[metadata.NameItem] != "" && len(in.FileBands) == 1 {
			in.FileBands = slices.Clone(in.FileBands)
			in.FileBands[0].Name = ""
			if in.Meta.IsOME() {
				in.Meta.Derivation.Channels = in.FileChannels(in.Meta.Derivation.StoredBands)
			}
		}
		outdated.AddDropped("metadata items %.300q dropped: they hold only for single planes", v.Names())
	}
	in.Meta.Varying = nil

	m, ofNodata := o.carryNodata(in, changed)
	m, ofPlace := o.carryPlace(in, m, p)
	ofBands := o.carryWhite(in, changed)
	m = o.carryRoles(m)
	m, ofDescriptions := o.carryDescriptions(in, m)
	m = o.carryVideo(in, m, p)
	m, ofDPI := o.carryDPI(m)
	ofPalette := o.carryPalette(in, changed)
	colours := o.Colours()
	if o.Palette != nil {
		colours = 3
	}
	var lost notice.List
	_, m.Texts = metadata.CutLegend(m.Texts)
	o.Meta, lost = o.carryRest(in, m, colours)
	lost = slices.Concat(lost, o.rules().Finish(o), o.carryLegend(in, changed), o.markLabels())
	return slices.Concat(outdated, ofNodata, ofPlace, ofBands, ofDescriptions, ofDPI, ofPalette, lost)
}

// carryFineness sets Fineness. Its tables turn with the image.
func (o *Output) carryFineness(in Info, p metadata.Placement) {
	o.Fineness = in.Fineness
	if in.Fineness == nil || source.Transposes(in.Turned) == p.Transposes() {
		return
	}
	o.Fineness = new(in.Fineness.Transposed())
	if o.Quality == KeepQuality && o.UsesJPEG() && *o.Fineness != *in.Fineness {
		o.Corrections = append(o.Corrections, "turned tables of JPEG")
	}
}

// carryRest returns what the format takes of m, and notices about all that is left.
func (o *Output) carryRest(in Info, m metadata.Metadata, colours int) (_ metadata.Metadata, lost notice.List) {
	can := o.Writes().Meta
	can.Inks = can.Tags && o.LeadingRole() == metadata.Cyan
	if o.Stacked && can.Tags && m.IsImageJ() && !can.Channels && !o.Pyramid { // the frame of the stack takes them
		m.Rest = slices.DeleteFunc(slices.Clone(m.Rest), func(p metadata.Part) bool { return strings.HasPrefix(p.Name, metadata.ImageJTags) })
	}
	if can.Axes || can.Channels {
		m.SawImageJ(in.Meta)
	}
	if in.T.Coordinates.AreDates() && !can.Axes {
		m.Rest.Saw("the dates")
	}
	m, lost = can.Carried(Named(o.Format).Title, colours, m)
	if m.Rest != nil {
		o.Corrections = append(o.Corrections, "private tags")
	}
	if in.Levels > 1 && o.Writes().Levels == LevelsOnRequest && !o.Pyramid && o.Width*o.Height >= in.Width*in.Height {
		lost.Add(notice.Dropped.Of("the levels of the pyramid dropped").Use("pyramid", "{} writes new ones"))
	}
	return m, lost
}

// staysNotRGB reports whether the result's bands are marked as not being red, green and blue. The
// input's mark stays if no operation has mixed the bands, or if there are more than three. Three
// or more bands of measurements always get the mark.
func (o Output) staysNotRGB(in Info, changed bool) bool {
	bands := in.Meta.Derivation.Bands
	unmixed := !changed || len(bands) > 0 && bands[0].From >= 0
	return o.Colours() >= 3 && (in.Kind == metadata.Measurements || in.NotRGB && (unmixed || o.Colours() > 3))
}

// carryNodata returns the metadata of the input, with its value for missing samples only if that still holds.
func (o *Output) carryNodata(in Info, changed bool) (m metadata.Metadata, notices notice.List) {
	m = in.Meta
	m.Derivation.Type = o.Type
	if o.Nodata != "" { // the writer marks these samples
		m = m.WithoutNoData()
	}
	if !changed && !m.LosesNoData() {
		return m, nil
	}
	m.Derivation.Copied = m.Derivation.Copied && !in.Recoloured
	if (m.KeepsNoData() || !changed) && o.Writes().Meta.Geo > 0 {
		o.Corrections = append(o.Corrections, "nodata")
	}
	return m.Changed()
}

// carryPlace returns m with the place and the axes of the result.
func (o *Output) carryPlace(in Info, m metadata.Metadata, p metadata.Placement) (_ metadata.Metadata, notices notice.List) {
	if p != metadata.Identity || o.Width != in.Width || o.Height != in.Height {
		m, notices = m.Placed(p, o.Width, o.Height)
	}
	m.Derivation = m.Derivation.Computed(metadata.KeepsUnits, o.Channels)
	o.Place, o.Map, o.CRS = in.Placed(p).Place, in.Map, in.CRS
	o.FileBands = in.FileBands
	o.SetBands(m.Derivation)
	var lost notice.List
	if o.Writes().Meta.Axes {
		m, lost = m.WithAxes(Named(o.Format).Title, in.Image, p)
	}
	m, ofHeader := o.rules().Place(o, in, m, p)
	if scan := Named(o.Format).Scan; scan && in.Place.InSpace() { // an affine follows any move
		notices = nil
	} else if !scan && in.Place.World != 0 {
		m.Rest.Saw("the affine (orientation and position)")
	}
	switch can := o.Writes().Meta; {
	case in.Ground.Height > 0 && in.Meta.CitesHeightCode():
		o.Corrections = append(o.Corrections, impliedUnit)
	case !can.Axes && !can.Channels:
	case in.Place.Source == "" && in.Meta.HasVipsResolution():
		o.Corrections = append(o.Corrections, "pixel size of 25.4 dpi")
	case in.Place.Source == "" && in.Meta.HasUnitResolution():
		o.Corrections = append(o.Corrections, "pixel size of 1 dpi")
	case in.Meta.ImpliedUnit() != "":
		o.Corrections = append(o.Corrections, impliedUnit)
	}
	return m, slices.Concat(notices, lost, ofHeader)
}

// carryDescriptions returns m with descriptions that are true of the result.
func (o *Output) carryDescriptions(in Info, m metadata.Metadata) (metadata.Metadata, notice.List) {
	if o.AlphaAsMask() {
		m.Derivation = m.Derivation.Picked(o.Colours(), nil)
	}
	m.Derivation.NotRGB = o.NotRGB && !o.compression().OnlyTiles
	m, corrected, notices := m.Described(in.Image, o.capacity(m))
	if corrected {
		o.Corrections = append(o.Corrections, "descriptions")
	}
	if (o.BandPages || o.Writes().Meta.Channels) && o.Channels > 1 && m.HasMeasures() {
		o.Corrections = append(o.Corrections, "scale in each channel's page")
	}
	if in.Format == o.Format && Named(o.Format).Array() { // its only description is made from option axes
		m.EXIF = nil
	}
	return m, notices
}

// carryDPI returns m with the resolution of DPI.
func (o Output) carryDPI(m metadata.Metadata) (metadata.Metadata, notice.List) {
	switch can := o.Writes().Meta; {
	case o.DPI.X == 0:
		return m, nil
	case can.Resolution == 0 || can.Axes || can.Channels:
		return m, notice.List{notice.Idle.Of("option dpi has no effect: this format has no resolution for printing")}
	}
	return m.ForPrint(o.DPI)
}

// carryPalette sets Palette, or returns a notice.
func (o *Output) carryPalette(in Info, changed bool) (notices notice.List) {
	bands := o.Channels
	if o.AlphaAsMask() {
		bands--
	}
	o.Palette = nil
	keepsTable := o.Type == in.Type && bands == 1 && (o.Writes().Meta.Tags || !changed && o.Writes().Palette)
	switch {
	case in.Intensities && !keepsTable:
		return notice.List{notice.Dropped.Of("colour table dropped: the samples are the intensities").
			Advise("only a TIFF of one band and the same type keeps the table")}
	case in.Palette == nil || o.Writes().HoldsPalette(o.Type, bands):
		o.Palette = in.Palette
		return nil
	}
	if o.Tiled() { // the average of two indexes would be a third one
		o.Filter = cmp.Or(o.Filter, pyramid.Nearest)
	}
	what := "it"
	if o.Mask == metadata.MaskIsAlpha {
		what = "it beside a mask"
	}
	return notice.List{notice.Dropped.Of("palette dropped: %s cannot hold %s; the samples are its indexes", Named(o.Format).Title, what).
		Use("depth=8", "{} gives the colours")}
}

// followChannels sets From and BandPages: it decides whether bands that were pages of the input
// become pages of a TIFF again. A map keeps its bands in one page, since GDAL would not find them
// otherwise.
func (o *Output) followChannels(in Info) {
	o.From = nil
	if in.Banded && o.Stacked && o.Writes().Pages {
		for _, b := range in.Meta.Derivation.Bands {
			o.From = append(o.From, b.From)
		}
	}
	areColours := o.Colours() == 1 || o.Colours() == 3 && !o.NotRGB
	o.BandPages = o.From != nil && !areColours && !in.IsMap() && HoldsType(o.Writes().OME, o.Type)
}

// capacity says which parts of m the file gets.
func (o Output) capacity(m metadata.Metadata) metadata.Capacity {
	can := o.Writes().Meta
	inPlane := o.Stacked && !o.isLone() && o.Channels == 1 && m.IsPlane() // the description of the stack has the name
	can.Channels = can.Channels || o.BandPages || inPlane && o.From != nil
	can.Descriptions = can.Geo > 0 && !can.Channels && !inPlane
	return can
}

// markLabels puts the mark of labels into Meta, or returns a notice.
func (o *Output) markLabels() (notices notice.List) {
	if o.Kind != metadata.Labels {
		return nil
	}
	var marked bool
	o.Meta, marked = o.Meta.WithLabelMark(o.Writes().Meta)
	switch {
	case marked && o.Meta.MarksLabels():
		o.Corrections = append(o.Corrections, "mark of labels")
	case Named(o.Format).Scan: // its header has the mark
	case !marked:
		return notice.List{notice.Dropped.Of("the mark of labels dropped: %s cannot hold it, so later jobs may average them", Named(o.Format).Title)}
	}
	return nil
}

// MarksLabels reports whether the samples are labels in a format with Meta.Axes, where they must be integers.
func (o Output) MarksLabels() bool {
	return (o.Kind == metadata.Labels || o.Parent != nil) && !o.Type.IsFloat()
}

// carryLegend carries the colours and properties of labels that have kept their numbers, or returns a notice.
func (o *Output) carryLegend(in Info, changed bool) notice.List {
	switch legend, _ := metadata.CutLegend(in.Meta.Texts); {
	case legend == "":
	case o.Writes().Meta.Axes && o.MarksLabels() && (!changed || in.Meta.Derivation.Copied && !in.Recoloured):
		o.Meta.Texts, o.Corrections = in.Meta.Texts, append(o.Corrections, metadata.LegendKeyword)
	default:
		return notice.List{notice.Dropped.Of("%s dropped: they stay only in an OME-Zarr of the same labels", metadata.LegendKeyword)}
	}
	return nil
}
