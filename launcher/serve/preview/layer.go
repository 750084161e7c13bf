package preview

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/sync/errgroup"

	"halorun/kernels"
	"halorun/ranks/raster"
	"halorun/ranks/storage/local"
)

// layer is a copy of a picture at one size: uncompressed rows at the end of a file.
type layer struct {
	file  *os.File // has no name, so its space is free as soon as it is closed
	start int64    // of the rows
	shape kernels.Shape
	alpha bool // the last channel is alpha
}

// openLayer opens an uncompressed file, and removes its name.
func openLayer(ctx context.Context, path string) (*layer, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(path); err != nil {
		f.Close()
		return nil, err
	}
	in, err := raster.Open(local.Read(ctx, f), "copy", raster.Options{MaxPixels: 1 << 62, Alpha: raster.AlphaKeep})
	if err != nil {
		f.Close()
		return nil, err
	}
	info := in.Info()
	l := &layer{file: f, shape: kernels.Shape{Width: info.Width, Height: info.Height, Channels: info.Channels}, alpha: info.Alpha}
	st, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, err
	}
	l.start = st.Size() - l.bytes()
	return l, nil
}

func (l *layer) bytes() int64 { return int64(l.shape.Height) * int64(l.shape.RowBytes()) }

// read is a kernels.AreaReader.
func (l *layer) read(a kernels.Area, dst [][]byte) error {
	for i, row := range dst {
		at := int64(a.Rows.Lo+i)*int64(l.shape.RowBytes()) + int64(a.Columns.Lo*l.shape.Channels)
		if _, err := l.file.ReadAt(row, l.start+at); err != nil {
			return fmt.Errorf("read a copy for previews: %w", err)
		}
	}
	return nil
}

// stages returns the stages of a chain for the layer.
func (l *layer) stages(chain kernels.Chain) (stages []kernels.Stage, err error) {
	if l.alpha {
		stages, err = chain.StagesWithAlpha(l.shape)
	} else {
		stages, err = chain.Stages(l.shape)
	}
	if err != nil {
		return nil, &ChainError{err}
	}
	return stages, nil
}

// bandBytes is how much of a layer is computed at a time.
const bandBytes = 2 << 20

// half returns a new layer with half the sides, rounded down. Its file is created at path.
func (l *layer) half(ctx context.Context, path string, threads int) (*layer, error) {
	width, height := l.shape.Width/2, l.shape.Height/2
	chain, err := kernels.Parse([]string{
		fmt.Sprintf("crop:width=%d,height=%d", 2*width, 2*height), fmt.Sprintf("resize:width=%d,height=%d,filter=area", width, height),
	})
	if err != nil {
		return nil, err
	}
	if l.shape.Width == 2*width && l.shape.Height == 2*height {
		chain = chain[1:]
	}
	stages, err := l.stages(chain)
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	h := &layer{file: f, shape: stages[len(stages)-1].Out, alpha: l.alpha}
	if err := os.Remove(path); err != nil {
		f.Close()
		return nil, err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(threads)
	band := max(1, bandBytes/h.shape.RowBytes())
	for y := 0; y < height; y += band {
		g.Go(func() error {
			rows := kernels.Rows{Lo: y, Hi: min(y+band, height)}
			part, err := kernels.NewExcerpt(stages, kernels.Area{Rows: rows, Columns: kernels.Rows{Hi: width}}).Compute(ctx, l.read, 1)
			for i := 0; err == nil && i < len(part); i++ {
				_, err = f.WriteAt(part[i], int64(y+i)*int64(h.shape.RowBytes()))
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		f.Close()
		return nil, err
	}
	return h, nil
}
