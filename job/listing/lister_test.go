package listing_test

import (
	"cmp"
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/testutil/testfacts"
	"halorun/job/listing"
	"halorun/ranks/folder"
)

const pixel = "P5 1 1 255\nx"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newFolder returns a folder with some files, each of which has one pixel.
func newFolder(t *testing.T, names string) string {
	t.Helper()
	dir := t.TempDir()
	for name := range strings.FieldsSeq(names) {
		write(t, dir+"/"+name, pixel)
	}
	return dir
}

func write(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o777))
	must(t, os.WriteFile(path, []byte(content), 0o666))
}

func vrtOf(source string) string {
	return `<VRTDataset rasterXSize="1" rasterYSize="1"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">` + source + `</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`
}

func newPattern(t *testing.T, text, format string) *listing.Pattern {
	t.Helper()
	p, err := listing.ParsePattern(text, format, nil)
	must(t, err)
	return p
}

// outputsOf adds files of dir under their base names, and returns their outputs. Instead of an
// output, "skip" stands for a Clash that is Isolated, and "stop" for any other.
func outputsOf(t *testing.T, l *listing.Lister, dir, files string) string {
	t.Helper()
	var all []string
	for file := range strings.FieldsSeq(files) {
		entries, err := addAll(l, dir+"/"+file, path.Base(file))
		if clash, ok := errors.AsType[*listing.Clash](err); ok {
			all = append(all, map[bool]string{true: "skip", false: "stop"}[clash.Isolated])
			continue
		}
		must(t, err)
		for _, e := range entries {
			all = append(all, e.Out)
		}
	}
	return strings.Join(all, " ")
}

func TestEachImageHasItsOwnOutput(t *testing.T) {
	const both = "a.png>a.png a.jpg>a.jpg.png"
	for about, c := range map[string]struct {
		pattern, format string
		files           string // that exist; the outputs are in out
		kept            string // INPUT>OUTPUT for each image of an earlier run
		claims, keys    bool
		inputs, want    string
		warnings        int
	}{
		"the first has the short name":  {inputs: "a.jpg a.png", want: "a.png a.png.png"},
		"the same extension claims it":  {claims: true, inputs: "a.jpg a.png", want: "a.jpg.png a.png"},
		"numbers claim nothing":         {pattern: "{n}.png", claims: true, inputs: "a.jpg b.png", want: "1.png 2.png"},
		"equal names get their folders": {inputs: "x/a.png y/a.png z/y/a.png", want: "a.png y/a.png z/y/a.png"},
		"a number is the last resort":   {inputs: "a.png a.jpg.png a-2.jpg.png a.jpg", want: "a.png a.jpg.png a-2.jpg.png a-3.jpg.png"},
		"a constant name":               {pattern: "x.png", inputs: "a.png b.png", want: "x.png stop"},
		"a number of an earlier run":    {pattern: "{n}.png", kept: "b.png>1.png", inputs: "a.png", want: "stop"},
		"a number beside the stem": {
			pattern: "{stem}{n}.png", files: "z.png", kept: "z.png>a1.png", inputs: "a.jpg", want: "a.jpg1.png",
		},
		"a rival that still exists":    {files: "a.png out/a.png", kept: both, inputs: "a.jpg a.png", want: "a.jpg.png a.png"},
		"a temporary name":             {inputs: ".halorun-a.png b.png", want: "skip b.png"},
		"a folder in the way":          {files: "out/a.png/x", inputs: "a.png", want: "skip"},
		"an earlier Zarr":              {format: "ome-zarr", files: "out/a.ome.zarr/x", inputs: "a.png", want: "a.ome.zarr"},
		"a journal that leads outside": {kept: "a.png>../a.png", inputs: "a.png", want: "a.png"},
		"a key with dots":              {keys: true, kept: "a.png>../a.png", inputs: "a.png", want: "../a.png"},
		"a newcomer yields": {
			files: "a.jpg", kept: "a.jpg>a.png", claims: true, inputs: "a.png a.jpg", want: "a.png.png a.png",
		},
		"a successor takes over":         {kept: "a.jpg>a.png", inputs: "a.png", want: "a.png"},
		"no successor in another folder": {kept: "x/a.jpg>a.png", inputs: "a.png", want: "a.png.png"},
		"no successor of a listed image": {kept: "a.jpg>a.png", inputs: "a.jpg a.png", want: "a.png a.png.png"},
		"a long name stays":              {files: "a.png", kept: both, inputs: "a.jpg", want: "a.jpg.png"},
		"it stays without a rival":       {kept: "a.jpg>a.jpg.png", inputs: "a.jpg", want: "a.jpg.png"},
		"it stays with its result":       {files: "out/a.jpg.png", kept: both, inputs: "a.jpg", want: "a.jpg.png"},
		"it stays in a store":            {keys: true, kept: both, inputs: "a.jpg", want: "a.jpg.png"},
		"it stays beside a stale result": {files: "out/a.jpg.png out/a.png", kept: both, inputs: "a.jpg", want: "a.jpg.png", warnings: 1},
		"it goes with its result":        {files: "out/a.png", kept: both, inputs: "a.jpg", want: "a.png"},
	} {
		dir, p := newFolder(t, c.files), newPattern(t, c.pattern, cmp.Or(c.format, "png"))
		p.Keys = c.keys
		l, warnings := listing.NewLister(dir+"/out", p), 0
		l.Warn = func(string) { warnings++ }
		for pair := range strings.FieldsSeq(c.kept) {
			in, out, _ := strings.Cut(pair, ">")
			l.Keep(folder.Source{In: dir + "/" + in}, out)
		}
		for in := range strings.FieldsSeq(c.inputs) {
			if c.claims {
				l.Claim(dir+"/"+in, path.Base(in))
			}
		}
		if got := outputsOf(t, l, dir, c.inputs); got != c.want || warnings != c.warnings {
			t.Errorf("%s: %q with %d warnings; want %q", about, got, warnings, c.want)
		}
	}
}

