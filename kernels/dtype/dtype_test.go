package dtype

import (
	"math"
	"testing"
)

// Each type keeps the ends of its range, and takes them for all values beyond.
func TestSetAndAt(t *testing.T) {
	for i, name := range names {
		kind, ok := Parse(name)
		if !ok || kind != Type(i) || kind.String() != name {
			t.Fatalf("%s is %v", name, kind)
		}
		least, most := kind.Range()
		cases := map[float64]float64{math.Inf(-1): least, math.Inf(1): most, 100: 100, 2.5: 2, 3.5: 4}
		if kind.IsFloat() {
			cases[2.5], cases[3.5] = 2.5, 3.5
		}
		row := make([]byte, 2*kind.Bytes())
		for v, want := range cases {
			kind.Set(row, 1, v)
			if kind.At(row, 1) != want || kind.At(row, 0) != 0 {
				t.Errorf("%v: %v became %v, want %v", kind, v, kind.At(row, 1), want)
			}
		}
		kind.Set(row, 1, math.NaN())
		if math.IsNaN(kind.At(row, 1)) != kind.IsFloat() {
			t.Errorf("%v: NaN became %v", kind, kind.At(row, 1))
		}
	}
}
