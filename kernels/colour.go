package kernels

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/colour"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// transparent is the value whose samples are 0, in an image that gets alpha if it has none.
const transparent = "transparent"

// valueParam is the colour of pixels that an operation adds.
var valueParam = Param{
	Name: "value", Label: "Colour", Kind: KindText, Text: "0", Normalise: normaliseColour, forBytes: colourForBytes,
	Doc: "colour of added pixels: a name such as white, transparent, rrggbb, or samples such as 255 or 90;200;10",
}

// normaliseColour accepts a colour's name or code, a sample for all bands, such as 10, or one for each,
// such as 90;200;10. A sample may be a percentage or nan. A name becomes its code, whose samples depend
// on their type.
func normaliseColour(text string) (string, error) {
	if strings.EqualFold(text, transparent) || strings.EqualFold(text, "none") {
		return transparent, nil
	}
	if samples, ok := parseSamples(text); ok {
		return samples, nil
	}
	if c, ok := colour.Parse(text); ok {
		return c.String()[1:], nil
	}
	return "", errors.New("use a name such as white, transparent, rrggbb, or samples such as 255 or 90;200;10")
}

// codeOf returns the colour for a text of the form rrggbb.
func codeOf(text string) (c colour.RGB, ok bool) {
	if len(text) != len("rrggbb") {
		return c, false
	}
	return colour.Parse("#" + text)
}

// colourForBytes returns a normalised colour with the samples that it has for 8 bits.
func colourForBytes(text string) string {
	if c, ok := codeOf(text); ok {
		return fmt.Sprintf("%d;%d;%d", c[0], c[1], c[2])
	}
	return text
}

// parseSamples returns numbers with semicolons between them.
func parseSamples(text string) (string, bool) {
	if _, ok := codeOf(text); ok {
		return "", false
	}
	var samples []string
	for _, field := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("; ,\t", r) }) {
		number := strings.TrimSuffix(field, "%")
		v, err := parseNumber(number)
		if err != nil || math.IsInf(v, 0) {
			return "", false
		}
		samples = append(samples, strings.ToLower(formatNumber(v))+field[len(number):])
	}
	text = strings.Join(samples, ";")
	if _, ok := codeOf(text); ok { // six digits
		text += ".0"
	}
	return text, len(samples) > 0
}

// numbersOf returns the samples of a normalised colour, for a type with the given white.
func numbersOf(text string, white float64) (samples []float64) {
	if c, ok := codeOf(text); ok {
		return []float64{float64(c[0]) * white / 255, float64(c[1]) * white / 255, float64(c[2]) * white / 255}
	}
	for field := range strings.SplitSeq(text, ";") {
		number, percent := strings.CutSuffix(field, "%")
		v, _ := strconv.ParseFloat(number, 64)
		if percent {
			v = v * white / 100
		}
		samples = append(samples, v)
	}
	return samples
}

// filling returns the 8-bit samples of the pixels that the call adds, or nil if it adds none.
func (c Call) filling() []float64 {
	if c.Def.fills == nil || !c.Def.fills(c.Args) {
		return nil
	}
	return numbersOf(c.Args.Text(valueParam.Name), math.MaxUint8)
}

// noteBlackFill adds a notice if the call adds black pixels by default, although the user has named another background.
func (a *Adapted) noteBlackFill(call Call) {
	if c := a.Result; call.fillsWithZero(c.Pixel) && c.Behind != nil && *c.Behind != (colour.RGB{}) {
		a.notice("%s adds black pixels, since option background colours only transparent ones; add value=%s to %[1]s", call.Def.Name, c.Behind.String()[1:])
	}
}

// fillsInColour reports whether the call adds pixels that are not grey.
func (c Call) fillsInColour() bool {
	s := c.filling()
	return len(s) >= 3 && !isGrey(s)
}

// fillsTransparently reports whether the call adds pixels with value=transparent.
func (c Call) fillsTransparently() bool {
	return c.filling() != nil && c.Args.Text(valueParam.Name) == transparent
}

// withTransparency returns a pixel that can be transparent. GDAL knows alpha only in two types, so
// the others get a nodata value.
func (p Pixel) withTransparency() Pixel {
	p.Alpha = p.Alpha || p.Type == dtype.Uint8 || p.Type == dtype.Uint16
	return p.marking(Pixel{})
}

// isGrey reports whether the first three samples are the same.
func isGrey(s []float64) bool {
	return math.Float64bits(s[0]) == math.Float64bits(s[1]) && math.Float64bits(s[0]) == math.Float64bits(s[2])
}

// addedSamples returns the numbers of valueParam. On a canvas, one number is a grey, which is opaque.
func (a Args) addedSamples(white float64) []float64 {
	text := a.Text(valueParam.Name)
	samples := numbersOf(text, white)
	isNumber := len(samples) == 1 && text != "" && text != transparent && !math.IsNaN(samples[0])
	if isNumber && hasCanvas(a) {
		return slices.Repeat(samples, 3)
	}
	return samples
}

// addedPixel returns the pixel for valueParam, for images of shape in. Without a value, it is missing
// if samples can be. Grey images get the grey of a colour, and values outside the type's range its
// limits. A single number is also for alpha, so that 0 is transparent. Other colours are opaque, unless
// they have a number for alpha.
func (a Args) addedPixel(in Shape) ([]byte, error) {
	p, given := a.Pixel(), a[valueParam.Name]
	t, bands := p.Type, p.Bands(in)
	samples, alpha := a.addedSamples(t.White()), t.White()
	switch n := len(samples); {
	case n == 1:
		alpha = min(samples[0], alpha)
	case n == 3 && bands == 1 && !isGrey(samples):
		samples = []float64{float64(samples[0]*0.299) + float64(samples[1]*0.587) + float64(samples[2]*0.114)}
		if t.Bytes() == 1 { // halves must not depend on the last bit
			samples[0] = float64(float32(samples[0]))
		}
	case n == 3 && isGrey(samples):
		samples = samples[:1]
	case n == bands+1 && p.Alpha:
		alpha = samples[bands]
	case n != bands:
		return nil, fmt.Errorf("value=%s has %d numbers, but the image has %d bands", colourForBytes(given.text), n, bands)
	}
	pixel := vec.Aligned(in.Channels)
	missing, canMiss := p.Nodata.In(t)
	noColour := given.omitted || given.text == "" || given.text == transparent
	for c := range bands {
		v := samples[c%len(samples)]
		if canMiss && (noColour || v != v) {
			v = missing
		} else if v != v && !t.IsFloat() {
			return nil, fmt.Errorf("value=nan needs floating point or nodata, and the samples are %v; use a number", t)
		}
		t.Set(pixel, c, v)
	}
	if p.Alpha && alpha > 0 {
		t.Set(pixel, bands, alpha)
	}
	return pixel, nil
}

// fillPixels repeats a pixel in a row.
func fillPixels(row, pixel []byte) {
	n := copy(row, pixel)
	for n < len(row) {
		n += copy(row[n:], row[:n])
	}
}
