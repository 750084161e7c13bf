package polygons

import (
	"context"
	"errors"
	"fmt"
	"image"
	"math"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/view"
	"halorun/internal/table"
	"halorun/internal/testutil/testfacts"
)

func pointAt(x, y float64) string { return fmt.Sprintf(`{"type":"Point","coordinates":[%v,%v]}`, x, y) }

// valuesOf returns the samples of a drawing.
func valuesOf(d *Drawing) (values []float64) {
	pixels, kind := pixelsOf(d), sourceOf(d).Describe().Type
	for i := range len(pixels) / kind.Bytes() {
		values = append(values, kind.At(pixels, i))
	}
	return values
}

// labelsOf returns for each pixel the digits of all features that measure it, or a dot.
func labelsOf(d *Drawing) (text string) {
	spansOf := d.zones().NewRows()
	for y := range d.bounds.Dy() {
		row := make([]string, d.bounds.Dx())
		for _, span := range spansOf(y) {
			for x := span.Lo; x < span.Hi; x++ {
				row[x] += fmt.Sprint(span.Label)
			}
		}
		for _, labels := range row {
			text += max(".", labels)
		}
	}
	return text
}

func gridOf(width, height int, p metadata.Placement) view.Grid {
	m := metadata.Image{Place: metadata.AffineOf(p, "", metadata.ByGeoTIFF)}
	return view.Grid{Name: "map.tif", Width: width, Height: height, Image: m}
}

// The expected pixels are those of gdal_rasterize 3.6.
func TestCentresOnEdges(t *testing.T) {
	s := must(parse(`
		{"coordinates":[[[0.5,0.5],[3.5,0.5],[3.5,2.5],[0.5,2.5],[0.5,0.5]]]}
		{"coordinates":[[[5.5,0.5],[5.5,2.5],[8.5,2.5],[8.5,0.5],[5.5,0.5]]]}
		{"coordinates":[[[2.5,3.5],[4.5,5.5],[2.5,7.5],[0.5,5.5],[2.5,3.5]]]}
		{"coordinates":[[[5,3],[10,3],[10,8],[5,8],[5,3]],[[6.5,4.5],[8.5,4.5],[8.5,6.5],[6.5,6.5],[6.5,4.5]]]}`))
	want := []string{
		"0000044444",
		"0033044004",
		"0333344004",
		"0033044444",
		"0000044444",
		"0111002220",
		"0111002220",
		"0111002220",
	}
	for y, row := range slices.Collect(slices.Chunk(valuesOf(drawn(s, gridOf(10, 8, metadata.Placement{1, 0, 0, 0, -1, 8}))), 10)) {
		if got := strings.ReplaceAll(fmt.Sprint(row), " ", ""); got != "["+want[y]+"]" {
			t.Errorf("row %d is %s, want %s", y, got, want[y])
		}
	}
}

func TestWhereFeaturesAreDrawn(t *testing.T) {
	small := view.Grid{Width: 3, Height: 2}
	slide, globe := small, gridOf(3, 2, metadata.Placement{120, 0, 0, 0, 1, 0})
	slide.Image.SlideCorner, globe.Image.Ground.Degrees = [2]float64{1, 1}, 1
	inPlane := func(geometry string) string { return `{"plane":{"z":1},` + geometry[1:] }
	for name, c := range map[string]struct {
		text string
		on   view.Grid
		want string
	}{
		"points":            {pointAt(0, 0) + pointAt(2.9, 1.9) + pointAt(1-1e-9, 1), small, "1...32"},
		"points beside":     {pointAt(-0.1, 0) + pointAt(0, -0.1) + pointAt(3, 0) + pointAt(0, 2), small, "......"},
		"a huge polygon":    {box(-1e18, 0, 1e18, 1) + box(0, 1, 1e9, 2), small, "...222"},
		"another plane":     {inPlane(box(0, 0, 1, 1)) + inPlane(pointAt(1, 0)) + box(2, 0, 3, 1) + pointAt(0, 1), small, "..34.."},
		"a slide's bounds":  {box(0, 0, 1, 1), slide, "....1."},
		"western longitude": {box(-120, 0, 0, 1) + pointAt(-130, 1), globe, "..1.2."},
	} {
		d := must(must(parse(c.text)).ForMeasuring(true, false).Draw(c.on, func(p Plane) bool { return p.Z == 0 }))
		if got := labelsOf(d); got != c.want || (d.Corrections != nil) != c.on.Image.HasSlideBounds() {
			t.Errorf("%s: %s, want %s; corrections %q", name, got, c.want, d.Corrections)
		}
		if name == "points beside" && d.Extent() != (image.Rectangle{}) {
			t.Errorf("%s have the extent %v", name, d.Extent())
		}
	}
	if _, err := must(parse(box(0, 0, 1, 1))).Draw(gridOf(3, 2, metadata.Placement{}), nil); !testfacts.States(err, "map.tif") {
		t.Errorf("on pixels without area: %v", err)
	}
}

