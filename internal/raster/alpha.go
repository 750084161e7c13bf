package raster

import (
	"halorun/internal/colour"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/kernels/dtype"
)

// AlphaKeep is the value of Options.Alpha that delivers alpha as the last sample of each pixel.
const AlphaKeep = "keep"

// AlphaDrop is the value of Options.Alpha that overrides Options.Heeds.
const AlphaDrop = "drop"

// withAlpha lists the output formats that hold alpha.
func withAlpha() string { return Titles("or", func(f *Format) bool { return f.Writes.Alpha }) }

// HoldsAlpha reports whether an output format, as in Output.Format, can hold alpha.
func HoldsAlpha(format string) bool { return Named(format).Writes.Alpha }

// CheckAlpha returns an error if alpha is to be kept, the given output format cannot hold it, and no
// background replaces it.
func (o Options) CheckAlpha(format string) error {
	if o.Alpha != AlphaKeep || o.Background != nil || HoldsAlpha(format) {
		return nil
	}
	return option.Errorf("keep-alpha", ": %s cannot hold alpha; write %s, or add option background=white", Named(format).Title, withAlpha())
}

// For returns the options for reading a picture that will be written in the given format. Alpha is
// kept only if the format can hold it.
func (o Options) For(format string) Options {
	o.format = format
	return o
}

// WithAlpha returns options that keep alpha for the wanted types of delivered samples, although the
// output's format cannot hold it. wanted may be nil.
func (o Options) WithAlpha(wanted func(dtype.Type) bool) Options {
	o.flattensLast = wanted
	return o
}

// keepsAlpha reports whether alpha may be delivered.
func (o Options) keepsAlpha() bool {
	byDefault := o.Heeds && o.Alpha == "" && o.Background == nil && len(o.Bands) == 0
	return (o.Alpha == AlphaKeep || byDefault) && o.mayKeepAlpha()
}

// mayKeepAlpha reports whether the caller has a use for alpha.
func (o Options) mayKeepAlpha() bool {
	return o.flattensLast != nil || o.format == "" || HoldsAlpha(o.format)
}

// needsAlpha reports whether a decoder must not skip alpha.
func (o Options) needsAlpha() bool { return o.keepsAlpha() || o.Background != nil || len(o.Bands) > 0 }

// explainAlpha adds to notices about dropped alpha what the user can do.
func (o Options) explainAlpha(notices notice.List) {
	holds := o.format == "" || HoldsAlpha(o.format)
	for i, n := range notices {
		switch {
		case n.Kind != notice.AlphaDropped:
		case !holds:
			notices[i] = n.Use("background=white", "{} fills them")
		case o.Alpha == "" && !o.GreyOrRGB:
			notices[i] = n.Use("background=white", "{} fills them").Keeps("keep-alpha", "them transparent")
		default:
			notices[i] = n.Use("keep-alpha", "use {}, or fill them with option background=white")
		}
	}
}

// ParseBackground parses a colour as colour.Parse does.
func ParseBackground(s string) (*colour.RGB, error) {
	c, ok := colour.Parse(s)
	if !ok {
		return nil, option.Errorf("background", " %.40q: use a name such as white, #rrggbb, or three numbers from 0 to 255 such as 255,128,0", s)
	}
	return &c, nil
}

// colours returns the number of channels without alpha.
func (o Output) colours() int {
	if o.Alpha {
		return o.Channels - 1
	}
	return o.Channels
}