// No output replaces a file that another image reads, whichever of the two is listed first.
func TestOutputsSpareSourcesAndPartners(t *testing.T) {
	dir := newFolder(t, "a.png b.png c.png d.png out/a.png")
	write(t, dir+"/m.vrt", vrtOf("out/a.png"))
	write(t, dir+"/masks/b.vrt", vrtOf("../out/a.png"))
	for inputs, want := range map[string]string{
		"a.png m.vrt": "a.png stop", "m.vrt a.png": "m.png stop",
		"a.png b.png": "a.png stop", "b.png a.png": "b.png stop",
		"a.png c.png": "a.png stop", "c.png a.png": "c.png stop",
		"a.png out/a.png": "a.png stop", "d.png a.png": "d.png a.png",
	} {
		l, catalog := listing.NewLister(dir+"/out", newPattern(t, "", "png")), new(listing.Catalog)
		l.Describe = func(path string) (folder.Entry, error) { return catalog.Entry(t.Context(), path) }
		l.Partners = func(name string, n, page int) (links.Partners, error) {
			mask := map[string]string{"b.png": "/masks/b.vrt", "c.png": "/out/a.png"}[name]
			if mask == "" {
				return nil, nil
			}
			return newPairing(t, catalog.Store, "", dir+mask).Of(t.Context(), name, n, page)
		}
		if got := outputsOf(t, l, dir, inputs); got != want {
			t.Errorf("%s: %q; want %q", inputs, got, want)
		}
	}
}

func TestOutputInStoreSparesLaterInput(t *testing.T) {
	p := newPattern(t, "", "png")
	p.Keys = true
	l := listing.NewLister("s3://b/in", p)
	l.Describe = func(address string) (folder.Entry, error) { return folder.Entry{In: address}, nil }
	l.Protect("s3://b/in/a.png")
	if got := outputsOf(t, l, "s3://b/in", "a.jpg b.jpg b.png"); got != "stop b.png stop" {
		t.Error(got)
	}
}

// A file that cannot be listed fails alone, and the error names it.
func TestBadFileDoesNotStopTheList(t *testing.T) {
	fault := errors.New("fault 17")
	for about, spoil := range map[string]func(*listing.Lister){
		"description": func(l *listing.Lister) {
			l.Describe = func(path string) (folder.Entry, error) { return folder.Entry{In: path}, &raster.InputError{Err: fault} }
		},
		"pages":  func(l *listing.Lister) { l.Pages = func(*folder.Entry) ([]int, error) { return nil, fault } },
		"series": func(l *listing.Lister) { l.SeriesNames = func(*folder.Entry) ([]string, error) { return nil, fault } },
		"polygons": func(l *listing.Lister) {
			l.Polygons = func(*folder.Entry) ([]raster.Polygon, error) { return nil, fault }
		},
	} {
		dir := newFolder(t, "a.png")
		l := listing.NewLister(dir+"/out", newPattern(t, "{description}.png", ""))
		l.SeriesNames = func(*folder.Entry) ([]string, error) { return nil, nil }
		spoil(l)
		entries, err := addAll(l, dir+"/a.png", "a.png")
		clash, ok := errors.AsType[*listing.Clash](err)
		if !ok || !clash.Isolated || !testfacts.States(err, "a.png", "fault 17") || len(entries) != 1 || entries[0].Out != "" {
			t.Errorf("%s: %v, %v", about, entries, err)
		}
	}
	if _, err := listing.PageRange(1, 1<<20+1); !testfacts.States(err, "1048576") {
		t.Errorf("too many pages: %v", err)
	}
}

