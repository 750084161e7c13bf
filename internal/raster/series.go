package raster

import (
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

// seriesPlanes opens planes, and describes them by their series. It is safe for concurrent use.
type seriesPlanes struct {
	source.Planes
	seriesOf func(plane int) int
	places   func() metadata.Places // of each plane in its series
	origins  sync.Map               // by series
}

func withSeries(planes source.Planes) *seriesPlanes {
	a := planes.Arranged()
	return &seriesPlanes{Planes: planes, seriesOf: a.SeriesOfPlanes(), places: sync.OnceValue(a.Places)}
}

// open returns a plane with its views. All planes of a series get the origin of the first one: a microscope records the
// position of its stage for each, but an OME-Zarr of their labels has only one.
func (p *seriesPlanes) open(plane int, o Options) (source.Source, error) {
	s, err := o.complete(p.Open(plane, o.Request))
	all, n := p.Arranged().Series, p.seriesOf(plane)
	if err != nil || all == nil {
		return s, err
	}
	h, series := s.Describe(), &all[n]
	h.Series = len(all)
	if len(series.Places) > 1 {
		if !h.Place.InSpace() || isAxis(series.Z) { // the projection of a scan lies where its first plane does
			h.Z = series.Z
		}
		h.T, h.At = series.T, p.places()[plane]
	}
	h.T.Coordinates = series.T.Coordinates // a projection has none
	if o.Bare || h.Transform() != nil || h.PixelSize() == nil {
		return s, nil
	}
	if _, known := p.origins.Load(n); !known && plane != series.Plane(0) {
		first, err := p.open(series.Plane(0), o)
		if err != nil {
			s.Close()
			return nil, err
		}
		first.Close()
	}
	origin, _ := p.origins.LoadOrStore(n, h.Place.Origin())
	h.Place.SetOrigin(origin.([2]float64))
	return s, nil
}
