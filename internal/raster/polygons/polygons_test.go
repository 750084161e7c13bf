package polygons

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/raster/source/sourcetest"
	"halorun/internal/raster/view"
	"halorun/internal/rowset"
	"halorun/internal/samples"
	"halorun/internal/table"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func parse(text string) (*Set, error) { return Parse(strings.NewReader(text), int64(len(text))) }

var (
	plain = view.Grid{Width: 150, Height: 100}
	onMap = view.Grid{Width: 150, Height: 100, Image: metadata.Image{Place: metadata.AffineOf(metadata.Placement{1, 0, 0, 0, -1, 100}, "", metadata.ByGeoTIFF)}}
)

func drawn(s *Set, on view.Grid) *Drawing { return must(s.Draw(on, func(Plane) bool { return true })) }

func sourceOf(d *Drawing) source.Source { return must(d.Source(source.Request{Depth: samples.Keep})) }

func pixelsOf(d *Drawing) []byte {
	all := make([]byte, 4*d.bounds.Dx()*d.bounds.Dy())
	return must(all, sourceOf(d).Read(source.BoxIn(all, d.bounds, 4)))
}

// stars returns features with several parts and holes. Half of them have their corners on the centres of pixels.
func stars(r *rand.Rand) string {
	var features []string
	for n := 1; n <= 40; n++ {
		parts := make([][][]Point, 1+r.IntN(2))
		for i := range parts {
			x, y, turn := 190*r.Float64()-20, 140*r.Float64()-20, float64(2*r.IntN(2)-1)*math.Pi/4
			for _, radius := range []float64{14, 4}[:1+r.IntN(2)] {
				ring := make([]Point, 8)
				for k := range ring {
					far, angle := radius*(1+r.Float64()), turn*float64(k)
					ring[k] = Point{x + far*math.Cos(angle), y + far*math.Sin(angle)}
					if n%2 == 0 {
						ring[k] = Point{math.Floor(ring[k][0]) + 0.5, math.Floor(ring[k][1]) + 0.5}
					}
				}
				parts[i] = append(parts[i], append(ring, ring[0]))
			}
		}
		const feature = `{"type":"Feature","properties":{"n":%d},"geometry":{"type":"MultiPolygon","coordinates":%s}}`
		features = append(features, fmt.Sprintf(feature, n, must(json.Marshal(parts))))
	}
	return `{"type":"FeatureCollection","features":[` + strings.Join(features, ",") + "]}"
}

func TestEqualsGDAL(t *testing.T) {
	testsample.Need(t, "gdal_rasterize")
	r := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for range 6 {
		text := stars(r)
		c := exec.Command("gdal_rasterize", strings.Fields("-a n -ot UInt32 -of ENVI -te 0 0 150 100 -ts 150 100 in.json out")...)
		c.Dir = t.TempDir()
		must(0, os.WriteFile(c.Dir+"/in.json", []byte(text), 0o600))
		must(c.Output())
		got := pixelsOf(drawn(must(parse(text)), onMap))
		for i, want := range must(os.ReadFile(c.Dir + "/out")) {
			if got[i] != want {
				t.Fatalf("x=%d, y=%d has %d instead of %d", i/4%150, i/4/150, got[i], want)
			}
		}
	}
}

func TestLaws(t *testing.T) {
	d := drawn(must(parse(stars(rand.New(rand.NewPCG(testsample.Seed(t), 0))))), plain)
	sourcetest.Laws(t, 1, func() source.Source { return sourceOf(d) })
}

// Each feature has the pixels that it has alone, once, and within the columns that are read.
func TestEachFeatureAsAlone(t *testing.T) {
	s := must(parse(stars(rand.New(rand.NewPCG(testsample.Seed(t), 0)))))
	zones, got := drawn(s.ForMeasuring(true, false), plain).zones(), map[uint32][]byte{}
	for label := range s.features {
		got[uint32(label+1)] = make([]byte, 4*plain.Width*plain.Height)
	}
	spansOf := zones.NewRows()
	for y := range plain.Height {
		read := rowset.Set(zones.Columns(kernels.Rows{Lo: y, Hi: y + 1}))
		for _, span := range spansOf(y) {
			if !read.Has(kernels.Rows{Lo: int(span.Lo), Hi: int(span.Hi)}) {
				t.Fatalf("row %d: %v is outside of %v", y, span, read)
			}
			for x := span.Lo; x < span.Hi; x++ {
				got[span.Label][4*(y*plain.Width+int(x))] += byte(span.Label)
			}
		}
	}

	for label, pixels := range got {
		alone := *s
		alone.polygons = slices.DeleteFunc(slices.Clone(s.polygons), func(p polygon) bool { return p.label != label })
		if !bytes.Equal(pixels, pixelsOf(drawn(&alone, plain))) {
			t.Errorf("feature %d has other pixels", label)
		}
	}
}

