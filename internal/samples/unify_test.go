package samples

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/dtype"
)

// A delivered sample is missing exactly if its band's value or the mask says so. Valid ones keep their values, or a
// notice says that they do not.
func TestEachBandKeepsItsHoles(t *testing.T) {
	const width = 12
	rapid.Check(t, func(t *rapid.T) {
		kind := dtype.Type(rapid.IntRange(0, int(dtype.Float64)).Draw(t, "type"))
		l := Layout{Type: kind, Bits: 8 * kind.Bytes(), Bands: rapid.IntRange(2, 5).Draw(t, "bands"), Masked: rapid.Bool().Draw(t, "masked")}
		l.NoColours, l.NoRange = errors.New("no colours"), errors.New("no range")
		spare, _ := kind.Spare().Value()
		values := []float64{0, 1, 7}
		if !kind.IsFloat() && kind.Bytes() < 8 {
			values = append(values, spare)
		}
		for range l.Bands {
			l.Nodatas = append(l.Nodatas, rapid.SampledFrom([]dtype.Nodata{"", "0", "1", kind.Spare()}).Draw(t, "nodata"))
		}
		o := rapid.SampledFrom([]Options{
			{Nodata: File}, {Nodata: None}, {Policy: Policy{Depth: KeepDepth, Missing: HeedAll, Mask: MaskAsValue, Use: ToFloats}}, {Scale: &Scale{0, 7}, Policy: Policy{Missing: HeedAll, Mask: MaskAsValue}},
			{Depth: Keep, Nodata: File, Policy: Policy{Depth: StoredValue}},
		}).Draw(t, "options")
		o.Bands = rapid.SliceOfN(rapid.IntRange(1, l.Bands), 0, 2).Draw(t, "picked")
		s, err := New(l, o)
		if err != nil {
			t.Fatal(err)
		}
		row, got := make([]byte, width*l.Bands*kind.Bytes()), make([]byte, width*s.PixelBytes())
		for i := range width * l.Bands {
			kind.Set(row, i, rapid.SampledFrom(values).Draw(t, "sample"))
		}
		mask := rapid.SliceOfN(rapid.ByteMax(3), width, width).Draw(t, "mask")
		s.Row(got, [][]byte{row}, 0, mask)
		value, marks := s.Nodata.Value()
		told := slices.ContainsFunc(s.Notices.Lines(), func(n string) bool { return strings.Contains(n, "valid samples") })
		if told && (o.Policy.Use == ToFloats || o.Policy.Depth == StoredValue) {
			t.Fatalf("valid samples change: %q", s.Notices)
		}
		for i := range width * s.Bands {
			x, band := i/s.Bands, s.Picked[i%s.Bands]-1
			before, after := kind.At(row, x*l.Bands+band), s.Type.At(got, i)
			own, has := l.Nodatas[band].Value()
			want := o.Nodata != None && (has && before == own || l.Masked && mask[x] == 0)
			if is := marks && after == value || math.IsNaN(after); is != want {
				t.Fatalf("band %d: %v became %v, and nodata is %q", band+1, before, after, s.Nodata)
			}
			if !want && o.Scale == nil && after != s.Type.Nearest(before) && !(told && before == value) {
				t.Fatalf("band %d: the valid %v became %v; %q", band+1, before, after, s.Notices)
			}
		}
	})
}

// Integers of 64 bits beside the value are valid, although a float64 cannot tell them from it.
func TestFloatsOfLongIntegers(t *testing.T) {
	l := Layout{Type: dtype.Int64, Bits: 64, Bands: 1, Colours: 1, Nodata: "-9223372036854775806"}
	s, err := New(l, Options{Policy: Policy{Depth: KeepDepth, Missing: HeedAll, Mask: MaskAsValue, Use: ToFloats}})
	if err != nil {
		t.Fatal(err)
	}
	row, got := make([]byte, 16), make([]byte, 8)
	copy(dtype.View[int64](row), []int64{math.MinInt64 + 2, math.MinInt64})
	s.Row(got, [][]byte{row}, 0, nil)
	if !math.IsNaN(s.Type.At(got, 0)) || s.Type.At(got, 1) != math.MinInt64 || !slices.Contains(s.Corrections, respectedNodata) {
		t.Errorf("%v, %q", dtype.View[float32](got), s.Corrections)
	}
}
