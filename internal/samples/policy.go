package samples

import (
	"slices"

	"halorun/internal/colour"
	"halorun/kernels/dtype"
)

// Policy says what happens to depth, alpha, missing samples, palettes and channels, unless an option says otherwise.
// It is all that a reader knows of a job. The zero value, which features and viewers use, treats an image like a
// photograph. In each rule, a greater value keeps more. Package recipe chooses the rules.
type Policy struct {
	Depth DepthRule
	Alpha AlphaRule
	// Ground, unless it is nil, is shown behind the image where alpha would otherwise be dropped. It is white.
	Ground  *colour.RGB
	Missing MissingRule
	Mask    MaskRule // with HeedAll
	Palette PaletteRule
	// JoinsChannels makes the channels that a file stores as pages the bands of one plane.
	JoinsChannels bool
	// AreMeasurements says that bands which the file or the user calls channels are neither colours nor alpha.
	AreMeasurements bool

	Use     Use
	Meaning Meaning
	Bits    bool // the caller takes single bits, so integers of 32 bits become float64 instead of float32
	// Widens makes StoredValue deliver floats if missing samples would otherwise take a value from
	// the valid ones.
	Widens bool
	// AlphaFor, unless it is nil, limits AlphaForCaller to these types of delivered samples.
	AlphaFor []dtype.Type
	Holds    Capacity

	// A view over several files sets these for each file.
	AddsMissing bool // the view adds missing pixels, so the result needs a value for them unless it has alpha
	OneNodata   bool // other files mark missing samples in other ways, so all get the spare value
	// Order has the stored band, from 1, that stands for each band of the first file. It may be nil.
	Order          []int
	AlwaysUnscales bool // Options.Unscale gives floating point even if it changes no band
}

// DepthRule says what happens to the type of the samples.
type DepthRule int

// The values of DepthRule.
const (
	GreyOrRGB   DepthRule = iota - 1 // as EightBits, but other images are refused; Options.Depth and Nodata are ignored
	EightBits                        // grey and RGB of up to 16 bits become 8 bits; other images keep their type
	KeepDepth                        // all images keep their type
	StoredValue                      // samples are also neither stretched nor inverted
)

// AlphaRule says whether alpha is delivered.
type AlphaRule int

// The values of AlphaRule.
const (
	NoAlpha        AlphaRule = iota - 1 // never, since the result cannot hold it
	DropAlpha                           // only if Options.Alpha asks for it
	KeepAlpha                           // unless Options.Alpha, Background or Bands leave it out
	AlphaForCaller                      // as KeepAlpha, although the result cannot hold it
)

// MissingRule says whether the file's nodata value and mask count.
type MissingRule int

// The values of MissingRule.
const (
	IgnoreInPhotos MissingRule = iota // only in images that are not grey or RGB of up to 16 bits
	HeedAll                           // always; without a nodata value, the mask follows the MaskRule
)

// MaskRule says what a file's mask becomes, unless the caller only picks pixels. Alpha leaves the samples as they are, but only some
// operations leave out what it hides. A value for missing samples changes the valid samples of that value.
type MaskRule int

// The values of MaskRule.
const (
	MaskBySamples MaskRule = iota // alpha for grey and RGB of up to 16 bits, and otherwise a value
	MaskAsAlpha
	MaskAsValue
)

// PaletteRule says what an image with a palette gives if its depth is kept.
type PaletteRule int

// The values of PaletteRule.
const (
	Colours          PaletteRule = iota
	RefuseIndexes                // an error, since the caller would average the indexes
	KeepIndexes                  // the indexes and Step.Palette, unless alpha needs the colours
	KeepClearIndexes             // also with transparent colours
)

// Use says what the caller first does with the samples.
type Use int

// The values of Use.
const (
	Computes Use = iota
	Picks        // it only moves or repeats pixels
	ToFloats     // it converts them to float32, so the Step may do that to have NaN for missing ones
)

// Meaning says what the samples are to the caller.
type Meaning int

// The values of Meaning.
const (
	Levels  Meaning = iota
	Objects         // it finds objects in what it computes from them
	Classes         // the values themselves mark objects, so a TIFF of one bit is not inverted
)

// Capacity says what the result can hold, so that a notice names only remedies that work. The zero value is unknown.
type Capacity struct {
	Types    []dtype.Type
	AnyBands bool
	Palette  bool
	Profile  int  // bytes
	Scan     bool // it has an affine, but no nodata value
	Lossy    bool // it is only for looking at
}

// Type reports whether the result may hold samples of a type.
func (c Capacity) Type(t dtype.Type) bool { return c.Types == nil || slices.Contains(c.Types, t) }

// OnlyBytes reports whether the result has 8 bits in any case.
func (c Capacity) OnlyBytes() bool { return !c.Type(dtype.Uint16) && !c.Type(dtype.Float32) }

// Labels returns the policy that gives the stored numbers of objects or classes.
func Labels() Policy { return Policy{Depth: StoredValue, Palette: KeepClearIndexes, Meaning: Classes} }

// FindsObjects reports whether the caller looks for objects, rather than getting them numbered.
func (p Policy) FindsObjects() bool { return p.Meaning != Levels && p.Depth != StoredValue }

// stored applies Order to some bands.
func (p Policy) stored(bands []int) []int {
	bands = slices.Clone(bands)
	for i, band := range bands {
		if band >= 1 && band <= len(p.Order) {
			bands[i] = p.Order[band-1]
		}
	}
	return bands
}
