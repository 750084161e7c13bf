package kernels

import (
	"math/rand/v2"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd/simdtest"
)

// Warps equal their reference for any bits and bands. Memory next to all rows is inaccessible.
func TestWarpStaysWithinRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	fenced := func(a Area, size int) (rows [][]byte) {
		for range a.Rows.Len() {
			rows = append(rows, simdtest.Fenced(t, a.Columns.Len()*size, rng.IntN(4) > 0))
		}
		return rows
	}
	for _, op := range []string{"rotate:3,value=7", "rotate:-135,expand=true", "affine:matrix=2 0 -1;0 2 -1"} {
		for kind := range dtype.Float32 + 1 {
			for bands := 1; bands <= 6; bands++ {
				size := bands * kind.Bytes()
				in := typedImage{Shape: Shape{21, 9, size}, Pixel: Pixel{Type: kind}}
				in.rows = makeRows(in.Shape)
				for _, row := range in.rows {
					simdtest.Fill(rng, row)
				}
				stages, err := in.stages(t, op)
				if err != nil {
					t.Fatal(err)
				}
				if err := in.checkSteps(t, stages); err != nil {
					t.Fatalf("%s, %d bands of %v: %v", op, bands, kind, err)
				}

				w := stages[1].Rearrange.Op.(*warp)
				b := w.Blocks(Rows{0, w.out.Height})[0]
				src, dst := fenced(b.In, size), fenced(b.Out, size)
				for y, row := range src {
					copy(row, in.rows[b.In.Rows.Lo+y][b.In.Columns.Lo*size:])
				}
				w.Fill(dst, src, b)
				if diff := vectest.Difference(dst, in.through(t, 1, stages...).rows); diff != "" {
					t.Fatalf("%s, %d bands of %v: %s", op, bands, kind, diff)
				}
			}
		}
	}
}
