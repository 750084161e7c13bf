package formats

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/kernels/formula"
)

func npyOf(descr string, fortran bool, shape, values string) []byte {
	order := map[bool]string{false: "False", true: "True"}[fortran]
	header := fmt.Sprintf("{'descr': '%s', 'fortran_order': %s, 'shape': %s, }\n", descr, order, shape)
	return append(binary.LittleEndian.AppendUint16([]byte(npy.Magic+"\x01\x00"), uint16(len(header))), header+values...)
}

func TestRefusedArrays(t *testing.T) {
	for _, c := range []struct{ descr, shape, axes, facts string }{
		{"|u1", "(2, 0)", "", "(2, 0)"},
		{"|u1", "(2, 2, 0)", "", "(2, 2, 0)"},
		{"|u1", "(0, 2, 2)", "zyx", "(0, 2, 2)"},
		{"|u1", "(3, 2, 2)", "zyx", "(3, 2, 2)"},
		{"<u2", "(2, 2, 2)", "zyx", "(2, 2, 2)"},
		{"<c8", "(1, 1, 1)", "zyx", "<c8"},
	} {
		m, o := oneFile(npyOf(c.descr, false, c.shape, "12345678")), planes(raster.AllPlanes)
		o.Axes = c.axes
		if _, err := raster.Open(m.root(t, "in"), "in", o); !states(err, c.facts) {
			t.Errorf("%+v: %v", c, err)
		}
		if _, err := raster.DescribeWith(m.root(t, "in"), "in", o); err == nil && c.axes != "" {
			t.Errorf("%+v is described", c)
		}
	}
}

func TestArraysAreDescribedByTheirAxes(t *testing.T) {
	m := oneFile(npyOf("|u1", false, "(2, 3, 4)", strings.Repeat("a", 24)))
	d, err := raster.DescribeWith(m.root(t, "in"), "in", asking(raster.Request{Axes: "zyx"}))
	if err != nil || d.Pages != 2 || d.Height != 3 || d.Width != 4 || d.Bands != 1 {
		t.Errorf("%+v, %v", d, err)
	}
	if d, err := raster.Describe(m.root(t, "in"), "in"); err != nil || d.Type != "uint8" || d.Bands != 4 {
		t.Errorf("without axes: %+v, %v", d, err)
	}
}

// An array that seems to have its bands first is refused, unless the job chooses among its bands.
func TestArrayWithTooManyBands(t *testing.T) {
	const side = raster.MaxBands + 1
	f, err := raster.Identify(oneFile(npyOf("|u1", false, fmt.Sprint("(2, ", side, ", ", side, ")"), "")).root(t, "in"), raster.Options{})
	must(t, err)
	a, err := readArray(f.Content)
	must(t, err)
	for i, r := range []raster.Request{{}, {Bands: []int{1}}, {Needs: new(formula.Uses)}} {
		if _, err := a.header(f.Content, asking(r), -2*side*side); (err != nil) != (i == 0) {
			t.Errorf("%+v: %v", r, err)
		}
	}
}

// zarrSeries returns a folder as bioformats2raw writes it. Its images have a row of two samples:
// ab, cd and so on.
func zarrSeries(folder string, titles ...string) contents {
	files := contents{folder + "/.zattrs": []byte(`{"bioformats2raw.layout": 3}`), folder + "/.zgroup": []byte(`{"zarr_format": 2}`)}
	for i, title := range titles {
		at := fmt.Sprintf("%s/%d/", folder, i)
		files[at+".zgroup"] = files[folder+"/.zgroup"]
		files[at+".zattrs"] = fmt.Appendf(nil, `{"multiscales": [{"name": %q, "axes": ["y", "x"], "datasets": [{"path": "0"}]}]}`, title)
		files[at+"0/.zarray"] = zarrArray(1, 2)
		files[at+"0/0.0"] = []byte{byte('a' + 2*i), byte('b' + 2*i)}
	}
	return files
}

