package samples

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// stored returns sample i of a row in the plainest way, as little-endian bytes of l.Type.
func storedRow(l Layout, row []byte, i int) []byte {
	if l.Bits%8 != 0 {
		v := 0
		for at := i * l.Bits; at < (i+1)*l.Bits; at++ {
			v = v<<1 | int(row[at/8]>>(7-at%8)&1)
		}
		return l.Type.Sample(float64(v))
	}
	b := bytes.Clone(row[i*l.Bits/8:][:l.Bits/8])
	if l.Big {
		slices.Reverse(b)
	}
	if l.Bits < 8*l.Type.Bytes() {
		return dtype.Uint32.Sample(float64(math.Float32bits(halves()[dtype.View[uint16](b)[0]])))
	}
	return b
}

// Any bands of any layout are kept bit for bit, or scaled as documented, from any column on.
func TestBandsAndScale(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := Layout{Type: dtype.Type(rapid.IntRange(0, int(dtype.Float64)).Draw(t, "type")), Big: rapid.Bool().Draw(t, "big"), Planar: rapid.Bool().Draw(t, "planar")}
		l.Bits, l.Bands = 8*l.Type.Bytes(), rapid.SampledFrom([]int{1, 2, 3, 4, 9, 300}).Draw(t, "bands")
		if fewer := map[dtype.Type][]int{dtype.Uint8: {8, 1, 2, 4, 5}, dtype.Uint16: {16, 10, 12}, dtype.Float32: {32, 16}}[l.Type]; fewer != nil {
			l.Bits = rapid.SampledFrom(fewer).Draw(t, "bits")
		}
		o := Options{Depth: Keep, Bands: rapid.SliceOfN(rapid.IntRange(1, l.Bands), 0, 5).Draw(t, "picked"), Policy: Policy{Depth: StoredValue}}
		if rapid.Bool().Draw(t, "scaled") {
			o.Scale, o.Depth = &Scale{-3, 1000}, rapid.SampledFrom([]string{"", Sixteen, Float}).Draw(t, "depth")
		}
		s, err := New(l, o)
		if err != nil {
			t.Fatal(err)
		}
		x, width := rapid.IntRange(0, 9).Draw(t, "x"), rapid.IntRange(1, 1+2500/l.Bands).Draw(t, "width")
		planes, random := make([][]byte, l.Bands), rand.NewChaCha8([32]byte{byte(width)})
		for _, plane := range s.Planes() {
			planes[plane] = make([]byte, ((x+width)*s.colours.from.step*l.Bits+7)/8)
			random.Read(planes[plane])
		}
		got := make([]byte, width*s.PixelBytes())
		s.Row(got, planes, x, nil)
		for i, sample := range slices.Collect(slices.Chunk(got, s.Type.Bytes())) {
			band, column := s.Picked[i%s.Bands]-1, x+i/s.Bands
			plane, at := 0, column*l.Bands+band
			if l.Planar {
				plane, at = band, column
			}
			want := storedRow(l, planes[plane], at)
			if o.Scale != nil {
				v := (l.Type.At(want, 0) + 3) * s.Type.White() / 1003
				if !s.Type.IsFloat() {
					v = math.Floor(v + 0.5)
				}
				want = s.Type.Sample(v)
			}
			if !bytes.Equal(sample, want) {
				t.Fatalf("sample %d: % x, not % x", i, sample, want)
			}
		}
	})
}

func layoutOf(t dtype.Type, bands int, change ...func(*Layout)) Layout {
	l := Layout{Type: t, Bits: 8 * t.Bytes(), Bands: bands, Colours: bands}
	if bands != 1 && bands != 3 {
		l.Colours, l.NoColours = 0, errors.New("no colours")
	}
	if t.IsSigned() {
		l.NoRange = errors.New("no range")
	}
	for _, c := range change {
		c(&l)
	}
	return l
}

// rule says what a row becomes. Only the first pixel is masked. The Step has a palette if the name
// begins with "indexes".
type rule struct {
	l       Layout
	o       Options
	in, out []float64 // out is nil for a refusal
	kind    dtype.Type
	nodata  dtype.Nodata
	facts   string // of the notices or the error
}

func (c rule) check(t *testing.T, name string) {
	t.Helper()
	s, err := New(c.l, c.o)
	if c.out == nil || err != nil {
		if c.out != nil || !testfacts.States(err, strings.Fields(c.facts)...) {
			t.Errorf("%s: %v", name, err)
		}
		return
	}
	src, want := make([]byte, len(c.in)*c.l.Type.Bytes()), make([]byte, len(c.out)*c.kind.Bytes())
	store(src, c.l.Type, c.in)
	store(want, c.kind, c.out)
	got, said := make([]byte, len(c.in)/c.l.Bands*s.PixelBytes()), strings.Join(s.Notices.Lines(), "\n")
	s.Row(got, [][]byte{src}, 0, []byte{0, 1, 255})
	if !bytes.Equal(got, want) || s.Type != c.kind || s.Nodata != c.nodata || (s.Palette != nil) != strings.HasPrefix(name, "indexes") {
		t.Errorf("%s: % x, not % x; %+v", name, got, want, s)
	}
	if (said == "") != (c.facts == "") || !testfacts.States(errors.New(strings.ReplaceAll(said, "\n", " ")), strings.Fields(c.facts)...) {
		t.Errorf("%s: notices %q", name, said)
	}
}

