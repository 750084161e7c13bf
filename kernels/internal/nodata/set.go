package nodata

import (
	"math"
	"math/bits"
	"unsafe"

	"halorun/kernels/internal/vec"
)

// Set has a bit for each sample of a row, and a spare word after them. nil is the empty set.
type Set []uint64

// NewSet returns an empty set for a row with the given number of samples.
func NewSet(samples int) Set { return make(Set, (samples+63)/64+1) }

// ColourSet returns all samples of a row except those of alpha.
func ColourSet(p Layout) Set {
	step := p.Bands + vec.OneIf(p.Alpha)
	set := NewSet(p.Width * step)
	set.addAll(vec.Span{Hi: p.Width * step})
	for i := step - 1; p.Alpha && i < p.Width*step; i += step {
		set[i/64] &^= 1 << (i % 64)
	}
	return set
}

// lowBits returns a word whose lowest n bits are set, or all if n is 64 or more.
func lowBits(n int) uint64 { return 1<<uint(n) - 1 }

func (s Set) add(i int) { s[i>>6] |= 1 << (i & 63) }

func (s Set) addAll(r vec.Span) {
	for i := r.Lo; i < r.Hi; i = i&^63 + 64 {
		s[i>>6] |= lowBits(r.Hi-i) << (i & 63)
	}
}

// window returns the 64 bits from bit i on.
func (s Set) window(i int) uint64 { return s[i>>6]>>(i&63) | s[i>>6+1]<<1<<(^i&63) }

// byteAt returns the address of the byte with bit i, for routines.
func (s Set) byteAt(i int) *byte { return (*byte)(unsafe.Add(unsafe.Pointer(&s[i>>6]), i&63/8)) }

// count returns the number of samples in a range.
func (s Set) count(r vec.Span) (n int) {
	for i := r.Lo; i < r.Hi; i += 64 {
		n += bits.OnesCount64(s.window(i) & lowBits(r.Hi-i))
	}
	return n
}

// First returns the first sample from r.Lo on, or at least r.Hi if r has none.
func (s Set) First(r vec.Span) int {
	for i := r.Lo; i < r.Hi; i += 64 {
		if word := s.window(i); word != 0 {
			return i + bits.TrailingZeros64(word)
		}
	}
	return r.Hi
}

// Unite adds the samples of o.
func (s Set) Unite(o Set) {
	s = s[:len(o)]
	for i, word := range o {
		s[i] |= word
	}
}

// Intersect keeps only the samples of o.
func (s Set) Intersect(o Set) {
	for i, word := range o {
		s[i] &= word
	}
}

// Subtract removes the samples of o.
func (s Set) Subtract(o Set) {
	for i, word := range o {
		s[i] &^= word
	}
}

// Widen dilates the set by reach pixels to the left and right, each band separately. A pixel has
// step samples. Widen may set bits beyond the row's end, and uses spare as scratch memory.
func (s Set) Widen(reach, step int, spare Set) {
	for done := 0; done < reach; {
		by := min(done+1, reach-done) // with more, a bit would have to come back from beyond an end
		words, shift := by*step/64, by*step%64
		copy(spare, s)
		below := uint64(0)
		for i := words; i < len(s); i++ {
			word := spare[i-words]
			s[i] |= word<<(shift&63) | below>>1>>(^shift&63)
			below = word
		}
		for i := 0; i+words+1 < len(s); i++ {
			s[i] |= spare.window((i+words)<<6 | shift)
		}
		done += by
	}
}

// Runs calls do for ranges that have all samples of the set in the words of r. Each begins and ends with such a
// sample, and has no empty word.
func (s Set) Runs(r vec.Span, do func(samples vec.Span)) {
	for i, end := r.Lo/64, (r.Hi+63)/64; i < end; i++ {
		if s[i] == 0 {
			continue
		}
		lo := 64*i + bits.TrailingZeros64(s[i])
		for i+1 < end && s[i+1] != 0 {
			i++
		}
		do(vec.Span{Lo: lo, Hi: 64*i + bits.Len64(s[i])})
	}
}

// Projection maps a Set for a row of the input to a Set for a row of the result, whose width may
// differ. Each pixel of the result has a span of input pixels. A sample of the result is set if any
// sample of the same band in that span is set. The fields mixes and every change this rule.
type Projection struct {
	spans    []vec.Span // of samples of the input, for each pixel of the result; they never move left
	from, to int        // samples in a pixel of the input and of the result
	mixes    bool       // all bands count for each band
	every    bool       // all samples of the span must be in the set, not any; never with mixes
	comb     uint64     // the bits of a word that have the band of its first bit
	stride   int        // to the first such bit after the word
}

