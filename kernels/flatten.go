package kernels

import (
	"slices"

	"halorun/internal/codec/alpha"
	"halorun/internal/colour"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/perpixel"
	"halorun/kernels/internal/vec"
)

// AddsTransparencyTo reports whether the chain adds pixels that are not opaque to an image with alpha.
func (c Chain) AddsTransparencyTo(t dtype.Type) bool {
	for _, call := range c {
		t = call.typeAfter(t)
		if call.filling() == nil {
			continue
		}
		if s := call.Args.addedSamples(t.White()); len(s) != 3 && !(s[len(s)-1] >= t.White()) { // see addedPixel
			return true
		}
	}
	return false
}

// typeAfter returns the type of the call's result. Unlike StagesOf, it needs no image.
func (c Call) typeAfter(t dtype.Type) dtype.Type {
	switch name := c.Def.Name; {
	case name == "cast":
		t, _ = dtype.Parse(c.Args.Text("type"))
	case name == "project":
		t = newProjecting(c.Args, Pixel{Type: t}, 1).outPixel().Type
	case name == "edges" || name == "heatmap" || name == "colormap" || name == "hillshade":
		t = dtype.Uint8
	case name == distanceName && givesLabel(c.Args):
	case name == "calc" || name == "slope" || name == distanceName || !t.Computes() && !c.picks() && !c.Args.Bool(sameTypeKey):
		t = dtype.Float32
	}
	return t
}

// Flattened returns stages that put the result of StagesWithAlpha in front of the background, if there
// is one. A grey result becomes RGB if the background is coloured, unless KeepsGrey is set.
func (c Canvas) Flattened(stages []Stage) []Stage {
	if c.Background == nil || !stageList(stages).pixel().Alpha {
		return stages
	}
	list, back := stageList(slices.Clone(stages)), *c.Background
	p := list.pixel()
	colours := p.Bands(list.out())
	if colours != 3 && (c.KeepsGrey || colours != 1) {
		v := perpixel.GrayOf(back[0], back[1], back[2])
		back = colour.RGB{v, v, v}
	}
	if !back.Grey() {
		colours = 3
	}
	list.flatten(colours, func(band int) float64 { return float64(back[band%3]) * p.Type.White() / vec.White })
	return list
}

// hasOpaqueCanvas reports whether the call puts an image of type t on a colour that replaces its alpha.
func (c Call) hasOpaqueCanvas(t dtype.Type) bool {
	return hasCanvas(c.Args) && !Chain{c}.AddsTransparencyTo(t)
}

// flatten adds the op that puts an image with alpha in front of a colour. The result has n bands.
func (l *stageList) flatten(n int, groundOf func(band int) float64) {
	p := l.pixel()
	t, colours := p.Type, p.Bands(l.out())
	back := make([]float64, n)
	for band := range back {
		back[band] = groundOf(band)
	}

	missing, hasNodata := p.Nodata.In(t)
	most, editor := t.White(), nodata.Editor(nil)
	if hasNodata && t.Computes() {
		editor = nodata.NewEditor(p.layout(l.out()))
	}
	row := func(dst, src []byte) {
		for i := range len(dst) / t.Bytes() {
			pixel := i / n * (colours + 1)
			v, share := t.At(src, pixel+min(i%n, colours-1)), t.At(src, pixel+colours)/most
			switch ground := back[i%n]; {
			case !(share > 0):
				v = ground
			case hasNodata && (v == missing || v != v):
				t.Set(dst, i, missing)
				continue
			case share < 1:
				v = float64(v*share) + float64(ground*(1-share))
			}
			t.Set(dst, i, v)
			if editor != nil {
				editor.Put(dst, i, v)
			}
		}
	}
	if t == dtype.Uint8 && !hasNodata {
		row = func(dst, src []byte) {
			for ; len(dst) >= n; dst, src = dst[n:], src[colours+1:] {
				for i := range n {
					dst[i] = byte(alpha.Blend(uint32(src[min(i, colours-1)]), uint32(src[colours]), uint32(back[i]), vec.White))
				}
			}
		}
	}
	l.add(pointwise{channels: n, from: t, to: t, row: row, pixel: func(out, in []float64) {
		dst, src := vec.Aligned(n*t.Bytes()), vec.Aligned(len(in)*t.Bytes())
		for i, v := range in {
			t.Set(src, i, v)
		}
		row(dst, src)
		for i := range out {
			out[i] = t.At(dst, i)
		}
	}})
	(*l)[len(*l)-1].OutPixel.Alpha = false
}

// MissingAsAlpha returns stages whose result has alpha instead of a nodata value, if it has only that
// value. A pixel that lacks any band is transparent.
func MissingAsAlpha(stages []Stage) []Stage {
	list := stageList(slices.Clone(stages))
	p := list.pixel()
	missing, hasNodata := p.Nodata.In(p.Type)
	if !hasNodata || p.Alpha {
		return stages
	}

	t, bands := p.Type, p.Bands(list.out())
	pixel := func(out, in []float64) {
		copy(out, in)
		out[bands] = t.White()
		if slices.Contains(in, missing) {
			clear(out)
		}
	}
	row := func(dst, src []byte) {
		in, out := make([]float64, bands), make([]float64, bands+1)
		for x := range len(src) / t.Bytes() / bands {
			for i := range in {
				in[i] = t.At(src, x*bands+i)
			}
			pixel(out, in)
			for i, v := range out {
				t.Set(dst, x*len(out)+i, v)
			}
		}
	}
	list.add(pointwise{channels: bands + 1, from: t, to: t, row: row, pixel: pixel})
	list[len(list)-1].OutPixel = Pixel{Type: t, Alpha: true}
	return list
}
