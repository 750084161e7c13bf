package preview

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/sync/errgroup"

	"halorun/kernels"
)

// layer is a copy of an image at one size: uncompressed rows.
type layer struct {
	file   *os.File // has no name, so its space is free as soon as it is closed
	shape  kernels.Shape
	pixel  kernels.Pixel
	labels bool
}

// openLayer opens a file of rows, and removes its name.
func openLayer(path string, c Copy) (*layer, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(path); err != nil {
		f.Close()
		return nil, err
	}
	return &layer{f, c.Shape, c.Pixel, c.Labels}, nil
}

func (l *layer) bytes() int64 { return int64(l.shape.Height) * int64(l.shape.RowBytes()) }

// read is a kernels.AreaReader.
func (l *layer) read(a kernels.Area, dst [][]byte) error {
	for i, row := range dst {
		at := int64(a.Rows.Lo+i)*int64(l.shape.RowBytes()) + int64(a.Columns.Lo*l.shape.Channels)
		if _, err := l.file.ReadAt(row, at); err != nil {
			return fmt.Errorf("read a copy for previews: %w", err)
		}
	}
	return nil
}

// stages returns the stages of a chain for the layer.
func (l *layer) stages(chain kernels.Chain) ([]kernels.Stage, error) {
	stages, err := chain.StagesOf(l.shape, l.pixel)
	if err != nil {
		return nil, &ChainError{err}
	}
	return stages, nil
}

// stripBytes is how much of a layer is computed at a time.
const stripBytes = 2 << 20

// half returns a new layer with half the sides, rounded down. Its file is created at path.
func (l *layer) half(ctx context.Context, path string, threads int) (*layer, error) {
	width, height := l.shape.Width/2, l.shape.Height/2
	filter := "area"
	if l.labels || !l.pixel.Type.Computes() {
		filter = "nearest" // keeps the type
	}
	chain, err := kernels.Parse([]string{
		fmt.Sprintf("crop:width=%d,height=%d", 2*width, 2*height), fmt.Sprintf("resize:width=%d,height=%d,filter=%s", width, height, filter),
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
	h := &layer{f, stages[len(stages)-1].Out, stages[len(stages)-1].OutPixel, l.labels}
	if err := os.Remove(path); err != nil {
		f.Close()
		return nil, err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(threads)
	strip := max(1, stripBytes/h.shape.RowBytes())
	for y := 0; y < height; y += strip {
		g.Go(func() error {
			rows := kernels.Rows{Lo: y, Hi: min(y+strip, height)}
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
