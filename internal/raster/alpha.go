package raster

import (
	"halorun/internal/colour"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/samples"
)

// The values of Options.Alpha.
const AlphaKeep, AlphaDrop = samples.Keep, samples.Drop

// withAlpha lists the output formats that hold alpha.
func withAlpha() string {
	return Titles("or", func(f *Format) bool { return f.Writes.Alpha && !f.Scan })
}

// HoldsAlpha reports whether the output format with the given name can hold alpha.
func HoldsAlpha(format string) bool { return Named(format).Writes.Alpha }

// CheckAlpha returns an error if alpha is to be kept, the given output format cannot hold it, and no
// background replaces it.
func (o Options) CheckAlpha(format string) error {
	if o.Alpha != AlphaKeep || o.Background != nil || HoldsAlpha(format) {
		return nil
	}
	return option.Errorf("keep-alpha", ": %s cannot hold alpha; write %s, or add option background=white", Named(format).Title, withAlpha())
}

// explainAlpha adds to notices about dropped alpha what the user can do.
func explainAlpha(notices notice.List) {
	for i, n := range notices {
		if n.Kind == notice.AlphaDropped {
			notices[i] = n.Use("background=white", "{} fills them")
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
