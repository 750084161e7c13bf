package tiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
)

func TestLevelsLieWhereGDALSays(t *testing.T) {
	plain, path := writeFile(t, "plain.tif", linkedParts(inStrip(301, 203))), filepath.Join(t.TempDir(), "cog.tif")
	for _, c := range []struct{ crs, unit, raster string }{{"EPSG:32633", "m", "Area"}, {"EPSG:4326", "degree", "Point"}} {
		args := fmt.Sprintf("-of COG -co BLOCKSIZE=128 -a_ullr 10 50 13 48 -a_nodata 7 -a_srs %s -mo AREA_OR_POINT=%s", c.crs, c.raster)
		gdalTranslate(t, append(strings.Fields(args), plain, path)...)
		var want struct {
			Size         [2]int
			GeoTransform []float64
		}
		if err := json.Unmarshal([]byte(tool(t, "gdalinfo", "-json", "-oo", "OVERVIEW_LEVEL=1", path)), &want); err != nil {
			t.Fatal(err)
		}
		m, _ := readPath(t, path, Options{Level: atLevel(2)})
		placed, _ := m.Meta.Placed(metadata.Placement{m.Downsample[0], 0, 0, 0, m.Downsample[1], 0}, m.Width, m.Height)
		near := func(a, b float64) bool { return math.Abs(a-b) < 1e-9 }
		g, size := placed.Georeferencing(), placed.Written(1).PixelSize()
		if m.Levels[2] != want.Size || g.CRS != c.crs || g.NoData != "7" || !slices.EqualFunc(g.Transform, want.GeoTransform, near) ||
			size.Unit != c.unit || !near(size.Y, -want.GeoTransform[5]) {
			t.Errorf("%v: got %v, %+v, %+v; want %+v", c, m.Levels, g, size, want)
		}
		b := readFile(t, path)
		if d, err := Describe(bytes.NewReader(b), int64(len(b))); err != nil || d.Kind != "COG" || len(d.Levels) != len(m.Levels) {
			t.Errorf("%v: got %+v, %v", c, d, err)
		}
	}
}
