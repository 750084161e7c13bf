// Filter blurs a JPEG or PNG on many ranks. It is the design of Halorun in one file: a launcher starts
// identical ranks over ssh, which scatter rows, exchange halos, convolve with a gonum matrix,
// checkpoint their tiles and gather.
//
//	./filter -n 8 --hostfile hosts.txt -passes 100 in.jpg out.png
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"image"
	"image/draw"
	_ "image/jpeg"
	"image/png"
	"os"
	"slices"

	"gonum.org/v1/gonum/mat"

	"halorun/comm"
	"halorun/kernels"
	"halorun/launcher/spmd"
)

var passes = flag.Int("passes", 1, "apply the kernel `N` times")

func main() {
	binomial, kernel := mat.NewVecDense(5, []float64{1, 4, 6, 4, 1}), new(mat.Dense)
	kernel.Outer(1, binomial, binomial)
	// These weights add up to 2 to the power of 8. For weights that add up to 0 or 1, write 0.
	spmd.Main(func(ctx context.Context, world *comm.World) error { return filter(ctx, world, kernel, 8) })
}

// filter convolves the colours with a kernel of integers, and divides by 2 to the power of shift.
// Alpha stays as it is. After a loss, spmd.Main calls filter again on all ranks.
func filter(ctx context.Context, world *comm.World, kernel mat.Matrix, shift uint) (err error) {
	rank, ranks := world.Rank(), world.Size()
	height, width := kernel.Dims()
	if int(mat.Max(kernel))*height*width < 1<<shift {
		return fmt.Errorf("dividing by 2 to the power of %d would darken the image; lower that number in main", shift)
	}

	// Only rank 0 has the files and the whole image.
	whole := new(image.NRGBA)
	if rank == 0 {
		if whole, err = read(); err != nil {
			return err
		}
	}
	size := []int{whole.Rect.Dx(), whole.Rect.Dy()}
	if err := world.Bcast(ctx, 0, comm.Bytes(size)); err != nil {
		return err
	}
	shape := kernels.Shape{Width: size[0], Height: size[1], Channels: 4}
	rowBytes := shape.RowBytes()

	// A rank's tile is a run of rows. The kernel also reads a halo of rows above and below it.
	tileOf := func(rank int) kernels.Rows {
		return kernels.Rows{Lo: shape.Height * rank / ranks, Hi: shape.Height * (rank + 1) / ranks}
	}
	op, err := kernels.NewConvolution(kernel, shift, false)
	if err != nil {
		return err
	}
	tile := tileOf(rank)
	withHalos := op.InRows(tile)
	halo := tile.Lo - withHalos.Lo
	if ranks > 1 && shape.Height/ranks < halo {
		return fmt.Errorf("the image has too few rows for %d ranks", ranks)
	}
	pixels := make([]byte, withHalos.Len()*rowBytes)
	own := pixels[halo*rowBytes : len(pixels)-halo*rowBytes]
	result := make([]byte, len(own))
	rowsIn := func(b []byte) [][]byte { return slices.Collect(slices.Chunk(b, rowBytes)) }
	rows := rowsIn(pixels)

	// Scatter the tiles, unless there is a checkpoint.
	var parts [][]byte
	for r := 0; rank == 0 && r < ranks; r++ {
		parts = append(parts, whole.Pix[tileOf(r).Lo*rowBytes:tileOf(r).Hi*rowBytes])
	}
	pass, saved, err := spmd.Restore(ctx)
	if err == nil && saved == nil {
		err = world.Scatterv(ctx, 0, parts, own)
	}
	if err != nil {
		return err
	}
	copy(own, saved)

	stage := kernels.Stage{Steps: []kernels.Step{{Op: op, In: shape, Out: shape}}, In: shape, Out: shape}
	rowAt := func(y int) []byte { return rows[y-withHalos.Lo] }
	for first := pass; pass < *passes; pass++ {
		if err := exchangeHalos(ctx, world, rows, halo); err != nil {
			return err
		}
		if err := kernels.NewPipelineOver(stage, rowAt).Run(tile, rowsIn(result)); err != nil {
			return err
		}
		for i := 0; i < len(own); i += 4 {
			copy(own[i:i+3], result[i:]) // red, green and blue
		}
		if err := spmd.Save(ctx, pass+1, own); err != nil {
			return err
		}
		if rank == 0 && pass == first {
			fmt.Fprintf(os.Stderr, "%d ranks have begun at pass %d\n", ranks, first)
		}
	}

	if err := world.Gatherv(ctx, 0, own, parts); err != nil || rank > 0 {
		return err
	}
	var file bytes.Buffer
	if err := png.Encode(&file, whole); err != nil {
		return err
	}
	return os.WriteFile(flag.Arg(1), file.Bytes(), 0o666)
}

// exchangeHalos sends the edges of a tile to the neighbours, and gets their edges as its halos.
func exchangeHalos(ctx context.Context, world *comm.World, rows [][]byte, halo int) error {
	type swap struct {
		peer       int
		edge, halo [][]byte
	}
	rank, end := world.Rank(), len(rows)-halo
	above := swap{peer: rank - 1, edge: rows[halo : 2*halo], halo: rows[:halo]}
	below := swap{peer: rank + 1, edge: rows[end-halo : end], halo: rows[end:]}

	// The pairs 0-1, 2-3, … swap at the same time, and then the pairs 1-2, 3-4, …
	order := []swap{below, above}
	if rank%2 == 1 {
		order = []swap{above, below}
	}
	for _, s := range order {
		if s.peer < 0 || s.peer == world.Size() {
			continue // the kernel mirrors the rows at the image's edge
		}
		if _, err := world.Sendrecv(ctx, s.peer, 0, s.edge, s.peer, 0, s.halo); err != nil {
			return err
		}
	}
	return nil
}

func read() (*image.NRGBA, error) {
	if flag.NArg() != 2 {
		return nil, errors.New("name a JPEG or PNG, and the PNG to write")
	}
	file, err := os.ReadFile(flag.Arg(0))
	if err != nil {
		return nil, err
	}
	decoded, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag.Arg(0), err)
	}
	whole := image.NewNRGBA(decoded.Bounds())
	draw.Draw(whole, whole.Rect, decoded, whole.Rect.Min, draw.Src)
	return whole, nil
}
