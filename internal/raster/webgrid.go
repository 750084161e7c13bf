package raster

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"math"
	"strconv"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/view"
	"halorun/internal/worker"
)

// WebCRS is that of web maps. Their world is a square of twice halfWorld metres, which is one tile at zoom level 0.
const WebCRS, halfWorld = "EPSG:3857", math.Pi * 6378137

const lastZoom = 30

// Zooms is the levels of a web map. The zero value leaves them to the map.
type Zooms struct {
	First, Last int
	Given       bool
}

// ParseZooms parses the value of option zoom.
func ParseZooms(s string) (Zooms, error) {
	from, to, isRange := strings.Cut(s, "-")
	if !isRange {
		to = from
	}
	first, err := strconv.Atoi(from)
	last, unparsed := strconv.Atoi(to)
	if err != nil || unparsed != nil || first < 0 || first > last || last > lastZoom {
		return Zooms{}, option.Errorf("zoom", " %.20q: use a level from 0 to %d, or a rising range such as 10-18", s, lastZoom)
	}
	return Zooms{first, last, true}, nil
}

func (z Zooms) String() string { return fmt.Sprint(z.First, "-", z.Last) }

// webPixel returns the side of a pixel at a zoom level, in metres.
func webPixel(zoom int) float64 { return math.Ldexp(2*halfWorld/pyramid.MapTile, -zoom) }

func nearestZoom(pixel float64) int {
	return int(min(max(math.Round(math.Log2(webPixel(0)/math.Abs(pixel))), 0), lastZoom))
}

// worldAt returns the grid of the whole world at a zoom level.
func worldAt(zoom int) view.Grid {
	wkt, _ := metadata.CRSAsWKT(WebCRS)
	var meta metadata.Metadata
	meta.Geo, _ = metadata.GDAL{SRS: wkt, Transform: []float64{-halfWorld, webPixel(zoom), 0, halfWorld, 0, -webPixel(zoom)}}.Tags()
	side := pyramid.MapTile << zoom
	grid := view.Grid{Name: "the web map", Width: side, Height: side, Rule: view.ByOrigin}
	grid.Image.Meta = meta
	grid.Image.Read(1)
	return grid
}

// WebArea returns the zoom level whose grid a map has, and its pixels there. ok is false if it lies on none.
func WebArea(place metadata.Placement, width, height int) (zoom int, area image.Rectangle, ok bool) {
	zoom = nearestZoom(place[0])
	world, _ := worldAt(zoom).Image.Transform().Inverse()
	x, y := place.On(world).At(0, 0)
	area = image.Rect(0, 0, width, height).Add(image.Pt(int(math.Round(x)), int(math.Round(y))))
	right, bottom := place.On(world).At(float64(width), float64(height))
	const tolerance = 0.03 // pixels
	isAt := func(x, y float64, p image.Point) bool { return math.Hypot(x-float64(p.X), y-float64(p.Y)) < tolerance }
	inWorld := area.In(image.Rect(0, 0, pyramid.MapTile<<zoom, pyramid.MapTile<<zoom))
	return zoom, area, inWorld && place[1] == 0 && isAt(x, y, area.Min) && isAt(right, bottom, area.Max)
}

// NeedsWarpForWeb reports whether GDAL must put an image on the grid of a web map.
func NeedsWarpForWeb(m metadata.Image) bool {
	t := m.Transform()
	return t != nil && m.CRS != "" && (!metadata.SameCRS(m.CRS, WebCRS) || t[1] != 0 || t[3] != 0)
}

