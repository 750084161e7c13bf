package raster

import (
	"slices"

	"halorun/internal/codec/metadata"
)

// takeMeta keeps the metadata that still holds after the picture was turned upright.
func (in *Info) takeMeta(m metadata.Metadata, orientation int, o Options) {
	if in.Meta = (metadata.Metadata{}); o.Strip {
		return
	}
	m.Resolution = m.ExactResolution()
	m, beyond := m.Limited()
	if transposes(orientation) || transposes(m.Orientation()) { // the decoder of HEIC turns by itself
		width, height := in.FullSize()
		m = m.Sized(width, height, transposes(orientation))
	}
	m, turned := m.Alone().Upright(orientation)
	var damaged []string
	if o.NoPlace {
		m, damaged = m.WithoutPlace()
	}
	if len(o.Bands) > 0 {
		m = m.WithoutStatistics()
	}
	if in.srgb {
		m = m.InSRGB()
	}
	in.Meta, in.Recoloured = m, in.srgb || o.Scale != nil
	in.Notices = slices.Concat(in.Notices, beyond, turned, damaged)
}

// Carry copies the fineness of a JPEG, and the metadata that the format of o can hold, and returns notices for the user about
// the rest. Places and scales become those of the result, which lies on the input as p says. changed
// says that it has other samples.
func (o *Output) Carry(in Info, p metadata.Placement, changed bool) (notices []string) {
	o.Fineness, o.Corrections = in.Fineness, nil
	m := in.Meta
	if changed || in.Recoloured || in.Depth > 8 {
		m, notices = m.Changed()
	} else if o.Width*o.Height != in.Width*in.Height {
		m = m.WithoutStatistics()
	}
	if p != metadata.Identity || o.Width != in.Width || o.Height != in.Height {
		var beyond []string
		m, beyond = m.Placed(p, o.Width, o.Height)
		notices = append(notices, beyond...)
	}
	var lost []string
	o.Meta, lost = o.writes().Meta.Carried(Named(o.Format).Title, o.colours(), m)
	return append(notices, lost...)
}
