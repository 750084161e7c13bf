package raster

import (
	"errors"

	"halorun/internal/codec/icc"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/kernels/dtype"
)

// toSRGB returns the conversion of the picture's colours, or nil if there is nothing to convert.
func (in *Info) toSRGB() (*icc.Conversion, error) {
	if in.srgb { // the decoder converts
		return nil, nil
	}
	c, err := icc.SpaceOf(in.Meta).ToSRGB()
	switch {
	case errors.Is(err, icc.ErrSpace):
		in.Notices.Add(notice.Of("colours converted without their profile: %s", err).Advise("'vips icc_transform' uses it"))
	case errors.Is(err, icc.ErrCodes):
		in.Notices.Add(notice.Of("colours not converted to sRGB: %s", err).Advise("ffmpeg converts them"))
	case err != nil:
		return nil, err
	case c != nil && (in.Type != dtype.Uint8 || in.Channels > 4 || in.Channels%2 == 0 != in.Alpha):
		return nil, option.Errorf("profile", " srgb converts only grey and RGB of 8 bits; add option depth=8 or choose bands with option bands, or leave it out")
	case c != nil && in.Nodata != "":
		return nil, option.Errorf("profile", " srgb would change the value of missing samples; leave it out, or leave out option nodata")
	}
	in.srgb = c != nil
	return c, nil
}

// inks returns the conversion for the decoder of a CMYK picture, or nil for the decoder's plain formula.
func (in *Info) inks(profile []byte, o Options) icc.Inks {
	if !o.SRGB {
		return nil
	}
	inks := icc.NewInks(profile)
	if in.srgb = inks != nil; in.srgb {
		in.Corrections = append(in.Corrections, "profile of CMYK")
	} else {
		in.Notices.Addf("colours are approximate: the CMYK image has no usable ICC profile")
	}
	return inks
}
