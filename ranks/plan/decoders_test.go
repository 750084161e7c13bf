package plan_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowset"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// Chunk rows have 100 rows. Member 0 is the head, and member 3 cannot open INPUT.
func TestDecoders(t *testing.T) {
	stage := stagesOf(t, kernels.Shape{Width: 8, Height: 390, Channels: 3}, "blur:size=5")[0]
	p := plan.Plan{Readers: []bool{true, true, true, false}, Threads: 1}
	for name, c := range map[string]struct{ runs, held, want string }{
		"the lower run gets a shared chunk row": {runs: "| 0-150 | 150-390 |", want: "| 0-100 | 100-390 |"},
		"but not for a halo":                    {runs: "| 0-200 | 200-390 |", want: "| 0-200 | 200-390 |"},
		"a small run may get nothing":           {runs: "| 110-130 | 130-390 |", want: "0-100 | | 100-390 |"},
		"the head decodes for others":           {runs: "| 0-50 | 350-390 | 50-350", want: "100-300 | 0-100 | 300-390 |"},
		"held rows need no input":               {runs: "| 0-150 | |", held: "| | 150-390 |", want: "200-390 | 0-200 | |"},
	} {
		s := plan.Stage{Runs: parseRuns(t, c.runs), Held: parseRuns(t, c.held)}
		checkRuns(t, name, p.Decoders(stage, s, chunkrows.Grid{Height: 100}, 0), c.want)
	}
}

func TestEachChunkRowIsDecodedByOneOfItsReaders(t *testing.T) {
	const height, all = 10, 200
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 2))
	for range 200 {
		reads := make([]rowset.Set, 1+rng.IntN(4))
		for range rng.IntN(8) {
			m, lo := rng.IntN(len(reads)), rng.IntN(all-50)
			reads[m] = rowset.Union(reads[m], []kernels.Rows{{Lo: lo, Hi: lo + 1 + rng.IntN(50)}})
		}

		decodes := plan.ShareChunkRows(reads, height)
		for _, row := range rowset.Cut(rowset.Set{{Hi: all}}, height) {
			decoded, want := 0, 0
			for m := range reads {
				n := decodes[m].Within(row).Len()
				decoded += n
				if reads[m].Within(row).Len() > 0 {
					want = height
				} else if n > 0 {
					t.Fatalf("member %d decodes %v without need; members read %v", m, row, reads)
				}
			}
			if decoded != want {
				t.Fatalf("members read %v, and decode %v", reads, decodes)
			}
		}
	}
}

// Of each chunk row, three members read 60 rows, a halo of 10, and 30.
func TestReadersDecodeInProportion(t *testing.T) {
	reads := make([]rowset.Set, 3)
	for top := 0; top < 9000; top += 100 {
		for m, rows := range []int{60, 10, 30} {
			reads[m] = append(reads[m], kernels.Rows{Lo: top, Hi: top + rows})
		}
	}

	var got []int
	for _, rows := range plan.ShareChunkRows(reads, 100) {
		got = append(got, rows.Len()/100)
	}
	near := func(a, b int) bool { return max(a-b, b-a) <= 2 }
	if want := []int{60, 0, 30}; !slices.EqualFunc(got, want, near) {
		t.Errorf("%v chunk rows, want about %v", got, want)
	}
}