func TestProjectedFeatures(t *testing.T) {
	const ringWithHole = `{"coordinates":[[[0,0],[3,0],[3,3],[0,3]],[[1,1],[2,1],[2,2],[1,2]]]}`
	s, on := must(parse(ringWithHole+pointAt(1, 1)+box(0, 3, 1, 4))), view.Grid{Width: 4, Height: 4}
	calls, failing := 0, 0
	right := func(corners []Corner) (moved []Corner, _ error) {
		if calls++; calls == failing {
			return nil, context.Canceled
		}
		for _, c := range corners {
			moved = append(moved, Corner{c[0] + 1, c[1], c[2]})
		}
		return moved, nil
	}
	each := s.ForMeasuring(true, false)
	moved := must(each.Projected(right))
	if got := labelsOf(drawn(moved, on)); got != ".111.121.111.3.." || moved.Reshaped || calls != 2 {
		t.Errorf("%s after %d calls; reshaped: %v", got, calls, moved.Reshaped)
	}
	if got := labelsOf(drawn(each, on)); got != "111.121.111.3..." {
		t.Errorf("the original became %s", got)
	}
	for failing = 1; failing <= 2; failing++ {
		calls = 0
		if _, err := each.Projected(right); err != context.Canceled {
			t.Errorf("the failure of call %d became %v", failing, err)
		}
	}

	// Points that are not measured are not moved, and nothing is moved twice.
	many := `{"coordinates":[[` + strings.Repeat("[0,0],", 1<<14) + "[0,0]]]}"
	for text, want := range map[string]int{pointAt(1, 1): 0, box(0, 0, 1, 1) + pointAt(1, 1): 1, many + box(0, 0, 1, 1): 2} {
		calls, failing = 0, 0
		must(must(parse(text)).Projected(right))
		if calls != want {
			t.Errorf("%.80s: %d calls, want %d", text, calls, want)
		}
	}

	doubled := must(each.Projected(func(corners []Corner) ([]Corner, error) {
		last := corners[len(corners)-1]
		return append(corners, Corner{last[0], last[1], -1}), nil
	}))
	if got := labelsOf(drawn(doubled, on)); got != "111.121.111.3..." || !doubled.Reshaped {
		t.Errorf("with a further corner: %s; reshaped: %v", got, doubled.Reshaped)
	}
}

// withValues returns features that have one pixel of a row each, and the values of a property.
func withValues(name string, values ...string) *Set {
	var text string
	for x, v := range values {
		text += fmt.Sprintf(`{"geometry":%s,"properties":{%q:%s}}`, box(float64(x), 0, float64(x+1), 1), name, v)
	}
	return must(parse(text))
}

