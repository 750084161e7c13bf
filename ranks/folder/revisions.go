package folder

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/version"
	"halorun/kernels"
)

// Build returns the Record.Build of this program.
var Build = sync.OnceValue(version.Build)

// OfConvert is the Record.Defaults of this program.
const OfConvert = "convert"

// Header returns what a TIFF would get of an image, without the operations.
func Header(ctx context.Context, r recipe.Recipe, e *Entry) (raster.Info, error) {
	r.Ops, r.Format, r.Compression = nil, "tiff", ""
	in, err := openHeader(ctx, Job{Recipe: r}, e)
	if err != nil {
		return raster.Info{}, err
	}
	defer in.Close()
	return in.Info(), nil
}

func openHeader(ctx context.Context, j Job, e *Entry) (*raster.Reader, error) {
	f, err := e.Open(ctx)
	if err != nil {
		return nil, err
	}
	j.ImageMemory = math.MaxInt64
	in, err := raster.Open(f, "", j.Reading(e).Unmeasured())
	if err != nil {
		f.Close()
	}
	return in, err
}

// Corrections returns the corrections that apply to an image, without computing it: see recipe.Revisions. It fails if the
// image cannot be read.
func Corrections(ctx context.Context, r recipe.Recipe, e *Entry) ([]string, error) {
	j := Job{Recipe: r, ImageMemory: math.MaxInt64}
	in, err := openHeader(ctx, j, e)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	q, err := j.request(e)
	if err != nil {
		return nil, err
	}

	// Trimming reads all pixels, and what remains matters only for descriptions.
	if !in.Info().Meta.HasDescriptions() {
		q.Ops = slices.DeleteFunc(slices.Clone(q.Ops), func(op string) bool { return kernels.NewRemains(op) != nil })
	}
	d, err := compute.FindCrops(ctx, &q, in)
	if err != nil {
		return nil, err
	}
	return d.Corrections(), nil
}

// Confirm records that this build would give the same result for a finished image, so that later
// attempts need not ask for its Corrections. The record has no state, so older versions ignore it.
func (d *Dispatcher) Confirm(e *Entry) {
	if d.record.log == nil {
		return
	}
	b, err := json.Marshal(Record{In: e.In, Page: e.Page, Polygon: e.Polygon, Build: Build()})
	if err == nil {
		err = d.record.log.Append(b)
	}
	d.record.check(err)
}
