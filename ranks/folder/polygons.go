package folder

import (
	"context"
	"math"

	"halorun/internal/raster"
	"halorun/internal/recipe/compute"
)

// With a file for option patches, the chain ends with crop:polygons, and each polygon of an image is
// an Entry of its own. Its crop sees only that polygon.

// Polygons returns the polygons that lie in an image, and the number of all features of their file.
func (j *Job) Polygons(ctx context.Context, e *Entry, kept *raster.KeptPolygons) (_ []raster.Polygon, features int, _ error) {
	f, err := e.Open(ctx)
	if err != nil {
		return nil, 0, err
	}
	o := j.Reading(e).Unmeasured()
	o.Memory, o.Polygons = math.MaxInt64, kept
	in, err := raster.Open(f, "", o)
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	defer in.Close()

	q, err := j.request(e)
	if err != nil {
		return nil, 0, err
	}
	return compute.FindPolygons(ctx, q, in)
}

// pixels returns the work of an image. A polygon needs only a part of its input.
func (w *work) pixels() int64 {
	if w.Polygon.Number > 0 {
		return w.image.PixelsRead()
	}
	return w.image.Pixels()
}
