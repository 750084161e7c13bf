package samples

import (
	"math"
	"slices"

	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// opacity says what the Step does with alpha.
type opacity struct {
	used    bool // plan.mix adds stages that keep or flatten alpha
	marks   bool // transparent pixels get the value of missing samples
	ignored bool // the colours stay as they are stored
}

// OnGround is the notice that Policy.Ground has replaced alpha.
var OnGround = notice.Of("alpha dropped: transparent parts were laid on white").Use("background=COLOUR", "{} chooses the colour")

// chooseTransparency replaces the option Transparent by others. Like a mask, alpha stays as it is if
// the caller gets it and respects it, so that no valid sample has to give up its value. Otherwise
// transparent pixels get a value, which replaces alpha unless the user asks for both.
func (p *plan) chooseTransparency() error {
	l, o, rules := p.l, &p.o, &p.o.Policy
	if o.Nodata != Transparent {
		return nil
	}
	rules.Missing = HeedAll
	areNumbers := rules.Depth == StoredValue || l.Type.IsFloat()
	needsValue := !o.keepsAlpha() || rules.AlphaFor != nil || rules.Mask == MaskAsValue || areNumbers

	switch {
	case !l.HasAlpha() && !l.Masked && l.Nodata == "" && l.Nodatas == nil:
		o.Nodata = ""
		p.Notices.Add(notice.Missing.Of("no sample counts as missing: the file has no alpha, mask or nodata value"))
	case needsValue:
		o.Nodata, rules.Ground, p.opacity.marks = File, nil, l.HasAlpha()
		if o.Alpha == "" || !rules.Holds.AnyBands {
			o.Alpha = Drop
		}
	default:
		o.Nodata = ""
	}
	return nil
}

// markTransparent adds the stage that makes transparent pixels missing. It must precede mixer.join.
func (p *plan) markTransparent() {
	if !p.opacity.marks {
		return
	}
	kind := p.colours.kind
	p.alpha = p.alphaChain(kind)
	p.markPixels("transparent", func(w *work) []byte {
		valid := rowbuf.Bytes(w.values[:])[:w.pixels]
		for x, a := range load(w.opacities[:], w.alpha, kind) {
			valid[x] = 0
			if a > 0 {
				valid[x] = 1
			}
		}
		return valid
	})
}

// chooseAlpha decides what becomes of alpha, and whether the file's mask joins it.
func (p *plan) chooseAlpha() error {
	l, o := p.l, p.o
	keeps := o.keepsAlpha() && (o.Policy.AlphaFor == nil || slices.Contains(o.Policy.AlphaFor, p.Type))
	has := l.Alpha > 0 || l.Key != nil || l.ClearPalette && p.Palette == nil
	if p.expands && l.Palette == nil { // as in libtiff
		has = false
	}
	switch {
	case p.maskIsAlphaByDefault():
		p.Mask = maskIsOpacity
		if has && !p.o.DropsAlpha() {
			p.Mask = maskJoinsAlpha
		}
		keeps = keeps || o.Alpha == "" && o.Background == nil && o.Policy.Alpha != NoAlpha
	case l.Masked && o.asksForAlpha() && !has:
		p.Mask = maskIsOpacity
	}
	has = has || p.Mask == maskIsOpacity
	switch {
	case keeps || p.o.Background != nil:
	case has && o.Policy.Ground != nil:
		p.o.Background = o.Policy.Ground
		p.Notices.Add(OnGround)
	default:
		p.opacity.ignored = true
	}
	p.opacity.used = has && !p.opacity.ignored
	p.Alpha = p.opacity.used && keeps
	if p.Alpha && p.Mask == maskIsOpacity && !o.asksForAlpha() {
		p.Mask = metadata.MaskIsAlpha
	}
	return p.checkBackground()
}

// checkBackground returns an error if bands that are not colours would be mixed with a colour.
func (p *plan) checkBackground() error {
	if n := len(p.Picked); p.opacity.used && !p.Alpha && n != 1 && n != 3 && !p.o.Background.Grey() {
		return option.Errorf("background", ": an image of %d bands has no colours; use black, white or a grey", n)
	}
	return nil
}

// maskIsAlphaByDefault applies Policy.Mask to a file that has a mask and no nodata value.
func (p *plan) maskIsAlphaByDefault() bool {
	rules := p.o.Policy
	if !p.l.Masked || rules.Missing != HeedAll || p.o.Nodata != "" || p.missing.any() {
		return false
	}
	isAlpha := rules.Mask == MaskAsAlpha || rules.Mask == MaskBySamples && p.usual || rules.Use == Picks && p.o.Scale == nil
	if p.usual && !isAlpha {
		p.Corrections = append(p.Corrections, respectedNodata)
	}
	return isAlpha
}

// alphaChain returns the chain for alpha of the given type, in which white is opaque.
func (p *plan) alphaChain(to dtype.Type) *chain {
	l, opaque := p.l, to.White()
	c := l.gathered(max(l.Alpha, 1))
	switch {
	case p.maskReplacesAlpha():
		c = l.gathered(p.Picked[0]) // which is decoded anyway
		c.add(to, 1, func(dst, _ []byte, w *work) {
			for x, v := range w.mask {
				w.values[x] = float64(min(v, 1)) * opaque
			}
			store(dst, to, w.values[:w.pixels])
		})
	case l.Key != nil:
		c = l.gathered(upTo(l.Bands)...)
		c.add(to, 1, func(dst, src []byte, w *work) {
			values := w.load(src, l.Type)
			for x := range w.pixels {
				keyed := slices.EqualFunc(values[x*l.Bands:][:l.Bands], l.Key, func(v float64, key uint16) bool { return v == float64(key) })
				w.opacities[x] = opaque
				if keyed {
					w.opacities[x] = 0
				}
			}
			store(dst, to, w.opacities[:w.pixels])
		})
	case l.Alpha == 0:
		c.add(to, 1, byTable(l.Type, to, func(v int) float64 {
			if v >= len(l.Palette) {
				return opaque
			}
			return float64(l.Palette[v].A) * opaque / 0xffff
		}))
	case to == l.Type && l.white() == opaque:
	case to == dtype.Uint8 && l.Type == dtype.Uint16 && l.Bits < 16 && p.o.Scale == nil:
		c.add(to, 1, shifted(l.Bits-8))
	default:
		c.add(to, 1, scaled(l.Type, to, Scale{0, l.white()}, false))
	}
	size := to.Bytes()
	if p.Mask == maskJoinsAlpha {
		c.add(to, 1, func(dst, src []byte, w *work) {
			copy(dst, src)
			for x, valid := range w.mask {
				if valid == 0 {
					clear(dst[x*size:][:size])
				}
			}
		})
	}
	return &c
}

// mix adds the stages that keep alpha or flatten it. wide says that 16 bits will become 8 afterwards.
func (p *plan) mix(wide bool) {
	if !p.opacity.used {
		return
	}
	c, back := &p.colours, p.o.Background
	m := &mixer{kind: c.kind, bands: c.bands, associated: p.l.Associated && !p.maskReplacesAlpha(), opaque: c.kind.White()}
	if wide || c.kind == dtype.Uint8 {
		p.white = m.opaque // whatever the greatest sample of a PAM is
	}
	m.clear = m.opaque
	if wide { // colours keep their bytes wherever alpha becomes 255
		m.clear = 255 << 8
	}
	for i := range max(c.bands, 3) { // grey may become RGB
		m.multiplied = append(m.multiplied, m.associated && p.Picked[i%len(p.Picked)] <= p.l.Bands-p.l.Extra)
	}
	if m.associated && slices.Contains(m.multiplied, false) {
		p.Corrections = append(p.Corrections, "channels beside associated alpha")
	}
	p.alpha = p.alphaChain(c.kind)
	if p.Alpha {
		if m.associated {
			c.add(c.kind, c.bands, m.divide)
		}
		p.markTransparent()
		c.add(c.kind, c.bands+1, m.join)
		return
	}
	if c.bands == 1 && !back.Grey() {
		m.bands = 3
		c.add(c.kind, 3, func(dst, src []byte, _ *work) { spreadAny(dst, [][]byte{src}, make([]source, 3), 0, 1, m.kind.Bytes()) })
	}
	for i := range m.bands {
		m.back = append(m.back, float64(back[i%3])*p.white/255)
	}
	switch plain := m.bands == 3 && !m.associated && p.white == m.opaque; {
	case plain && c.kind == dtype.Uint8:
		c.add(c.kind, 3, flattenRGB[uint8](*back))
	case plain && c.kind == dtype.Uint16:
		c.add(c.kind, 3, flattenRGB[uint16](*back))
	default:
		c.add(c.kind, m.bands, m.flatten)
	}
}

// mixer has the stages that use alpha, for any type.
type mixer struct {
	kind          dtype.Type
	bands         int
	associated    bool
	multiplied    []bool  // by alpha, for each band
	opaque, clear float64 // alpha below clear counts as not opaque
	back          []float64
}

// join appends alpha to each pixel.
func (m *mixer) join(dst, src []byte, w *work) {
	size, n := m.kind.Bytes(), m.bands*m.kind.Bytes()
	switch {
	case m.bands == 1:
		spreadAny(dst, [][]byte{src, w.alpha}, []source{{0, 0}, {1, 0}}, 0, 1, size)
	case n == 3:
		for x, a := range w.alpha {
			d, s := dst[4*x:4*x+4], src[3*x:3*x+3]
			d[0], d[1], d[2], d[3] = s[0], s[1], s[2], a
		}
	default:
		for x := range w.pixels {
			dst = dst[copy(dst, src[x*n:][:n]):]
			dst = dst[copy(dst, w.alpha[x*size:][:size]):]
		}
	}
}

// divide undoes the multiplication of colours by alpha.
func (m *mixer) divide(dst, src []byte, w *work) {
	values, integers := w.load(src, m.kind), !m.kind.IsFloat()
	for x, a := range load(w.opacities[:], w.alpha, m.kind) {
		for i := x * m.bands; a < m.clear && i < (x+1)*m.bands; i++ {
			switch {
			case !m.multiplied[i-x*m.bands]:
			case a <= 0:
				values[i] = 0
			case integers:
				values[i] = math.Floor(values[i]*m.opaque/a + 0.5)
			default:
				values[i] /= a
			}
		}
	}
	store(dst, m.kind, values)
}

// flatten puts the image in front of the background.
func (m *mixer) flatten(dst, src []byte, w *work) {
	values := w.load(src, m.kind)
	for x, a := range load(w.opacities[:], w.alpha, m.kind) {
		if a >= m.opaque {
			continue
		}
		a = max(a, 0)
		pixel := values[x*m.bands:][:m.bands]
		for i, back := range m.back {
			weight := a
			if m.multiplied[i] {
				weight = m.opaque
			}
			if weight == 0 {
				pixel[i] = 0 // NaN may lie under transparent pixels
			}
			pixel[i] = (float64(pixel[i]*weight) + float64(back*(m.opaque-a))) / m.opaque
		}
	}
	store(dst, m.kind, values)
}

// flattenRGB returns flatten for the most frequent images.
func flattenRGB[T uint8 | uint16](back colour.RGB) applier {
	gain := uint32(^T(0)) / 255
	red, green, blue := gain*uint32(back[0]), gain*uint32(back[1]), gain*uint32(back[2])
	return func(dst, src []byte, w *work) {
		copy(dst, src)
		blend(dtype.View[T](dst), dtype.View[T](w.alpha), red, green, blue)
	}
}

func blend[T uint8 | uint16](pixels, alpha []T, red, green, blue uint32) {
	most := uint32(^T(0))
	for x, a := range alpha {
		if front, rest := uint32(a), uint32(^a); rest > 0 {
			p := pixels[3*x : 3*x+3 : 3*x+3]
			p[0] = T((uint32(p[0])*front + red*rest + most/2) / most)
			p[1] = T((uint32(p[1])*front + green*rest + most/2) / most)
			p[2] = T((uint32(p[2])*front + blue*rest + most/2) / most)
		}
	}
}
