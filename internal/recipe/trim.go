package recipe

import (
	"context"
	"slices"

	"halorun/internal/machine"
	"halorun/internal/raster"
	"halorun/kernels"
)

// Trimmed returns the operations with a crop instead of each trim. The size of a result must be known
// before ranks can share the work, so this reads the picture once for each trim and computes the
// operations before it.
func Trimmed(ctx context.Context, ops []string, in *raster.Reader) (trimmed, notices []string, err error) {
	trimmed = slices.Clone(ops)
	for i, op := range ops {
		remains := kernels.NewRemains(op)
		if remains == nil {
			continue
		}
		before, err := describePart(trimmed[:i], in)
		if err == nil {
			err = remains.SetPixel(before.Stages[len(before.Stages)-1].OutPixel)
		}
		if err == nil {
			err = machine.CheckAddresses(before.AloneMemory())
		}
		if err != nil {
			return nil, nil, err
		}
		if err := before.Alone(ctx, in, func(y int, rows [][]byte) error {
			remains.Add(y, rows, before.Output.PixelBytes(), before.Output.Alpha)
			return nil
		}, nil); err != nil {
			return nil, nil, err
		}
		var ok bool
		if trimmed[i], ok = remains.Crop(); !ok {
			trimmed[i] = "crop"
			notices = append(notices, "the whole picture is like its top left pixel, so nothing was trimmed")
		}
	}
	return trimmed, notices, nil
}

// describePart describes the result of the first operations of a chain.
func describePart(ops []string, in *raster.Reader) (*Picture, error) {
	// TIFF holds all samples. Without metadata, added colours are those of sRGB.
	return Request{Recipe: Recipe{Ops: ops, Format: "tiff", Read: raster.Options{Strip: true}}}.Describe(in.Info(), in.Reading())
}
