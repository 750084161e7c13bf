package ranks

import (
	"cmp"

	"halorun/internal/raster"
)

// parsePolygons reads the partners of GeoJSON while the head does, instead of after it. Opening INPUT reports errors.
func (r *Rank) parsePolygons() {
	in := r.job.Input
	for _, p := range in.With.Carried() {
		if p.Format != raster.GeoJSON || r.source != nil || !r.besideHead() {
			continue
		}
		if f, err := p.Open(r.life, in.store(), nil); err == nil {
			r.job.Read.Polygons = cmp.Or(r.job.Read.Polygons, new(raster.KeptPolygons))
			_, _ = r.job.Read.Polygons.Parse(p.Name, f)
			f.Close()
		}
	}
}
