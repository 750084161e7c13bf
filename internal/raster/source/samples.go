package source

import (
	"cmp"
	"fmt"
	"image/color"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
	"halorun/kernels/formula"
)

// Open decides which samples are delivered for the stored ones, and returns their source.
func (h *Header) Open(o Request) (Source, error) {
	if err := h.chooseSamples(o); err != nil {
		return nil, err
	}
	h.Budget = new(o.Budget())
	s, err := h.Deliver(h.Step)
	h.Notices = slices.Concat(h.Step.Notices, h.Notices)
	return s, err
}

// chooseSamples sets Step, and describes its result.
func (h *Header) chooseSamples(o Request) (err error) {
	if o.Scale.IsWindow() && !h.Windowed {
		return option.Errorf("scale", " window: only scans and radiographs in DICOM have a window; use MIN,MAX or auto")
	}
	if o.Bands, err = h.bandNumbers(o); err != nil {
		return err
	}

	// Complete the request by what only this file can say.
	want := o.ForStep()
	if o.Unscale {
		want.Unscale = h.Scales(h.Stored.Bands)
	}
	if h.Stored.Colours == 4 && len(o.Bands) == 0 {
		want.Inks = h.Inks(h.Meta.ICC, o)
	}
	if !o.GreyOrRGB && h.Stored.Type == dtype.Uint16 { // in all formats, 65535 is white
		h.Stored.NoRange = nil
	}
	want.Needs = func(picked []int) []int { return h.neededBands(picked, o) }

	layout := h.withClasses(o)
	s, err := samples.New(layout, want)
	if err != nil {
		return err
	}

	if h.Windowed { // no factor leads back to the file's values
		s.Gain = 0
	}

	// Computed samples may no longer be classes.
	if s.Unscaled {
		h.Unscale(false)
		h.Unscaled, h.Classes = true, false
	}
	if h.Kind == metadata.Labels && (o.Scale != nil || s.Unscaled || s.Type.Bytes() == 1 && h.Stored.Bits > 8) {
		h.Kind, h.Classes = metadata.Colours, true // different labels may have become the same
	}
	if o.Policy.Palette == samples.RefuseIndexes && s.Palette != nil && !h.Stored.Intensities {
		return option.Errorf("pyramid-filter", " average: the mean of two indexes of a palette is another colour; use nearest or mode, or get the colours with option depth=8")
	}

	h.describeStep(s, layout, o)
	h.addColourNotices(s, o)
	h.setTag(s, o)
	return nil
}

// describeStep makes the header describe the samples that a step delivers for a layout.
func (h *Header) describeStep(s *samples.Step, layout samples.Layout, o Request) {
	h.Step, h.Narrowed = s, s.Narrowed
	h.Channels, h.Type, h.Alpha, h.Palette = s.Bands, s.Type, s.Alpha, s.Palette
	h.Depth = cmp.Or(h.Depth, h.Stored.Bits)
	h.White = h.white(layout, s)
	if layout.Bits == 1 && !s.Converted {
		h.Bilevel = bilevel(layout, s)
	}

	h.Nodata, h.OwnNodata, h.Mask = s.Nodata, s.OwnNodata, s.Mask
	if s.Mask > metadata.MaskIsAlpha { // it is ordinary alpha from here on
		h.Mask = metadata.MaskUnused
	}
	if h.Stored.Nodatas != nil || o.Nodata == samples.None {
		h.Meta = h.Meta.WithoutNoData().WithNoData(s.Tag)
	}

	h.Corrections = append(h.Corrections, s.Corrections...)
	h.NotRGB = len(s.Picked) >= 3 && (h.Banded || o.Heeds() && h.Stored.NotRGB && len(o.Bands) != 3)
	if !h.HasLabels() {
		h.Kind = h.kind(s, o)
	}
	h.Intensities = h.Stored.Intensities && s.Palette != nil
}

// bilevel returns Coding.Bilevel for a file of 1 bit.
func bilevel(l samples.Layout, s *samples.Step) [2]byte {
	switch {
	case s.Indexes || l.White == 255:
		return [2]byte{0, 1}
	case l.Palette != nil:
		return [2]byte{}
	case l.Inverted:
		return [2]byte{255, 0}
	}
	return [2]byte{0, 255}
}

// neededBands returns the positions of o.Needs, or nil. It sets AllNames if the request depends on them.
func (h *Header) neededBands(picked []int, o Request) []int {
	isNumbered := func(name string) bool { return formula.NumberIn(name) > 0 }
	if o.NeedsNames || o.Needs != nil && slices.ContainsFunc(h.namesOf(picked), looksLikePosition) {
		h.AllNames = h.namesOf(picked)
	} else if o.Needs != nil && slices.ContainsFunc(h.namesOf(picked), isNumbered) {
		h.AllNames, h.NamesMayVary = h.namesOf(picked), true
	}
	return o.Needs.Among(h.AllNames)
}

// addColourNotices reports what became of the colours and bands.
func (h *Header) addColourNotices(s *samples.Step, o Request) {
	if o.Heeds() && o.Nodata == "" && h.Meta.HasMissingColour() && !h.Stored.Masked {
		h.Meta.Ignored.Add(notice.Of("GDAL's item NODATA_VALUES is ignored, so pixels of that colour count as valid").
			Use("reader=gdal", "{} masks them"))
	}
	h.Notices.Add(h.bandNotices(s, o)...)
	if h.Stored.Colours == 4 && !s.Chosen && !o.SRGB {
		h.Notices.Add(notice.Of("CMYK became RGB").Use("bands=1,2,3,4", "{} keeps the inks in a TIFF"))
	}
	expands := h.Stored.Palette != nil && !s.Indexes
	if expands && len(h.Meta.Geo) > 0 && o.Policy.Holds.Lossy {
		h.Meta.Rest.Saw("the class numbers of the palette")
	}
}

