package raster

import (
	"cmp"
	"fmt"
	"image/color"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/kernels/dtype"
)

// samples returns the options of the step between stored and delivered samples.
func (o Options) samples() samples.Options {
	s := samples.Options{Policy: o.Policy, Bands: o.Bands, Depth: o.Depth, Nodata: o.Nodata, Alpha: o.Alpha, Background: o.Background}
	if o.GreyOrRGB {
		s.Policy.Depth = samples.GreyOrRGB
	}
	if o.SRGB || o.Project != "" { // both compute with the samples
		s.Policy.Palette = samples.Colours
	}
	if o.Project != "" {
		s.Policy.Use, s.Policy.Mask = samples.Computes, samples.MaskBySamples
	}
	if o.Scale != nil {
		s.Scale = &samples.Scale{Min: o.Scale.Min, Max: o.Scale.Max}
	}
	return s
}

func (o Options) heeds() bool { return o.Policy.Missing == samples.HeedAll }

// convert completes the header of any format: it decides which samples are delivered for those that the
// file stores.
func (h *header) convert(o Options) (err error) {
	if o.NamesBands() {
		if o.Bands, err = o.BandsAmong(metadata.Names(h.Meta.Channels(h.stored.Bands))); err != nil {
			return err
		}
	}
	want := o.samples()
	want.Unscale = h.scales(o)
	if h.stored.Colours == 4 && len(o.Bands) == 0 {
		want.Inks = h.inks(h.Meta.ICC, o)
	}
	if o.Policy.KeepsAll && h.stored.Type == dtype.Uint16 { // all formats reduce it in the same way
		h.stored.NoRange, h.stored.Manner = nil, samples.Netpbm
	}
	want.Needs = func(picked []int) []int {
		if o.NeedsNames || o.Needs != nil && slices.ContainsFunc(h.namesOf(picked), looksLikePosition) {
			h.AllNames = h.namesOf(picked)
		}
		if o.Needs == nil {
			return nil
		}
		return o.Needs(h.AllNames)
	}
	byDefault := want.Policy.Depth == samples.EightBits && o.Depth == ""
	if byDefault && h.wouldCutLabels(o) {
		want.Policy.Depth, h.Corrections = samples.KeepDepth, append(h.Corrections, "depth of labels")
	}
	s, err := samples.New(h.withClasses(o), want)
	if err != nil {
		return err
	}
	if s.Unscaled {
		h.Meta, h.Unscaled, h.Classes = h.Meta.Unscaled(), true, false
	}
	if h.Image.Kind == metadata.Labels && (o.Scale != nil || s.Unscaled || s.Type.Bytes() == 1 && h.stored.Bits > 8) {
		h.Image.Kind, h.Classes = metadata.Colours, true // different labels may have become the same
	}
	if o.Policy.Palette == samples.RefuseIndexes && s.Palette != nil && !h.stored.Intensities {
		return option.Errorf("pyramid-filter", " average: the mean of two indexes of a palette is another colour; use nearest or mode, or get the colours with option depth=8")
	}
	h.step, h.Depth, h.Narrowed = s, cmp.Or(h.Depth, h.stored.Bits), s.Narrowed
	h.Channels, h.Type, h.Alpha, h.Palette, h.Nodata = s.Bands, s.Type, s.Alpha, s.Palette, s.Nodata
	h.Mask, h.OwnNodata = s.Mask, s.OwnNodata
	if s.Mask > samples.MaskIsAlpha { // it is ordinary alpha from here on
		h.Mask = samples.MaskUnused
	}
	if h.stored.Nodatas != nil || o.Nodata == NodataNone {
		h.Meta = h.Meta.WithoutNoData().WithNoData(s.Tag)
	}
	h.Corrections = append(h.Corrections, s.Corrections...)
	h.NotRGB = len(s.Picked) >= 3 && (h.Banded || o.heeds() && h.stored.NotRGB && len(o.Bands) != 3)
	if !h.HasLabels() {
		h.Image.Kind = h.kind(s, o)
	}
	if o.heeds() && o.Nodata == "" && h.Meta.HasMissingColour() && !h.stored.Masked {
		h.Notices.Add(notice.Of("GDAL's item NODATA_VALUES is ignored, so pixels of that colour count as valid").
			Use("reader=gdal", "{} masks them"))
	}
	h.Notices.Add(h.bandNotices(s, o)...)
	expands := h.stored.Palette != nil && !s.Indexes
	if expands && byDefault && o.Nodata == "" && len(h.Meta.Geo) > 0 && o.Policy.Holds.Palette {
		h.Notices.Add(notice.Of("the classes of the map's palette became colours").
			Keeps("depth=keep", "them where pixels are only moved or picked"))
	}
	switch {
	case s.Tag == "" && (h.stored.Nodatas == nil || s.Nodata == ""):
		h.Tag = Untagged
	case s.Unheeded:
		h.Tag = Unheeded
	default:
		h.Tag = Tagged
	}
	h.Intensities = h.stored.Intensities && s.Palette != nil
	if h.Tag == Unheeded && o.Policy.FindsObjects() && o.Nodata == "" {
		h.Notices.Add(notice.Of("the file's nodata value counts as an ordinary sample").
			Keeps("nodata=file", "such samples out of the objects"))
	}
	if h.deliver == nil {
		h.deliver = h.convertDecoded
	}
	err = h.deliver(s)
	h.Notices = slices.Concat(s.Notices, h.Notices)
	return err
}

