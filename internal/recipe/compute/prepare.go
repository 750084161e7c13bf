package compute

import (
	"context"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
)

// Prepare finds out what only the pixels of an input can tell, and returns its Image and the notices about mask and polygons.
// Every route calls it before it plans: a single job, a folder and the server. It replaces the operation trim, looks for
// empty space, and reads the mask. describe gets the notices of trim, and must return the Image for the recipe as it
// then is.
func Prepare(ctx context.Context, r *recipe.Recipe, in *raster.Reader,
	describe func(ofTrim notice.List) (*recipe.Image, error)) (*recipe.Image, notice.List, error) {
	ofTrim, err := Trim(ctx, r, in)
	if err != nil {
		return nil, nil, err
	}
	p, err := describe(ofTrim)
	const leastPart = 16 // for a smaller crop, listing all files would take longer than looking for its own
	if err == nil && p.MayLeaveEmpty() && p.PixelsRead() >= p.Pixels()/leastPart {
		if r.Occupied, err = in.Occupied(); err == nil && r.Occupied != nil {
			p, err = describe(ofTrim)
		}
	}
	if err != nil {
		return p, nil, err
	}
	ofPolygons, err := in.CheckPolygons()
	if err != nil {
		return nil, nil, err
	}
	ofMask, err := ReadMask(r, p, in)
	if err != nil {
		return nil, nil, err
	}
	return p.Skipping(r.Skips), append(ofPolygons, ofMask...), nil
}
