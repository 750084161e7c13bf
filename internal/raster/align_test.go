package raster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// alignedFrom opens a file on a grid.
func alignedFrom(t *testing.T, path string, on view.Grid, a view.Alignment) *Reader {
	t.Helper()
	a.Name, a.Open = path, func(level int) (source.Source, error) {
		f, err := local.Open(t.Context(), path)
		if err != nil {
			return nil, err
		}
		r := opened(t)(Open(f, path, Options{Request: Request{MaxPixels: 1 << 40, Copy: source.Copy{Level: level}, Depth: DepthKeep, Alpha: AlphaKeep, Policy: samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll, Palette: samples.KeepIndexes}}}))
		return r.source, nil
	}
	r, err := a.Onto(on)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return &Reader{source: r}
}

// readInAreas reads each pixel once, in areas of a size, which two goroutines take in a random order.
func readInAreas(t *testing.T, r *Reader, size image.Point, random *rand.Rand) []byte {
	in := r.Info()
	rows, all := rowbuf.New(in.Height, in.Width*in.PixelBytes()), image.Rect(0, 0, in.Width, in.Height)
	areas := slices.Collect(chunkrows.Grid{Width: size.X, Height: size.Y}.Parts(all))
	random.Shuffle(len(areas), func(i, j int) { areas[i], areas[j] = areas[j], areas[i] })
	var wg sync.WaitGroup
	for half := range slices.Chunk(areas, len(areas)/2+1) {
		wg.Go(func() {
			for _, area := range half {
				if err := r.source.Read(source.BoxAt(0, 0, in.PixelBytes(), rows).Part(area)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	return rowbuf.Join(rows)
}

func mapOf(width, height int, crs string, transform ...float64) view.Grid {
	g := &metadata.Georeferencing{Transform: transform}
	if crs != "" {
		g.CRS = "user-defined"
	}
	m, t := metadata.Image{CRS: crs, Map: metadata.Map{Code: g.CRS}}, g.Transform
	m.Place = metadata.AffineOf(metadata.Placement{t[1], t[2], t[0], t[4], t[5], t[3]}, "", metadata.ByGeoTIFF)
	return view.Grid{Name: "map.tif", Width: width, Height: height, Full: [2]int{width, height}, Image: m}
}

func TestAlignmentEqualsGDALWarp(t *testing.T) {
	testsample.Need(t, "python:osgeo")
	dir, seed, count := t.TempDir(), testsample.Seed(t), 30
	if out, err := exec.Command("/usr/bin/python3", "testdata/warps.py", dir, fmt.Sprint(seed), fmt.Sprint(count)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	for i := range count {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			var grid struct {
				Width, Height int
				Transform     []float64
				Filter        string
			}
			stem := filepath.Join(dir, fmt.Sprint(i))
			text, _ := os.ReadFile(stem + ".json")
			want, _ := os.ReadFile(stem + ".raw")
			if err := json.Unmarshal(text, &grid); err != nil {
				t.Fatal(err)
			}
			on, a := mapOf(grid.Width, grid.Height, "", grid.Transform...), view.Alignment{Filter: grid.Filter, Budget: Options{}.Budget()}
			whole := alignedFrom(t, stem+".tif", on, a)
			got := readInAreas(t, whole, image.Pt(grid.Width, grid.Height), random)
			if err := compareWithWarp(whole.Info(), got, dtype.View[float64](want), grid.Filter != view.FilterNearest); err != nil {
				t.Errorf("%v, on the grid %s", err, text)
			}
			a.Budget = source.Budget{Memory: 1 << (16 + random.IntN(10)), Scratch: scratch.InMemory}
			cut := alignedFrom(t, stem+".tif", on, a)
			if !bytes.Equal(got, readInAreas(t, cut, image.Pt(10+random.IntN(100), 10+random.IntN(100)), random)) {
				t.Error("other areas give other bytes")
			}
			if cut.Reading().Packed && cut.Decoded() > whole.Decoded() {
				t.Errorf("%d pixels were decoded in areas, but %d at once", cut.Decoded(), whole.Decoded())
			}
		})
	}
}

// compareWithWarp compares pixels with those of warps.py, which are not rounded.
func compareWithWarp(in Info, got []byte, want []float64, rounded bool) error {
	nodata, marks := in.Nodata.In(in.Type)
	wrong, first := 0, ""
	for i, w := range want {
		pixel := i / in.Colours()
		v := in.Type.At(got, pixel*in.Channels+i%in.Colours())
		if marks && v == nodata || in.Alpha && in.Type.At(got, (pixel+1)*in.Channels-1) == 0 {
			v = math.NaN()
		}
		if v == w || v != v && w != w || rounded && math.Abs(v-w) <= 0.501 {
			continue
		}
		if wrong++; wrong == 1 {
			first = fmt.Sprintf("pixel %d, %d is %v instead of %v", pixel%in.Width, pixel/in.Width, v, w)
		}
	}
	if wrong > 0 {
		return fmt.Errorf("%d of %d samples differ; %s", wrong, len(want), first)
	}
	return nil
}

// A small stream can be read in any order and any number of times, and is decoded once.
func TestSmallStreamIsDirect(t *testing.T) {
	const width, height, by, reads = 50, 600, 2, 3
	p, path := draw(width, height, 1, 1), filepath.Join(t.TempDir(), "mask.png")
	if err := os.WriteFile(path, write(t, p, "png", false, atOnce(p)), 0o600); err != nil {
		t.Fatal(err)
	}
	var want []byte
	for i := range width * height * by * by {
		y := i / (width * by) / by
		want = append(want, p.rows(y, y+1)[0][i%(width*by)/by])
	}
	r := alignedFrom(t, path, view.Grid{Width: by * width, Height: by * height}, view.Alignment{Budget: source.Budget{Memory: 60_000, Scratch: scratch.InMemory}, Reads: reads})
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for range reads {
		if !r.Direct() || !bytes.Equal(readInAreas(t, r, image.Pt(33, 77), random), want) {
			t.Fatal("wrong samples, or not direct")
		}
	}
	if r.Decoded() != width*height {
		t.Errorf("%d pixels were decoded", r.Decoded())
	}
}

func TestWhatCanBeAligned(t *testing.T) {
	const utm = `PROJCS["WGS_1984_UTM_Zone_33N",GEOGCS["GCS_WGS_1984",DATUM["D_WGS_1984",SPHEROID["WGS_1984",6378137.0,298.257223563]],` +
		`PRIMEM["Greenwich",0.0],UNIT["Degree",0.0174532925199433]],PROJECTION["Transverse_Mercator"],PARAMETER["False_Easting",500000.0],` +
		`PARAMETER["False_Northing",0.0],PARAMETER["Central_Meridian",15.0],PARAMETER["Scale_Factor",0.9996],` +
		`PARAMETER["Latitude_Of_Origin",0.0],UNIT["Meter",1.0]]`
	plain := func(width, height int) view.Grid {
		return view.Grid{Name: "a b.png", Width: width, Height: height, Full: [2]int{width, height}}
	}
	north := func(crs string) view.Grid { return mapOf(100, 50, crs, 0, 10, 0, 0, 0, -10) }
	points := north("EPSG:4326")
	points.Image.Map = metadata.Map{ControlPoints: 4}
	points.Image.Place = metadata.Affine{}
	for i, c := range []struct {
		own, grid       view.Grid
		notice, refusal string
	}{
		{own: plain(100, 66), grid: plain(30000, 20000)},
		{own: plain(30000, 20000), grid: plain(100, 67)},
		{own: plain(100, 65), grid: plain(30000, 20000), refusal: "'a b.png' aligned.tif resize:width=30000,height=20000"},
		{own: plain(50, 25), grid: north(""), notice: "no place"},
		{own: north(""), grid: north(utm), notice: "no CRS"},
		{own: north(utm), grid: north("EPSG:32633")},
		{own: north(utm), grid: north("EPSG:32634"), refusal: "gdalwarp -t_srs EPSG:32634 map.tif aligned.tif"},
		{own: north("EPSG:4326"), grid: north(utm), refusal: "gdalsrsinfo"},
		{own: points, grid: north("EPSG:4326"), refusal: "control points"},
		{own: points, grid: points, notice: "control points"},
		{own: mapOf(9, 9, "", 0, 10, 1, 0, 1, -10), grid: north(""), refusal: "rotated"},
		{own: mapOf(9, 9, "", 0, 0, 10, 0, 10, 0), grid: north(""), refusal: "rotated"},
		{own: mapOf(9, 9, "", 0, 0, 0, 0, 0, 0), grid: north(""), refusal: "absurdly"},
		{own: mapOf(9, 9, "", 0, 1e-300, 0, 0, 0, 1), grid: north(""), refusal: "absurdly"},
	} {
		_, notices, err := c.own.PlaceOn(c.grid, "")
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) ||
			(notices != nil) != (c.notice != "") || !strings.Contains(fmt.Sprint(notices), c.notice) {
			t.Errorf("case %d: %q, %v", i, notices, err)
		}
	}
}
