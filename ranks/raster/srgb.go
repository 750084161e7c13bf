package raster

import (
	"errors"

	"halorun/internal/codec/icc"
)

// toSRGB returns the conversion of the picture's colours, or nil if there is nothing to convert. If a
// file describes its colours in several ways, their priority is that of the PNG specification.
func (in *Info) toSRGB() (c *icc.Conversion, err error) {
	m := in.Meta
	codes := m.ColourChunk("cICP")
	coded, known := icc.FromCICP(codes)
	switch {
	case known:
		c = coded
	case len(m.ICC) > 0:
		if c, err = icc.New(m.ICC); errors.Is(err, icc.ErrSpace) {
			in.Notices = append(in.Notices, "colours converted without their profile: "+err.Error()+"; 'vips icc_transform' uses it")
			return nil, nil
		}
	case codes != nil:
		in.Notices = append(in.Notices, "colours not converted to sRGB: cICP names HDR or unknown colours; ffmpeg converts them")
	case m.ColourChunk("sRGB") != nil:
	case m.IsAdobeRGB():
		c = icc.FromAdobeRGB()
	default:
		c = icc.FromPNG(m.ColourChunk("gAMA"), m.ColourChunk("cHRM"))
	}
	in.srgb = c != nil
	return c, err
}
