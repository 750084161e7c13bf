package view

import (
	"errors"
	"slices"

	"halorun/internal/codec/icc"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/kernels/dtype"
)

// SRGB returns a plane whose colours are converted to sRGB. After an error, the caller must close the source.
func SRGB(from source.Source) (source.Source, error) {
	in := from.Describe()
	if in.SRGB { // the decoder converts
		return from, nil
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
	if c == nil {
		return from, nil
	}
	v := &inSRGB{source.ViewOf(from), c}
	v.Header.SRGB = true
	return v, nil
}

// ForScreens is SRGB for a result that cannot hold a profile. It leaves all but plain colours of 8 bits as they are.
func ForScreens(from source.Source) source.Source {
	in := from.Describe()
	if in.Type != dtype.Uint8 || in.Colours() != 3 || in.Kind != metadata.Colours || in.Narrowed {
		return from
	}
	v, _ := SRGB(from) // after an error, a notice says that the profile is dropped
	if _, converts := v.(*inSRGB); !converts {
		return from
	}
	v.Describe().Corrections = append(slices.Clip(in.Corrections), "colours for screens")
	return v
}

type inSRGB struct {
	source.View
	conversion *icc.Conversion
}

func (v *inSRGB) Read(b source.Box) error {
	if err := v.Source.Read(b); err != nil {
		return err
	}
	for _, row := range b.Rows() {
		v.conversion.Apply(row, v.Header.Channels)
	}
	return nil
}
