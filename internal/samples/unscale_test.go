package samples

import (
	"math"
	"testing"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// Samples of every type become scale·v + offset, rounded once, and missing ones become NaN.
func TestUnscale(t *testing.T) {
	const width = 1500 // more than one part
	scales := []metadata.Meaning{{Scale: 2.75e-5, Offset: -0.2}, {Scale: 1}, {Scale: -3, Offset: 1e9}}
	for kind := range dtype.Float64 + 1 {
		for _, nodatas := range [][]dtype.Nodata{nil, {"7", "8", ""}} {
			l := layoutOf(kind, 3, func(l *Layout) { l.Nodata, l.Nodatas = "7", nodatas })
			s, err := New(l, Options{Bands: []int{3, 1, 2}, Unscale: scales})
			if err != nil {
				t.Fatal(err)
			}
			if s.Nodata != "nan" || !s.Type.IsFloat() || (s.Type == dtype.Float64) != (kind == dtype.Float64) {
				t.Fatalf("%v gives %v with nodata %q", kind, s.Type, s.Nodata)
			}
			src, got := make([]byte, 3*width*kind.Bytes()), make([]byte, width*s.PixelBytes())
			for i := range 3 * width {
				kind.Set(src, i, float64(i%11+i%2*i*i*101))
			}
			s.Row(got, [][]byte{src}, 0, nil)
			for i := range 3 * width {
				band := (i + 2) % 3
				v, missing := kind.At(src, i-i%3+band), l.Nodata
				if nodatas != nil {
					missing = nodatas[band]
				}
				want := s.Type.Nearest(float64(v*scales[band].Scale) + scales[band].Offset)
				if dtype.NodataOf(v) == missing {
					want = math.NaN()
				}
				if is := s.Type.At(got, i); is != want && (is == is || want == want) {
					t.Fatalf("%v with nodata %q, band %d: %v became %v, want %v", kind, nodatas, band+1, v, is, want)
				}
			}
		}
	}
	if s, err := New(layoutOf(dtype.Uint32, 3), Options{Bands: []int{2}, Unscale: scales, Policy: Policy{Depth: KeepDepth}}); err != nil || s.Type != dtype.Uint32 {
		t.Errorf("a band without a scale has changed: %+v, %v", s, err)
	}
}
