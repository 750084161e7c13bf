package index

import (
	"cmp"
	"context"
	"errors"
	"math"
	"os"

	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/raster"
)

// Reduce reads the picture in f exactly as ranks do for an index, with their default limit on memory.
// It closes f. name is for errors.
func Reduce(ctx context.Context, f *os.File, name string, o raster.Options) (*ranks.Reduced, error) {
	o.MaxPixels = cmp.Or(o.MaxPixels, math.MaxInt64)
	o.Memory, o.Scratch = folder.DefaultMemory, func() (*os.File, error) { return ranks.ScratchFile("") }
	job := ranks.FeatureJob(o)
	in, err := raster.Open(f, name, ranks.Shrinking(job.Read.For(job.Format), job.Ops))
	if err != nil {
		f.Close()
		return nil, err
	}
	defer in.Close()
	picture, err := job.Describe(in.Info(), in.Reading())
	if err != nil {
		return nil, &raster.InputError{Name: name, Err: err}
	}
	small := ranks.NewReduced(picture.Output)
	if err := picture.Alone(ctx, in, small.WriteRows, nil); err != nil {
		if input, ok := errors.AsType[*raster.InputError](err); ok {
			err = input // without the rows that were computed
		}
		return nil, err
	}
	return small, nil
}
