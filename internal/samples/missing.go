package samples

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/kernels/dtype"
)

// MaskDropped returns the notice about a mask that does not count.
func MaskDropped() notice.Notice {
	return notice.MaskDropped.Of("mask dropped: masked pixels now count as valid").Advise("gdalwarp -dstalpha makes alpha of a mask")
}

// Corrections.
const (
	copiedNodata    = "nodata of copies"         // earlier versions rounded the value
	nodataOfBands   = "nodata of each band"      // they dropped values that differ
	respectedNodata = "nodata of calc and scale" // they ignored missing samples, or confused valid ones with them
)

// NearLimit is the magnitude from which a nodata value counts as a rounded ±math.MaxFloat32.
// Programs often print that value with too few digits.
const NearLimit = 3.4028e38

// isLimit reports whether t is Float32 and v is ±math.MaxFloat32, possibly rounded.
func isLimit(t dtype.Type, v float64) bool {
	return t == dtype.Float32 && math.Abs(v) >= NearLimit && math.Abs(v) <= 3.403e38
}

// missing follows the value of missing samples through the stages.
type missing struct {
	value   float64 // the nodata value after the stages that were added so far
	origin  origin
	masks   bool    // the file's own nodata value and mask count, if it has any
	moves   bool    // a stage changes valid samples that would collide with value
	freed   bool    // markPixels has done so
	rounded float32 // the given value if it is a rounded ±math.MaxFloat32; otherwise 0
}

// origin says where missing samples come from. The order matters: from stored on, the file's own
// samples may be missing, and from unified on, plan.unify replaces them.
type origin int

const (
	noneMissing origin = iota
	forOutside         // the caller adds them (Policy.AddsMissing), with the spare value
	declared           // no stored sample is nodata, but the result has a nodata value
	stored             // stored samples may have the nodata value
	unified            // the first stage replaces stored nodata by the spare value
	perBand            // unified because the picked bands have different nodata values
)

func (m missing) any() bool    { return m.origin != noneMissing }
func (m missing) stored() bool { return m.origin >= stored }

func (m missing) text() dtype.Nodata {
	if !m.any() {
		return ""
	}
	return dtype.NodataOf(m.value)
}

// held returns the sample of a type that stands for v, and reports whether there is one.
func held(t dtype.Type, v float64) (float64, bool) {
	sample := t.Nearest(v)
	return sample, sample == v || t.IsFloat() && !math.IsInf(sample, 0)
}

// sameNodata reports whether two values mark the same samples of a type.
func sameNodata(t dtype.Type, a, b float64) bool {
	return dtype.NodataOf(t.Nearest(a)) == dtype.NodataOf(t.Nearest(b)) || isLimit(t, a) && isLimit(t, b) && a*b > 0
}

// exact reports whether v stands for the integer in a text, if that has one. The greatest integer of a type
// does, since conversions stop there.
func exact(text string, v float64) bool {
	greatest := text == "9223372036854775807" || text == "18446744073709551615"
	return greatest || math.Abs(v) < 1<<53 || strings.Trim(text, "-0123456789") != "" || strconv.FormatFloat(v, 'f', 0, 64) == text
}

// chooseNodata decides which value marks missing samples.
func (p *plan) chooseNodata() error {
	l, m, rules := p.l, &p.missing, p.o.Policy
	differs := p.ownNodata()
	text := p.o.Nodata
	if m.masks = text == File || text == "" && (!p.usual || rules.Missing != IgnoreInPhotos); m.masks {
		text = string(p.Tag)
	}
	v, ok := dtype.Nodata(text).Value()
	isLong := ok && !l.Type.IsFloat() && l.Bits == 64 && math.Abs(v) >= 1<<53
	own, tagged := p.Tag.Value()
	switch {
	case m.masks && (differs || rules.OneNodata || isLong && rules.Use == ToFloats):
		m.origin = unified
		if differs {
			m.origin = perBand
		}
		p.widen()
		return nil
	case !ok && p.o.Nodata == File && !l.Masked && !p.opacity.marks:
		p.Notices.Add(notice.Missing.Of("no sample counts as missing: the file has neither GDAL's value for missing samples nor a mask"))
	case ok && tagged && !math.IsNaN(own) && !sameNodata(l.Type, own, v): // NaN stays missing
		p.Notices.Add(notice.Of("the file's nodata value %s now counts as data, since option nodata names another", p.Tag).
			Advise("'halorun help change nodata' says how to replace it"))
	}
	if !ok || isLong && !exact(text, v) && p.passesOn(text) {
		return nil
	}
	return p.holdNodata(text, v)
}