// takeAsChannels applies Policy.Channels to the alpha of a TIFF. By default, tifffile stores any four channels as RGBA.
func (h *header) takeAsChannels(o Options) {
	switch l := &h.stored; {
	case l.Alpha == 0 || len(o.Bands) > 0:
	case o.Policy.Channels == samples.AsMeasurements:
		plain := bandsOf(l.Bands, l.Bits)
		l.Alpha, l.Associated = 0, false
		l.Colours, l.NoColours = plain.Colours, plain.NoColours
		h.Corrections = append(h.Corrections, "channel stored as alpha")
	default:
		h.Notices.Add(notice.Of("channel %d counts as alpha, as the TIFF's tags say", l.Alpha).
			Use("bands=1,2,…", "{} with all their numbers reads the channels as they are"))
	}
}

// setNodata gives each stored band its value for missing samples.
func (h *header) setNodata(values []dtype.Nodata) {
	h.stored.Nodata, h.stored.Nodatas = "", values
	if len(slices.Compact(slices.Clone(values))) == 1 {
		h.stored.Nodata, h.stored.Nodatas = values[0], nil
	}
}

// bandNotices returns what may surprise about the order and the choice of the delivered bands.
func (h *header) bandNotices(s *samples.Step, o Options) (notices notice.List) {
	if alpha := h.stored.Alpha; o.Policy.KeepsAll && len(o.Bands) > 0 && alpha > 0 && !slices.Contains(o.Bands, alpha) && o.Alpha == "" && o.Background == nil {
		notices.Add(notice.Hint.Of("option bands leaves out alpha, so transparent parts count as valid").
			Use("keep-alpha", "{} keeps it"))
	}
	if s.Chosen || h.colours() != 3 || h.Image.Kind > metadata.Channels {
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
func (h *header) kind(s *samples.Step, o Options) metadata.Kind {
	n, three := h.colours(), h.colours() == 3 && len(s.Picked) == 3
	plain := h.stored.NotRGB && h.stored.Bands == 3 && !s.Chosen
	channels := plain || h.Image.Kind == metadata.Channels || h.Banded || strings.Contains(o.Axes, "c")
	switch {
	case s.Narrowed, n > 1 && n != 3, three && h.Meta.NamesStains(h.stored.Bands, s.Picked): // Narrowed ones were more than three
		return metadata.Measurements
	case !three || !channels || strings.Contains(strings.ToLower(fmt.Sprint(h.namesOf(s.Picked))), "green"):
		return metadata.Colours
	case o.Policy.Channels == samples.AsMeasurements:
		return metadata.Measurements
	}
	return metadata.Channels
}

// namesOf returns the names of stored bands, which count from 1, or nil if none has one.
func (h *header) namesOf(bands []int) []string {
	stored, picked := h.Meta.Channels(h.stored.Bands), make([]metadata.Channel, len(bands))
	for i, n := range bands {
		picked[i] = stored[n-1]
	}
	return metadata.Names(picked)
}

// wouldCutLabels reports whether samples.EightBits would cut labels, although the result can hold their type.
func (h *header) wouldCutLabels(o Options) bool {
	return h.Image.Kind == metadata.Labels && h.stored.Type == dtype.Uint16 && o.Scale == nil && !o.SRGB && o.Policy.Holds.Type(dtype.Uint16)
}

// withClasses returns the stored layout, changed so that grey of fewer than 8 bits keeps its values if it is a
// map. Those are classes, while other such pictures are pages that must look right. If 0 is white, a palette says so.
// With Options.Stored, all images keep their values.
func (h *header) withClasses(o Options) samples.Layout {
	l := h.stored
	if o.Stored && o.Scale == nil && l.Palette == nil {
		l.Inverted = false
		if l.Type == dtype.Uint8 {
			l.White = 255
		}
		return l
	}
	if o.Policy.Meaning == samples.Classes && l.Bits == 1 && l.Palette == nil && l.Manner == samples.Libtiff {
		// tifffile writes a mask with 1 for its objects and calls 0 white. On a scanned page, 1 is the ink.
		h.Uninverted = l.Inverted
		if l.Inverted && o.Policy.FindsObjects() {
			h.Notices.Add(notice.Of("the objects are the pixels stored as 1, which this file calls black").
				Advise("for the white ones, put threshold before components"))
		}
		l.Inverted, l.White = false, 255
		return l
	}
	if o.Policy.FindsObjects() && l.Bits == 1 && l.Inverted && l.Manner == samples.Libtiff {
		h.Notices.Add(notice.Of("the pixels stored as 1 became 0, because this file calls them black").
			Advise("if it is a mask from tifffile, put invert first"))
	}
	keeps := o.heeds() && o.Scale == nil && !o.SRGB && (o.Depth == DepthKeep || o.Depth == "" && o.Policy.Depth >= samples.KeepDepth)
	if !keeps || len(h.Meta.Geo) == 0 || l.Bits >= 8 || l.Colours > 1 || l.Palette != nil || l.Alpha > 0 {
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

// convertDecoded is header.deliver for decoders that know nothing of the step.
func (h *header) convertDecoded(s *samples.Step) error {
	if s.Copies() {
		return nil
	}
	rowBytes, stream, random := h.Width*h.stored.Bands*h.stored.Type.Bytes(), h.stream, h.random
	if stream != nil {
		h.stream = func(b budget) (Stream, error) {
			from, err := stream(b)
			return &convertedStream{from, s, rowBytes, nil}, err
		}
	}
	if random != nil {
		h.random = func(y int, dst [][]byte) error {
			stored := slices.Collect(slices.Chunk(make([]byte, len(dst)*rowBytes), rowBytes))
			if err := random(y, stored); err != nil {
				return err
			}
			for i, row := range dst {
				s.Row(row, stored[i:i+1], 0, nil)
			}
			return nil
		}
	}
	return nil
}

// convertedStream passes the rows of a stream through a step.
type convertedStream struct {
	Stream
	step     *samples.Step
	rowBytes int
	row      [][]byte
}

func (s *convertedStream) ReadRows(dst [][]byte) error {
	if s.row == nil {
		s.row = [][]byte{make([]byte, s.rowBytes)}
	}
	for _, d := range dst {
		if err := s.Stream.ReadRows(s.row); err != nil {
			return err
		}
		s.step.Row(d, s.row, 0, nil)
	}
	return nil
}

// setRows completes the header of a picture whose rows are stored uncompressed from byte body on, in a
// file of size bytes. Each row begins with a new byte.
func (h *header) setRows(body, size int64) error {
	bits := h.stored.Bands * h.stored.Bits
	h.orientation, h.expansion = 1, int64(max(1, 8/bits))
	if h.Width < 1 || h.Height < 1 {
		return nil // the caller reports this
	}
	rowBytes := (int64(h.Width)*int64(bits) + 7) / 8
	if (size-body)/int64(h.Height) < rowBytes {
		return fmt.Errorf("the file is too short: %d×%d pixels need %d bytes per row, and the file has %d bytes", h.Width, h.Height, rowBytes, size)
	}
	h.setPlace(int(rowBytes), func(y int) int64 { return body + int64(y)*rowBytes })
	return nil
}

// setPlace completes the header of a picture whose rows lie in the file as h.stored describes them.
func (h *header) setPlace(rowBytes int, offset func(y int) int64) {
	h.place = &storedRows{rowBytes: rowBytes, offset: offset}
	h.deliver = func(s *samples.Step) error {
		bits := h.stored.Bands * h.stored.Bits
		if !s.Copies() {
			h.place.convert = &conversion{pixels: max(1, 8/bits), bytes: max(1, bits/8), channels: s.PixelBytes(), apply: func(dst, src []byte) {
				s.Row(dst, [][]byte{src}, 0, nil)
			}}
		}
		return nil
	}
}

// bandsOf returns the layout of bands that are grey or RGB if there are one or three.
func bandsOf(n, bits int) samples.Layout {
	l := samples.Layout{Type: samples.Unsigned(bits), Bits: bits, Bands: n, Colours: n, NotRGB: n != 3}
	if n != 1 && n != 3 {
		l.Colours, l.NoColours = 0, fmt.Errorf("the image has %d bands; choose one for grey, or three for red, green and blue, with option bands, such as option bands=1", n)
	}
	return l
}
