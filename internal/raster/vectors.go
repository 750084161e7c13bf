package raster

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/internal/lazy"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/polygons"
	"halorun/internal/raster/python"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// A partner or mask may be a file of polygons instead of an image. A drawing is the polygons of one
// plane, placed on one pixel grid; it is read like an image. Polygons may name their z and time.
// Along an axis that INPUT lacks, all polygons are drawn together.

// GeoJSON is a result of With.Recognise that names no Format.
const GeoJSON = "geojson"

var (
	beginsGeoJSON = lazy.Regexp(`^[\x{feff}\x1e\s]*[\[{](?s:.*)("(Feature|FeatureCollection|Polygon|features|geometry)"|"coordinates"\s*:\s*\[\s*\[)`)
	namesVectors  = lazy.Regexp(`(?i)\.(fgb|gml|gpkg|kml|kmz|shp|shz|shp\.zip)$`)
)

// isGeoJSON goes by the name or the first bytes. Other JSON may be an image for a format or a reader.
func isGeoJSON(in storage.File) bool {
	begin := make([]byte, beginBytes)
	n, _ := in.ReadAt(begin, 0) // recognise reports errors
	return strings.EqualFold(path.Ext(source.File{File: in}.Name()), ".geojson") ||
		beginsGeoJSON().Match(begin[:n]) && !strings.Contains(string(begin), `"stac_`) && FormatIn(in, Options{}) == ""
}

// Recognise returns the name of the format of a partner's file, or GeoJSON for polygons.
func (w With) Recognise(in storage.File) (string, error) {
	if isGeoJSON(in) {
		return GeoJSON, nil
	}
	format, err := Recognise(in, Options{})
	switch foreign, ok := errors.AsType[*FormatError](err); {
	case ok && namesVectors().MatchString(w.File):
		err = notice.Errorf("polygons must be GeoJSON; option reader=gdal reads other formats")
	case ok && foreign.Reader() != "":
		err = notice.Because(err, "unsupported format (%s); option reader=%s opens it, but also applies to INPUT; "+
			"if that fails, first run: halorun convert %q partner.ome.tif", foreign.Kind, foreign.Reader(), w.File)
	}
	return format, err
}

// KeptPolygons has the latest polygons of each partner, since the images of a folder often share them. It is safe for
// concurrent use.
type KeptPolygons struct{ byName sync.Map }

type keptSet struct {
	key any
	set *polygons.Set
}

// get calls load, unless the latest call for the name had the same key.
func (k *KeptPolygons) get(name string, key any, load func() (*polygons.Set, error)) (*polygons.Set, error) {
	if kept, ok := k.byName.Load(name); ok && kept.(keptSet).key == key {
		return kept.(keptSet).set, nil
	}
	set, err := load()
	if err == nil {
		k.byName.Store(name, keptSet{key, set})
	}
	return set, err
}

// Parse returns the polygons in the GeoJSON of the partner with a name.
func (k *KeptPolygons) Parse(name string, in storage.File) (*polygons.Set, error) {
	info, err := in.Stat()
	if err != nil {
		return nil, err
	}
	return k.get(name, info, func() (*polygons.Set, error) { return polygons.Parse(io.NewSectionReader(in, 0, info.Size), info.Size) })
}

// vectors has the polygons of a partner.
type vectors struct {
	*polygons.Set
	reader *worker.Reader // nil without the reader gdal
	kept   *KeptPolygons
	places []polygons.Plane // for the numbers in partner.planes
	last   polygons.Plane   // 0 along the axes whose planes all get the same polygons

	mu       sync.Mutex
	first    view.Grid // of the first drawing
	drawings []*polygons.Drawing
	numbers  map[string]int // in drawings
}

