package samples

import (
	"fmt"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/kernels/dtype"
)

// plan is a Step while it is put together.
type plan struct {
	*Step
	l Layout
	o Options

	keeps   bool    // the samples keep their type, by option or by default
	usual   bool    // the image can become grey or RGB of 8 bits with these options
	expands bool    // a palette or a model of colours gives RGB or grey of 8 bits
	white   float64 // the value of white after the stages that were added so far
	opacity opacity
	missing missing
}

// New returns the Step from a Layout to what the options ask for.
func New(l Layout, o Options) (*Step, error) {
	if o.Policy.Depth == GreyOrRGB {
		o.Depth, o.Nodata = "", ""
	}
	if o.Nodata == None {
		l.Nodata, l.Nodatas, l.Masked = "", nil, false
	}
	if l.isRamp() {
		l.Palette = nil
	}
	p := &plan{Step: &Step{Gain: 1, Chosen: len(o.Bands) > 0}, l: l, o: o, white: l.white()}
	for _, decide := range []func() error{p.chooseUnscaling, p.chooseDepth, p.chooseTransparency, p.chooseBands, p.chooseType, p.chooseNodata, p.chooseAlpha} {
		if err := decide(); err != nil {
			return nil, err
		}
	}
	p.chooseMask()
	p.correctNodata()
	p.narrow()
	p.build()
	p.Bands = p.colours.bands
	return p.Step, nil
}

// chooseDepth sets p.usual and p.keeps. An image is usual if it gives grey or RGB and its black and
// white are known, from the file or from Options.Scale. Other images keep their type by default,
// but the rule GreyOrRGB refuses them.
func (p *plan) chooseDepth() error {
	l, o, n := p.l, p.o, len(p.o.Bands)
	coloured := n == 0 && l.NoColours == nil || n == 1 || n == 3
	ranged := l.NoRange == nil && !(p.Chosen && l.Palette != nil)
	p.usual = coloured && (ranged || o.Scale != nil && (o.Depth == "" || o.Depth == Eight))
	keepsByDefault := o.Policy.Depth >= KeepDepth || o.Nodata != "" || !p.usual
	p.keeps = o.Depth == Keep || o.Depth == "" && o.Scale == nil && keepsByDefault
	switch {
	case o.Policy.Depth != GreyOrRGB && n == 0 && l.Unknown:
		return l.NoColours
	case o.Policy.Depth != GreyOrRGB:
	case l.Palette != nil && (p.Chosen || o.Scale != nil):
		return notice.Errorf("option bands and option scale do not work with a palette; leave them out")
	case l.NoRange != nil && o.Scale == nil:
		return l.NoRange
	case n == 0 && l.NoColours != nil:
		return l.NoColours
	case !coloured:
		return option.Errorf("bands", ": use one band or three, not %d", n)
	}
	return nil
}

func (p *plan) chooseBands() error {
	l, o := p.l, p.o
	measured := l.Intensities && (p.keeps || o.Depth == Sixteen || o.Depth == Float)
	p.expands = !p.Chosen && !measured && (l.Palette != nil || l.Model != nil || l.Colours == 4)
	switch {
	case p.Chosen:
		p.Picked = o.Bands
	case p.expands || l.Colours > 0 && !p.keeps && (o.Depth == "" || o.Depth == Eight):
		p.Picked = upTo(l.Colours)
	default:
		p.Picked = slices.DeleteFunc(upTo(l.Bands), func(b int) bool { return b == l.Alpha })
	}
	p.Picked = o.Policy.stored(p.Picked)
	if err := p.checkBands(); err != nil {
		return err
	}
	wantsIndexes := l.Palette != nil && (o.Policy.Palette != Colours || measured)
	if wantsIndexes && p.keeps && o.Scale == nil && slices.Equal(p.Picked, []int{1}) {
		p.keepIndexes()
	}
	lostByFormat := o.Policy.Depth != GreyOrRGB && o.Depth == "" && !o.Policy.Holds.Palette && !o.Policy.Holds.Lossy && !l.GreyPalette
	if l.Palette != nil && p.expands && (p.keeps || lostByFormat) {
		p.Notices.Add(notice.Palette.Of("the indexes of the palette became %s", map[bool]string{false: "RGB", true: "grey"}[l.GreyPalette]).
			Use("bands=1", "{} gives the indexes, as calc needs them; resize keeps them with filter=nearest-exact"))
	}
	p.Indexes = l.Palette != nil && !p.expands
	return nil
}

// checkBands returns an error if the picked bands are missing, too many, or cannot be scaled.
func (p *plan) checkBands() error {
	l, o := p.l, p.o
	for _, b := range p.Picked {
		if b < 1 || b > l.Bands {
			return option.Errorf("bands", ": band %d does not exist; the image has %d", b, l.Bands)
		}
	}
	switch {
	case len(p.Picked) > MaxBands:
		return notice.Errorf("the image has %d bands; choose at most %d with option bands", len(p.Picked), MaxBands)
	case p.expands && o.Scale != nil && l.Palette != nil:
		return notice.Errorf("option scale does not work with the colours of a palette; leave it out, or scale the indexes with option bands=1")
	case p.expands && o.Scale != nil:
		return notice.Errorf("option scale works with the colours of this image only if option bands chooses some of them")
	}
	return nil
}

