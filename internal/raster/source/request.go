package source

import (
	"fmt"
	"strings"

	"halorun/internal/codec/zarr"
	"halorun/internal/colour"
	"halorun/internal/samples"
	"halorun/kernels/formula"
	"halorun/kernels/projection"
)

// Request says which samples a plane delivers, and within which limits. It has only values, so a source
// knows nothing else of the job.
type Request struct {
	// These never change the samples.

	MaxPixels int64 `json:"max_pixels"`
	Limits
	// Parallel says that several threads will each read a part, so a file with entry points should be entered there.
	Parallel bool `json:"apart,omitempty"`
	// KeepsStages limits Parallel to files that then record the same stages around user code, so that checkpoints suit any ranks.
	KeepsStages bool `json:"-"`
	// Chunks is Info.Chunks of an earlier opening, which saves the requests for finding that out.
	Chunks zarr.Found `json:"-"`
	// ByPlane says that planes are read one by one, even if they have layers.
	ByPlane bool `json:"-"`
	// Bare allows a header that lacks notices, and metadata that no operation uses.
	Bare bool `json:"-"`

	// The other fields choose the samples.

	Copy
	Bands   []int  `json:"bands,omitempty"`   // samples of a pixel to read, from 1; empty: all except alpha
	Scale   *Scale `json:"scale,omitempty"`   // the samples that become black and white
	Depth   string `json:"depth,omitempty"`   // samples.Keep, Eight, Sixteen or Float; "": see Policy
	Nodata  string `json:"nodata,omitempty"`  // as samples.Options.Nodata
	Project string `json:"project,omitempty"` // [AXIS:]METHOD of the projection that gets the samples
	Strict  bool   `json:"strict,omitempty"`  // refuses even untidy JPEGs
	Salvage bool   `json:"salvage,omitempty"` // reads what is left of a damaged one
	SRGB    bool   `json:"srgb,omitempty"`    // converts the colours to sRGB
	// ForScreens does that where it can. PlainInks converts CMYK by a formula, even if it has a profile.
	ForScreens, PlainInks bool `json:"-"`
	// Stored goes with a Depth that is kept. Samples of few bits are then not stretched, and none are inverted.
	Stored bool `json:"stored,omitempty"`
	// BandNames has a name for each of Bands that is 0. It is nil if all are numbers.
	BandNames []string `json:"band_names,omitempty"`
	// Unscale applies the scale and the offset of each band.
	Unscale bool `json:"unscale,omitempty"`
	// Axes names the dimensions of an array or of a TIFF's pages, such as zyx.
	Axes string `json:"axes,omitempty"`

	// Policy has the defaults for Depth, Nodata, Alpha and the like.
	Policy samples.Policy `json:"-"`
	// GreyOrRGB always gives grey or RGB of 8 bits, and refuses images that need further options for
	// that. Depth, Nodata and Policy.Depth are ignored.
	GreyOrRGB bool `json:"grey_or_rgb,omitempty"`
	// Alpha is samples.Keep, samples.Drop, or "" for the default. Background is a colour behind the image, which
	// replaces alpha unless it is kept; nil for none. Both have no effect on an image without alpha.
	Alpha      string      `json:"alpha,omitempty"`
	Background *colour.RGB `json:"background,omitempty"`

	// NeedsNames asks for Info.AllNames. Planes with other names are then another Form.
	NeedsNames bool `json:"-"`
	// Needs has the only bands that the caller uses. It may be nil. See Info.Narrowed.
	Needs *formula.Uses `json:"-"`

	// Views that combine planes ask for these. They apply only to the planes of files.

	// MaskAsNodata makes masked pixels missing where they would be transparent.
	MaskAsNodata bool `json:"-"`
	// HiddenAsNaN makes NaN the mark of a Nodata that is samples.Transparent.
	HiddenAsNaN bool `json:"-"`
	// NoPalette delivers a single band as it is stored.
	NoPalette bool `json:"-"`
}

// Scale is the range of samples that becomes 0 to white. Integers stop at the ends of their type, and
// NaN becomes 0 in them.
type Scale struct {
	Min  float64 `json:"min"`
	Max  float64 `json:"max"`
	Auto bool    `json:"auto,omitempty"` // raster.Open measures the range
	// Window has the decoder apply the file's window, which gives samples from Min to Max.
	Window bool `json:"window,omitempty"`
}

// IsWindow reports whether s has Window. s may be nil.
func (s *Scale) IsWindow() bool { return s != nil && s.Window }

// These are the texts of a Scale with Auto, and with Window.
const (
	ScaleAuto   = "auto"
	ScaleWindow = "window"
)

// String returns the text that raster.ParseScale reads as s.
func (s *Scale) String() string {
	if s.Auto {
		return ScaleAuto
	}
	if s.Window {
		return ScaleWindow
	}
	return fmt.Sprintf("%v,%v", s.Min, s.Max)
}

// ForStep returns the options of the step between stored and delivered samples.
func (o Request) ForStep() samples.Options {
	s := samples.Options{Policy: o.Policy, Bands: o.Bands, Depth: o.Depth, Nodata: o.Nodata, Alpha: o.Alpha, Background: o.Background}
	if o.GreyOrRGB {
		s.Policy.Depth = samples.GreyOrRGB
	}
	if o.Project != "" {
		s.Policy = o.beforeProjection(s.Policy)
	}
	if o.SRGB { // it computes with the samples
		s.Policy.Palette = samples.Colours
	}
	if o.Scale != nil {
		s.Scale = &samples.Scale{Min: o.Scale.Min, Max: o.Scale.Max}
	}
	return s
}

// beforeProjection returns the policy for the planes that Project reduces.
func (o Request) beforeProjection(p samples.Policy) samples.Policy {
	method := o.Project[strings.Index(o.Project, ":")+1:]
	if projection.Picks(method) && p.Palette >= samples.KeepIndexes {
		p.Palette = samples.KeepIndexes // a projection cannot tell which indexes are transparent
	} else {
		p.Palette = samples.Colours
	}

	// With Transparent, the operations after the projection must not see what alpha hides, either.
	if o.Nodata != samples.Transparent {
		p.Use, p.Mask = samples.Computes, samples.MaskBySamples
	} else if p.Use == samples.Picks {
		p.Use = samples.Computes
	}
	return p
}

// GivenNodata returns Nodata if it replaces the file's own value, and otherwise "".
func (o Request) GivenNodata() string {
	if o.Nodata == samples.File || o.Nodata == samples.Transparent {
		return ""
	}
	return o.Nodata
}

// Heeds reports whether the nodata value and the mask of every file count.
func (o Request) Heeds() bool { return o.Policy.Missing == samples.HeedAll }

// NeedsAlpha reports whether a decoder must not skip alpha.
func (o Request) NeedsAlpha() bool {
	return !o.ForStep().DropsAlpha() || len(o.Bands) > 0 || o.Nodata == samples.Transparent
}
