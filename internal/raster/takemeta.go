package raster

import (
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/kernels"
)

// takeMeta describes the image after it was turned upright, and with the user's options.
func (o MetaOptions) takeMeta(in *source.Header, orientation int, units kernels.Units) {
	m := &in.Image
	m.Ignored, m.Meta.Ignored = m.Meta.Ignored, nil
	m.Meta.Derivation = bandsAsRead(in)
	m.SetBands(m.Meta.Derivation)
	turned := m.Upright(orientation)
	if o.PixelSize.X > 0 && !in.Regridded {
		m.Calibrate(o.PixelSize)
	}
	m.DropBarePositions()
	if units.Pixel {
		m.ToScale()
		if unit := m.Meta.ImpliedUnit(); unit != "" && unit != "m" {
			in.Corrections = append(in.Corrections, impliedUnit)
		}
	}

	m.Strip(o.Stripped())
	if !o.KeepsProfile() {
		m.Meta.ICC, m.Meta.Colours = nil, nil
	}
	if o.Stripped() == metadata.StripAll {
		turned = nil
	} else {
		in.Recoloured = in.SRGB || in.Step.Converted
	}
	var beyond notice.List
	m.Meta, beyond = m.Meta.Limited()
	in.Notices = slices.Concat(in.Notices, in.Ignored, beyond, turned)
}

// bandsAsRead returns how the delivered bands come from the stored ones.
func bandsAsRead(in *source.Header) metadata.Derivation {
	k, s := in.Meta.Derivation, in.Step
	switch {
	case k.Bands == nil:
		k = metadata.Stored(max(in.Channels, slices.Max(s.Picked)))
		k.Shifted = in.Meta.Derivation.Shifted
	case s.Indexes, s.Chosen && in.Stored.Colours == 4: // the decoder has described their colours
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
	k.StoredType = in.Stored.Type
	if in.SRGB || s.Gain == 0 {
		return k.Computed(metadata.Maps, in.Channels)
	}
	return k.Scaled(s.Gain, s.Offset)
}
