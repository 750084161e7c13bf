package raster

import (
	"cmp"
	"strconv"

	"halorun/internal/option"
)

const (
	// DefaultQuality is that of a JPEG for which nothing has chosen one.
	DefaultQuality = 95
	// KeepQuality gives a JPEG the quality of the JPEG that it is made from, and DefaultQuality to what
	// is made from another format.
	KeepQuality = -1

	// photoJPEG is the quality that ChooseQuality gives a JPEG. Above 85, JPEGs from the web would grow.
	photoJPEG = 85
	// PhotoQuality is that of other formats. WebP then has the same SSIM, about 0.965; see bench/scripts/quality.
	PhotoQuality = 80

	keepQuality = "keep" // KeepQuality for users
)

// UsualQuality is DefaultQuality for any format.
func UsualQuality(format string) int {
	return cmp.Or(Named(format).Writes.UsualQuality, DefaultQuality)
}

// ChooseQuality sets the quality that keeps a photograph good, and about as large as it was.
func (o *Output) ChooseQuality(in Info) {
	switch {
	case !o.UsesJPEG():
		o.Quality = PhotoQuality
	case in.Fineness != nil:
		o.Quality = KeepQuality
	default:
		o.Quality = min(photoJPEG, UsualQuality(o.Format))
	}
}

// ParseQuality parses a quality from 1 to 100, or keep.
func ParseQuality(s string) (int, error) {
	if s == keepQuality {
		return KeepQuality, nil
	}
	q, err := strconv.ParseInt(option.Decimal(s), 0, 32)
	if err != nil || q < 1 || q > 100 {
		return 0, option.Errorf("quality", " %.20q: use 1 to 100, keep or auto", s)
	}
	return int(q), nil
}

// FormatQuality returns the text that ParseQuality reads as q.
func FormatQuality(q int) string {
	if q == KeepQuality {
		return keepQuality
	}
	return strconv.Itoa(q)
}

// The values of Output.Subsampling.
const Subsampling444, Subsampling420 = "444", "420"

// ParseSubsampling checks a value of Output.Subsampling.
func ParseSubsampling(s string) (string, error) {
	if s != Subsampling444 && s != Subsampling420 {
		return "", option.Errorf("subsampling", " %.20q: use 444 or 420", s)
	}
	return s, nil
}

// UsesJPEG reports whether the file or its tiles are JPEGs.
func (o Output) UsesJPEG() bool { return cmp.Or(o.Compression, o.Writes().Usual, o.Format) == "jpeg" }

// HasQuality reports whether Quality has an effect. In a format that has a quality, the default compression uses it,
// unless that is PNG.
func (o Output) HasQuality() bool {
	return o.UsesJPEG() || o.Writes().Quality && o.Compression == "" && o.Writes().Usual != "png"
}
