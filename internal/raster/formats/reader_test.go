package formats

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/raster/polygons"
	"halorun/internal/raster/python"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/kernels/dtype"
)

// library makes images that actAsReader opens.
type library struct {
	*worker.Reader
	dir   string
	files int
}

// The subtests share one interpreter.
func TestReaders(t *testing.T) {
	l := &library{Reader: &worker.Reader{Name: "gdal", Source: []byte("fake"), Python: fakePython(t)}, dir: t.TempDir()}
	t.Run("samples", l.testSamples)
	t.Run("mask", l.testMask)
	t.Run("refusals", l.testRefusals)
	t.Run("axes", l.testAxes)
	t.Run("levels", l.testLevels)
	t.Run("attributes", l.testAttributes)
	t.Run("notices", l.testNotices)
	t.Run("windows", l.testWindows)
	t.Run("series", l.testSeries)
	t.Run("cache", l.testCache)
	t.Run("polygons", l.testPolygons)
	t.Run("partners", l.testPartners)
}

func arrayOf(axes string, shape ...int) *worker.Array {
	return &worker.Array{Descr: "<u2", Axes: axes, Levels: []worker.ArrayLevel{{Shape: shape}}}
}

func describeAs(t *testing.T, path string, f readerFile) {
	text, err := json.Marshal(f)
	must(t, errors.Join(err, os.WriteFile(path+".json", text, 0o600)))
}