func TestDrawnValues(t *testing.T) {
	classes := []string{`"b"`, `"a"`, "null"}
	for _, c := range []struct {
		choice  string
		values  []string
		want    []float64 // nil if it is refused
		notices []string
	}{
		{"v", []string{"7", "null", "4294967295"}, []float64{7, 0, math.MaxUint32}, nil},
		{"v", []string{"0.5", "1"}, []float64{0.5, 1}, nil},
		{"v", []string{"-1", "2"}, []float64{-1, 2}, nil},
		{"v", []string{"4294967296"}, []float64{1 << 32}, nil},
		{"v", []string{"0.1"}, []float64{float64(float32(0.1))}, nil},
		{"v", []string{"-1", "16777217"}, nil, nil},
		{"v", classes, []float64{2, 1, 0}, []string{"v=a,b"}},
		{"v=b,a", classes, []float64{1, 2, 0}, nil},
		{"v=x,b", classes, []float64{2, 0, 0}, []string{"0 a"}},
		{"v=7", []string{"7"}, []float64{1}, nil},
		{"v=a,a", classes, nil, nil},
		{"v=a,", classes, nil, nil},
		{"w", classes, nil, nil},
	} {
		s, err := withValues("v", c.values...).Valued(c.choice)
		if err != nil || c.want == nil {
			if err == nil || c.want != nil {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		got := valuesOf(drawn(s, view.Grid{Width: len(c.values), Height: 1}))
		if !slices.Equal(got, c.want) || !testfacts.StateEach(s.Notices.Lines(), c.notices...) {
			t.Errorf("%+v: %v, %q", c, got, s.Notices)
		}
	}
}

func TestTypesOfProperties(t *testing.T) {
	for _, c := range []struct {
		name, json string
		kind       table.Type
		text       string
	}{
		{"v", "true", table.Bool, "true"}, {"v", "false", table.Bool, "false"},
		{"v", "-12", table.Int64, "-12"}, {"v", "1.5", table.Float64, "1.5"}, {"v", "1E2", table.Float64, "1e2"},
		{"v", "99999999999999999999", table.Text, "99999999999999999999"},
		{"v", `"a\"\u00e9"`, table.Text, `a"é`}, {"v", "[1.5]", table.Text, "[1.5]"}, {"v", `{"name":"A"}`, table.Text, `{"name":"A"}`},
		{"classification", `{"name":"Tumor"}`, table.Text, "Tumor"},
		{"classification", `{"names":["Tumor","Positive"]}`, table.Text, "Tumor: Positive"},
		{"classification", "3", table.Int64, "3"},
	} {
		kind, texts, err := withValues(c.name, c.json).Texts(c.name)
		if err != nil || kind != c.kind || !slices.Equal(texts, []string{c.text}) {
			t.Errorf("%+v: %q of type %v, %v", c, texts, kind, err)
		}
	}

	s := must(parse(`{"id":null,"properties":{"v":1,"v_name":"other"}}`))
	if _, texts, _ := s.Texts("v"); !slices.Equal(texts, []string{"1"}) || len(s.Properties.Columns()) != 2 {
		t.Errorf("%q, with the columns %v", texts, s.Properties.Columns())
	}
	if _, _, err := s.Texts("w"); !errors.Is(err, ErrNoProperty) {
		t.Errorf("a missing property: %v", err)
	}
	if _, _, err := must(parse("[]")).Texts("w"); err != nil {
		t.Errorf("a file without features: %v", err)
	}
	collection := must(parse(`{"features":[{"properties":{"v":1}}],"properties":{"w":2}} {"properties":{"v":3}}`))
	if _, _, err := collection.Texts("w"); err == nil {
		t.Error("a feature has the property of a collection")
	}
}

func TestLimitsOfAFile(t *testing.T) {
	var properties []string
	for i := range mostProperties + 1 {
		properties = append(properties, fmt.Sprintf(`"%d":1`, i))
	}
	for text, fact := range map[string]string{
		`{"crs":"EPSG:4326"} {"crs":"EPSG:4326"} {"crs":{"properties":{"code":3857}}}`: "feature 3",
		`{"properties":{` + strings.Join(properties, ",") + "}}":                       fmt.Sprint(mostProperties),
		`{"coordinates":[1.2.3,4]}`:                                                    "1.2.3",
	} {
		if _, err := parse(text); !testfacts.States(err, fact) {
			t.Errorf("%.80s: %v", text, err)
		}
	}
}

func TestWhatCoordinatesMean(t *testing.T) {
	radar, satellite, slide, placed := plain, plain, plain, onMap
	radar.Image.Map.ControlPoints, satellite.Image.Map.RPC, placed.Image.Map.RPC = 4, true, true
	slide.Image.SlideCorner = [2]float64{1, 1}
	near := box(-360, -90, 360, 90)
	for name, c := range map[string]struct {
		text, crs string
		on        view.Grid
		degrees   bool
		fact      string
	}{
		"control points":  {near, "", radar, true, "degrees"},
		"RPCs":            {near, UnknownCRS, satellite, true, "degrees"},
		"a far column":    {box(0, 0, 361, 9), "", radar, false, "pixels"},
		"a far row":       {box(0, 0, 9, 91), "", radar, false, "pixels"},
		"a far point":     {near + pointAt(0, 91), "", radar, false, "pixels"},
		"a CRS":           {near, "urn:ogc:def:crs:EPSG::32633", radar, false, "32633"},
		"a code":          {near, "EPSG:32633", plain, false, "in EPSG:32633"},
		"an unknown CRS":  {near, UnknownCRS, plain, false, "no CRS"},
		"a photo":         {near, "", plain, false, "pixels"},
		"a slide":         {near, "", slide, false, "QuPath"},
		"a map with RPCs": {near, "", placed, false, "longitude"},
	} {
		s := must(parse(c.text))
		s.CRS = c.crs
		if s.MayBeDegrees(c.on) != c.degrees || !strings.Contains(s.Units(c.on), c.fact) {
			t.Errorf("%s: %v, %s", name, s.MayBeDegrees(c.on), s.Units(c.on))
		}
	}
}

func TestCensusOfPoints(t *testing.T) {
	point, both := must(parse(pointAt(1, 1))), must(parse(pointAt(1, 1)+box(3, 3, 5, 5)))
	census := func(s *Set) ([]string, error) {
		notices, err := s.Census(t.Context(), false, drawn(s, plain))
		return notices.Lines(), err
	}
	if notices, err := census(point.ForMeasuring(true, false)); err != nil || notices != nil {
		t.Errorf("a point that is measured: %q, %v", notices, err)
	}
	if _, err := census(point.ForMeasuring(false, false)); !testfacts.States(err, "overlap=each") {
		t.Errorf("a point that could be measured: %v", err)
	}
	if notices, _ := census(both.ForMeasuring(false, false)); !testfacts.StateEach(notices, "1 overlap=each") {
		t.Errorf("a point beside a polygon: %q", notices)
	}
	for name, s := range map[string]*Set{"a point": point, "nothing": must(parse("[]")).ForMeasuring(true, false)} {
		if _, err := census(s); err == nil || err == ErrNoOverlap || testfacts.States(err, "overlap=each") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCountingEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := must(parse(box(0, 0, 9, 9)))
	if _, err := s.Census(ctx, false, drawn(s, plain)); err != context.Canceled {
		t.Errorf("Census: %v", err)
	}
	if err := drawn(s, plain).MarkTouching(ctx, make([]bool, 1)); err != context.Canceled {
		t.Errorf("MarkTouching: %v", err)
	}
}
