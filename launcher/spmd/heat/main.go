// Heat lets a hot pattern spread over a plate with cold edges. Each rank has some rows.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"os"

	"gonum.org/v1/gonum/mat"

	"halorun/comm"
	"halorun/launcher/spmd"
)

var size = flag.Int("size", 512, "the plate has `N` × N points")
var steps = flag.Int("steps", 10000, "compute `N` steps")
var out = flag.String("out", "heat.png", "rank 0 writes `FILE` on its host")

func main() { spmd.Main(heat) }

func heat(ctx context.Context, world *comm.World) error {
	n, rank, ranks := *size, world.Rank(), world.Size()
	if n < max(3, ranks) {
		return fmt.Errorf("-size %d is too small; use at least %d", n, max(3, ranks))
	}
	var plate *mat.Dense // only rank 0 has all of it
	var parts [][]byte
	if rank == 0 {
		plate = mat.NewDense(n, n, nil)
		for i := 1; i < 8; i += 3 {
			square := plate.Slice(n*i/10, n*(i+2)/10+1, n*i/10, n*(i+2)/10+1).(*mat.Dense)
			square.Apply(func(_, _ int, _ float64) float64 { return 1 }, square)
		}
		for r := range ranks {
			parts = append(parts, rows(plate, n*r/ranks, n*(r+1)/ranks))
		}
	}

	// This rank's rows are 1 to h, between two halo rows.
	h := n*(rank+1)/ranks - n*rank/ranks
	now, next := mat.NewDense(h+2, n, nil), mat.NewDense(h+2, n, nil)
	step, saved, err := spmd.Restore(ctx)
	if err != nil {
		return err
	}
	if saved != nil {
		copy(rows(now, 1, h+1), saved)
	} else if err := world.Scatterv(ctx, 0, parts, rows(now, 1, h+1)); err != nil {
		return err
	}

	first, change := step, []float64{0}
	for ; step < *steps; step++ {
		if step%1000 == 0 {
			if err := spmd.Save(ctx, step, rows(now, 1, h+1)); err != nil {
				return err
			}
		}
		if err := swapHalo(ctx, world, now, h, rank%2 == 0); err != nil {
			return err
		}
		if err := swapHalo(ctx, world, now, h, rank%2 == 1); err != nil {
			return err
		}

		change[0] = 0
		for y := 1; y <= h; y++ {
			change[0] = max(change[0], diffuse(next.RawRowView(y), now.RawRowView(y-1), now.RawRowView(y), now.RawRowView(y+1)))
		}
		now, next = next, now
		if err := comm.Allreduce(ctx, world, change, comm.Max); err != nil {
			return err
		}
	}

	if err := world.Gatherv(ctx, 0, rows(now, 1, h+1), parts); err != nil {
		return err
	}
	if rank > 0 {
		return nil
	}
	fmt.Printf("steps %d to %d; the largest change is now %.3g\n", first, step, change[0])
	return writePNG(plate)
}

// rows returns the memory of the rows from lo to hi-1.
func rows(m *mat.Dense, lo, hi int) []byte {
	raw := m.RawMatrix()
	return comm.Bytes(raw.Data[lo*raw.Stride : hi*raw.Stride])
}

// swapHalo sends a neighbour the row at the edge, and receives its row as the halo.
func swapHalo(ctx context.Context, world *comm.World, m *mat.Dense, h int, down bool) (err error) {
	peer, edge, halo := world.Rank()-1, 1, 0
	if down { // even ranks begin with this, so that all pairs swap at once
		peer, edge, halo = world.Rank()+1, h, h+1
	}
	if peer >= 0 && peer < world.Size() {
		_, err = world.Sendrecv(ctx, peer, 0, [][]byte{rows(m, edge, edge+1)}, peer, 0, [][]byte{rows(m, halo, halo+1)})
	}
	return err
}

// diffuse computes a row of the next step, and returns its largest change.
func diffuse(next, above, row, below []float64) float64 {
	var largest uint64 // positive floats have the order of their bits, which Go compares faster
	next[0], next[len(row)-1] = 0, 0
	next, above, below = next[:len(row)], above[:len(row)], below[:len(row)] // spares the loop its bounds checks
	for x := 1; x < len(row)-1; x++ {
		// The conversion forbids a fused multiply-add, so all processors agree.
		mean := float64((above[x] + below[x] + row[x-1] + row[x+1] + row[x]) * 0.2)
		next[x] = mean
		largest = max(largest, math.Float64bits(math.Abs(mean-row[x])))
	}
	return math.Float64frombits(largest)
}

func writePNG(plate *mat.Dense) error {
	picture := image.NewRGBA(image.Rect(0, 0, *size, *size))
	hottest := max(mat.Max(plate), math.SmallestNonzeroFloat64) // a cold plate is all 0
	for i, t := range plate.RawMatrix().Data {
		t /= hottest
		picture.Set(i%*size, i / *size, color.RGBA{uint8(255 * math.Sqrt(t)), uint8(240 * t * t), 60, 255})
	}
	var file bytes.Buffer
	if err := png.Encode(&file, picture); err != nil {
		return err
	}
	return os.WriteFile(*out, file.Bytes(), 0o666)
}