func box(left, top, right, bottom float64) string {
	return fmt.Sprintf(`{"type":"Polygon","coordinates":[[[%v,%v],[%v,%[2]v],[%[3]v,%v],[%[1]v,%[4]v]]]}`, left, top, right, bottom)
}

var spellings = []string{
	box(1, 2, 5, 7),
	"\ufeff\r\n[ {\"geometry\" : " + box(1, 2, 5, 7) + `, "properties": null, "nucleusGeometry":` + box(0, 0, 9, 9) + "} ]\n",
	"\x1e" + box(1, 2, 5, 7) + "\n\x1e" + `{"geometry":null,"properties":{"a":NaN,"b":{"c":["\""]}}}`,
	`{"features":[{"geometry":{"coordinates":[[],[[[1,2,0],[5e0,2,0],[5,7,0],[1,7,0]]]],"type":"MultiPolygon"}}],"crs":null}`,
	`{"geometries":[{"coordinates":[[[0,0],[9,9],[9,0]]],"type":"MultiLineString"},` + box(1, 2, 5, 7) + "]}",
}

func TestSpellings(t *testing.T) {
	for _, text := range spellings {
		if got := pixelsOf(drawn(must(parse(text)), plain)); bytes.Count(got, []byte{1}) != 20 {
			t.Errorf("%s has other pixels", text)
		}
	}
}

func TestBadFiles(t *testing.T) {
	bad := []string{
		`{"type":"Topology"}`, `{"type":"Polygon","coordinates":[[1,2]]}`, `{"coordinates":[1]}`, `{"coordinates":[1,[1,2]]}`,
		`{"coordinates":[NaN,1]}`, `{"coordinates":[1 2]}`, `{"coordinates":["1",2]}`, `{"crs":{}}`, `{"plane":{"z":-1}}`, `{} x`,
		`{"properties":{"a":01}}`, `{"a":` + strings.Repeat("[", 1e6), `{"a":"` + strings.Repeat("a", longestToken) + `"}`, "\xff\xfe{\x00",
	}
	for n := 1; n < len(spellings[3]); n++ {
		bad = append(bad, spellings[3][:n])
	}
	for _, text := range bad {
		if _, err := parse(text); err == nil || len(err.Error()) > 200 {
			t.Errorf("%.80s: %v", text, err)
		} else if len(text) > longestToken && !testfacts.States(err, "16 MiB") {
			t.Errorf("%v lacks the limit", err)
		}
	}
	if _, err := Parse(nil, mostFileBytes+1); err == nil {
		t.Error("a file may have any size")
	}
}

func TestNumber(t *testing.T) {
	for text, want := range map[string]float64{"1e5": 1e5, "25E-1": 2.5, "1.5e1": 15} {
		if got := must(number([]byte(text))); got != want {
			t.Errorf("%s became %v", text, got)
		}
	}
	r := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for range 10000 {
		text := fmt.Sprintf("%.*f", r.IntN(15), r.NormFloat64()*math.Pow10(r.IntN(12)))
		if got := must(number([]byte(text))); got != must(strconv.ParseFloat(text, 64)) {
			t.Fatalf("%s became %v", text, got)
		}
	}
}

func TestCensus(t *testing.T) {
	for text, want := range map[string]int{
		box(0, 0, 64, 9) + box(64, 0, 130, 9):                              0,
		`{"geometries":[` + box(0, 0, 9, 9) + "," + box(1, 1, 5, 5) + "]}": 0,
		box(0, 0, 65, 9) + box(64, 0, 130, 9):                              1,
		box(1, 1, 5, 5) + box(-9, -9, 999, 999):                            2,
		box(1, 1, 1.2, 1.2) + `{"geometry":null}`:                          2,
		box(150, 0, 160, 9):                                                -1,
	} {
		s := must(parse(text))
		if notices, err := s.Census(t.Context(), false, drawn(s, plain)); len(notices) != max(0, want) || (err == ErrNoOverlap) != (want < 0) {
			t.Errorf("%s: %v, %v", text, notices, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range spellings {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := parse(text)
		if slowly, _ := Parse(iotest.OneByteReader(strings.NewReader(text)), 1); !reflect.DeepEqual(s, slowly) {
			t.Fatal("the result depends on the size of reads")
		}
		if err != nil {
			return
		}
		d := drawn(s, plain)
		pixelsOf(d)
		_, _ = s.Census(t.Context(), false, d)
		lines := table.AppendHeader(nil, append([]table.Column{table.Page}, s.Properties.Columns()...))
		for row := range s.features {
			lines = append(s.Properties.AppendRow(append(lines, '1'), row), '\n')
		}
		if _, err := table.CSV(lines); err != nil {
			t.Errorf("%q: %v", lines, err)
		}
	})
}

func BenchmarkParseAndDraw(b *testing.B) {
	text := strings.Repeat(stars(rand.New(rand.NewPCG(1, 0))), 100)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		pixelsOf(drawn(must(parse(text)), plain))
	}
}
