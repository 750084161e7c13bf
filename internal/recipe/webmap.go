package recipe

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"math/bits"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// The way of a web map:
//
//	INPUT ─► the grid of the last zoom level ─► the chain ─► missing pixels up to whole tiles ─► levels ─► tiles

// checkWeb returns an error if an option does not suit the tiles for the web, or their absence.
func checkWeb(r Recipe) error {
	f := raster.Named(r.Format)
	switch {
	case r.Read.Zoom.Given && !f.Writes.WebMap:
		return option.Errorf("zoom", " works only with option format=xyz")
	case r.BaseURL != "" && !f.IsBare():
		return option.Errorf("base-url", " works only with option format=xyz or option format=iiif")
	case f.IsBare() && r.Patches != raster.Patches{}:
		return option.Errorf("patches", " does not work with %s, which has tiles of its own", f.Title)
	case !f.Writes.WebMap:
	case r.Block != 0 && r.Block != pyramid.MapTile:
		return option.Errorf("block", ": the tiles of a web map have %d pixels; leave it out", pyramid.MapTile)
	case r.Read.Reslice != "" || (r.Read.Grid != "" && r.Read.Along == ""):
		return notice.Errorf("a web map has its own grid; leave out option grid and option reslice, and choose the pixel size with option zoom")
	}
	return nil
}

func parseBaseURL(s string) (string, error) {
	if s == "" || strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || strings.ContainsRune("?#{}\"\\", r) }) {
		return "", option.Errorf("base-url", " %.60q: use the address of OUTPUT without spaces or a query, such as https://example.org/tiles", s)
	}
	return cmp.Or(strings.TrimRight(s, "/"), "/."), nil
}

// fitToWebMap extends the result to whole tiles, and records where they lie.
func (d *draft) fitToWebMap() error {
	p, last := d.p, d.last()
	if t := last.OutPixel.Type; t != dtype.Uint8 {
		return notice.Errorf("the tiles of a web map have 8 bits, but the result is %v; end with colormap or cast:uint8,from=MIN,to=MAX, "+
			"or add option scale=auto if no operation changes the type", t)
	}
	place := metadata.Identity
	if t := p.Input.Transform(); t != nil {
		place = p.placement(p.Stages).On(*t)
	}
	zoom, area, ok := raster.WebArea(place, last.Out.Width, last.Out.Height)
	if wanted, _, _ := raster.WebArea(*cmp.Or(p.Input.Transform(), &place), 1, 1); !ok || zoom != wanted {
		return notice.Errorf("the operations leave the grid of the web map; choose its resolution with option zoom, " +
			"and resize, turn or flip the map in a job of its own")
	}

	zooms := d.Read.Zoom
	if !zooms.Given { // about one tile
		zooms.First = max(0, zoom-bits.Len(uint(float64(max(area.Dx(), area.Dy()))/pyramid.MapTile/math.Sqrt2)))
	}
	d.web = pyramid.WebMap{Area: area, First: min(zooms.First, zoom), Last: zoom}
	tiles := d.web.Tiles(0)
	before, after := area.Min.Sub(tiles.Min.Mul(pyramid.MapTile)), tiles.Max.Mul(pyramid.MapTile).Sub(area.Max)
	if before.Add(after) == (image.Point{}) { // a row of empty tiles gives the result the alpha or nodata that its levels need
		after.Y = pyramid.MapTile
	}
	border := fmt.Sprintf("border:left=%d,top=%d,right=%d,bottom=%d", before.X, before.Y, after.X, after.Y)
	if last.OutPixel.Nodata == "" || last.OutPixel.Alpha {
		border += ",value=transparent"
	}

	if p.Input.HasClasses() || d.adapted.Result.Labels || slices.ContainsFunc(d.chain, kernels.Call.FindsObjects) ||
		slices.ContainsFunc(p.Input.Notices, func(n notice.Notice) bool { return n.Kind == notice.Palette }) {
		d.Filter = cmp.Or(d.Filter, pyramid.Nearest)
	}
	given := d.chain
	err := d.build(kernels.MustParse(border)...)
	d.chain = given
	return err
}