// copies reports whether nothing looks at the samples, so that the file's value for missing ones can stay as it is.
func (p *plan) copies() bool {
	rules := p.o.Policy
	moves := rules.Use == Picks && rules.Meaning != Classes && rules.Depth != StoredValue
	return moves && p.o.Background == nil && p.missing.masks && !p.Converted
}

// passesOn reports whether a value that float64 would round only passes to the result.
func (p *plan) passesOn(text string) bool {
	heeds := p.o.Policy.Missing == HeedAll
	switch {
	case heeds && p.o.Policy.Use == Picks && p.o.Nodata == "" && !p.Converted:
	case p.copies() && !p.l.Masked:
		p.Corrections = append(p.Corrections, copiedNodata)
	default:
		return false
	}
	if heeds {
		p.Notices.Addf("nodata %s has too many digits to compute with: the result keeps it, but levels count such samples as valid", text)
	}
	return true
}

// holdNodata finds the sample that stands for the value v, which text spells.
func (p *plan) holdNodata(text string, v float64) error {
	l, m, from := p.l, &p.missing, p.l.Type
	if p.expands && l.Palette == nil {
		from = dtype.Uint8 // the value is one of the converted colours
	}
	if from.IsFloat() && l.Bits == 16 {
		_, v = NearestHalf(v)
	} else if size := math.Abs(v); isLimit(from, v) {
		isRounded := size < math.MaxFloat32 && float32(size) != math.MaxFloat32
		switch {
		case isRounded && p.copies():
			p.Corrections = append(p.Corrections, copiedNodata)
		case isRounded:
			m.rounded = float32(v)
			fallthrough
		default:
			v = math.Copysign(math.MaxFloat32, v)
		}
	}
	name := from.String()
	if l.Bits%8 != 0 {
		name = fmt.Sprint("uint", l.Bits)
	}
	inFile, fileHolds := held(from, v)
	inResult, resultHolds := held(p.Type, v)
	switch isBeyond := l.Bits%8 != 0 && v > l.white() && (p.Converted || p.stretches()); {
	case fileHolds && !isBeyond:
		m.value, m.origin = inFile, stored
	case resultHolds && p.Type.IsFloat():
		m.value, m.origin = inResult, declared
	case m.masks:
		p.Notices.Addf("GDAL's value for missing samples ignored: no sample of type %s can be %s", name, text)
	default:
		return option.Errorf("nodata", " %s: no sample of type %s can have this value", text, name)
	}
	return nil
}

// unround adds a stage if the nodata value is a rounded ±math.MaxFloat32. Some programs then store
// the exact limit in missing samples, and others the rounded value. The stage changes the rounded
// value, and all between the two, to the limit.
func (p *plan) unround() {
	rounded, last, c := p.missing.rounded, float32(p.missing.value), &p.colours
	if rounded == 0 {
		return
	}
	c.add(c.kind, c.bands, func(dst, src []byte, _ *work) {
		copy(dst, src)
		values := dtype.View[float32](dst)
		for i, v := range values {
			if last > 0 && v >= rounded && v < last || last < 0 && v <= rounded && v > last {
				values[i] = last
			}
		}
	})
}

// chooseMask decides what becomes of the file's mask.
func (p *plan) chooseMask() {
	m := &p.missing
	if p.Mask == maskIsOpacity && !p.opacity.used {
		p.Mask = metadata.MaskUnused
	} else if p.Mask == metadata.MaskUnused && p.l.Masked && m.masks {
		p.Mask = metadata.MaskIsNodata
	}
	switch {
	case m.any():
	case p.Mask == metadata.MaskIsNodata || p.opacity.marks:
		p.takeSpare(declared)
	case p.o.Policy.AddsMissing && p.o.Nodata != None && !p.Alpha:
		p.takeSpare(forOutside)
	}
	switch {
	case !p.l.Masked || p.UsesMask():
	case !m.masks && p.o.Policy.Depth != GreyOrRGB:
		p.Notices.Add(MaskDropped().Use("nodata=file", "{} keeps it"))
	default:
		p.Notices.Add(MaskDropped())
	}
}

// takeSpare marks missing samples by a value that the file does not name.
func (p *plan) takeSpare(o origin) {
	p.widen()
	p.missing.origin = o
	p.missing.value = p.spareValue(p.Type)
}

// spareValue returns the value for missing samples that the file does not name.
func (p *plan) spareValue(t dtype.Type) float64 {
	usual, _ := t.Spare().Value()
	if p.l.Intensities || t.IsFloat() {
		return usual
	}
	v := SpareIndex(p.Palette, t)
	if v != usual {
		p.Corrections = append(p.Corrections, "spare index of a palette")
	}
	return v
}