// NewProjection returns the Projection onto width pixels. span returns the input pixels of pixel x.
func NewProjection(span func(x int) vec.Span, width, from, to int, mixes, every bool) *Projection {
	p := &Projection{spans: make([]vec.Span, width), from: from, to: to, mixes: mixes, every: every}
	for x := range p.spans {
		pixels := span(x)
		p.spans[x] = vec.Span{Lo: pixels.Lo * from, Hi: pixels.Hi * from}
	}
	for ; p.stride < 64; p.stride += from {
		p.comb |= 1 << p.stride
	}
	return p
}

// Apply computes dst. Its bits for alpha mean nothing.
func (p *Projection) Apply(dst, src Set) {
	const group = 32 // pixels; most groups are all valid or all missing
	clear(dst)
	for x := 0; x < len(p.spans); x += group {
		spans := p.spans[x:min(x+group, len(p.spans))]
		all := spans[0].Hull(spans[len(spans)-1])
		switch src.count(all) {
		case 0:
		case all.Len():
			dst.addAll(vec.Span{Lo: x * p.to, Hi: (x + len(spans)) * p.to})
		default:
			next := -1 // the first sample of src that is not before the span
			for i, span := range spans {
				if next < span.Lo {
					next = src.First(vec.Span{Lo: span.Lo, Hi: all.Hi})
				}
				if next < span.Hi && (!p.every || next < span.Lo+p.from) {
					p.pixel(dst, src, x+i)
				}
			}
		}
	}
}

// pixel computes a pixel whose span has a sample of src.
func (p *Projection) pixel(dst, src Set, x int) {
	if !p.every && (p.mixes || p.from == 1) {
		dst.addAll(vec.Span{Lo: x * p.to, Hi: (x + 1) * p.to})
		return
	}
	span, flip := p.spans[x], uint64(0)
	if p.every { // look for a sample that is not in the set
		flip = math.MaxUint64
	}
	for c := range p.to {
		some := uint64(0)
		for at := span.Lo + c; at < span.Hi; at += p.stride {
			some |= (src.window(at) ^ flip) & lowBits(span.Hi-at)
		}
		if (some&p.comb != 0) != p.every {
			dst.add(x*p.to + c)
		}
	}
}

// MissingRows has the missing samples in some rows of an image.
type MissingRows struct {
	Editor  Editor
	Colours Set
	Rows    []Set // nil for rows without any
	free    []Set
}

// NewMissingRows returns a MissingRows without rows.
func NewMissingRows(p Layout) *MissingRows {
	return &MissingRows{Editor: NewEditor(p), Colours: ColourSet(p)}
}

// Move slides the window of rows down, so that Rows[i] describes src[i]. It forgets the first drop
// rows, and scans only the new rows of src. It reports whether any row has a missing sample.
func (m *MissingRows) Move(drop int, src [][]byte) (some bool) {
	drop = min(drop, len(m.Rows))
	for _, set := range m.Rows[:drop] {
		if set != nil {
			m.free = append(m.free, set)
		}
	}
	m.Rows = append(m.Rows[:0], m.Rows[drop:]...)
	for _, row := range src[min(len(m.Rows), len(src)):] {
		var set Set
		if m.Editor.Find(row)&FoundMissing != 0 {
			if len(m.free) == 0 {
				m.free = append(m.free, make(Set, len(m.Colours)))
			}
			set, m.free = m.free[len(m.free)-1], m.free[:len(m.free)-1]
			m.Editor.mark(set, row)
			set.Intersect(m.Colours)
		}
		m.Rows = append(m.Rows, set)
	}
	for _, set := range m.Rows {
		some = some || set != nil
	}
	return some
}

// InAny computes the samples that are missing in any of some rows. It returns false if there are none.
func (m *MissingRows) InAny(dst Set, rows vec.Span) (some bool) {
	clear(dst)
	var group [4]Set // a pass for several rows saves stores
	n := 0
	for _, set := range m.Rows[rows.Lo:rows.Hi] {
		if set == nil {
			continue
		}
		group[n], n, some = set, n+1, true
		if n == len(group) {
			a, b, c, d := group[0][:len(dst)], group[1][:len(dst)], group[2][:len(dst)], group[3][:len(dst)]
			for i := range dst {
				dst[i] |= a[i] | b[i] | c[i] | d[i]
			}
			n = 0
		}
	}
	for _, set := range group[:n] {
		dst.Unite(set)
	}
	return some
}

// InAll computes the samples that are missing in all of some rows.
func (m *MissingRows) InAll(dst Set, rows vec.Span) {
	copy(dst, m.Colours)
	for _, set := range m.Rows[rows.Lo:rows.Hi] {
		if set == nil {
			clear(dst)
			return
		}
		dst.Intersect(set)
	}
}
