package recipe_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/kernels/dtype"
)

// outcome is what a job has made.
type outcome struct {
	*recipe.Image
	rows [][]byte
}

func (o outcome) at(x, y, band int) float64 {
	return o.Output.Type.At(o.rows[y], x*o.Output.Channels+band)
}

func (o outcome) corrects(name string) bool { return slices.Contains(o.Corrections(), name) }

func (o outcome) names(word string) bool {
	return strings.Contains(strings.Join(o.Input.Notices.Lines(), "\n"), word)
}

// outcomeOf runs a job with the settings of openWith.
func outcomeOf(t *testing.T, path, settings, chain string) outcome {
	t.Helper()
	r, in, err := openWith(t, path, settings, strings.Fields(chain)...)
	must(t, err)
	p, err := recipe.Request{Recipe: r}.Describe(in.Info(), in.Reading())
	must(t, err)
	o := outcome{p, make([][]byte, p.Output.Height)}
	must(t, compute.All(t.Context(), p, in, func(y int, rows [][]byte) error {
		for i, row := range rows {
			o.rows[y+i] = slices.Clone(row)
		}
		return nil
	}))
	return o
}

// ramp writes a map whose samples rise by so much from each column to the next.
func ramp(t *testing.T, crs string, transform []float64, rise float64, bands ...metadata.GDALBand) string {
	o := raster.Output{Image: metadata.Image{Width: 6, Height: 6, Type: dtype.Float32, Channels: len(bands)}}
	srs, _ := metadata.CRSAsWKT(crs)
	o.Meta.Geo, _ = metadata.GDAL{SRS: srs, Transform: transform, Bands: bands}.Tags()
	return painted(t, o, func(x, _, _ int) float64 { return float64(x) * rise })
}

func TestTerrainInAllUnits(t *testing.T) {
	const foot, degree = 1200.0 / 3937, 6378137 * math.Pi / 180
	const mars = `GEOGCS["",DATUM["",SPHEROID["",3396190,0]],UNIT["degree",0.0174532925199433]]`
	const marsDegree, inFeet = degree * 3396190 / 6378137, `PROJCS["",` + mars + `,UNIT["Foot_US",0.3048006096012192]]`
	const mars2 = `GEOGCRS["",DATUM["",ELLIPSOID["",3396190,0]],AXIS["",north,ANGLEUNIT["grad",0.015707963267949]]]`
	type bands = []metadata.GDALBand
	for _, c := range []struct {
		crs         string
		bands       bands
		place, rise float64 // metres of the units
		corrected   bool
	}{
		{"EPSG:32633", nil, 1, 1, false},
		{"EPSG:26910+5703", nil, 1, 1, false},
		{"EPSG:4326", nil, degree, 1, false},
		{"EPSG:26910+6360", nil, 1, foot, true},
		{"EPSG:2227+5703", nil, foot, 1, true},
		{"EPSG:6419+8228", nil, 1, 0.3048, true},
		{"EPSG:6420+6360", nil, foot, foot, true},
		{"EPSG:7406", nil, degree, foot, true}, // a compound CRS
		{"EPSG:4807", nil, 0.9 * degree, 1, true},
		{mars, nil, marsDegree, 1, true},
		{`BOUNDCRS[SOURCECRS[` + mars2 + `],TARGETCRS[GEOGCRS["",ID["EPSG",4326]]]]`, nil, 0.9 * marsDegree, 1, true},
		{inFeet + `,VERTCS["",UNIT["Meter",1.0]]`, nil, foot, 1, true},
		{`COMPOUNDCRS["",` + mars2 + `,VERTCRS["",AXIS["",up,LENGTHUNIT["fathom",1.8288]]]]`, nil, 0.9 * marsDegree, 1.8288, true},
		{`PROJCRS["",AXIS["",east,LENGTHUNIT["",1000]],AXIS["",up,LENGTHUNIT["",1]]]`, nil, 1000, 1, true},
		{`COMPD_CS["",PROJCS["",AUTHORITY["EPSG","26910"]],VERT_CS["",UNIT["",0.3048],AUTHORITY["EPSG","5703"]]]`, nil, 1, 0.3048, true},
		{"EPSG:32633", bands{{Scale: 1, Unit: "Feet"}}, 1, 0.3048, true},
		{"EPSG:2227", bands{{Scale: 0.1, Offset: 5, Unit: "metres"}}, foot, 0.1, true},
	} {
		step := 10 / c.place
		path := ramp(t, c.crs, []float64{0, step, 0, 3 * step, 0, -step}, 10/c.rise, c.bands...)
		zarr, _ := converted(t, path, "ome-zarr")
		for _, path := range []string{path, zarr} {
			o := outcomeOf(t, path, "", "blur:size=1 slope")
			corrected := o.corrects("units of terrain") || o.corrects("unit of the map")
			if math.Abs(o.at(3, 3, 0)-45) > 0.001 || corrected != c.corrected || o.names("slope") {
				t.Errorf("%+v in %s: %v degrees, %q, %q", c, o.Input.Format, o.at(3, 3, 0), o.Corrections(), o.Input.Notices.Lines())
			}
		}
		if !strings.Contains(c.crs, "GEOGCRS") && c.place < degree/10 {
			if o := outcomeOf(t, path, "", "resize:pixel=20m"); o.Output.Width != 3 {
				t.Errorf("%+v: %d columns of 20 m", c, o.Output.Width)
			}
		}
	}
}

func TestTerrainNamesGuessedUnits(t *testing.T) {
	grid := []float64{0, 10, 0, 0, 0, -10}
	feet := ramp(t, "EPSG:26910+8228", grid, 10/0.3048)
	for _, c := range [][2]string{
		{ramp(t, "", grid, 10), "slope"},
		{ramp(t, "EPSG:2227", grid, 10), "slope"},
		{ramp(t, "EPSG:32633", grid, 10, metadata.GDALBand{Scale: 1}, metadata.GDALBand{Scale: 2}), "slope"},
		{feet, "calc:expr=b1*0.3048 slope"},
		{feet, fmt.Sprint("slope:spacing=", 10/0.3048)},
	} {
		if o := outcomeOf(t, c[0], "", c[1]); math.Abs(o.at(3, 3, 0)-45) > 0.001 || !o.names("slope") || o.corrects("units of terrain") {
			t.Errorf("%s: %v degrees, %q, %q", c[1], o.at(3, 3, 0), o.Corrections(), o.Input.Notices.Lines())
		}
	}
}

func TestSpacingKeepsDirections(t *testing.T) {
	for i, grid := range [][]float64{{0, 10, 0, 0, 0, -10}, {0, -10, 0, 0, 0, 10}, {0, 0, 10, 0, 10, 0}, {0, 6, 8, 0, 8, -6}} {
		path := ramp(t, "EPSG:32633", grid, 5)
		own, given := outcomeOf(t, path, "", "hillshade:exaggeration=2"), outcomeOf(t, path, "", "hillshade:spacing=5")
		if own.at(3, 3, 0) != given.at(3, 3, 0) || given.corrects("units of terrain") != (i > 0) {
			t.Errorf("%v: %v, and %v with spacing; %q", grid, own.at(3, 3, 0), given.at(3, 3, 0), given.Corrections())
		}
	}
}
