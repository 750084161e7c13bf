package index

import (
	"cmp"
	"context"
	"errors"
	"math"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// Reduce reads the image in f exactly as ranks do for an index, with their default limit on memory.
// It closes f. name is for errors.
func Reduce(ctx context.Context, f storage.File, name string, o raster.Options) (*recipe.Reduced, error) {
	o.MaxPixels = cmp.Or(o.MaxPixels, math.MaxInt64)
	o.Memory, o.Spare, o.Scratch = folder.DefaultMemory, folder.SpareMemory(), scratch.In("")
	job := ranks.Job{Recipe: recipe.ForFeatures(o)}
	in, err := raster.Open(f, name, job.Reading())
	if err != nil {
		f.Close()
		return nil, err
	}
	defer in.Close()
	image, err := job.Describe(in.Info(), in.Reading())
	if err != nil {
		return nil, &raster.InputError{Name: name, Err: err}
	}
	small := recipe.NewReduced(image.Output)
	if err := compute.All(ctx, image, in, small.WriteRows); err != nil {
		if input, ok := errors.AsType[*raster.InputError](err); ok {
			err = input // without the rows that were computed
		}
		return nil, err
	}
	return small, nil
}
