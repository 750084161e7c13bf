package job

import (
	"context"
	"errors"
	"fmt"

	"halorun/internal/raster"
	"halorun/internal/raster/polygons"
	"halorun/internal/readable"
	"halorun/ranks/folder"
)

// polygonCensus finds the polygons of option patches that lie in each image, and counts the others.
type polygonCensus struct {
	job     *folder.Job
	kept    raster.KeptPolygons
	touched map[string][]bool // by file and feature: it lies in some image
	outside error             // about the latest image without any
}

// of implements listing.Lister.Polygons.
func (c *polygonCensus) of(ctx context.Context, e *folder.Entry) (inside []raster.Polygon, _ error) {
	if e.Unpaired != nil {
		return nil, e.Unpaired
	}
	inside, features, err := c.job.Polygons(ctx, e, &c.kept)
	if errors.Is(err, polygons.ErrNoOverlap) {
		c.outside = err
	} else if err != nil {
		return nil, err
	}

	file := raster.PartnerOptions{With: e.With.Options()}.CutlineFile().File
	if len(c.touched[file]) < features {
		c.touched[file] = make([]bool, features)
	}
	for _, p := range inside {
		c.touched[file][p.Number-1] = true
	}
	return inside, nil
}

// logOutside counts the features that get no file.
func (l *listPass) logOutside() {
	all, outside := 0, 0
	for _, features := range l.polygons.touched {
		for _, touches := range features {
			all++
			if !touches {
				outside++
			}
		}
	}
	if outside > 0 {
		l.Log.Info(fmt.Sprintf("no file for %d of %s: outside the image, or a point or a line", outside, readable.Count(all, "polygon")))
	}
}