// zarrArray describes an array with a chunk for each plane.
func zarrArray(shape ...int) []byte {
	chunks := append(slices.Repeat([]int{1}, len(shape)-2), shape[len(shape)-2:]...)
	list := func(numbers []int) string { return strings.ReplaceAll(fmt.Sprint(numbers), " ", ", ") }
	return fmt.Appendf(nil, `{"zarr_format": 2, "shape": %s, "chunks": %s, "dtype": "|u1", "fill_value": 0, "order": "C"}`,
		list(shape), list(chunks))
}

func TestSeriesOfZarr(t *testing.T) {
	const root = "z/.zattrs"
	for _, c := range []struct {
		titles, planes string
		series         int
		broken         bool // the metadata of the second series
		want, notice   string
	}{
		{titles: "slide Label macro", planes: raster.MainPlanes, want: "ab", notice: "series=1"},
		{titles: "slide Label macro", planes: raster.AllPlanes, want: "abcdef"},
		{titles: "slide Label macro", planes: raster.MainPlanes, series: 3, want: "ef"},
		{titles: "slide label other", planes: raster.MainPlanes, want: "abcdef"},
		{titles: "label macro", planes: raster.MainPlanes, want: "ab", notice: "series=1"},
		{titles: "a b c", planes: raster.MainPlanes, series: 3, broken: true, want: "ef"},
		{titles: "a b c", planes: raster.MainPlanes, broken: true},
	} {
		m, o := &memoryFiles{contents: zarrSeries("z", strings.Fields(c.titles)...)}, planes(c.planes)
		if o.Series = c.series; c.broken {
			m.contents["z/1/0/.zarray"] = []byte("{")
		}
		in, got, err := m.read(t, root, o)
		if string(got) != c.want || states(err, "series 1") != (c.want == "") || mentions(in.Notices, "series=") != (c.notice != "") {
			t.Errorf("%+v: %q, %q, %v", c, got, in.Notices, err)
		}
	}

	// A rank gets the index, and then reads the metadata of its own series.
	m, o := &memoryFiles{contents: zarrSeries("z", "a", "b")}, planes(raster.AllPlanes)
	f, err := raster.Identify(m.root(t, root), o)
	must(t, err)
	o.Known = &raster.StackInfo{Arrangement: new(raster.Arrangement)}
	walked, err := zarrPlanes(f, o)
	must(t, err)
	o.Known.Arrangement, m.refusals = walked.Arranged(), map[string]error{"z/0/0/.zarray": errBroken}
	indexed, err := zarrPlanes(f, o)
	must(t, err)
	if row, _ := planeOfSource(t, indexed, 1, true); string(row) != "cd" || source.StatedBy(indexed).NamesAxes {
		t.Errorf("the second series is %q", row)
	}
	request := raster.Request{MaxPixels: 9}
	_, ofPlane := indexed.Open(0, request)
	_, ofLayer := indexed.(source.Layers).OpenLayer([]int{0}, request)
	if !errors.Is(ofPlane, errBroken) || !errors.Is(ofLayer, errBroken) {
		t.Errorf("the unreadable series gives %v and %v", ofPlane, ofLayer)
	}
	request.Level = 1
	if _, err := indexed.Open(1, request); !states(err, "level") {
		t.Errorf("a level that is missing: %v", err)
	}
}

func TestEachPlaneOfAZarrHasItsPlace(t *testing.T) {
	m := &memoryFiles{contents: contents{"0/.zarray": zarrArray(3, 1, 2), ".zattrs": []byte(`{"multiscales": [{"version": "0.4",
		"axes": [{"name": "z", "type": "space", "unit": "micrometer"}, {"name": "y", "type": "space"}, {"name": "x", "type": "space"}],
		"datasets": [{"path": "0", "coordinateTransformations": [{"type": "scale", "scale": [5, 1, 1]}]}]}]}`)}}
	if in, _, err := m.read(t, ".zattrs", raster.Options{Page: 3}); err != nil || in.Z.Origin != 10 {
		t.Errorf("page 3 lies at %+v, %v", in.Z, err)
	}
}

