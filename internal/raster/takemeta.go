package raster

import (
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// takeMeta keeps the metadata that still holds after the image was turned upright.
func (o Options) takeMeta(in *source.Header, orientation int) {
	m := in.Meta
	in.Ignored, m.Ignored = m.Ignored, nil
	in.Notices = slices.Concat(in.Notices, in.Ignored)
	profile := metadata.Metadata{ICC: m.ICC, Colours: m.Colours}
	m.Derivation = bandsAsRead(in)
	m.Resolution = m.ExactResolution()
	if o.Units.Pixel {
		m = m.ToScale()
		if unit := m.ImpliedUnit(); unit != "" && unit != "m" {
			in.Corrections = append(in.Corrections, impliedUnit)
		}
	}
	m, beyond := m.Limited()
	if source.Transposes(orientation) || source.Transposes(m.Orientation()) { // the decoder of HEIC turns by itself
		width, height := in.FullSize()
		m = m.Sized(width, height, source.Transposes(orientation))
	}
	m, turned := m.Standalone().Upright(orientation)
	var outdated notice.List
	if o.PixelSize.X > 0 {
		m, outdated = m.Calibrated(o.PixelSize, in.Type)
	}
	in.Image = in.Image.With(m)
	in.Meta = metadata.Metadata{}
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
	if in.SRGB {
		m = m.InSRGB()
	}
	in.Meta, in.Recoloured = m, in.SRGB || in.Step.Converted
	in.Notices = slices.Concat(in.Notices, beyond, turned, outdated, damaged)
}

// bandsAsRead returns how the delivered bands come from the stored ones.
func bandsAsRead(in *source.Header) metadata.Derivation {
	k, s := in.Meta.Derivation, in.Step
	switch {
	case k.Bands == nil:
		k = metadata.Stored(max(in.Channels, slices.Max(s.Picked)))
		k.Shifted = in.Meta.Origin != nil
	case s.Indexes: // the decoder has described their colours
		k.Bands = metadata.Stored(k.StoredBands).Bands
	}
	if in.Mask == metadata.MaskIsAlpha {
		k.Bands = append(slices.Clip(k.Bands), metadata.Band{From: k.StoredBands, Gain: 1})
	}
	var numbers []int
	if s.Chosen || !slices.IsSorted(s.Picked) || s.Picked[len(s.Picked)-1] != len(s.Picked) {
		numbers = s.Picked
	}
	k = k.Picked(in.Channels, numbers)
	k.Width, k.Height = in.FullSize()
	if in.SRGB || s.Gain == 0 {
		return k.Computed(metadata.Maps, in.Channels)
	}
	return k.Scaled(s.Gain, s.Offset)
}