// webGrid returns the world at the last zoom level, and the area of it that a map covers. It also chooses the filter.
func (s *Stack) webGrid(own view.Grid, in Info) (world view.Grid, area image.Rectangle, err error) {
	o := &s.options
	if own.Image.Transform() == nil || own.Image.CRS == "" {
		return world, area, notice.Errorf("it has no place on a map; for an image, use option format=dzi or option format=iiif, " +
			"or assign a CRS and a geotransform, as with gdal_translate")
	}
	pixels := math.Hypot(float64(own.Width), float64(own.Height))
	onGround, goesRound := groundPixel(own.Image), false
	if NeedsWarpForWeb(own.Image) {
		if own, err = s.onWebCRS(own); err != nil {
			return world, area, err
		}
		goesRound = own.Image.Transform()[0]*float64(own.Width) > 0.98*2*halfWorld
	}

	// As in GDAL, the diagonal keeps its number of pixels.
	t := own.Image.Transform()
	pixel := math.Hypot(t[0]*float64(own.Width), min(math.Abs(t[4])*float64(own.Height), 2*halfWorld)) / pixels
	if goesRound { // a small map across 180° or a pole has no such diagonal
		middle := (min(t[5], halfWorld) + max(t[5]+t[4]*float64(own.Height), -halfWorld)) / 2
		if local := onGround * math.Cosh(middle*math.Pi/halfWorld); local < pixel/2 {
			pixel = local
		}
	}
	zoom := nearestZoom(pixel)
	if o.Zoom.Given {
		zoom = o.Zoom.Last
	}
	world = worldAt(zoom)
	placing, _, err := own.PlaceOn(world, "")
	area = placing.Area(own.Width, own.Height)
	area.Max = image.Pt(max(area.Max.X, area.Min.X+1), max(area.Max.Y, area.Min.Y+1))
	if goesRound { // the reader has tried only some points near 180°
		area.Min.X, area.Max.X = 0, world.Width
	}
	if area.Min.X < -1 || area.Max.X > world.Width+1 {
		s.notices.Addf("the part of the map beyond 180° of longitude is left out")
	}
	if area = area.Intersect(image.Rect(0, 0, world.Width, world.Height)); err == nil && area.Empty() {
		err = errors.New("the map lies outside the world of Web Mercator; check its CRS")
	}

	size, finer := pyramid.WebMap{Area: area}.Tiles(0).Size(), pixel/webPixel(zoom)
	const many, most, absurd = 1 << 20, mostPieces, 16
	if tiles := float64(size.X) * float64(size.Y); err == nil && (tiles > most || (tiles > many && finer > absurd)) {
		err = option.Errorf("zoom", ": level %d would have %.0f tiles; the map's resolution is that of level %d, so choose a lower one, or crop the map",
			zoom, tiles, nearestZoom(pixel))
	}
	if finer < 0.7 && o.AveragesForWeb && !in.HasClasses() {
		o.WithFilter = cmp.Or(o.WithFilter, view.FilterArea)
	}
	return world, area, err
}

// groundPixel returns the width of a map's pixel in metres; for degrees, that at the equator.
func groundPixel(m metadata.Image) float64 {
	const metresPerDegree = halfWorld / 180
	t := m.Transform()
	return math.Hypot(t[0], t[3]) * cmp.Or(m.Ground.Metres, m.Ground.Degrees*metresPerDegree, 1)
}

// onWebCRS returns the grid that covers a map in WebCRS, with much finer pixels than it has.
func (s *Stack) onWebCRS(own view.Grid) (view.Grid, error) {
	if !s.options.Reader.Warps() || s.file.isList() {
		return own, notice.Errorf("it is not north-up in %s, so GDAL must reproject it; add option reader=gdal, "+
			"and for several files option grid=%[1]s,SIZE", WebCRS)
	}
	const finer = 8
	pixel := groundPixel(own.Image) / finer
	trial := &Stack{file: s.file, options: s.options, name: s.name}
	if err := trial.warp(worker.Warp{CRS: WebCRS, Transform: []float64{0, pixel, 0, 0, 0, -pixel}}); err != nil {
		return own, err
	}
	trial.options.MaxPixels = math.MaxInt64
	first, err := trial.openOwn(0, false)
	if err != nil {
		return own, err
	}
	defer first.Close()
	return view.GridOf(first.Describe(), s.name), nil
}
