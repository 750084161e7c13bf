package kernels

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"halorun/internal/colour"
)

// valueParam is the colour of pixels that an operation adds.
var valueParam = Param{Name: "value", Label: "Colour", Kind: KindText, Text: "0", Normalise: normaliseColour, Doc: "colour of added pixels: a name such as white, rrggbb, or samples such as 255 or 90;200;10"}

// normaliseColour accepts a colour's name or code, a sample for all bands, such as 10, or one for each,
// such as 90;200;10.
func normaliseColour(text string) (string, error) {
	if samples, ok := parseSamples(text); ok {
		return samples, nil
	}
	if c, ok := colour.Parse(text); ok {
		return fmt.Sprintf("%d;%d;%d", c[0], c[1], c[2]), nil
	}
	return "", errors.New("use a name such as white, rrggbb, or samples such as 255 or 90;200;10")
}

// parseSamples returns numbers with semicolons between them.
func parseSamples(text string) (string, bool) {
	var samples []string
	for _, field := range strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("; ,\t", r) }) {
		v, err := strconv.ParseFloat(field, 64)
		if err != nil || !(math.Abs(v) <= math.MaxFloat32) || len(field) == 6 && len(text) == 6 {
			return "", false // six digits are a colour's code
		}
		samples = append(samples, formatNumber(v))
	}
	return strings.Join(samples, ";"), len(samples) > 0
}

// numbersOf returns the samples of a normalised colour.
func numbersOf(colour string) (samples []float64) {
	for field := range strings.SplitSeq(colour, ";") {
		v, _ := strconv.ParseFloat(field, 64)
		samples = append(samples, v)
	}
	return samples
}

// filling returns the samples of the pixels that the call adds, or nil if it adds none.
func (c Call) filling() []float64 {
	if c.Def.fills == nil || !c.Def.fills(c.Args) {
		return nil
	}
	return numbersOf(c.Args.Text(valueParam.Name))
}

// fillsInColour reports whether the call adds pixels that are not grey.
func (c Call) fillsInColour() bool {
	s := c.filling()
	return len(s) >= 3 && (s[0] != s[1] || s[0] != s[2])
}

// pixelOf returns the pixel of a normalised colour for pictures with the given number of bands.
// Grey pictures get the grey of a colour, and values outside the type's range its limits.
func pixelOf[T sample](colour string, bands int) ([]byte, error) {
	samples := numbersOf(colour)
	switch {
	case len(samples) == 3 && bands == 1:
		samples = []float64{float64(samples[0]*0.299) + float64(samples[1]*0.587) + float64(samples[2]*0.114)}
	case len(samples) != 1 && len(samples) != bands:
		return nil, fmt.Errorf("value=%s has %d numbers, but the picture has %d bands", colour, len(samples), bands)
	}
	pixel := make([]byte, bands*sizeOf[T]())
	for c := range bands {
		typed[T](pixel)[c] = rounded[T](float32(samples[c%len(samples)]))
	}
	return pixel, nil
}

// pixelWithAlpha is pixelOf for pictures whose last band is alpha. A single number is for all bands,
// so that 0 is transparent. Other colours are opaque, unless they have a number for alpha.
func pixelWithAlpha(colour string, bands int) ([]byte, error) {
	if n := strings.Count(colour, ";") + 1; n == 1 || n == bands {
		return pixelOf[uint8](colour, bands)
	}
	pixel, err := pixelOf[uint8](colour, bands-1)
	return append(pixel, white), err
}

// fillPixels repeats a pixel in a row.
func fillPixels(row, pixel []byte) {
	n := copy(row, pixel)
	for n < len(row) {
		n += copy(row[n:], row[:n])
	}
}
