package source

import (
	"fmt"
	"math"
	"math/bits"
	"slices"

	"halorun/internal/codec/icc"
	"halorun/internal/metadata"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// The limits of an image.
const (
	MaxSide    = math.MaxInt32
	MaxSamples = math.MaxUint16 // per pixel
)

// Header describes a plane. A format sets the size, the metadata, Stored and Deliver. File.Open then parses the metadata,
// and sets what Info says about the delivered samples.
type Header struct {
	Info
	Stored samples.Layout
	// Deliver returns the source whose samples have passed through a step.
	Deliver func(*samples.Step) (Source, error)

	Orientation int        // as in EXIF, 1 to 8
	Levels      [][2]int   // the sizes of the image and its reduced copies; may be nil
	Slabs       []Slab     // that cover this plane, one for each further level of its volume
	Wavelets    bool       // the reduced copies come from the compression itself
	Downsample  [2]float64 // the size of a pixel, in those of level 0
	Corner      [2]float64 // of the first pixel, in those of level 0
	// Expansion is the largest number of pixels that one byte of the file can hold; 0 if the codec
	// has already compared the size of the image with that of the file.
	Expansion int64

	Samples  Samples // for users; zero: as in Stored
	Windowed bool    // the decoder applies the window; see Scale

	// File.Open and views set the rest.

	File      File
	Step      *samples.Step // from Stored to Info
	Budget    *Budget       // for each stream that begins; the owner of the source may change it
	Regridded bool          // the pixels are those of another image's grid
	// Altered says that a view or a profile changes the samples. So they cannot be mapped from the
	// file, or read in layers.
	Altered bool
}

// NewHeader returns the header of an upright image.
func NewHeader(width, height int, stored samples.Layout) *Header {
	h := &Header{Stored: stored, Orientation: 1}
	h.Width, h.Height = width, height
	return h
}

// Samples describes a pixel as the file stores it.
type Samples struct {
	Type    string `json:"sample_type"` // such as uint8, uint12 or float32
	Bands   int    `json:"bands"`       // including alpha
	Alpha   bool   `json:"alpha"`
	Palette bool   `json:"palette"`
	Planar  bool   `json:"planar"`

	// Only DICOM states these.
	StoredBits int              `json:"stored_bits,omitempty"`
	Window     *metadata.Window `json:"window,omitempty"`
}

// CheckSize compares the size in the header with the limits and with the size of the file, before
// memory is allocated for pixels.
func (h *Header) CheckSize(size int64, o Request) error {
	if h.Width < 1 || h.Height < 1 {
		return fmt.Errorf("damaged %s: its header says %d×%d pixels", h.Format, h.Width, h.Height)
	}
	over, pixels := bits.Mul64(uint64(h.Width), uint64(h.Height))
	if over > 0 || pixels > uint64(o.MaxPixels) {
		return &SizeError{h.Width, h.Height, o.MaxPixels}
	}
	if h.Expansion > 0 && pixels/uint64(h.Expansion) > uint64(size) {
		return fmt.Errorf("damaged %s: its header says %d×%d pixels, which do not fit into its %d bytes", h.Format, h.Width, h.Height, size)
	}
	return nil
}

// SetNodata gives each stored band its value for missing samples.
func (h *Header) SetNodata(values []dtype.Nodata) {
	h.Stored.Nodata, h.Stored.Nodatas = "", values
	if len(slices.Compact(slices.Clone(values))) == 1 {
		h.Stored.Nodata, h.Stored.Nodatas = values[0], nil
	}
}

// TakeAsChannels applies Policy.AreMeasurements to the alpha of a TIFF. By default, tifffile stores any four channels as RGBA.
func (h *Header) TakeAsChannels(o Request) {
	if len(o.Bands) == 0 && o.Policy.AreMeasurements {
		h.DenyAlpha()
	}
}

// DenyAlpha makes a band like any other of what a TIFF calls alpha.
func (h *Header) DenyAlpha() {
	if l := &h.Stored; l.Alpha > 0 {
		plain := samples.Plain(l.Bands, l.Bits)
		l.Alpha, l.Associated = 0, false
		l.Colours, l.NoColours = plain.Colours, plain.NoColours
		h.Corrections = append(h.Corrections, "channel stored as alpha")
	}
}

// Inks returns the conversion for the decoder of a CMYK image, or nil for the decoder's plain formula.
func (h *Header) Inks(profile []byte, o Request) icc.Inks {
	if !o.SRGB && (o.PlainInks || len(profile) == 0) {
		return nil
	}
	inks := icc.NewInks(profile)
	if h.SRGB = inks != nil; h.SRGB {
		h.Altered = true
		h.Corrections = append(h.Corrections, "profile of CMYK")
	} else {
		h.Notices.Addf("colours are approximate: the CMYK image has no usable ICC profile")
	}
	return inks
}
