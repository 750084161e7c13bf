// Package samples is the one step between the samples that a file stores and those that operations get.
//
//	decoder ─► rows as a Layout describes them ─► Step.Row ─► rows of Step.Type
//
// A Step picks bands, looks up palettes, converts the type, marks missing samples, and keeps, drops or
// flattens alpha. Decoders call it for each row while that row is in the processor's cache, so no copy of
// the stored image exists.
//
// New first makes all decisions, in a plan, and then builds a chain: a gatherer, which copies the
// picked bands out of the stored row, and stages, each of which converts the result of the one
// before. A sample is missing if it has the nodata value or the file's mask hides it. If the file
// has no single nodata value to offer, the spare value of the type (dtype.Type.Spare) marks missing
// samples. A correction names a case in which earlier versions delivered other samples.
package samples

import (
	"cmp"
	"math"

	"halorun/internal/codec/icc"
	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Layout describes pixels as a file stores them, after decompression.
type Layout struct {
	Type dtype.Type // holds each stored sample exactly
	// Bits is the size of a stored sample. Samples that do not fill whole bytes are packed, the highest
	// bit first. A Float32 of 16 bits is IEEE's binary16.
	Bits   int
	Padded bool // such samples are not packed: each has the bytes of its Type
	Big    bool // big-endian
	Bands  int  // with alpha
	Planar bool // each band has rows of its own

	// Colours is the number of first bands that give a pixel its colour: 1 for grey or an index, 3, or 4
	// for CMYK. It is 0 if NoColours is set.
	Colours       int
	NotRGB        bool                     // the file does not call its bands red, green and blue
	BeginsWithRGB bool                     // it does call the first three so, although there are more
	Inverted      bool                     // 0 is white
	Palette       metadata.Palette         // of the indexes in the first band; others are black
	ClearPalette  bool                     // the colours of Palette have alpha
	GreyPalette   bool                     // Palette gives one band instead of three
	Intensities   bool                     // the indexes are measured values, and Palette is only for the screen
	Model         func(rgb, stored []byte) // converts a row of three bands, little-endian, to RGB of 8 bits

	Alpha      int      // the band, from 1; 0: none
	Associated bool     // colours were multiplied by alpha
	Extra      int      // the number of bands after the colours; Associated does not apply to them
	Key        []uint16 // the one colour that is transparent; may be nil
	Masked     bool     // Step.Row can get a mask
	Nodata     dtype.Nodata
	Nodatas    []dtype.Nodata // replaces Nodata by a value for each band, or ""; only with whole samples that are not Inverted

	White     float64 // the sample that is white and opaque; 0: the greatest integer, or 1
	Stretched bool    // samples of a byte are stretched, so that White becomes 255

	// Without these errors, an image becomes grey or RGB of 8 bits unless the options say otherwise.
	// With one of them it keeps its samples, or is refused if that is not allowed.
	NoRange   error // it is unknown which samples are black and white
	NoColours error // the bands are neither grey nor RGB
	Unknown   bool  // NoColours always refuses the image: it has colours that cannot be converted

	AsLibtiff bool // stretched samples are rounded, and 1 bit may be a mask
}

// Bytes returns the Layout of grey or RGB with 8 bits, perhaps with alpha as the last of the bands.
func Bytes(bands int, alpha bool) Layout {
	l := Layout{Bits: 8, Bands: bands, Colours: bands}
	if alpha {
		l.Colours, l.Alpha = bands-1, bands
	}
	return l
}

// Unsigned returns the smallest type for up to 16 bits.
func Unsigned(bits int) dtype.Type {
	if bits > 8 {
		return dtype.Uint16
	}
	return dtype.Uint8
}

// HasAlpha reports whether pixels may be transparent, apart from a mask.
func (l Layout) HasAlpha() bool { return l.Alpha > 0 || l.Key != nil || l.ClearPalette }

func (l Layout) white() float64 {
	switch {
	case l.White != 0:
		return l.White
	case l.Bits%8 != 0:
		return math.Ldexp(1, l.Bits) - 1
	}
	return l.Type.White()
}

// Options say which samples a Step delivers.
type Options struct {
	Bands []int // from 1; empty: all except alpha
	// Needs returns which of the picked bands the caller uses, from 1 and in ascending order. The Step may deliver
	// only these; it then is Narrowed. Needs may be nil.
	Needs  func(picked []int) []int
	Depth  string // Keep, Eight, Sixteen or Float; "": see Policy
	Scale  *Scale
	Nodata string // File, Transparent, None, or a dtype.Nodata in the units of the file
	// Unscale has the scale and the offset of each stored band, which are applied before Depth and Scale. It may be nil.
	// If they change no band that is picked, the samples keep their type.
	Unscale []metadata.Meaning

	Alpha      string      // Keep delivers it as the last band; Drop; "": see Policy
	Background *colour.RGB // replaces alpha unless that is kept; may be nil
	Inks       icc.Inks    // converts CMYK; nil: a plain formula
	Policy     Policy
}

// Values of Options.Depth, Nodata and Alpha.
const (
	Keep, Eight, Sixteen, Float = "keep", "8", "16", "float"
	File, None, Drop            = "file", "none", "drop"
	// Transparent is File, but pixels whose alpha is 0 are missing, too.
	Transparent = "alpha"
)

// MaxBands is the most bands that a Step delivers, without alpha.
const MaxBands = 1024

// Scale is the range of samples that becomes 0 to white: (v − Min)·white / (Max − Min), in float64.
// Integers are rounded, halves up, and end at the limits of their type. NaN becomes 0 in them.
type Scale struct{ Min, Max float64 }

// DropsAlpha reports whether alpha is ignored.
func (o Options) DropsAlpha() bool {
	return !o.keepsAlpha() && cmp.Or(o.Background, o.Policy.Ground) == nil
}

// asksForAlpha reports whether the user wants alpha, for which a mask then stands.
func (o Options) asksForAlpha() bool { return o.Alpha == Keep && o.Policy.Depth != GreyOrRGB }

func (o Options) keepsAlpha() bool {
	byDefault := o.Policy.Alpha >= KeepAlpha && o.Alpha == "" && o.Background == nil && len(o.Bands) == 0
	return o.Alpha == Keep && o.Policy.Alpha != NoAlpha || byDefault
}

// Plain returns the layout of bands that are grey or RGB if there are one or three.
func Plain(n, bits int) Layout {
	l := Layout{Type: Unsigned(bits), Bits: bits, Bands: n, Colours: n, NotRGB: n != 3}
	if n != 1 && n != 3 {
		l.Colours, l.NoColours = 0, notice.Errorf("the image has %d bands; choose one for grey, or three for red, green and blue, with option bands, such as option bands=1", n)
	}
	return l
}
