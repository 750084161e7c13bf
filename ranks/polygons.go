package ranks

import (
	"cmp"

	"halorun/internal/raster"
)

// parsePolygons parses the GeoJSON files among INPUT's partners (the further inputs that are read
// beside it). Members on the head's host thus parse them while the head does, not afterwards.
// Errors are ignored here, since opening INPUT reports them.
func (i *input) parsePolygons() {
	in := i.job.Input
	for _, p := range in.With.Carried() {
		if p.Format != raster.GeoJSON || i.source != nil || !i.onHeadHost() {
			continue
		}
		if f, err := p.Open(i.life, in.store(), nil); err == nil {
			i.job.Caches.Polygons = cmp.Or(i.job.Caches.Polygons, new(raster.KeptPolygons))
			_, _ = i.job.Caches.Polygons.Parse(p.Name, f)
			f.Close()
		}
	}
}