func TestRules(t *testing.T) {
	const u8, u16, i16, f32 = dtype.Uint8, dtype.Uint16, dtype.Int16, dtype.Float32
	type v = []float64
	nan, white := math.NaN(), &colour.RGB{255, 255, 255}
	tag := func(n dtype.Nodata) func(*Layout) { return func(l *Layout) { l.Nodata = n } }
	alpha := func(l *Layout) { l.Alpha, l.Colours, l.NoColours = l.Bands, l.Bands-1, nil }
	extra := func(l *Layout) { l.Colours, l.NoColours = 3, nil }
	masked := func(l *Layout) { l.Masked = true } // the first pixel is hidden
	palette := func(l *Layout) {
		l.Palette = metadata.Palette{metadata.Opaque([3]byte{1, 2, 3}), metadata.Opaque([3]byte{255, 5, 6})}
	}
	lut := func(l *Layout) { palette(l); l.Intensities = true }
	oneBit := func(l *Layout) { l.Bits = 1 }
	const last = math.MaxFloat32
	for name, c := range map[string]rule{
		"8 bits as before": {layoutOf(u16, 1, tag("0")), Options{}, v{0x1234}, v{0x12}, u8, "", "16 depth=keep"},
		"keeps":            {layoutOf(u16, 1, tag("0")), Options{Policy: Policy{Depth: KeepDepth}}, v{0x1234}, v{0x1234}, u16, "", ""},
		"scale gives 8":    {layoutOf(f32, 1, tag("0")), Options{Scale: &Scale{0, 2}, Policy: Policy{Depth: KeepDepth}}, v{1, nan}, v{128, 0}, u8, "", ""},
		"signed":           {layoutOf(i16, 1, tag("-9999")), Options{}, v{-5}, v{-5}, i16, "-9999", ""},
		"two bands":        {layoutOf(u16, 3), Options{Bands: []int{3, 1}}, v{1, 2, 3}, v{3, 1}, u16, "", ""},
		"fourth band":      {layoutOf(u8, 4, extra), Options{}, v{1, 2, 3, 4}, v{1, 2, 3}, u8, "", "band 4"},
		"fourth band kept": {layoutOf(u8, 4, extra), Options{Policy: Policy{Depth: KeepDepth}}, v{1, 2, 3, 4}, v{1, 2, 3, 4}, u8, "", ""},
		"too many":         {l: layoutOf(u8, MaxBands+1), facts: "1025 1024 bands"},
		"only colours":     {l: layoutOf(u8, 5), o: Options{Policy: Policy{Depth: GreyOrRGB}}, facts: "no colours"},
		"to 16":            {layoutOf(u8, 1), Options{Depth: Sixteen, Nodata: "1"}, v{1, 255}, v{257, 65535}, u16, "257", ""},
		"to float":         {layoutOf(i16, 1), Options{Depth: Float, Nodata: "nan"}, v{-7}, v{-7}, f32, "nan", ""},
		"float to 16":      {l: layoutOf(f32, 1), o: Options{Depth: Sixteen}, facts: "no range"},
		"bad nodata":       {l: layoutOf(u8, 1), o: Options{Nodata: "-1"}, facts: "nodata -1 uint8"},
		"bad tag":          {layoutOf(u8, 1, tag("-1")), Options{Nodata: File}, v{1}, v{1}, u8, "", "-1 uint8"},
		"scaled nodata":    {layoutOf(f32, 1, tag("-9")), Options{Nodata: File, Scale: &Scale{0, 1}}, v{-9, 0, nan, 1}, v{0, 1, 0, 255}, u8, "0", "missing 1"},
		"reduced nodata":   {layoutOf(u16, 1), Options{Nodata: "65535", Depth: Eight}, v{65535, 65534}, v{255, 254}, u8, "255", "missing 255"},
		"mask":             {layoutOf(u8, 1, masked), Options{Nodata: File}, v{7, 0, 255}, v{255, 0, 254}, u8, "255", "255 254"},
		"mask of floats":   {layoutOf(f32, 1, masked), Options{}, v{7, 8}, v{nan, 8}, f32, "nan", "nan"},
		"mask and tag":     {layoutOf(i16, 1, masked, tag("3")), Options{}, v{7, 3, 4}, v{3, 3, 4}, i16, "3", "3"},
		"mask as alpha":    {layoutOf(i16, 1, masked), Options{Alpha: Keep}, v{7, 8}, v{7, 0, 8, 32767}, i16, "", ""},
		"float alpha":      {layoutOf(u8, 2, alpha), Options{Depth: Float, Alpha: Keep}, v{9, 255}, v{9, 1}, f32, "", ""},
		"flat floats":      {layoutOf(f32, 2, alpha), Options{Background: white}, v{0.5, 0.5, nan, 0}, v{0.75, 1}, f32, "", ""},
		"flat 16":          {layoutOf(u16, 2, alpha), Options{Background: &colour.RGB{255, 0, 1}, Policy: Policy{Depth: KeepDepth}}, v{9, 0}, v{65535, 0, 257}, u16, "", ""},
		"colours":          {layoutOf(u8, 1, palette), Options{Policy: Policy{Palette: KeepIndexes}}, v{1, 2}, v{255, 5, 6, 0, 0, 0}, u8, "", "bands=1"},
		"indexes":          {layoutOf(u8, 1, palette), Options{Policy: Policy{Depth: KeepDepth, Palette: KeepIndexes}}, v{1}, v{1}, u8, "", ""},
		"first band":       {layoutOf(u8, 1, palette), Options{Bands: []int{1}}, v{1}, v{1}, u8, "", ""},
		"missing class":    {layoutOf(u8, 1, palette), Options{Nodata: "0"}, v{0, 1}, v{255, 255, 255, 254, 5, 6}, u8, "255", "index 254"},
		"kept colours":     {layoutOf(u8, 1, palette), Options{Policy: Policy{Depth: KeepDepth}}, v{0}, v{1, 2, 3}, u8, "", "RGB bands=1"},
		"indexes of a LUT": {layoutOf(u8, 1, lut), Options{Policy: Policy{Depth: KeepDepth}}, v{1}, v{1}, u8, "", ""},
		"LUT to float":     {layoutOf(u8, 1, lut), Options{Depth: Float}, v{1}, v{1}, f32, "", ""},
		"LUT as before":    {layoutOf(u8, 1, lut), Options{}, v{0}, v{1, 2, 3}, u8, "", "bands=1"},
		"one bit":          {layoutOf(u8, 1, oneBit), Options{Policy: Policy{Depth: KeepDepth}}, v{128}, v{255}, u8, "", "255 depth=stored"},
		"rounded tag":      {layoutOf(f32, 1, tag("-3.40282e+38")), Options{}, v{-last, -3.402823e38, -3.40282e38, -3e38, last}, v{-last, -last, -last, -3e38, last}, f32, dtype.NodataOf(-last), ""},
		"another nodata":   {layoutOf(f32, 1, tag("-9")), Options{Nodata: "5"}, v{-9, 5}, v{-9, 5}, f32, "5", "-9 nodata"},
		"the same nodata":  {layoutOf(f32, 1, tag("-3.40282e+38")), Options{Nodata: "-3.4028235e+38"}, v{1}, v{1}, f32, dtype.NodataOf(-last), ""},
		"rounded up":       {layoutOf(f32, 1), Options{Nodata: "3.40283e+38"}, v{last}, v{last}, f32, dtype.NodataOf(last), ""},
		"measured mask":    {layoutOf(u16, 1, masked), Options{Nodata: File, Policy: Policy{Depth: StoredValue}}, v{7, 65535}, v{nan, 65535}, f32, "nan", "nan"},
		"measured int8":    {layoutOf(dtype.Int8, 1, masked), Options{Nodata: File, Policy: Policy{Depth: StoredValue}}, v{7, -128}, v{nan, -128}, f32, "nan", "nan"},
		"measured uint32":  {layoutOf(dtype.Uint32, 1, masked), Options{Nodata: File, Policy: Policy{Depth: StoredValue}}, v{7, 1<<32 - 1}, v{nan, 1<<32 - 1}, dtype.Float64, "nan", "nan"},
	} {
		c.check(t, name)
	}
}