func TestPagesOfZarr(t *testing.T) {
	m := &memoryFiles{contents: contents{".zarray": zarrArray(2, 3, 1, 2)}}
	m.contents[".zattrs"] = []byte(`{"_ARRAY_DIMENSIONS": ["run", "z", "y", "x"]}`)
	a, err := raster.Arrange(m.root(t, ".zarray"), planes(raster.AllPlanes))
	if err != nil || a.Count != 6 || a.Series != nil || a.NoAxes == "" {
		t.Errorf("with an axis that is neither z nor time: %+v, %v", a, err)
	}
	many := &arraySource{index: arrayIndex{Series: []arraySeries{{Pages: source.MaxArrayPlanes, NoAxes: "?"}, {Pages: 1}}}}
	if err := many.arrange(raster.Options{}, nil); !states(err, fmt.Sprint(source.MaxArrayPlanes)) {
		t.Errorf("with too many planes: %v", err)
	}

	m.contents = contents{".zarray": zarrArray(1, 2), "0.0": []byte("ab")}
	if _, got, err := m.read(t, ".zarray", raster.Options{Page: 2}); !states(err, "page 2") {
		t.Errorf("page 2 of one: %q, %v", got, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := raster.Describe(storage.File{Context: ctx, Object: m.root(t, ".zarray").Object}, ""); !errors.Is(err, context.Canceled) {
		t.Errorf("after the job has ended: %v", err)
	}
}

// An array at the top of a bucket has no group, and its links must not leave the bucket.
func TestZarrThatIsABucket(t *testing.T) {
	const root = "s3://bucket/.zarray"
	m := &memoryFiles{contents: contents{root: zarrArray(1, 2), "s3://bucket/0.0": []byte("ab")}}
	m.contents["s3://bucket/.zattrs"] = []byte(`{"_ARRAY_DIMENSIONS": ["y", "x"]}`)
	f, err := raster.Identify(m.root(t, root), raster.Options{})
	must(t, err)
	if _, err := zarrStore(f.Content, raster.Options{}).Open("../x/.zarray"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("coordinates above the bucket: %v", err)
	}
	scope, err := raster.ScopeOf(f.In)
	must(t, err)
	for _, name := range slices.Concat(scope.Names, scope.Folders, scope.Around) {
		if strings.HasPrefix(name, "..") {
			t.Errorf("the scope has %s", name)
		}
	}
}

// A change of a file that belongs to a Zarr ends a job, and hosts can fetch only those.
func TestFilesOfAZarr(t *testing.T) {
	for name, c := range map[string]struct{ belongs, describes bool }{
		"zarr.json": {true, true}, ".zarray": {true, true}, ".zattrs": {true, false}, ".zgroup": {true, false},
		".zmetadata": {true, false}, "METADATA.ome.xml": {true, false}, "c.0.12": {true, false}, "notes.txt": {false, false},
		"red/": {true, true}, "c/": {true, false}, ".draft/": {false, false},
	} {
		base, folder := strings.CutSuffix(name, "/")
		if BelongsToZarr(base, folder) != c.belongs || describesArray(base, folder) != c.describes {
			t.Errorf("%s: want %+v", name, c)
		}
	}
}

func TestParentOfLabels(t *testing.T) {
	m := &memoryFiles{contents: zarrSeries("z", "image")}
	for root, isImage := range map[string]bool{"z/0/.zattrs": true, "z/0/0/.zarray": false} {
		p, err := ParentIn(m.root(t, root))
		if err != nil || (p != nil) != isImage || isImage && FormatAmong(p) != "ome-zarr-0.4" {
			t.Errorf("%s: %+v, %v", root, p, err)
		}
	}
	if format := FormatAmong(new(metadata.Parent)); format != "ome-zarr" {
		t.Errorf("the labels of a Zarr 3 are %s", format)
	}
}
