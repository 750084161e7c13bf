package compute

import (
	"context"
	"slices"

	"halorun/internal/raster"
	"halorun/internal/recipe"
)

// Prepare finds out what only the pixels of an input can tell. It returns the input's Image, and the Findings of q with
// the new ones. Every route calls it before it plans: a single job, a folder and the server.
func Prepare(ctx context.Context, q recipe.Request, in *raster.Reader) (_ *recipe.Image, none recipe.Findings, err error) {
	p, err := FindCrops(ctx, &q, in)
	if err != nil {
		return nil, none, err
	}
	q.Measured, q.Chunks = p.Input.Measured, p.Input.Chunks

	// Look for empty space. For a small crop, listing all files would take longer than looking for its own.
	const leastPart = 16
	if p.MayLeaveEmpty() && p.PixelsRead() >= p.Pixels()/leastPart {
		if q.Occupied, err = in.Occupied(); err == nil && q.Occupied != nil {
			p, err = Describe(q, in)
		}
		if err != nil {
			return nil, none, err
		}
	}

	ofPolygons, err := in.CheckPolygons()
	if err != nil {
		return nil, none, err
	}
	if q.Skips, q.OfMask, err = readMask(q.Recipe, p, in); err != nil {
		return nil, none, err
	}
	q.OfMask = append(ofPolygons, q.OfMask...)

	p = p.Skipping(q.Skips)
	p.Input.Notices.Add(q.OfMask...)
	return p, q.Findings, nil
}

// FindCrops adds to the Findings of q what trim and crop:polygons leave of an input, and returns
// its Image.
func FindCrops(ctx context.Context, q *recipe.Request, in *raster.Reader) (*recipe.Image, error) {
	polygons, err := in.OpenMask(raster.CutlineName)
	if err != nil {
		return nil, err
	} else if polygons != nil {
		defer polygons.Close()
		q.Cutouts = q.NewCutouts()
	}

	if q.Crops, q.OfTrim, err = Trim(ctx, *q, in, polygons); err != nil {
		return nil, err
	}
	notices, err := q.DrawCutouts(polygons, in)
	if err != nil {
		return nil, err
	}
	q.OfTrim.Add(notices...)
	return Describe(*q, in)
}

// FindPolygons returns the polygons of crop that lie in an input, and the number of all features.
func FindPolygons(ctx context.Context, q recipe.Request, in *raster.Reader) (_ []raster.Polygon, features int, _ error) {
	polygons, err := in.OpenMask(raster.CutlineName)
	if err != nil {
		return nil, 0, err
	}
	defer polygons.Close()

	q.Cutouts = q.NewCutouts()
	if q.Crops, _, err = Trim(ctx, q, in, polygons); err != nil {
		return nil, 0, err
	}
	grids, err := q.CutGrids(in)
	if err != nil {
		return nil, 0, err
	}
	return polygons.Polygons(grids, q.Patches.Property)
}

// Describe returns the Image of an open input, with the notices among the Findings.
func Describe(q recipe.Request, in *raster.Reader) (*recipe.Image, error) {
	info := in.Info()
	info.Notices = slices.Concat(info.Notices, q.OfTrim)
	p, err := q.Describe(info, in.Reading())
	if err != nil {
		return nil, err
	}
	p.Input.Notices.Add(q.OfMask...)
	return InSections(p, 0), nil
}