func TestRoundedBytes(t *testing.T) {
	var got [1]byte
	for v := range 1 << 16 {
		roundedBytes(got[:], []byte{byte(v), byte(v >> 8)}, nil)
		if int(got[0]) != (v+128)/257 {
			t.Fatalf("%d becomes %d", v, got[0])
		}
	}
}

func TestHalves(t *testing.T) {
	for b, want := range map[uint16]float64{
		0: 0, 1: math.Ldexp(1, -24), 0x3ff: math.Ldexp(1023, -24), 0x400: math.Ldexp(1, -14), 0x3c00: 1, 0xc000: -2,
		0x7bff: 65504, 0x7c00: math.Inf(1), 0xfc00: math.Inf(-1), 0x3555: 0.333251953125,
	} {
		if near, v := NearestHalf(want * 1.0001); float64(halves()[b]) != want || near != b || v != want {
			t.Errorf("%#x is %v, not %v; the nearest is %#x", b, halves()[b], want, near)
		}
	}
	for v, want := range map[float64]uint16{1 + 1./2048: 0x3c00, 1 + 3./2048: 0x3c02, 1 + 1.5/2048: 0x3c01, math.NaN(): 0x7e00} {
		if got, _ := NearestHalf(v); got != want {
			t.Errorf("the nearest to %v is %#x, not %#x", v, got, want)
		}
	}
	if nan := halves()[0x7e00]; nan == nan {
		t.Error("0x7e00 is not NaN")
	}
}