// openVectors sets p.vectors if the file has polygons.
func (p *partner) openVectors(o Options, input func() (source.Planes, error)) error {
	in := p.file.In
	info, err := in.Stat()
	if err != nil {
		return err
	}
	v := &vectors{reader: o.Reader.ForVectors(p.Form), kept: cmp.Or(o.Polygons, new(KeptPolygons)), numbers: map[string]int{}}
	switch {
	case p.Form == "" && isGeoJSON(in):
		v.Set, err = v.kept.Parse(p.Name, in)
	case v.reader != nil && !isReadable(in):
		own, release := v.reader.Holding()
		defer release()
		if !storage.IsAddress(info.Name) {
			own, err = own.Through(in, info.Name)
		}
		if err == nil && own.FindsVectors(in.Context, p.Form, info.Name) {
			v.Set, err = v.kept.get(p.Name, info, func() (*polygons.Set, error) { return python.LoadVectors(in, info.Name, own) })
		}
	}
	if v.Set == nil {
		return err
	}
	if p.isGrid() {
		return errors.New("polygons have no grid; name an image")
	}
	if p.Property != "" {
		v.Set, err = v.kept.get(p.Name+" valued", [2]any{v.Set, p.Property}, func() (*polygons.Set, error) { return v.Valued(p.Property) })
		if err != nil {
			return err
		}
	}
	if o.Measures { // the copy is kept, since the projected polygons are kept under it
		v.Set, _ = v.kept.get(p.Name+" measured", [3]any{v.Set, o.EachFeature, o.ByArea}, func() (*polygons.Set, error) {
			return v.ForMeasuring(o.EachFeature, o.ByArea), nil
		})
	}
	p.vectors, p.levels[0] = v, withSeries(OnePlane{})
	v.places = make([]polygons.Plane, 1)
	if v.Last == (polygons.Plane{}) || p.Name == CutlineName {
		return nil
	}
	from, err := input()
	if err == nil {
		p.planes = v.match(from.Arranged())
	}
	return err
}

// match returns for each plane of INPUT the index of its z and time in v.places, which it fills.
func (v *vectors) match(a *Arrangement) [][]int {
	planes, numbers := slices.Repeat([][]int{{0}}, a.Count), map[polygons.Plane][]int{{}: {0}}
	for _, series := range a.Series {
		for i, place := range series.Places {
			at := polygons.Plane{Z: uint32(place.Z), T: uint32(place.T)}
			if numbers[at] == nil {
				numbers[at], v.places = []int{len(v.places)}, append(v.places, at)
			}
			planes[series.Plane(i)], v.last = numbers[at], polygons.Plane{Z: max(v.last.Z, at.Z), T: max(v.last.T, at.T)}
		}
	}
	return planes
}

// draw returns a plane of the polygons on a grid, and its number among the drawings.
func (p *partner) draw(plane int, on view.Grid) (*polygons.Drawing, int, error) {
	v := p.vectors
	v.mu.Lock()
	defer v.mu.Unlock()
	on.Name = cmp.Or(on.Name, "the image")
	key := fmt.Sprint(plane, on.Width, on.Height, on.OnFull, on.Image.CRS, on.Image.Transform())
	if n, ok := v.numbers[key]; ok {
		return v.drawings[n], n, nil
	}
	set, err := p.projected(on)
	if err != nil {
		return nil, 0, err
	}
	at := v.places[plane]
	d, err := set.Only(p.Polygon).Draw(on, func(own polygons.Plane) bool {
		return (own.Z == at.Z || v.last.Z == 0) && (own.T == at.T || v.last.T == 0)
	})
	if err != nil {
		return nil, 0, err
	}
	if set.Reshaped {
		d.Corrections = append(d.Corrections, "edges of reprojected polygons")
	}
	if v.drawings == nil {
		v.first = on
	}
	v.numbers[key], v.drawings = len(v.drawings), append(v.drawings, d)
	return d, v.numbers[key], nil
}

// projected returns the polygons in the CRS of a grid.
func (p *partner) projected(on view.Grid) (*polygons.Set, error) {
	v, crs := p.vectors, on.Image.CRS
	switch isMap := on.Image.Transform() != nil; {
	case v.CRS == polygons.UnknownCRS:
	case !isMap && v.CRS != "" && on.Image.Map.ControlPoints > 0:
		return nil, fmt.Errorf("%s, but %s has only control points; first give it a geotransform with gdalwarp", v.Units(on), on.Name)
	case !isMap && v.CRS != "":
		return nil, fmt.Errorf("%s, but %s has no geotransform; if they are pixels, remove the member crs", v.Units(on), on.Name)
	case !isMap || crs == "" || metadata.SameCRS(v.System(), crs):
	case v.reader == nil:
		return nil, notice.Errorf("%s, but %s has another CRS (%s); option reader=gdal reprojects them", v.Units(on), on.Name, polygons.Title(crs))
	default:
		ctx := p.file.In.Context
		window, err := v.reader.WindowOf(ctx, PartnerOptions{}.warpOnto(on, ""))
		if err != nil {
			return nil, err
		}
		return v.kept.get(p.Name+" projected", [2]any{v.Set, window}, func() (*polygons.Set, error) {
			return v.Projected(func(rings []polygons.Corner) ([]polygons.Corner, error) {
				return v.reader.Project(ctx, v.System(), window, rings)
			})
		})
	}
	return v.Set, nil
}

