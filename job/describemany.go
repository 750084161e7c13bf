package job

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage"
	"halorun/internal/table"
	"halorun/job/listing"
	"halorun/ranks/folder"
)

// These are the steps of halorun info for many images. It has no OUTPUT, and so is not a job
// itself.

// ListImages returns the images that a job would find in INPUT, and the catalog that describes
// them. o.Stacked says how a list names them. A subfolder that cannot be read is among them, and
// fails when it is opened.
func ListImages(ctx context.Context, o Request) ([]listing.Found, *listing.Catalog, error) {
	o.Format = "nii" // for any other format, the search leaves out NIfTI files
	in := stackedInputs(o)
	if err := in.awaitStdin(ctx); err != nil {
		return nil, nil, err
	}

	all, err := in.all(func(found listing.Find) error {
		return in.findFiles(ctx, found, func(path string, _ error) error { return found(path, path) })
	})
	if err == nil && all == nil {
		return nil, nil, in.errNoImages()
	}
	in.logOmitted()
	return all, in.catalog, err
}

// ErrLarge means that an image needs a job of its own, whose ranks share it.
var ErrLarge = errors.New("the image is too large for one thread")

// ComputeSmall returns the rows that a job would write for the image in f. It computes them in the
// calling goroutine, within the limits of a thread in a job with many images, or else returns
// ErrLarge. It closes f.
func ComputeSmall(ctx context.Context, request Request, f storage.File) (result []byte, _ error) {
	o := request.withDefaults()
	j := folder.Job{Recipe: o.Recipe, Resources: o.Resources, ImageMemory: folder.ImageMemoryOf(o.Memory)}
	in, err := raster.Open(f, o.Input, j.Reading(new(folder.Entry)))
	if err != nil {
		f.Close()
		return nil, err
	}
	defer in.Close()

	p, _, err := compute.Prepare(ctx, recipe.Request{Recipe: o.Recipe}, in)
	if err != nil {
		return nil, err
	}
	if p.Pixels() > folder.DefaultLarge || compute.MemoryOfAll(p)+in.Memory() > j.ImageMemory {
		return nil, ErrLarge
	}

	err = compute.All(ctx, p, in, func(_ int, rows [][]byte) error {
		result = append(result, slices.Concat(rows...)...)
		return nil
	})
	return result, err
}

// WriteTable replaces o.Table by the table of some lines; see package table.
func WriteTable(ctx context.Context, o Request, lines []byte) error {
	r := newRun(o.withDefaults(), nil)
	defer reportBackups(r.committer.keeper, r.notices)
	t, err := table.Scan(ctx, func(yield func(io.Reader) bool) { yield(bytes.NewReader(lines)) })
	if err != nil {
		return r.tableError(err)
	}
	target, err := r.createTable(ctx, o.Table, storage.Options{})
	if err != nil {
		return r.tableError(err)
	}
	defer target.Abort(context.WithoutCancel(ctx))

	if err = r.encodeTable(ctx, target, t); err == nil {
		err = target.Commit(ctx, false)
	}
	return r.tableError(err)
}