func TestNamesMustBeText(t *testing.T) {
	l := listing.NewLister(t.TempDir(), newPattern(t, "", "png"))
	l.Describe = func(path string) (folder.Entry, error) { return folder.Entry{In: path}, nil }
	for path, name := range map[string]string{"/\xff/a.png": "a.png", "/b.png": "\xff.png"} {
		if _, err := addAll(l, path, name); !testfacts.States(err, "UTF-8") {
			t.Errorf("%q as %q: %v", path, name, err)
		}
	}
}

func TestOutputsOfPages(t *testing.T) {
	for about, c := range map[string]struct {
		pattern      string
		series       []string // of two pages
		join, loose  bool
		inputs, want string
	}{
		"joined":               {pattern: "{stem}.tif", join: true, inputs: "a.tif", want: "a.tif"},
		"numbered":             {pattern: "{stem}{page}.tif", join: true, inputs: "a.tif", want: "a1.tif a2.tif"},
		"not to be joined":     {pattern: "{stem}.tif", inputs: "a.tif", want: "stop"},
		"a format of one page": {pattern: "{stem}.jpg", join: true, inputs: "a.tif", want: "stop"},
		"cut into files":       {pattern: "{stem}.tif", join: true, loose: true, inputs: "a.tif", want: "stop"},
		"described": {
			pattern: "{description}.tif", join: true, series: []string{"T2*", "../a b.ome"},
			inputs: "a.tif", want: "T2star.tif a_b_ome.tif",
		},
		"partly described": {pattern: "{description}.tif", series: []string{"x"}, inputs: "a.tif", want: "x.tif a.tif"},
		"a repeated scan": {
			pattern: "{description}.tif", series: []string{"x", "y"}, inputs: "a.tif b.tif", want: "x.tif y.tif x-b.tif y-b.tif",
		},
		"a repeated stem": {
			pattern: "{stem}{description}.tif", series: []string{"x"}, inputs: "a.tif a.png", want: "ax.tif aa.tif a.pngx.tif a.pnga.tif",
		},
		"one description": {pattern: "{description}.tif", series: []string{"x", "x"}, inputs: "a.tif", want: "stop"},
	} {
		dir, p := t.TempDir(), newPattern(t, c.pattern, "")
		p.Loose = c.loose
		l := listing.NewLister(dir+"/out", p)
		l.MayJoinPages = c.join
		l.Pages = func(*folder.Entry) ([]int, error) { return []int{1, 2}, nil }
		l.SeriesNames = func(*folder.Entry) ([]string, error) { return c.series, nil }
		if got := outputsOf(t, l, dir, c.inputs); got != c.want {
			t.Errorf("%s: %q; want %q", about, got, c.want)
		}
	}
}

// The pages of a file keep their outputs, even if the numbers of the list have moved.
func TestPagesKeepTheirOutputs(t *testing.T) {
	dir := t.TempDir()
	l := listing.NewLister(dir+"/out", newPattern(t, "{n}.png", ""))
	l.Keep(folder.Source{In: dir + "/a.tif", Page: 2}, "7.png")
	l.Partners = func(string, int, int) (links.Partners, error) { return links.Partners{{Files: new(links.Set)}}, nil }
	l.PagesNeedPartners = true
	l.Pages = func(e *folder.Entry) ([]int, error) { return listing.PageRange(1, 1+len(e.With)) }
	if got := outputsOf(t, l, dir, "a.tif"); got != "1.png 7.png" {
		t.Error(got)
	}
}

