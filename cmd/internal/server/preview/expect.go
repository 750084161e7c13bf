package preview

import (
	"context"
	"fmt"
	"math"

	"halorun/internal/raster"
	"halorun/kernels"
)

// expect returns the size of the result's file. For a large result in a compressed format, it
// compresses some patches of the result and extrapolates. If the patches take too long to compute,
// it uses shown, the rows of the present view.
func (p *Image) expect(ctx context.Context, plan *plan, o raster.Output, shown [][]byte) (int64, error) {
	if o.InChunks() {
		plain, times := withoutBlocks(o)
		size, err := p.expect(ctx, plan, plain, shown)
		return int64(times * float64(size)), err
	}
	if size, known := o.Size(); known {
		return size, nil
	}
	key := fmt.Sprintln(o.Format, o.Quality, o.Subsampling, o.Compression, o.Level, o.Meta.Sum())
	if size, known := plan.sizes.Load(key); known {
		return size.(int64), nil
	}
	rows, err := p.sample(ctx, plan, raster.Named(o.Format).Writes.Quality)
	if err != nil {
		return 0, err
	}
	sampled := rows != nil
	if !sampled {
		rows = shown
	}
	size, err := fileSize(ctx, o, rows)
	if err != nil {
		return 0, err
	}
	if times := float64(o.Width) * float64(o.Height) / float64(len(rows)*len(rows[0])/o.PixelBytes()); times != 1 {
		header := o.Meta.Bytes()
		if !raster.Named(o.Format).Writes.NeedsProgram() { // which starts slowly
			if header, err = fileSize(ctx, o, [][]byte{rows[0][:o.PixelBytes()]}); err != nil {
				return 0, err
			}
		}
		size = header + int64(times*float64(max(0, size-header)))
	}
	if sampled {
		plan.sizes.Store(key, size)
	}
	return size, nil
}

// withoutBlocks returns an untiled output with the compression of the tiled output o, so that
// patches are not padded to whole blocks. times is the ratio of o's file size to plain's, which
// comes from pyramid levels and padding.
func withoutBlocks(o raster.Output) (plain raster.Output, times float64) {
	plain = o
	plain.Format, plain.Tiling = "tiff", raster.Tiling{}
	if o.Compression == "jpeg" {
		plain.Format, plain.Compression, plain.Level, plain.Meta = "jpeg", "", 0, raster.Output{}.Meta
	}
	blocks := o.Chunks()
	for level, size := range blocks.Levels {
		if plain.Compression == "none" {
			size.Width, size.Height = blocks.Across(level)*blocks.Chunk.Width, blocks.ChunkRows(level)*blocks.Chunk.Height
		}
		times += float64(size.Width) * float64(size.Height)
	}
	return plain, times / (float64(o.Width) * float64(o.Height))
}

func fileSize(ctx context.Context, o raster.Output, rows [][]byte) (int64, error) {
	f, err := write(ctx, o, rows)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// sample returns the rows of all patches of the result, from the largest layer that is quick enough.
func (p *Image) sample(ctx context.Context, plan *plan, blocks bool) (rows [][]byte, err error) {
	for n, layer := range p.layers {
		stages := plan.on(p, n)
		if stages == nil {
			continue
		}
		areas := patches(stages[len(stages)-1].Out, blocks)
		excerpts := p.quickPatches(stages, areas, kernels.NewExcerpt)
		if excerpts == nil {
			if excerpts = p.quickPatches(stages, areas, kernels.NewGuess); excerpts == nil {
				continue
			}
			if err := p.guide(ctx, plan, n, excerpts...); err != nil {
				return nil, err
			}
		}
		for _, e := range excerpts {
			patch, err := e.Compute(ctx, layer.read, threads())
			if err != nil {
				return nil, err
			}
			rows = append(rows, patch...)
		}
		break
	}
	return rows, nil
}

// quickPatches returns an excerpt for each patch, or nil if they exceed the budget.
func (p *Image) quickPatches(stages []kernels.Stage, areas []kernels.Area, excerpt func([]kernels.Stage, kernels.Area) *kernels.Excerpt) (all []*kernels.Excerpt) {
	var work int64
	for _, a := range areas {
		e := excerpt(stages, a)
		work += e.Work()
		if work > p.budget {
			return nil
		}
		all = append(all, e)
	}
	return all
}

// patches returns areas of one size that are spread evenly over a result, or all of a small result.
// They keep the grid of blocks, because an image from a JPEG compresses better on its own grid.
// Formats without blocks get wide strips, because they gain from repetitions along a row.
func patches(out kernels.Shape, blocks bool) (all []kernels.Area) {
	if pixels(whole(out)) <= fewPixels {
		return []kernels.Area{whole(out)}
	}
	count, width, height := 34.0, min(6*block, out.Width), min(2*block, out.Height)
	if !blocks {
		count, width, height = 13, min(8192, out.Width), min(block/2, out.Height)
	}
	side := func(middle float64, length, most int) kernels.Rows {
		lo := min(max(0, int(middle*float64(most))-length/2+block/2), most-length) / block * block
		return kernels.Rows{Lo: lo, Hi: lo + length}
	}
	for i := 0.5; i < count; i++ {
		all = append(all, kernels.Area{Rows: side(i/count, height, out.Height), Columns: side(math.Mod(i*math.Phi, 1), width, out.Width)})
	}
	return all
}
