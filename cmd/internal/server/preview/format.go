package preview

import (
	"context"
	"os"
	"slices"

	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/raster/formats"
	"halorun/internal/storage/local"
	"halorun/kernels"
)

const (
	// block is a multiple of the sides of a JPEG's blocks.
	block = 32
	// A result of up to fewPixels is written as a whole.
	fewPixels = 1 << 19
	// Views of more than slowPixels do not show the losses of slow encoders.
	slowPixels = 1 << 23
)

// lossy reports whether a file may have other samples than were written.
func lossy(o raster.Output) bool {
	if o.Compression == codec.Lossless {
		return o.Alpha // under transparent pixels
	}
	return o.Format == "gif" || o.HasQuality()
}

// around returns the part of a result that must be written to show the losses in an area.
func around(a kernels.Area, out kernels.Shape, o raster.Output) kernels.Area {
	if o.Format == "jpeg" { // decoders blend the colours of neighbouring blocks
		grow := func(r kernels.Rows, most int) kernels.Rows {
			return kernels.Rows{Lo: max(0, r.Lo-block/2) / block * block, Hi: min(most, (r.Hi+block/2+block-1)/block*block)}
		}
		return kernels.Area{Rows: grow(a.Rows, out.Height), Columns: grow(a.Columns, out.Width)}
	}
	if lossy(o) && pixels(whole(out)) <= fewPixels {
		return whole(out)
	}
	return a
}

func pixels(a kernels.Area) int { return a.Rows.Len() * a.Columns.Len() }

// write returns a file in memory that holds the rows, with the format and the channels of o.
func write(ctx context.Context, o raster.Output, rows [][]byte) (*os.File, error) {
	o.Width, o.Height = len(rows[0])/o.PixelBytes(), len(rows)
	if err := o.Check(); err != nil {
		return nil, &ChainError{err}
	}
	f, err := platform.MemoryFile("preview")
	if err != nil {
		return nil, err
	}
	w := raster.NewWriter(ctx, local.Of(f), o, false)
	if err = w.Begin(); err == nil {
		err = w.WriteRows(0, rows)
	}
	if err == nil {
		err = w.Finish()
	}
	if err != nil {
		w.Abort()
		f.Close()
		return nil, err
	}
	return f, nil
}

// finish gives the rows, which lie around the shown area of out, the losses of the format. It then
// cuts them to that area.
func (p *Part) finish(ctx context.Context, o raster.Output, shown kernels.Area, out kernels.Shape) error {
	computed, jpeg := around(shown, out, o), o.Format == "jpeg"
	switch {
	case !lossy(o):
	case jpeg && !p.Exact:
		p.quality, p.fineness = formats.JPEGQuality(o)
	case !jpeg && pixels(computed) > slowPixels:
		p.Exact = false
	default:
		p.Exact = p.Exact && (jpeg || computed == whole(out)) // other encoders adapt to the whole image
		if err := p.lose(ctx, o); err != nil {
			return err
		}
	}
	p.cut(computed, shown)
	return nil
}

// lose replaces the rows by those that a reader gets after they were written as o says.
func (p *Part) lose(ctx context.Context, o raster.Output) error {
	o.Meta = raster.Output{}.Meta
	f, err := write(ctx, o, p.Rows)
	if err != nil {
		return err
	}
	in, err := raster.Open(local.Read(ctx, f), "preview", raster.Options{MaxPixels: 1 << 62, Alpha: raster.AlphaKeep})
	if err != nil {
		f.Close()
		return err
	}
	defer in.Close()
	info := in.Info()
	p.Shape.Channels, p.Alpha = info.Channels, info.Alpha
	p.Rows = slices.Collect(slices.Chunk(make([]byte, info.Height*info.Width*info.Channels), info.Width*info.Channels))
	return in.ReadRows(0, p.Rows)
}

// cut reduces the rows, which show the area from, to the area to.
func (p *Part) cut(from, to kernels.Area) {
	p.Rows = slices.Clone(p.Rows[to.Rows.Lo-from.Rows.Lo:][:to.Rows.Len()])
	for y, row := range p.Rows {
		p.Rows[y] = row[(to.Columns.Lo-from.Columns.Lo)*p.Shape.Channels:][:p.Shape.RowBytes()]
	}
}
