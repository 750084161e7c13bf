package npy

import (
	"cmp"
	"fmt"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// Size drops leading dimensions of 1 from h.Shape, and returns the rest as the size of an image.
// The shape (1, a, b) with b > 4 counts as a × b pixels, unless bands says that b counts bands.
func (h *Header) Size(bands bool) (height, width, samples int, err error) {
	dimensions, text := len(h.Shape), ShapeText(h.Shape)
	h.dropOnes(bands)
	s := append(slices.Clip(h.Shape), 1)
	if len(h.Shape) == 2 || len(h.Shape) == 3 {
		return s[0], s[1], s[2], nil
	}
	remedy := notice.Text("change the shape with numpy.reshape")
	if example := map[int]notice.Text{4: "zyxc", 5: "tzyxc"}[dimensions]; example != "" {
		remedy = "name its dimensions with option axes, such as option axes=" + example
	}
	return 0, 0, 0, notice.Errorf("unsupported .npy shape %s; supported: (height, width) and (height, width, bands); %s", text, remedy)
}

// dropOnes drops leading dimensions of 1, such as those of a batch, as long as the rest is an image.
// An image of one row keeps its shape: (1, width, bands).
func (h *Header) dropOnes(bands bool) {
	for len(h.Shape) > 3 && h.Shape[0] == 1 {
		h.Shape = h.Shape[1:]
	}
	if s := h.Shape; len(s) == 3 && s[0] == 1 && s[2] > 4 && !bands {
		h.Shape = s[1:]
	}
}

// Misreading says how a shape was read if it is more probably that of a stack, or has its bands first. The array had
// the given number of dimensions before dropOnes.
func Misreading(shape []int, dimensions int, what string) notice.List {
	const fewBands, smallPlane = 4, 16
	if len(shape) != 3 || shape[0] < 2 || min(shape[1], shape[2]) <= fewBands {
		return nil
	}
	height, width, bands := shape[0], shape[1], shape[2]
	oblong := func(a, b int) float64 { return float64(max(a, b)) / float64(min(a, b)) }
	flat := height <= min(width, bands)/2 && oblong(width, bands) < oblong(height, width)
	square := width == bands && width >= smallPlane
	if !flat && !square {
		return nil
	}
	n := notice.Of("the %s %s was read as (height, width, bands)", what, ShapeText(shape))
	if dimensions > len(shape) {
		words := notice.Textf("option axes names its %d dimensions in another way, such as {}", dimensions)
		return notice.List{n.Use("axes="+"tzcyx"[max(0, 5-dimensions):], words)}
	}
	return notice.List{n.Use("axes=cyx", "for bands first, use {}, and for a stack option axes=zyx")}
}

// Layout describes the values as pixels of that many bands.
func (h *Header) Layout(bands int) (l samples.Layout, err error) {
	name, bits := TypeName(h.Descr)
	t, ok := dtype.Parse(cmp.Or(map[string]string{"bool": "uint8", "float16": "float32"}[name], name))
	if !ok {
		return l, fmt.Errorf("unsupported .npy type %.40q; supported: integers, floating point and bool; convert the array with numpy.astype", h.Descr)
	}
	l = samples.Plain(bands, bits)
	l.Type, l.Big = t, h.Descr[0] == '>'
	if name == "bool" {
		l.White, l.Stretched = 1, true
	}
	l.NotRGB = l.NotRGB || t.IsFloat() || t.IsSigned()
	if t != dtype.Uint8 {
		l.NoRange = notice.Errorf(".npy type %s needs option scale=MIN,MAX: MIN becomes black and MAX white", h.Descr)
	}
	if l.NoColours != nil {
		l.NoColours = fmt.Errorf(".npy shape %s: %w", ShapeText(h.Shape), l.NoColours)
	}
	return l, nil
}
