package kernels

import (
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/internal/vectest"
)

// TestExcerptEqualsCrop checks that areas have the bytes of the whole result, for every operation and
// for chains of three.
func TestExcerptEqualsCrop(t *testing.T) {
	defs, names := computed(), []string(nil)
	for _, d := range defs {
		names = append(names, d.Name)
	}
	for _, d := range defs {
		t.Run(d.Name, func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				rows, s := drawImage(r)
				ops, between := []string(nil), s
				for i := range rapid.SampledFrom([]int{1, 3}).Draw(r, "ops") {
					next := d
					if i > 0 {
						next = *registry[rapid.SampledFrom(names).Draw(r, "op")]
					}
					ops = append(ops, drawOp(r, next, between))
					stages := stagesOf(t, ops, s)
					between = stages[len(stages)-1].Out
				}
				checkExcerpt(t, r, ops, rows, s)
			})
		})
	}
}

// TestGuessNearEverything checks that a guess is right if the whole image is near, and its levels are
// known.
func TestGuessNearEverything(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		rows, s := drawImage(r)
		d := registry[rapid.SampledFrom([]string{"autocontrast", "edges", "equalize", "otsu"}).Draw(r, "op")]
		ops := []string{drawOp(r, *d, s), "box:size=3"}
		stages := stagesOf(t, ops, s)
		area := Area{Rows{s.Height / 3, s.Height/3 + 1}, Rows{s.Width / 3, s.Width/2 + 1}}
		exact, guess := NewExcerpt(stages, area), NewGuess(stages, area)
		read := readerOf(rows, Area{Rows{0, s.Height}, Rows{0, s.Width}}, s.Channels)
		want, err := exact.Compute(r.Context(), read, 1)
		if err != nil {
			r.Fatal(err)
		}
		guess.Follow(exact)
		got, err := guess.Compute(r.Context(), read, 2)
		if err != nil {
			r.Fatal(err)
		}
		if diff := vectest.Difference(got, want); diff != "" {
			r.Fatalf("%s on %v: %s", ops, s, diff)
		}
	})
}

func checkExcerpt(t testing.TB, r *rapid.T, ops []string, rows [][]byte, s Shape) {
	stages := stagesOf(t, ops, s)
	if rapid.Bool().Draw(r, "has alpha") {
		rows, s = addAlpha(rows, s, drawAlpha(r))
		stages = alphaStages(t, ops, s)
	}
	runner := newRunner(stages, 1)
	whole := makeRows(runner.Out())
	if err := runner.Run(whole, rows); err != nil {
		r.Fatal(err)
	}
	within := func(n int, name string) Rows {
		lo := rapid.IntRange(0, n-1).Draw(r, name)
		return Rows{lo, rapid.IntRange(lo+1, n).Draw(r, name+" end")}
	}
	out := runner.Out()
	area := Area{within(out.Height, "row"), within(out.Width, "column")}
	e := NewExcerpt(stages, area)
	source := e.pieces[0].source
	got, err := e.Compute(r.Context(), func(a Area, dst [][]byte) error {
		if a.union(source) != source || len(dst) != a.Rows.Len() {
			r.Errorf("%v of a source of %v is read", a, source)
		}
		return readerOf(rows, Area{Rows{0, s.Height}, Rows{0, s.Width}}, s.Channels)(a, dst)
	}, rapid.IntRange(1, 3).Draw(r, "threads"))
	if err != nil {
		r.Fatal(err)
	}
	want := makeRows(Shape{area.Columns.Len(), area.Rows.Len(), out.Channels})
	_ = readerOf(whole, Area{Rows{0, out.Height}, Rows{0, out.Width}}, out.Channels)(area, want)
	if diff := vectest.Difference(got, want); diff != "" {
		r.Fatalf("%s on %v, area %v: %s", ops, s, area, diff)
	}
}
