package tiff

import (
	"encoding/binary"
	"fmt"
	"image/color"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// samples describes the decoded samples of a directory whose layout is supported.
func (d *directory) samples(l layout) (s samples.Layout, err error) {
	s = samples.Layout{
		Type: l.sampleType(), Bits: l.bits, Big: d.order == binary.BigEndian, Bands: l.samples, Planar: l.planar,
		Inverted: l.photometric == whiteIsZero, AsLibtiff: true, NoRange: l.noRange(), NotRGB: l.colours() == 1,
	}
	if l.padding > 0 && l.format == sampleUnsigned {
		s.Bits, s.Padded = l.depth(), true
	}
	colours := l.colours()
	s.BeginsWithRGB = l.photometric == colourRGB && l.samples > 3
	s.Alpha, s.Associated = l.alphaBand(colours)
	s.Extra = min(len(l.extra), l.samples-colours)
	if s.NoColours, s.Unknown = l.unknownColours(), true; s.NoColours != nil {
		return s, nil
	}
	switch {
	case l.photometric == colourMap:
		s.Palette, err = d.palette(l.depth())
	case l.lab():
		s.Model = d.labConverter(l).row
	case l.photometric == colourYCbCr && l.compression != compressJPEG:
		s.Model = d.yccTables().row
	}
	// ExtraSamples may say that band 2 is data.
	many := l.samples > colours+1 || l.samples == 2 && len(l.extra) > 0 && !l.alpha() && s.Palette == nil
	s.Unknown = s.Palette != nil || s.Model != nil
	if many && l.photometric != colourInks {
		s.NoColours = notice.Errorf("the TIFF has %d bands; %s", l.samples, chooseBands)
	} else {
		s.Colours = colours
	}
	return s, err
}

func (l layout) sampleType() dtype.Type {
	name := map[uint64]string{sampleUnsigned: "uint", sampleSigned: "int", sampleFloat: "float"}[l.format]
	if t, ok := dtype.Parse(fmt.Sprint(name, l.bits)); ok {
		return t
	} else if l.format == sampleFloat {
		return dtype.Float32
	}
	return samples.Unsigned(l.bits)
}

// colours returns the number of samples that make a colour, or 0 if that is unknown.
func (l layout) colours() int {
	return map[uint64]int{whiteIsZero: 1, blackIsZero: 1, colourMap: 1, colourRGB: 3, colourYCbCr: 3, colourInks: 4, colourCIELab: 3, colourICCLab: 3}[l.photometric]
}

// alphaBand returns the sample that holds alpha, from 1, or 0. Only ExtraSamples says which one does. Those
// samples are the last ones of a pixel.
func (l layout) alphaBand(colours int) (band int, associated bool) {
	for i, kind := range l.extra {
		if band = max(l.samples-len(l.extra), colours) + i + 1; band <= l.samples && (kind == 1 || kind == 2) {
			return band, kind == 1
		}
	}
	return 0, false
}

// noRange returns an error unless the samples go from black to white.
func (l layout) noRange() error {
	const needs = " needs option scale=MIN,MAX: MIN becomes black and MAX white"
	switch {
	case l.format == sampleFloat:
		return notice.Errorf("TIFF with floating-point samples" + needs)
	case l.format == sampleSigned:
		return notice.Errorf("TIFF with signed samples" + needs)
	case l.bits > 16:
		return fmt.Errorf("TIFF with %d bits per sample"+needs, l.bits)
	}
	return nil
}

// chooseBands is the advice in errors about bands.
const chooseBands notice.Text = "choose one band for grey, or three for red, green and blue, with option bands"

// unknownColours returns an error if the image has colours that cannot be converted.
func (l layout) unknownColours() error {
	switch usual := l.format == sampleUnsigned && (l.bits == 8 || l.bits == 16); {
	case l.colours() == 0:
		return notice.Errorf("unsupported TIFF photometric interpretation %d; supported: grey, RGB, palettes, CMYK, YCbCr and CIE Lab; convert the file to RGB with tiff2rgba, or %s", l.photometric, chooseBands)
	case l.photometric == colourInks && (!usual || l.samples < 4 || !l.cmyk):
		return notice.Errorf("unsupported TIFF with %d inks of %d bits; supported: CMYK with 8 or 16 bits; otherwise %s", l.samples, l.bits, chooseBands)
	case l.lab() && !usual:
		return notice.Errorf("unsupported TIFF with CIE Lab colours of %d bits; supported: 8 and 16; otherwise %s", l.bits, chooseBands)
	case l.photometric == colourMap && l.format != sampleUnsigned:
		return notice.Errorf("unsupported TIFF palette for samples that are not unsigned; read them with option bands=1")
	case l.samples < l.colours():
		return notice.Errorf("TIFF with only %d samples per pixel, but photometric interpretation %d needs %d; read one band as grey with option bands=1", l.samples, l.photometric, l.colours())
	}
	return nil
}

// palette reads the colours. Their values should have 16 bits. If all of them are below 256, they have
// 8 bits, as in libtiff.
func (d *directory) palette(bits int) (metadata.Palette, error) {
	vs, n := d.list(tagColorMap, 3<<16), 1<<bits
	if d.err != nil {
		return nil, d.err
	}
	if len(vs) != 3*n {
		return nil, fmt.Errorf("its palette has %d values, not %d", len(vs), 3*n)
	}
	gain := uint64(1)
	if slices.Max(vs) < 256 {
		gain = 257
	}
	colours := make(metadata.Palette, n)
	for i := range colours {
		colours[i] = color.NRGBA64{R: uint16(vs[i] * gain), G: uint16(vs[n+i] * gain), B: uint16(vs[2*n+i] * gain), A: 0xffff}
	}
	return colours, nil
}
