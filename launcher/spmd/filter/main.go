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
	spmd.Main(func(ctx context.Context, world *comm.World) error { return filter(ctx, world, kernel, 8) })
}

// filter convolves with a kernel of integers, and divides by 2 to the power of shift. After a loss,
// spmd.Main calls it again on all ranks.
func filter(ctx context.Context, world *comm.World, kernel mat.Matrix, shift uint) (err error) {
	rank, ranks := world.Rank(), world.Size()

	// Only rank 0 has the files and the whole image.
	whole := new(image.RGBA)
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

	// A rank's tile is a run of rows. The kernel also reads a halo of rows above and below it.
	tileOf := func(rank int) kernels.Rows {
		return kernels.Rows{Lo: shape.Height * rank / ranks, Hi: shape.Height * (rank + 1) / ranks}
	}
	op, err := kernels.NewConvolution(kernel, shift, false)
	if err != nil {
		return err
	}
	tile, rowBytes := tileOf(rank), shape.RowBytes()
	halo := tile.Lo - op.InRows(tile).Lo
	if ranks > 1 && shape.Height/ranks < halo {
		return fmt.Errorf("the image has too few rows for %d ranks", ranks)
	}
	pixels := make([]byte, op.InRows(tile).Len()*rowBytes)
	rows, own := slices.Collect(slices.Chunk(pixels, rowBytes)), pixels[halo*rowBytes:][:tile.Len()*rowBytes]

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
	lend := func(y int) []byte { return rows[y-tile.Lo+halo] }
	result := make([]byte, len(own))
	for first := pass; pass < *passes; pass++ {
		if err := exchangeHalos(ctx, world, rows, halo); err != nil {
			return err
		}
		if err := kernels.NewPipelineOver(stage, lend).Run(tile, slices.Collect(slices.Chunk(result, rowBytes))); err != nil {
			return err
		}
		copy(own, result)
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

// exchangeHalos fills the first and the last rows with those of the neighbours.
func exchangeHalos(ctx context.Context, world *comm.World, rows [][]byte, halo int) (err error) {
	rank, end := world.Rank(), len(rows)-halo
	for _, down := range []bool{rank%2 == 0, rank%2 == 1} { // so all pairs swap at once
		peer, edge, theirs := rank-1, rows[halo:2*halo], rows[:halo]
		if down {
			peer, edge, theirs = rank+1, rows[end-halo:end], rows[end:]
		}
		if peer >= 0 && peer < world.Size() && err == nil {
			_, err = world.Sendrecv(ctx, peer, 0, edge, peer, 0, theirs)
		}
	}
	return err
}

func read() (*image.RGBA, error) {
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
	rgba := image.NewRGBA(decoded.Bounds())
	draw.Draw(rgba, rgba.Rect, decoded, rgba.Rect.Min, draw.Src)
	return rgba, nil
}