// SpareIndex returns the last index that has the colour of its neighbour, or else the type's spare
// value. Such an index is rarely a class, and valid samples keep their colour when they give it up.
func SpareIndex(palette metadata.Palette, t dtype.Type) float64 {
	usual, _ := t.Spare().Value()
	for v := usual; v >= 0 && usual < float64(len(palette)); v-- {
		if palette[int(v)] == palette[int(t.Neighbour(v))] {
			return v
		}
	}
	return usual
}

// correctNodata names what earlier versions did differently.
func (p *plan) correctNodata() {
	m, o := p.missing, p.o
	convertsMasked := p.Mask == metadata.MaskIsNodata && m.origin == declared && p.keeps && p.Converted
	widened := o.Policy.Use == ToFloats && (m.origin == unified || convertsMasked)
	switch {
	case m.origin == perBand:
		p.Corrections = append(p.Corrections, nodataOfBands)
	case widened:
		p.Corrections = append(p.Corrections, respectedNodata)
	}
}

// freeSpareValue adds the stage that frees a value for Policy.AddsMissing.
func (p *plan) freeSpareValue() {
	if p.missing.origin != forOutside {
		return
	}
	sample, other, text := p.spare(p.Type)
	p.Notices.Add(notice.Outside.Of("pixels outside a file became %s", text))
	if other == nil {
		return
	}
	c := &p.colours
	c.add(c.kind, c.bands, func(dst, src []byte, _ *work) {
		copy(dst, src)
		moveOff(dst, sample, other)
	})
}

// through converts the nodata value with the stage apply, and returns the stage to use. If apply is
// a lossy conversion to integers, the returned stage also turns NaN into the new nodata value, and
// moves valid samples that land on that value to a neighbouring one.
func (m *missing) through(from, to dtype.Type, apply applier, lossy bool) applier {
	w, old, now := pool.Get().(*work), m.value, make([]byte, to.Bytes())
	defer pool.Put(w)
	apply(now, from.Sample(old), w)
	m.value = to.At(now, 0)
	if to.IsFloat() || !lossy {
		return apply
	}
	m.moves = true
	value, size, other := m.value, to.Bytes(), to.Sample(to.Neighbour(m.value))
	return func(dst, src []byte, w *work) {
		apply(dst, src, w)
		for i, v := range w.load(src, from) {
			d := dst[i*size:][:size]
			if v != v {
				copy(d, now)
			} else if d[0] == now[0] && v != old && to.At(d, 0) == value {
				copy(d, other)
			}
		}
	}
}

// applyMask adds the stage that makes masked pixels missing.
func (p *plan) applyMask() {
	if p.Mask == metadata.MaskIsNodata {
		p.markPixels("masked", func(w *work) []byte { return w.mask })
	}
}

// markPixels adds a stage that makes the pixels missing for which mask returns 0. what describes them.
func (p *plan) markPixels(what string, mask func(*work) []byte) {
	m, c := &p.missing, &p.colours
	sample, other, text := p.spare(p.Type)
	if m.stored() || m.freed { // no valid sample has the value
		other, text = nil, string(m.text())
	}
	m.freed = true
	p.Notices.Add(notice.Missing.Of(what+" pixels became %s", text))
	pixel := bytes.Repeat(sample, c.bands)
	c.add(c.kind, c.bands, func(dst, src []byte, w *work) {
		copy(dst, src)
		moveOff(dst, sample, other)
		for x, valid := range mask(w) {
			if valid == 0 {
				copy(dst[x*len(pixel):], pixel)
			}
		}
	})
}

// spare returns the bytes of the current nodata value in type t. Valid integers may have that value
// too: other is the sample that replaces them, or nil for floating point. text names both for a
// notice.
func (p *plan) spare(t dtype.Type) (sample, other []byte, text string) {
	text = string(p.missing.text())
	if !t.IsFloat() {
		other = t.Sample(t.Neighbour(p.missing.value))
		text += ", and valid samples of that value " + string(dtype.NodataOf(t.At(other, 0)))
	}
	return t.Sample(p.missing.value), other, text
}

// moveOff replaces one sample by another in a row, unless the other is nil.
func moveOff(row, sample, other []byte) {
	for at, size := 0, len(sample); other != nil && at < len(row); at += size {
		if row[at] == sample[0] && bytes.Equal(row[at:at+size], sample) {
			copy(row[at:], other)
		}
	}
}
