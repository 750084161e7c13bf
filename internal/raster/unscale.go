package raster

import (
	"slices"

	"halorun/internal/codec/metadata"
)

// scales returns samples.Options.Unscale.
func (h *header) scales(o Options) []metadata.Meaning {
	switch {
	case !o.Unscale:
		return nil
	case h.scalesOfPages != nil:
		return h.scalesOfPages
	}
	return h.Meta.Scales(h.stored.Bands)
}

// scalesOf sets scalesOfPages for some planes, which become the channels of one picture. first is the header of the first of them,
// to which an OME-TIFF gives the scales of all.
func (b *channelBands) scalesOf(first *header, planes []int, whole Options) error {
	all := first.Meta.Scales(len(planes) * first.Channels)
	for i, plane := range planes {
		h, err := b.source.parse(plane, whole, true)
		if err != nil {
			return err
		}
		h.release()
		if own := all[i*first.Channels:][:first.Channels]; h.Meta.HasScales() {
			copy(own, h.Meta.Scales(h.Channels))
		} else if slices.ContainsFunc(own, metadata.Meaning.IsScaled) {
			first.Corrections = append(first.Corrections, "scales of later channels")
		}
	}
	first.scalesOfPages = all
	return nil
}

// anyUnscaled reports whether Options.Unscale has changed any plane or partner.
func (in Info) anyUnscaled() bool {
	return in.Unscaled || in.Stack != nil && slices.ContainsFunc(in.Stack.Forms, func(f Form) bool { return f.Info.Unscaled })
}
