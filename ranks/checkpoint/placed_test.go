package checkpoint

import (
	"fmt"
	"testing"

	"halorun/internal/rowset"
	"halorun/kernels"
)

func TestPlacedTileMatchesOnlyItsOwnBytes(t *testing.T) {
	l, rows := start(t, Options{Mode: All}, 7), [][]byte{[]byte("upper"), []byte("lower")}
	l.InPlace(0, kernels.Rows{Lo: 2, Hi: 4}, rows)
	keep(l, 0, 0)
	load(t, l)
	placed := l.Placed(Wanted{Height: 4})
	if len(placed) != 1 {
		t.Fatalf("placed are %+v", placed)
	}
	p := placed[0]
	expect(t, "writer", p.Member, 7)
	expect(t, "the same rows", p.Matches(rows), true)
	expect(t, "swapped rows", p.Matches([][]byte{rows[1], rows[0]}), false)
	expect(t, "a missing row", p.Matches(rows[:1]), false)
	for _, row := range rows {
		for x := range row {
			row[x] ^= 1
			expect(t, fmt.Sprintf("%q", rows), p.Matches(rows), false)
			row[x] ^= 1
		}
	}
}

func TestOnlyRecordsThatFitThePlanAreUsed(t *testing.T) {
	l := start(t, Options{Mode: All}, 0)
	keep(l, 1, 5)
	l.InPlace(1, rowset.One(5), tileAt(5))
	l = resume(t, l)
	for name, c := range map[string]struct {
		Wanted
		count int
	}{
		"fits":          {Wanted{Stage: 1, Height: 6, RowBytes: 8}, 1},
		"any width":     {Wanted{Stage: 1, Height: 6}, 1},
		"other width":   {Wanted{Stage: 1, Height: 6, RowBytes: 9}, 0},
		"other stage":   {Wanted{Height: 6}, 0},
		"shorter image": {Wanted{Stage: 1, Height: 5}, 0},
		"finished":      {Wanted{Stage: 1, Height: 6, Have: rowset.Set{{Hi: 6}}}, 0},
	} {
		expect(t, name+": offered", len(l.Offer(c.Wanted)), c.count)
		expect(t, name+": placed", len(l.Placed(c.Wanted)), c.count)
	}
}