// bandNotices returns what may surprise about the order and the choice of the delivered bands.
func (h *Header) bandNotices(s *samples.Step, o Request) (notices notice.List) {
	alpha := h.Stored.Alpha
	omitsAlpha := len(o.Bands) > 0 && alpha > 0 && !slices.Contains(o.Bands, alpha)
	if omitsAlpha && o.Alpha == "" && o.Background == nil && o.Nodata != samples.Transparent {
		notices.Add(notice.Hint.Of("option bands leaves out alpha, so transparent parts count as valid").
			Use("keep-alpha", "{} keeps it"))
	}
	if s.Alpha && !s.Chosen && alpha > 0 && alpha < s.Bands && s.Bands == h.Stored.Bands {
		notices.Addf("alpha moved from band %d to the end, so the bands after it have lower numbers", alpha)
	}
	if s.Chosen || h.Colours() != 3 || h.Kind > metadata.Channels {
		return notices
	}
	given := strings.ToLower(strings.Join(h.namesOf(s.Picked), ","))
	if slices.Equal(slices.Sorted(strings.SplitSeq(given, ",")), []string{"blue", "green", "red"}) && given != "red,green,blue" {
		notices.Add(notice.Of("the bands are named %s, but count as red, green and blue in this order", given).
			Use("bands=red,green,blue", "{} sorts them"))
	}
	return notices
}

// kind returns what the delivered bands are, unless they are labels.
func (h *Header) kind(s *samples.Step, o Request) metadata.Kind {
	n, three := h.Colours(), h.Colours() == 3 && len(s.Picked) == 3
	plain := h.Stored.NotRGB && h.Stored.Bands == 3 && !s.Chosen
	channels := plain || h.Kind == metadata.Channels || h.Banded || strings.Contains(o.Axes, "c")
	isStain := func(band int) bool { return h.FileBand(band-1).Role == metadata.Stain }
	switch {
	case s.Narrowed, n > 1 && n != 3, three && slices.ContainsFunc(s.Picked, isStain): // Narrowed ones were more than three
		return metadata.Measurements
	case !three || !channels || strings.Contains(strings.ToLower(fmt.Sprint(h.namesOf(s.Picked))), "green"):
		return metadata.Colours
	case o.Policy.AreMeasurements:
		return metadata.Measurements
	}
	return metadata.Channels
}

// namesOf returns the names of stored bands, which count from 1, or nil if none has one.
func (h *Header) namesOf(bands []int) []string {
	picked := make([]metadata.Channel, len(bands))
	for i, n := range bands {
		picked[i] = h.FileBand(n - 1).Channel
	}
	return metadata.Names(picked)
}

// withClasses returns the stored layout, changed so that grey of fewer than 8 bits keeps its values if it is a
// map. Those are classes, while other such images are pages that must look right. If 0 is white, a palette says so.
// With Request.Stored, all images keep their values.
func (h *Header) withClasses(o Request) samples.Layout {
	l := h.Stored
	if o.Stored && o.Scale == nil && l.Palette == nil {
		l.Inverted = false
		if l.Type == dtype.Uint8 {
			l.White = 255
		}
		return l
	}
	if o.Policy.Meaning == samples.Classes && l.Bits == 1 && l.Palette == nil && l.AsLibtiff {
		// tifffile writes a mask with 1 for its objects and calls 0 white. On a scanned page, 1 is the ink.
		h.Uninverted = l.Inverted
		if l.Inverted && o.Policy.FindsObjects() {
			h.Notices.Add(notice.Of("the objects are the pixels stored as 1, which this file calls black").
				Advise("for the white ones, put threshold first"))
		}
		l.Inverted, l.White = false, 255
		return l
	}
	if o.Policy.FindsObjects() && l.Bits == 1 && l.Inverted && l.AsLibtiff {
		h.Notices.Add(notice.Of("the pixels stored as 1 became 0, because this file calls them black").
			Advise("if it is a mask from tifffile, put invert first"))
	}
	keepsDepth := o.Depth == samples.Keep || o.Depth == "" && o.Policy.Depth >= samples.KeepDepth
	keeps := o.Heeds() && o.Scale == nil && !o.SRGB && keepsDepth
	fewGreys := l.Bits < 8 && l.Colours <= 1 && l.Palette == nil && l.Alpha <= 0
	if !keeps || len(h.Meta.Geo) == 0 || !fewGreys {
		return l
	}
	switch white := 1<<l.Bits - 1; {
	case !l.Inverted:
		l.White, h.Classes = 255, true
	case o.Policy.Palette != samples.Colours && l.Bands == 1:
		l.Inverted, l.GreyPalette = false, true
		for v := range white + 1 {
			grey := uint16((white - v) * 0xffff / white)
			l.Palette = append(l.Palette, color.NRGBA64{R: grey, G: grey, B: grey, A: 0xffff})
		}
	}
	return l
}

// setTag says how the file names its missing samples.
func (h *Header) setTag(s *samples.Step, o Request) {
	h.Tagged = s.Tag != "" || (h.Stored.Nodatas != nil && s.Nodata != "")
	if o.Policy.OneNodata && s.Nodata != "" { // what the file itself has no longer matters
		h.Tagged, h.Mask = true, metadata.MaskUnused
		h.Meta, h.OwnNodata = h.Meta.WithNoData(s.Nodata), nil
	}
}