// drawn returns a plane of the polygons on a grid.
func (p *partner) drawn(plane int, on view.Grid) (source.Source, error) {
	d, _, err := p.draw(plane, on)
	if err != nil {
		return nil, err
	}
	return d.Source(p.options.Request)
}

// census returns the notices about polygons that have been drawn, or an error if none touches the image.
func (p *partner) census() (notice.List, error) {
	v := p.vectors
	for plane := range v.places {
		if _, _, err := p.draw(plane, v.first); err != nil {
			return nil, p.blame(err)
		}
	}
	drawn := v.Only(p.Polygon)
	notices, err := drawn.Census(p.file.In.Context, p.Name == CutlineName, v.drawings...)
	if isTile := p.job.Measures && p.job.AmongMany && v.first.Image.Transform() != nil; isTile && err == polygons.ErrNoOverlap {
		return p.Notices(notice.Of("%v, so it gets no rows; %s", err, v.Units(v.first))), nil
	}
	if err == polygons.ErrNoOverlap {
		err = notice.Errorf("%w; %s; 'halorun info' shows the size and place of the image", err, v.Units(v.first))
	}
	if err != nil {
		return nil, p.blame(err)
	}
	notices.Add(v.Notices...)
	on := v.first.Image
	if on.Transform() != nil && (on.CRS == "" || v.CRS == polygons.UnknownCRS) {
		notices.Addf("it or the image has no known CRS, so both are assumed to have the same")
	}
	if on.HasSlideBounds() {
		notices.Addf("%s", v.Units(v.first))
	} else if v.MayBeDegrees(v.first) {
		notices.Addf("%s; for degrees, first give the image a geotransform with gdalwarp", v.Units(v.first))
	}
	if p.Name == CutlineName && drawn.Last != (polygons.Plane{}) {
		notices.Addf("its polygons name their planes, but crop cuts all planes by all of them")
	} else if v.Last.Z > 0 && v.last.Z == 0 || v.Last.T > 0 && v.last.T == 0 {
		notices.Addf("its polygons name planes along an axis that the image lacks, so they are drawn together")
	}
	return p.Notices(notices...), nil
}

// CheckPolygons returns the notices about the partners that have polygons, or an *InputError. It draws all their rows,
// so only one process should call it.
func (r *Reader) CheckPolygons() (all notice.List, _ error) {
	for _, p := range r.partners {
		if p.vectors != nil {
			notices, err := p.census()
			if err != nil {
				return nil, err
			}
			all.Add(notices...)
		}
	}
	return all, nil
}

// ofPolygons returns the mask that the polygons give a plane. The planes of its result are the
// numbers of drawings.
func (m *Mask) ofPolygons(plane int, on view.Grid) (_ MaskPlane, notices notice.List, err error) {
	isFirst := m.vectors.drawings == nil
	d, n, err := m.draw(plane, on)
	if err != nil {
		return MaskPlane{}, nil, m.blame(err)
	}
	m.Corrections = withCorrections(m.Corrections, d.Corrections)
	if isFirst {
		notices, err = m.census()
	}
	return MaskPlane{Planes: []int{n}, Width: on.Width, Height: on.Height, Place: metadata.Identity}, notices, err
}

// readPolygons calls do for each span of a drawing within an area. It touches no pixel.
func (m *Mask) readPolygons(drawing int, area image.Rectangle, do func(y int, row MaskRow)) error {
	for spans := range m.vectors.drawings[drawing].Spans(area) {
		if err := (source.File{File: m.file.In}).Cancelled(); err != nil {
			return err
		}
		slices.SortFunc(spans, func(a, b polygons.Span) int { return cmp.Or(a.Y-b.Y, a.Lo-b.Lo) })
		var last polygons.Span
		for _, s := range spans {
			if s.Y == last.Y { // polygons may overlap
				s.Lo = max(s.Lo, last.Hi)
			}
			if s.Lo < s.Hi {
				last = s
				do(s.Y, MaskRow{Lo: s.Lo, Hi: s.Hi})
			}
		}
	}
	return nil
}
