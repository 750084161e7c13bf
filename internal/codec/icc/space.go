package icc

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"halorun/internal/metadata"
)

// Space is what a file says about the meaning of its samples. The zero Space is sRGB.
type Space struct {
	Profile          []byte
	CICP, GAMA, CHRM []byte // as in the chunks of a PNG
	AdobeRGB         bool   // named by EXIF
}

// SpaceOf returns the space that metadata describe.
func SpaceOf(m metadata.Metadata) Space {
	s := Space{Profile: m.ICC, CICP: m.ColourChunk("cICP")}
	if m.ColourChunk("sRGB") == nil {
		s.GAMA, s.CHRM, s.AdobeRGB = m.ColourChunk("gAMA"), m.ColourChunk("cHRM"), m.IsAdobeRGB()
	}
	return s
}

// Within returns the part of s that a format can hold.
func (s Space) Within(can metadata.Capacity) Space {
	if len(s.Profile) > can.ICC {
		s.Profile = nil
	}
	if !can.Colours {
		s.CICP, s.GAMA, s.CHRM = nil, nil, nil
	}
	s.AdobeRGB = s.AdobeRGB && can.EXIF > 0
	return s
}

// For returns s without a profile that does not suit an image of 1 or 3 channels.
func (s Space) For(channels int) Space {
	kind := "RGB "
	if channels == 1 {
		kind = "GRAY"
	}
	if len(s.Profile) < 20 || string(s.Profile[16:20]) != kind {
		s.Profile = nil
	}
	return s
}

// Key is equal for equal spaces.
func (s Space) Key() [32]byte {
	return sha256.Sum256(fmt.Appendf(nil, "%x %x %x %t %s", s.CICP, s.GAMA, s.CHRM, s.AdobeRGB, s.Profile))
}

// ErrCodes says that a space cannot be converted because of its cICP.
var ErrCodes = errors.New("cICP names HDR or unknown colours")

// ToSRGB returns the conversion to sRGB, or nil if there is nothing to convert. If a file describes its
// colours in several ways, their priority is that of the PNG specification.
func (s Space) ToSRGB() (*Conversion, error) {
	switch coded, known := FromCICP(s.CICP); {
	case known:
		return coded, nil
	case len(s.Profile) > 0:
		return New(s.Profile)
	case s.CICP != nil:
		return nil, ErrCodes
	case s.AdobeRGB:
		return FromAdobeRGB(), nil
	}
	return FromPNG(s.GAMA, s.CHRM), nil
}
