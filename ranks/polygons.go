package ranks

import (
	"cmp"

	"halorun/internal/raster"
)

// parsePolygons reads the partners of GeoJSON while the head does, instead of after it. Opening INPUT reports errors.
func (i *input) parsePolygons() {
	in := i.job.Input
	for _, p := range in.With.Carried() {
		if p.Format != raster.GeoJSON || i.source != nil || !i.besideHead() {
			continue
		}
		if f, err := p.Open(i.life, in.store(), nil); err == nil {
			i.job.Read.Polygons = cmp.Or(i.job.Read.Polygons, new(raster.KeptPolygons))
			_, _ = i.job.Read.Polygons.Parse(p.Name, f)
			f.Close()
		}
	}
}