func (l *library) file(t *testing.T, series ...*worker.Array) storage.File {
	l.files++
	path := filepath.Join(l.dir, fmt.Sprint("image", l.files))
	must(t, os.WriteFile(path, []byte("image"), 0o600))
	describeAs(t, path, readerFile{Series: series})
	f, err := local.Open(t.Context(), path)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func nameOf(f storage.File) string { return source.File{File: f}.Name() }

func (l *library) load(f storage.File, chosen int, index []byte, o raster.Request) (*python.Series, error) {
	return python.LoadSeries(source.File{File: f, Size: 1}, nameOf(f), l.Reader, chosen, index, o)
}

// open returns the last plane of an array.
func (l *library) open(t *testing.T, a *worker.Array, o raster.Request) (source.Source, error) {
	o.MaxPixels = math.MaxInt64
	s, err := l.load(l.file(t, a), 0, nil, o)
	if err != nil {
		return nil, err
	}
	return s.Open(s.Count-1, o)
}

func (l *library) header(t *testing.T, a *worker.Array, o raster.Request) *source.Header {
	t.Helper()
	s, err := l.open(t, a, o)
	must(t, err)
	s.Close()
	return s.Describe()
}

var deep = raster.Request{MaxPixels: math.MaxInt64, Depth: raster.DepthKeep, Alpha: raster.AlphaKeep}

// samplesOf returns all samples of a source with one plane, and closes it.
func samplesOf(s source.Source) (all []byte, err error) {
	defer s.Close()
	err = source.EachRow(s, s.Describe().Bounds(), func(row []byte) { all = append(all, row...) })
	return all, err
}

// Any part of any layer has the array's samples, whatever its axes and chunks are.
func (l *library) testSamples(t *testing.T) {
	chunks := map[rune]int{'t': 2, 'z': 2, 'c': 2, 'y': 33, 'x': 513, 'q': 1}
	for _, c := range []struct {
		axes          string
		width, height int
		bands         []int
		area          image.Rectangle
	}{
		{"tzyxc", 3, 2, []int{5, 1, 2}, image.Rect(0, 0, 3, 2)},
		{"tzyxc", 3, 2, []int{1, 2, 3, 4, 5}, image.Rect(0, 0, 3, 2)},
		{"tzyxc", 3, 2, []int{1, 2, 3, 4, 5}, image.Rect(0, 1, 3, 2)},
		{"cztyx", 3, 2, []int{5, 1, 2}, image.Rect(1, 0, 3, 2)},
		{"xzqcy", 3, 2, []int{2, 4}, image.Rect(0, 0, 3, 2)},
		{"zcyx", 3, 2, []int{1, 3, 4}, image.Rect(0, 0, 3, 2)},
		{"xy", 520, 40, []int{1}, image.Rect(510, 30, 520, 40)}, // across the corner of four cells
	} {
		sizes, a := map[rune]int{'t': 3, 'z': 3, 'c': 5, 'y': c.height, 'x': c.width, 'q': 1}, arrayOf(c.axes)
		for _, axis := range c.axes {
			a.Levels[0].Shape, a.Levels[0].Chunks = append(a.Levels[0].Shape, sizes[axis]), append(a.Levels[0].Chunks, chunks[axis])
		}
		o := deep
		o.Bands = c.bands
		s, err := l.load(l.file(t, a), 0, nil, o)
		must(t, err)

		want := func(plane int) (b []byte) {
			at := s.Series[0].Places[plane]
			for i := range c.area.Dx() * c.area.Dy() * len(c.bands) {
				pixel, index := i/len(c.bands), 0
				place := map[rune]int{'t': at.T, 'z': at.Z, 'c': c.bands[i%len(c.bands)] - 1}
				place['y'], place['x'] = c.area.Min.Y+pixel/c.area.Dx(), c.area.Min.X+pixel%c.area.Dx()
				for _, axis := range c.axes {
					index = index*sizes[axis] + place[axis]
				}
				b = binary.LittleEndian.AppendUint16(b, sampleOf(0, 0, index))
			}
			return b
		}
		layers := make(map[metadata.Place][]int)
		for plane, at := range s.Series[0].Places {
			chunk := metadata.Place{Z: at.Z / chunks['z'], T: at.T / chunks['t']}
			layers[chunk] = append(layers[chunk], plane)
		}
		for _, layer := range layers {
			if s.Count > 1 && !slices.Equal(layer, planesOfLayer(s.Layer, s.Layer[layer[0]])) {
				t.Errorf("%s: the planes %v share chunks, but the layers are %v", c.axes, layer, s.Layer)
			}
			opened, err := s.OpenLayer(layer, o)
			must(t, err)
			for _, step := range []int{1, 3, 4} { // between the wanted planes, from the last one
				box := source.Box{Rectangle: c.area, PixelBytes: 2 * len(c.bands), Planes: make([][][]byte, len(layer))}
				first, memory := (len(layer)-1)%step, make([]byte, len(layer)*len(want(0)))
				for i := first; i < len(layer); i += step {
					box.Planes[i] = rowbuf.In(memory[i/step*len(want(0)):], c.area.Dy(), c.area.Dx()*box.PixelBytes)
				}
				must(t, opened.Read(box))
				for i := first; i < len(layer); i += step {
					if got := slices.Concat(box.Planes[i]...); !bytes.Equal(got, want(layer[i])) {
						t.Fatalf("%+v, plane %d: got %v, want %v", c, layer[i], got, want(layer[i]))
					}
				}
			}
			opened.Close()
		}
	}

	for _, o := range []raster.Request{deep, {Scale: &source.Scale{Max: 9}}} {
		a := arrayOf("yx", 2, 2)
		a.SeriesName = "damaged"
		s, err := l.open(t, a, o)
		must(t, err)
		if _, err := samplesOf(s); !states(err, "chunk") {
			t.Errorf("the library fails: %v", err)
		}
	}
}

func planesOfLayer(layers []int, layer int) (planes []int) {
	for plane := range layers {
		if layers[plane] == layer {
			planes = append(planes, plane)
		}
	}
	return planes
}

func (l *library) testMask(t *testing.T) {
	a := arrayOf("yx", 2, 4)
	a.Descr, a.HasValid, a.Nodata = "|u1", true, []string{"99"}
	s, err := l.open(t, a, raster.Request{Policy: samples.Policy{Missing: samples.HeedAll, Mask: samples.MaskAsValue}})
	must(t, err)
	defer s.Close()
	rows := [][]byte{make([]byte, 2), make([]byte, 2)}
	if err := s.Read(source.BoxAt(2, 0, 1, rows)); err != nil || !bytes.Equal(slices.Concat(rows...), []byte{3, 99, 7, 99}) {
		t.Errorf("%v, %v", rows, err)
	}
}

func (l *library) testRefusals(t *testing.T) {
	huge := []int{1, 1e6, 1e6}
	with := func(edit func(*worker.Array)) *worker.Array {
		a := arrayOf("cyx", 3, 2, 2)
		edit(a)
		return a
	}
	for _, c := range []struct {
		*worker.Array
		axes, facts string
	}{
		{nil, "", "unreadable"},
		{arrayOf("zyx", 0, 2, 2), "", "(0, 2, 2)"},
		{arrayOf("yx", 1, source.MaxSide+1), "", "2147483648"},
		{arrayOf("", 2, 2, 2, 2), "", "(2, 2, 2, 2)"},
		{arrayOf("yx", 2, 2, 2), "", "yx (2, 2, 2)"},
		{arrayOf("zyx", 2, 2, 2), "yx", "axes yx (2, 2, 2)"},
		{arrayOf("qyx", 2, 2, 2), "", "qyx"},
		{arrayOf("zzyx", 2, 2, 2, 2), "", "zzyx"},
		{arrayOf("zx", 2, 2), "", "zx"},
		{arrayOf("zy", 2, 2), "", "zy"},
		{arrayOf("cyxs", 2, 2, 2, 3), "", "cyxs"},
		{arrayOf("tzyx", 2, source.MaxArrayPlanes, 1, 1), "", fmt.Sprint(2 * source.MaxArrayPlanes)},
		{arrayOf("cyx", source.MaxSamples+1, 1, 1), "", fmt.Sprint(source.MaxSamples)},
		{with(func(a *worker.Array) { a.Levels[0] = worker.ArrayLevel{Shape: huge, Chunks: huge} }), "", "chunks"},
		{with(func(a *worker.Array) { a.Descr = "<c8" }), "", "<c8"},
		{with(func(a *worker.Array) { a.Nodata = []string{"none"} }), "", "nodata none"},
		{with(func(a *worker.Array) { a.Nodata = []string{"1", "2"} }), "", "nodata 2 3"},
		{with(func(a *worker.Array) { a.Scale = []float64{1, 2, 3} }), "tyx", "scale 3"},
		{with(func(a *worker.Array) { a.Offset = []float64{0, 0, 5} }), "tyx", "offset 3"},
	} {
		o := deep
		o.Axes = c.axes
		if _, err := l.open(t, c.Array, o); !states(err, c.facts) {
			t.Errorf("%+v with axes %q: %v", c.Array, c.axes, err)
		}
	}

	// Samples of 16 bits say nothing about their range.
	a := arrayOf("yx", 2, 2)
	for _, a.Display = range []*worker.Display{nil, {Bits: 12}} {
		_, err := l.open(t, a, raster.Request{GreyOrRGB: true})
		if !states(err, "scale=MIN,MAX") || states(err, "scale=window") != (a.Display != nil) {
			t.Errorf("with %+v: %v", a.Display, err)
		}
	}
}

func (l *library) testAxes(t *testing.T) {
	for _, c := range []struct {
		*worker.Array
		given string
		want  [4]int // planes, height, width and bands
	}{
		{arrayOf("", 2, 4), "", [4]int{1, 2, 4, 1}},
		{arrayOf("", 1, 2, 4, 3), "", [4]int{1, 2, 4, 3}},
		{arrayOf("cyxs", 1, 2, 4, 3), "", [4]int{1, 2, 4, 3}},
		{arrayOf("cyxs", 3, 2, 4, 1), "", [4]int{1, 2, 4, 3}},
		{arrayOf("cyx", 3, 2, 4), "zyx", [4]int{3, 2, 4, 1}},
	} {
		o := deep
		o.Axes = c.given
		s, err := l.load(l.file(t, c.Array), 0, nil, o)
		must(t, err)
		h, err := s.Arrays[0].Header([]int{0}, o)
		must(t, err)
		if got := [4]int{s.Count, h.Height, h.Width, h.Stored.Bands}; got != c.want || s.Layer != nil || s.Series[0].Of != nil {
			t.Errorf("%+v: %v in %+v", c.Array, got, s.Arrangement)
		}
	}
}

func (l *library) testLevels(t *testing.T) {
	for want, shapes := range map[string][][]int{
		"[[8 8] [4 4] [4 2]]": {{2, 4, 4}, {2, 2, 4}},
		"[[8 8] [4 4]]":       {{2, 4, 4}, {1, 2, 2}, {1, 1, 1}},
		"[[8 8] [4 3]]":       {{2, 3, 4}, {2, 4, 2}},
		"[[8 8] [3 4]]":       {{2, 4, 3}, {2, 0, 2}},
		"[[8 8]]":             {{2, 4}},
	} {
		a := arrayOf("zyx", 2, 8, 8)
		for _, shape := range shapes {
			a.Levels = append(a.Levels, worker.ArrayLevel{Shape: shape})
		}
		h := l.header(t, a, deep)
		if h.Downsample != [2]float64{1, 1} {
			t.Errorf("%v: level 0 has the step %v", shapes, h.Downsample)
		}
		if fmt.Sprint(h.Levels) != want || mentions(h.Notices, "levels") != (len(h.Levels) < len(a.Levels)) {
			t.Errorf("%v: the levels are %v, with %q", shapes, h.Levels, h.Notices)
		}
	}

	a, o := arrayOf("yx", 5, 5), deep
	a.Levels = append(a.Levels, worker.ArrayLevel{Shape: []int{1, 2}, Downsample: 3, Corner: -1})
	o.Copy = source.Copy{Level: source.AutoLevel, Least: map[[2]int][2]int{{5, 5}: {1, 1}}}
	s, err := l.open(t, a, o)
	must(t, err)
	h := s.Describe()
	if h.Downsample != [2]float64{3, 3} || h.Corner != [2]float64{-1, -1} || h.Full != [2]int{5, 5} {
		t.Errorf("the level has the step %v and the corner %v in %v", h.Downsample, h.Corner, h.Full)
	}
	if got, err := samplesOf(s); !slices.Equal(dtype.View[uint16](got), []uint16{sampleOf(0, 1, 0), sampleOf(0, 1, 1)}) {
		t.Errorf("its samples are %v, %v", got, err)
	}
	o.Copy = source.Copy{Level: 2}
	if _, err := l.open(t, a, o); !states(err, "level") {
		t.Errorf("a level that is missing: %v", err)
	}
}

// withAttributes returns an array with the attributes of a JSON object's members.
func withAttributes(t *testing.T, a *worker.Array, members string) *worker.Array {
	must(t, json.Unmarshal([]byte("{"+members+"}"), a))
	return a
}

// Each attribute reaches the header of the last plane.
func (l *library) testAttributes(t *testing.T) {
	bands := func(n int) *worker.Array { return arrayOf("yxc", 2, 2, n) }
	colours := func(h *source.Header) []any {
		return []any{h.Stored.Alpha, h.Stored.NotRGB, h.Stored.BeginsWithRGB, h.Samples.Planar}
	}
	palette := func(h *source.Header) []any { return []any{len(h.Stored.Palette), h.Stored.ClearPalette} }
	steps := func(h *source.Header) []any {
		a := cmp.Or(h.Meta.Axes, new(metadata.Axes))
		return []any{a.X.Step, a.Y.Step, a.Z.Step, a.X.Unit, a.X.Origin, a.Z.Origin}
	}
	band := func(h *source.Header) []any {
		b := append(h.Meta.GDAL(2).Bands, metadata.GDALBand{}, metadata.GDALBand{})[1]
		return []any{b.Description, b.Scale, b.Offset, b.Unit}
	}
	items := func(h *source.Header) []any {
		hasValue := slices.ContainsFunc(h.Meta.Geo, func(tag metadata.Tag) bool { return bytes.Contains(tag.Data, []byte(">v<")) })
		return []any{hasValue, len(h.Meta.Rest)}
	}
	isPoint := func(h *source.Header) []any {
		const modelTiepoint = 33922
		i := slices.IndexFunc(h.Meta.Geo, func(tag metadata.Tag) bool { return tag.Number == modelTiepoint })
		return []any{math.Float64frombits(binary.LittleEndian.Uint64(h.Meta.Geo[i].Data[3*8:])) == 10.5}
	}
	times := func(h *source.Header) []any {
		return []any{cmp.Or(cmp.Or(h.Meta.Axes, new(metadata.Axes)).T.Coordinates, new(metadata.Coordinates)).Values, h.Meta.Axes != nil}
	}
	crs := func(h *source.Header) []any { return []any{h.Meta.Georeferencing().CRS} }
	apart := func(h *source.Header) []any { return []any{h.Meta.Axes.Channels[0].Apart} }
	const affine, transform = `"Affine": [[2, 0, 0, 0], [0, 3, 0, 0], [0, 0, 4, 0]]`, `"Transform": [10, 1, 0, 20, 0, -1]`
	const twoNames = `"channels": ["a", "b"], ` + transform + `, "Items": `
	for _, c := range []struct {
		*worker.Array
		attributes string
		get        func(*source.Header) []any
		want       string
	}{
		{bands(1), `"Labels": true`, func(h *source.Header) []any { return []any{h.HasLabels()} }, "[true]"},
		{bands(2), `"Nodata": ["7"]`, func(h *source.Header) []any { return []any{h.Stored.Nodata} }, "[7]"},
		{bands(2), `"Nodata": ["7", "8"]`, func(h *source.Header) []any { return []any{h.Stored.Nodatas} }, "[[7 8]]"},
		{bands(1), `"Profile": "YWJj"`, func(h *source.Header) []any { return []any{string(h.Meta.ICC)} }, "[abc]"},
		{bands(1), `"Files": "sum"`, func(h *source.Header) []any { return []any{h.Files} }, "[sum]"},
		{bands(1), `"Corrections": ["c"]`, func(h *source.Header) []any { return []any{h.Corrections} }, "[[c]]"},
		{bands(1), `"Display": {"Bits": 12}`, func(h *source.Header) []any { return []any{h.Continuous} }, "[true]"},
		{bands(1), `"Display": {"Bits": 8}`, func(h *source.Header) []any { return []any{h.Continuous} }, "[false]"},
		{bands(4), `"Alpha": true, "RGB": true`, colours, "[4 false false false]"},
		{bands(1), `"Alpha": true`, func(h *source.Header) []any { return []any{h.Samples.Alpha} }, "[false]"},
		{bands(4), `"RGB": true`, colours, "[0 true true false]"},
		{arrayOf("cyx", 3, 2, 2), `"RGB": false`, colours, "[0 true false true]"},
		{bands(1), `"Palette": [[1, 2, 3, 255]]`, palette, "[1 false]"},
		{bands(1), `"Palette": [[1, 2, 3, 9], [1, 2, 3, 255]], "Descr": "|u1"`, palette, "[2 true]"},
		{bands(1), `"Palette": [[1, 2, 3, 255]], "Descr": "<i2"`, palette, "[0 false]"},
		{bands(3), `"Palette": [[1, 2, 3, 255]]`, palette, "[0 false]"},
		{bands(3), `"RGB": false`, apart, "[true]"},
		{bands(3), `"RGB": true`, apart, "[false]"},
		{bands(3), `"RGB": false, "Descr": "|u1"`, apart, "[false]"},
		{bands(3), `"RGB": false, "channels": ["a", "b", "c"]`, apart, "[false]"},
		{bands(1), `"RGB": false`, apart, "[false]"},
		{bands(1), `"pixel_size": [2], "Position": [5, 6, 7]`, steps, "[2 2 0 µm 5 0]"},
		{bands(1), `"pixel_size": [0, 3], "Position": [5, 6, 7]`, steps, "[0 3 0  0 0]"},
		{arrayOf("tzyx", 2, 3, 2, 2), `"pixel_size": [2, 3, 4], "Unit": "mm", "Position": [0, 0, 7]`, steps, "[2 3 4 mm 0 15]"},
		{bands(1), `"pixel_size": [9], ` + affine, steps, "[2 3 4 mm 0 0]"},
		{arrayOf("zyx", 2, 2, 2), transform + ", " + affine, steps, "[0 0 0  0 0]"},
		{bands(1), transform + `, "CRS": "EPSG:32633"`, crs, "[EPSG:32633]"},
		{bands(2), `"Scale": [2, 3], "channels": ["a", "b"]`, band, "[b 3 0 ]"},
		{bands(2), `"Offset": [4, 4, 4]`, band, "[ 1 4 ]"},
		{bands(2), `"band_units": ["K"]`, band, "[ 1 0 K]"},
		{bands(2), `"band_units": ["K", "m", "s"], ` + transform + `, "Scale": [2]`, band, "[ 2 0 ]"},
		{bands(2), `"channels": ["a", "b"], "Items": [{"Name": "n", "Value": "v"}]`, items, "[true 0]"},
		{bands(2), twoNames + `[{"Name": "n", "Value": "v", "Band": 2}]`, items, "[true 0]"},
		{bands(1), twoNames + `[{"Name": "n", "Value": "v", "Band": 1}]`, items, "[false 1]"},
		{bands(1), twoNames + `[{"Name": "NETCDF_DIM_time", "Value": "v"}]`, items, "[false 1]"},
		{bands(1), twoNames + `[{"Name": "n", "Value": "v"}]`, items, "[true 0]"},
		{bands(2), twoNames + `[{"Name": "AREA_OR_POINT", "Value": "Point"}]`, isPoint, "[true]"},
		{bands(2), twoNames + `[{"Name": "AREA_OR_POINT", "Value": "Point", "Domain": "d"}]`, isPoint, "[false]"},
		{bands(2), twoNames + `[{"Name": "AREA_OR_POINT", "Value": "Point", "Band": 1}]`, isPoint, "[false]"},
		{arrayOf("tzyx", 2, 3, 2, 2), `"Times": {"Values": [5, 8], "Unit": "s"}`, times, "[[8] true]"},
		{bands(1), `"Times": {"Values": [5], "Unit": "s"}, ` + transform, times, "[[5] true]"},
		{arrayOf("zyx", 2, 2, 2), transform, times, "[[] true]"},
		{bands(1), transform, times, "[[] false]"},
	} {
		s, err := l.load(l.file(t, withAttributes(t, c.Array, c.attributes)), 0, nil, deep)
		must(t, err)
		h, err := s.Arrays[0].Header([]int{s.Count - 1}, deep)
		must(t, err)
		if got := fmt.Sprint(c.get(h)); got != c.want {
			t.Errorf("%v with %s: got %s, want %s", c.Levels[0].Shape, c.attributes, got, c.want)
		}
	}
}

// What does not fit the array is dropped with a notice.
func (l *library) testNotices(t *testing.T) {
	for attributes, facts := range map[string]string{
		`"channels": ["a", "b", "c"], "CRS": "EPSG:32633"`:     "",
		`"channels": ["", ""]`:                                 "",
		`"channels": ["a", "b"]`:                               "channels 2 3",
		`"band_units": ["m", "K"]`:                             "band_units 2 3",
		`"CRS": "moon"`:                                        "moon",
		`"Affine": [[2, 0, 0, 0], [0, 3, 0, 0], [0, 0, 4, 0]]`: "",
		`"Affine": [[2, 0, 0, 0], [0, 3, 0, 0], [0, 0, 0, 0]]`: "affine",
		`"Times": {"Values": [1], "Unit": "s"}`:                "",
		`"Times": {"Values": [1, 2, 3], "Unit": "s"}`:          "axes=tyx",
		`"Times": {"Values": [1, 2], "Unit": "s"}`:             "times 2 1",
		`"Notices": ["of the library"]`:                        "library",
	} {
		h := l.header(t, withAttributes(t, arrayOf("yxc", 2, 2, 3), attributes), deep)
		if len(h.Notices) != min(1, len(facts)) || facts != "" && !mentions(h.Notices, facts) {
			t.Errorf("%s: %q", attributes, h.Notices)
		}
	}
}

func (l *library) testWindows(t *testing.T) {
	window, given := &source.Scale{Max: 1, Window: true}, &source.Scale{Max: 9}
	into := func(holds samples.Capacity) raster.Request {
		return raster.Request{Depth: raster.DepthKeep, Policy: samples.Policy{Holds: holds}}
	}
	pam, tiff := raster.Named("pam").Capacity(), raster.Named("tiff").Capacity()
	scaled := into(pam)
	scaled.Scale = given
	for _, c := range []struct {
		raster.Request
		attributes, notice string
	}{
		{deep, `"Display": {"Lacking": true, "Varies": true}`, ""},
		{raster.Request{Scale: window}, `"Display": {}`, ""},
		{raster.Request{Scale: window}, `"Display": {"Lacking": true}`, "scale=auto"},
		{raster.Request{Scale: window}, `"Display": {"Varies": true}`, "scale=MIN,MAX"},
		{raster.Request{Depth: raster.Depth8}, `"Display": {}`, "scale=window"},
		{into(pam), `"Display": {}`, "scale=window"},
		{into(pam), `"Display": {}, "Descr": "|u1"`, ""},
		{into(pam), `"Display": {}, "Levels": [{"Shape": [2, 2, 3]}]`, ""},
		{scaled, `"Display": {}`, ""},
		{into(tiff), `"Display": {}`, "scale=window"},
		{into(tiff), `"Display": {}, "Affine": [[2, 0, 0, 0], [0, 3, 0, 0], [0, 0, 4, 0]]`, ""},
		{deep, `"Display": {"Padding": ["77"]}`, "nodata=77"},
		{deep, `"Display": {"Padding": ["77", "88"]}`, "nodata 77 88"},
		{raster.Request{Depth: raster.DepthKeep, Nodata: "77"}, `"Display": {"Padding": ["77"]}`, ""},
	} {
		h := l.header(t, withAttributes(t, arrayOf("yxc", 2, 2, 1), c.attributes), c.Request)
		for _, fact := range []string{"scale=auto", "scale=MIN,MAX", "scale=window", "77"} {
			if mentions(h.Notices, fact+" "+c.notice) != strings.Contains(c.notice, fact) {
				t.Errorf("%+v: %q", c, h.Notices)
			}
		}
	}

	a := arrayOf("yx", 1, 1)
	if _, err := l.open(t, a, raster.Request{Scale: window}); !states(err, "scale window") {
		t.Errorf("an array without a window: %v", err)
	}
	a.Display = new(worker.Display)
	for nodata, want := range map[string]string{"": "[1]", raster.NodataNone: "[1]", "77": "[NaN]"} {
		s, err := l.open(t, a, raster.Request{Scale: window, Depth: raster.DepthFloat, Nodata: nodata})
		must(t, err)
		if got, err := samplesOf(s); fmt.Sprint(dtype.View[float32](got)) != want {
			t.Errorf("nodata=%s: %v, %v", nodata, dtype.View[float32](got), err)
		}
	}
}

func (l *library) testSeries(t *testing.T) {
	first, second := withAttributes(t, arrayOf("zyx", 2, 1, 1), `"Notices": ["both"]`), arrayOf("zyx", 3, 1, 1)
	second.Levels[0].Chunks, second.Notices = []int{2, 1, 1}, []string{"both", "own"}
	firstSamples := func(s *python.Series, planes ...int) (all []uint16) {
		for _, plane := range planes {
			opened, err := s.Open(plane, deep)
			must(t, err)
			b, err := samplesOf(opened)
			must(t, err)
			all = append(all, binary.LittleEndian.Uint16(b))
		}
		return all
	}

	f := l.file(t, first, second)
	s, err := l.load(f, 0, nil, deep)
	must(t, err)
	if got := firstSamples(s, 0, 1, 2, 3, 4); !slices.Equal(got, []uint16{1, 2, 1001, 1002, 1003}) {
		t.Errorf("the planes have %v", got)
	}
	if !slices.Equal(s.Layer, []int{0, 1, 2, 2, 3}) || !slices.Equal(s.Series[1].Of, []int{2, 3, 4}) {
		t.Errorf("%+v", s.Arrangement)
	}
	if len(s.Notices) != 1 || !mentions(s.Notices, "1 own") {
		t.Errorf("the notices are %q", s.Notices)
	}

	// With the index, a rank describes no series. Without it, only the chosen one must be readable.
	f = l.file(t, nil, second)
	indexed, err := l.load(f, 0, s.Index, deep)
	must(t, err)
	chosen, err := l.load(f, 2, nil, deep)
	must(t, err)
	if got := append(firstSamples(indexed, 3), firstSamples(chosen, 2)...); !slices.Equal(got, []uint16{1002, 1002}) {
		t.Errorf("the planes have %v", got)
	}
	if _, err := l.load(f, 0, nil, deep); err == nil {
		t.Error("the first series is unreadable, without an error")
	}
	if _, err := l.load(l.file(t, first, nil), 0, nil, deep); err == nil {
		t.Error("the last series is unreadable, without an error")
	}
	if _, err := l.load(l.file(t, first, first, arrayOf("qyx", 7, 7, 7)), 0, nil, deep); !states(err, "series 2 qyx") {
		t.Errorf("the last series has unknown axes: %v", err)
	}
}

// A stack is arranged once, but not with other options, or if other files may have changed it.
func (l *library) testCache(t *testing.T) {
	for name, c := range map[string]struct {
		planes int
		files  string
		again  raster.Request
		isKept bool
	}{
		"a stack":          {2, "", raster.Request{}, true},
		"one plane":        {1, "", raster.Request{}, false},
		"with other files": {2, "sum", raster.Request{}, false},
		"other axes":       {2, "", raster.Request{Axes: "tyx"}, false},
		"with bands":       {2, "", raster.Request{Bands: []int{1}}, false},
		"another level":    {2, "", raster.Request{Copy: source.Copy{Level: 1}}, false},
	} {
		a := arrayOf("zyx", c.planes, 1, 1)
		a.Files = c.files
		f := l.file(t, a)
		_, err := l.load(f, 0, nil, raster.Request{})
		must(t, err)
		describeAs(t, nameOf(f), readerFile{Series: []*worker.Array{arrayOf("zyx", 7, 1, 1)}})
		if s, err := l.load(f, 0, nil, c.again); err != nil || (s.Count == c.planes) != c.isKept {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
		must(t, os.WriteFile(nameOf(f), []byte("a longer image"), 0o600))
		if s, err := l.load(f, 0, nil, raster.Request{}); err != nil || s.Count != 7 {
			t.Errorf("%s, after the file has changed: %+v, %v", name, s, err)
		}
	}
}

func (l *library) testPolygons(t *testing.T) {
	const text = `{"type": "Polygon", "coordinates": [[[0, 0], [4, 0], [0, 4], [0, 0]]]}`
	for attributes, want := range map[string]string{
		`"CRS": "EPSG:32633"`: "EPSG:32633", ``: polygons.UnknownCRS, `"series_name": "damaged"`: "",
	} {
		f := l.file(t)
		describeAs(t, nameOf(f), readerFile{Series: []*worker.Array{withAttributes(t, arrayOf("", len(text)), attributes)}, Text: text})
		set, err := python.LoadVectors(f, nameOf(f), l.Reader)
		if (err != nil) != (want == "") || err == nil && set.CRS != want || err != nil && !states(err, "chunk") {
			t.Errorf("%s: %+v, %v", attributes, set, err)
		}
	}
	f := l.file(t, nil)
	if _, err := python.LoadVectors(f, nameOf(f), l.Reader); !states(err, "unreadable") {
		t.Errorf("an unreadable file: %v", err)
	}
}

// The files that a reader names belong to a partner, so a job notices their changes.
func (l *library) testPartners(t *testing.T) {
	const pgm, polygon = "P5 1 1 255\na", `{"type": "Polygon", "coordinates": []}`
	describe := func(with raster.With) (*links.Partner, error) {
		return links.DescribePartner(t.Context(), anywhere.Store{}, with, l.Reader, func(string) bool { return true })
	}
	for name, c := range map[string]struct {
		content, form, beside, named string
		files                        int // 0 if it is refused
		byWorldFile                  bool
	}{
		"only the reader opens it": {content: "unknown", beside: ".hdr", named: ".hdr", files: 2},
		"it names no files":        {content: "unknown", files: 1},
		"it fails":                 {content: "unknown", named: "?"},
		"a format opens it":        {content: pgm, beside: ".hdr", named: "?", files: 1},
		"it has a form":            {content: pgm, form: worker.FileMark, beside: ".hdr", named: ".hdr", files: 2},
		"a world file":             {content: pgm, beside: ".wld", named: ".wld", files: 2, byWorldFile: true},
		"one that GDAL ignores":    {content: pgm, beside: ".wld", named: ".hdr", files: 1},
		"one beside several pages": {content: string(pagesOf("", numberedRows(2)...)), beside: ".wld", named: ".wld", files: 1},
		"one beside some polygons": {content: polygon, beside: ".wld", named: ".wld", files: 1},
	} {
		path, a := filepath.Join(t.TempDir(), "a"), arrayOf("yx", 1, 1)
		must(t, errors.Join(os.WriteFile(path+c.beside, nil, 0o600), os.WriteFile(path, []byte(c.content), 0o600)))
		if a.Paths = []string{path + c.named}; c.named == "?" {
			a = nil
		}
		describeAs(t, path, readerFile{Series: []*worker.Array{a}})
		with := raster.With{Name: "other", File: path, Form: c.form, MayNeedReader: true}
		p, err := describe(with)
		if (err != nil) != (c.files == 0) || err == nil && (p.Files.Files != c.files || p.HasWorldFile != c.byWorldFile) {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
		with.MayNeedReader, with.MayBeRaw = false, true
		if p, err := describe(with); err != nil || p.Files.Files != 1 {
			t.Errorf("%s, and the reader is not for it: %+v, %v", name, p, err)
		}
	}
	_, err := links.DescribeList(t.Context(), local.Store{}, nil, l.Reader, []string{nameOf(l.file(t, nil))})
	if !states(err, "unreadable") {
		t.Errorf("an image of a list is unreadable: %v", err)
	}
}
