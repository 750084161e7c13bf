package tiff

import (
	"bytes"
	"encoding/binary"
	"testing"
)

// A file is a camera's raw file wherever its raw data are: in the first directory, in a SubIFD, or in
// a later directory.
func TestIsCameraRaw(t *testing.T) {
	grey := func(x, y, s int) uint64 { return uint64(x + y) }
	make := func(photometric int, more ...field) []byte {
		p := testImage{width: 4, height: 3, samples: 1, bits: 8, photometric: photometric, sample: grey, more: more}
		return p.file()
	}
	// second appends b to a file: as the next directory, or as a SubIFD of the first one.
	second := func(a, b []byte, sub bool) []byte {
		order := binary.LittleEndian
		shift := uint32(len(a))
		first, next := order.Uint32(a[4:]), order.Uint32(b[4:])+shift
		a = append(bytes.Clone(a), b...)
		entries := uint32(order.Uint16(a[first:]))
		if !sub {
			order.PutUint32(a[first+2+12*entries:], next)
			return a
		}
		for i := range entries {
			if e := a[first+2+12*i:]; order.Uint16(e) == tagSubIFDs {
				order.PutUint32(e[8:], next)
			}
		}
		return a
	}
	link := field{tagSubIFDs, typeLong, []uint64{0}}
	for name, c := range map[string]struct {
		file       []byte
		raw, bands bool // with all bands, and with chosen ones
	}{
		"grey":           {make(blackIsZero), false, false},
		"pages":          {second(make(blackIsZero), make(blackIsZero), false), false, false},
		"pyramid":        {second(make(blackIsZero, link), make(blackIsZero), true), false, false},
		"mosaic":         {make(colourFilters), true, false},
		"linear":         {make(linearRaw), true, false},
		"DNG":            {make(blackIsZero, field{tagDNGVersion, typeByte, []uint64{1, 4, 0, 0}}), true, true},
		"in a SubIFD":    {second(make(blackIsZero, link), make(colourFilters), true), true, true},
		"in second page": {second(make(blackIsZero), make(colourFilters), false), true, true},
		"cut short":      {make(colourFilters)[:20], false, false},
	} {
		size := int64(len(c.file))
		if raw, bands := IsCameraRaw(bytes.NewReader(c.file), size, false), IsCameraRaw(bytes.NewReader(c.file), size, true); raw != c.raw || bands != c.bands {
			t.Errorf("%s: %t and %t, not %t and %t", name, raw, bands, c.raw, c.bands)
		}
	}
}