// narrow leaves out the bands that the caller does not use, unless they may be colours. Planes of their own are
// then not even read.
func (p *plan) narrow() {
	if p.o.Needs == nil {
		return
	}
	needs, all := p.o.Needs(p.Picked), p.Picked
	needsOnlySome := len(needs) > 0 && len(needs) != len(all) && needs[len(needs)-1] <= len(all)
	if !needsOnlySome || len(all) <= 3 || p.expands || p.opacity.used || p.opacity.marks {
		return
	}
	p.Notices.Add(p.dropped()...)
	p.Picked, p.Chosen, p.Narrowed = nil, true, true
	for _, n := range needs {
		p.Picked = append(p.Picked, all[n-1])
	}
}

// keepIndexes delivers the Palette, unless alpha needs the colours.
func (p *plan) keepIndexes() {
	l, o := p.l, p.o
	maskIsAlpha := o.asksForAlpha() && o.Policy.Depth != StoredValue || o.Policy.Missing == HeedAll && o.Background != nil
	staysClear := o.keepsAlpha() && o.Policy.Palette == KeepClearIndexes
	losesClear := l.ClearPalette && !staysClear && !o.DropsAlpha()
	needsAlpha := (l.Alpha > 0 && !o.DropsAlpha()) || (losesClear && !p.clearsOnlyNodata())
	if l.Masked && maskIsAlpha || needsAlpha {
		return
	}
	p.expands, p.Palette = false, slices.Clone(l.Palette)
	for i := 0; (o.DropsAlpha() || losesClear) && i < len(p.Palette); i++ {
		p.Palette[i].A = 0xffff
	}
	if losesClear {
		p.Corrections = append(p.Corrections, "palette with nodata")
	}
}

// clearsOnlyNodata reports whether the palette's alpha only repeats a nodata value that is kept.
// GDAL gives a map's palette so, also in a VRT.
func (p *plan) clearsOnlyNodata() bool {
	missing, ok := p.l.Nodata.Value()
	for i, c := range p.l.Palette {
		if c.A != 0xffff && float64(i) != missing {
			return false
		}
	}
	return ok && p.o.Nodata == "" && !p.o.asksForAlpha() && p.o.Background == nil
}

func (p *plan) chooseType() error {
	from := p.l.Type
	if p.expands {
		from = dtype.Uint8
	}
	if p.Unscaled {
		from = p.floats()
	}
	p.Type = map[string]dtype.Type{Sixteen: dtype.Uint16, Float: dtype.Float32}[p.o.Depth]
	if p.keeps {
		p.Type = from
	}
	p.Converted = p.Unscaled || p.o.Scale != nil || p.Type != p.l.Type
	if p.o.Scale != nil || p.keeps || p.Type == dtype.Float32 || from == dtype.Uint8 || from == dtype.Uint16 {
		return nil
	}
	if p.l.NoRange != nil {
		return p.l.NoRange
	}
	p.o.Scale = (&Scale{0, p.white})
	if p.o.Policy.Depth != GreyOrRGB {
		p.noteLostBits(notice.Of("floating point reduced to %d bits: 0 to %v became 0 to %v", 8*p.Type.Bytes(), p.white, p.Type.White()))
	}
	return nil
}

// noteLostBits adds a notice about bits that are lost, with the option that keeps them.
func (p *plan) noteLostBits(n notice.Notice) {
	switch {
	case p.o.Policy.Depth == GreyOrRGB, p.o.Policy.Holds.OnlyBytes():
	case p.expands:
		n = n.Use("depth=keep", "{} keeps the samples if option bands chooses them")
	default:
		n = n.Use("depth=keep", "{} keeps the samples as they are")
	}
	p.Notices.Add(n)
}

// build adds the stages. Alpha of 16 bits is used before both become 8 bits; in all other cases after
// the conversion.
func (p *plan) build() {
	l, o := p.l, p.o
	reduces := l.Type == dtype.Uint16 && p.Type == dtype.Uint8 && o.Scale == nil && !p.expands
	allValid := !p.missing.any() && !p.UsesMask()
	mixesFirst := reduces && l.Bits == 16 && allValid
	keepsStraightAlpha := p.Alpha && l.Alpha > 0 && !l.Associated
	plainColours := !l.Inverted && !p.expands && p.white == l.Type.White()
	// Alpha that needs no rule of its own is one more band.
	asBand := keepsStraightAlpha && plainColours && allValid && (!p.Converted || mixesFirst)
	p.colours = l.gathered(p.Picked...)
	if asBand {
		p.colours, p.opacity.used = l.gathered(append(slices.Clip(p.Picked), l.Alpha)...), false
	}
	p.unify()
	p.unround()
	p.expand()
	p.invert()
	p.unscale()
	if mixesFirst {
		p.mix(true)
	}
	p.convert()
	p.applyMask()
	if !mixesFirst {
		p.mix(false)
	}
	if !p.Alpha {
		p.markTransparent()
	}
	p.freeSpareValue()
	p.Nodata = p.missing.text()
	p.Notices.Add(p.dropped()...)
}

// dropped returns the notices about bands that are left out although the user did not choose any.
func (p *plan) dropped() (notices notice.List) {
	l := p.l
	hasAlpha, others := l.HasAlpha() && !p.opacity.marks, l.Bands-len(p.Picked)-min(l.Alpha, 1)
	switch {
	case p.Chosen:
		return nil
	case hasAlpha && (p.opacity.ignored || p.expands && l.Palette == nil):
		notices.Add(metadata.NoAlpha())
	}
	switch {
	case others > 0 && l.Colours == 4:
		notices.Addf("spot colours dropped: only cyan, magenta, yellow and black were converted")
	case others > 0:
		notices.Add(notice.Of("band %d dropped: the file does not call it alpha", l.Bands).Use(fmt.Sprint("bands=", l.Bands), "{} reads it"))
	}
	return notices
}
