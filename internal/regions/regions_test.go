package regions

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/rowset"
	"halorun/kernels"
)

// Each row of each plane has one number, and units cover the numbers without gaps.
func TestLaws(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(most int) int { return rapid.IntRange(1, most).Draw(t, "n") }
		anyForm := func(rowBytes int) Form { return Form{Height: draw(20), RowBytes: rowBytes, Step: draw(8)} }
		count, forms := draw(9), []Form{anyForm(1), anyForm(2), anyForm(3)}
		layers := make([]int, count)
		for plane := 1; plane < count; plane++ {
			layers[plane] = min(draw(3)-1, slices.Max(layers)+1)
		}
		form := func(plane int) Form { return forms[layers[plane]] }
		o := New(count, layers, form)
		all, rows, n := kernels.Rows{Hi: o.Len()}, make([]rowset.Set, count), 0
		for _, run := range rowset.Cut(rowset.Set{all}, draw(30)) {
			for _, r := range o.Numbered([]kernels.Rows{run}) {
				want := kernels.Rows{Lo: n, Hi: n + r.Len()}
				if got := o.Numbers([]Region{r}); !slices.Equal(got, rowset.Set{want}) {
					t.Fatalf("%v has the numbers %v, want %v", r, got, want)
				}
				rows[r.Plane], n = append(rows[r.Plane], r.Rows), want.Hi
			}
		}
		for plane, runs := range rows {
			if height := form(plane).Height; runs.Len() != height || !rowset.Union(runs).Has(kernels.Rows{Hi: height}) {
				t.Fatalf("plane %d has the rows %v", plane, runs)
			}
		}
		next := 0
		for _, u := range o.Units(rowset.Set{all}) {
			if u.Lo != next {
				t.Fatalf("unit %v follows row %d", u.Rows, next)
			}
			next = u.Hi
		}
		if next != o.Len() {
			t.Fatalf("units end at %d of %d", next, o.Len())
		}
	})
}