func TestOutputsOfPolygons(t *testing.T) {
	longest := strings.Repeat("x", 200)
	for _, c := range []struct{ polygons, inputs, want string }{
		{"1 2", "a.png", "a_1.png a_2.png"},
		{`../x a\b c.OME`, "a.png", "a_.._x.png a_a_b.png a_c_OME.png"},
		{"1 1", "a.png", "stop"},
		{"1", "a.png a.jpg", "a_1.png stop"},
		{longest, "a.png", "a_" + longest + ".png"},
		{longest + "x", "a.png", "stop"},
	} {
		dir := t.TempDir()
		l := listing.NewLister(dir+"/out", newPattern(t, "", "png"))
		l.Polygons = func(*folder.Entry) (all []raster.Polygon, _ error) {
			for i, name := range strings.Fields(c.polygons) {
				all = append(all, raster.Polygon{Number: i + 1, Name: name})
			}
			return all, nil
		}
		if got := outputsOf(t, l, dir, c.inputs); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestOutputsOfGroups(t *testing.T) {
	for pattern, want := range map[string]string{
		"": "a_1.tif a_2.tif", "{site}/{well}.png": "1/a.png 2/a.png", "{well}.png": "a.png stop",
	} {
		dir := t.TempDir()
		p, err := listing.ParsePattern(pattern, "", listing.ParseGrouping(dir+"/{well}-{site}-{z}.tif", ""))
		must(t, err)
		if got := outputsOf(t, listing.NewLister(dir+"/out", p), dir, "a-1-{z}.tif a-2-{z}.tif"); got != want {
			t.Errorf("%q: %q; want %q", pattern, got, want)
		}
	}
}

func TestStemsOfScans(t *testing.T) {
	for _, c := range []struct {
		format   string
		byReader bool
		in, want string
	}{
		{"png", false, "a.nii.gz", "a.png"}, {"png", true, "a.nii.gz", "a.nii.png"},
		{"nii.gz", true, "a.nii.gz", "a.nii.gz"}, {"ome-zarr", true, "a.ome.tif", "a.ome.zarr"},
	} {
		p := newPattern(t, "", c.format)
		p.ByReader = c.byReader
		if got, err := p.Name(c.in, 1, 1); err != nil || got != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

// With a format, no missing extension gives these names away.
func TestOutputIsAFileInTheFolder(t *testing.T) {
	for _, text := range []string{".", "..", "a/..", "a/", "../a", "a/../b", ".halorun-x/{name}", "{n:x}"} {
		p, err := listing.ParsePattern(text, "png", nil)
		if err == nil {
			_, err = p.Name("a.png", 1, 1)
		}
		if err == nil {
			t.Errorf("%q was taken", text)
		}
	}
	for text, want := range map[string]bool{"{stem}.png": true, "{n}.png": false, "{stem}{n}.png": false, "a.png": false} {
		if newPattern(t, text, "").IsOrderFree() != want {
			t.Errorf("%q: IsOrderFree is not %t", text, want)
		}
	}
}

func TestNamesOfTables(t *testing.T) {
	for name, want := range map[string]string{
		"/t/{stem}.csv": "/t/d/a.csv", "/{x}/{name}-{page}.csv": "/{x}/d/a.png-1.csv", "/t/{stme}.csv": "", "/t/{stem}": "",
	} {
		got := ""
		tables, err := listing.ParseTables(name, nil)
		if err == nil {
			got, err = tables.Path("d/a.png", 1, 0)
		}
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v; want %q", name, got, err, want)
		}
	}
}

// A file that fails after its first page leaves the outputs of its pages to others.
func TestFailedFileHasNoOutputs(t *testing.T) {
	dir := newFolder(t, "out/a.png")
	l := listing.NewLister(dir+"/out", newPattern(t, "", "png"))
	l.Pages = func(*folder.Entry) ([]int, error) { return []int{1, 2}, nil }
	outputsOf(t, l, dir, "a.tif")
	l.Pages = nil
	if entries, err := addAll(l, dir+"/out/a.png", "b.png"); err != nil || entries[0].Out != "b.png" {
		t.Errorf("%v, %v", entries, err)
	}
}

func TestExtensionsOfOutputs(t *testing.T) {
	for _, c := range []struct {
		loose    bool
		in, want string
	}{{false, "a.jfif", "a.jpg"}, {true, "a.ome.tif", "a.tif"}, {true, "a.zarr", "a.tif"}} {
		p := newPattern(t, "", "")
		p.Loose = c.loose
		if got, err := p.Name(c.in, 1, 1); err != nil || got != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
	if got, err := newPattern(t, "", "").Name("/a.png", 1, 1); err == nil {
		t.Errorf("a name with a first slash has the output %q", got)
	}
}
