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

// scalesOf returns the scale and the offset of each band of some planes, which become the channels of one picture.
func (b *channelBands) scalesOf(planes []int, whole Options) (all []metadata.Meaning, _ error) {
	for _, plane := range planes {
		h, err := b.source.parse(plane, whole, true)
		if err != nil {
			return nil, err
		}
		h.release()
		all = append(all, h.Meta.Scales(h.Channels)...)
	}
	return all, nil
}

// anyUnscaled reports whether Options.Unscale has changed any plane or partner.
func (in Info) anyUnscaled() bool {
	return in.Unscaled || in.Stack != nil && slices.ContainsFunc(in.Stack.Forms, func(f Form) bool { return f.Info.Unscaled })
}
