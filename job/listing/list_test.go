package listing_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/job/listing"
	"halorun/ranks/folder"
)

func TestPattern(t *testing.T) {
	for _, c := range []struct{ pattern, format, in, want string }{
		{"", "", "a/b.PNG", "a/b.PNG"},
		{"", "", "a/b.pbm", "a/b.png"},
		{"", "jpeg", "a/b.png", "a/b.jpg"},
		{"", "jpeg", "b.JPEG", "b.JPEG"},
		{"", "ppm", ".x", ".x.ppm"},
		{"{stem}_edges.{ext}", "", "a/b.c.tif", "a/b.c_edges.tif"},
		{"{dir}_{name}.png", "", "a/b/c.jpg", "a/b_c.jpg.png"},
		{"{dir}/{n:4}.png", "", "c.jpg", "0007.png"},
		{"{dir}/{n}.png", "", "x/c.jpg", "x/7.png"},
		{"{{{stem}}}.png", "", "c.jpg", "{c}.png"},
		{"deep/{name}", "png", "a/c.png", "a/deep/c.png"},
		{listing.DefaultPagePattern, "png", "a/c.tif", "a/c-12.png"},
		{"{stem}/{page:4}.{ext}", "", "a/c.tif", "a/c/0012.tif"},
	} {
		p, err := listing.ParsePattern(c.pattern, c.format, nil)
		if err != nil {
			t.Errorf("%q: %v", c.pattern, err)
			continue
		}
		if got, err := p.Name(c.in, 7, 12); err != nil || got != c.want {
			t.Errorf("%q of %q: %q, %v; want %q", c.pattern, c.in, got, err, c.want)
		}
	}
	for _, bad := range []string{"{", "}", "{x}.png", "{stem:3}.png", "{n:0}.png", "{n:99}.png", "../{name}", "a/../../{name}", "{stem}", "{stem}.xcf", "x/", "a\n.png", "\xff.png", "/{name}", "{dir}"} {
		if _, err := listing.ParsePattern(bad, "", nil); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
}

// FuzzPattern checks that every output is inside the output folder, for any pattern and input name.
func FuzzPattern(f *testing.F) {
	f.Add("{stem}.{ext}", "a/b.png", "png")
	f.Add("{dir}/../{name}", "../b.png", "")
	f.Fuzz(func(t *testing.T, pattern, in, format string) {
		p, err := listing.ParsePattern(pattern, format, nil)
		if err != nil {
			return
		}
		out, err := p.Name(in, 1, 1)
		if err == nil && !filepath.IsLocal(filepath.FromSlash(out)) {
			t.Errorf("%q of %q: %q", pattern, in, out)
		}
	})
}

func TestRead(t *testing.T) {
	read := func(list string, end byte) (got []string, err error) {
		err = new(listing.Catalog).Read(strings.NewReader(list), end, "/d", func(path, name string) error {
			got = append(got, path+" "+name)
			return nil
		})
		return got, err
	}
	want := []string{"/d/a b.png a b.png", "/x/c.png c.png", "/d/s/e.png s/e.png", "/f.png f.png", "/d/g.png g.png"}
	for list, end := range map[string]byte{"a b.png\r\n\n/x/c.png\ns//e.png\n../f.png\n/d/g.png": '\n', "a b.png\x00\x00/x/c.png\x00s/e.png\x00../f.png\x00/d/g.png\x00": 0} {
		if got, err := read(list, end); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v", list, got, err)
		}
	}
	if got, err := read("a\nb.png\x00", 0); err != nil || len(got) != 1 || got[0] != "/d/a\nb.png a\nb.png" {
		t.Errorf("%q, %v", got, err)
	}
	for _, bad := range []string{"a\x00b", strings.Repeat("x", 100000)} {
		if _, err := read(bad, '\n'); err == nil {
			t.Errorf("%.10q was taken", bad)
		}
	}
}

// addAll joins what Lister.Add yields.
func addAll(l *listing.Lister, path, name string) (all []*folder.Entry, err error) {
	for entries, failure := range l.Add(path, name) {
		all, err = append(all, entries...), failure
	}
	return all, err
}

// The first of a million pages can be converted before the others have their outputs, and none is skipped.
func TestManyPagesAreListedInPortions(t *testing.T) {
	p, err := listing.ParsePattern("{n}-{page}.png", "png", nil)
	if err != nil {
		t.Fatal(err)
	}
	l := listing.NewLister(t.TempDir(), p)
	l.Pages = func(*folder.Entry) ([]int, error) { return listing.PageRange(1, 1e6) }
	pages, portions := 0, 0
	for entries, err := range l.Add("/a.tif", "a.tif") {
		for _, e := range entries {
			pages++
			if err != nil || e.Page != pages || e.Out != fmt.Sprintf("%d-%[1]d.png", pages) {
				t.Fatalf("page %d: %+v, %v", pages, e, err)
			}
		}
		portions++
		if portions == 2 {
			break
		}
	}
	if portions != 2 || l.Listed() != pages || pages > 40000 {
		t.Errorf("%d portions with %d pages; %d were listed", portions, pages, l.Listed())
	}
}

// An output never overwrites an input or another output.
func TestClashes(t *testing.T) {
	in, out := t.TempDir(), t.TempDir()
	for _, name := range []string{"a.png", "b.png", "c.jpg", "d.png"} {
		if err := os.WriteFile(filepath.Join(in, name), nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for _, err := range []error{
		os.Link(filepath.Join(in, "a.png"), filepath.Join(out, "a.png")),
		os.Symlink(filepath.Join(in, "d.png"), filepath.Join(out, "b.png")),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	p, err := listing.ParsePattern("{stem}.png", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	l := listing.NewLister(out, p)
	for _, c := range []struct {
		name  string
		clash bool
	}{{"a.png", true}, {"b.png", false}, {"c.jpg", false}, {"d.png", true}, {"x/../c.jpg", false}, {"c.gif", false}, {"e\xff.png", true}} {
		es, err := addAll(l, filepath.Join(in, c.name), c.name)
		if clash := errors.As(err, new(*listing.Clash)); clash != c.clash || err != nil != clash {
			t.Errorf("%s: %v, %v", c.name, es, err)
		}
		if len(es) == 0 != (c.name == "x/../c.jpg") {
			t.Errorf("%s: listed before is %t", c.name, len(es) == 0)
		}
	}
}

// Each page becomes an image. If the pages have the same output name, the file is rejected.
func TestListPages(t *testing.T) {
	pages := func(path string) (int, error) {
		switch filepath.Base(path) {
		case "a.tif":
			return 3, nil
		case "bad.tif":
			return 0, errors.New("bad file")
		}
		return 1, nil
	}
	for pattern, want := range map[string]string{
		listing.DefaultPagePattern: "[1:a-1.tif:1 2:a-2.tif:2 3:a-3.tif:3] [4:b-1.jpg:1] [5:bad-1.tif:0]",
		"{n}-{stem}.png":           "[1:1-a.png:1 2:2-a.png:2 3:3-a.png:3] [4:4-b.png:1] [5:5-bad.png:0]",
		"{stem}.png":               "[1::1] [2:b.png:1] [3:bad.png:0]",
	} {
		p, err := listing.ParsePattern(pattern, "", nil)
		if err != nil {
			t.Fatal(err)
		}
		l := listing.NewLister(t.TempDir(), p)
		if pages != nil {
			l.Pages = func(e *folder.Entry) ([]int, error) {
				count, _ := pages(e.In)
				return listing.PageRange(1, count)
			}
		}
		var got []string
		for _, name := range []string{"a.tif", "b.jpg", "bad.tif"} {
			es, err := addAll(l, "/"+name, name)
			var all []string
			for _, e := range es {
				all = append(all, fmt.Sprintf("%d:%s:%d", e.N, e.Out, e.Page))
			}
			got = append(got, fmt.Sprint(all))
			if err != nil != (pattern == "{stem}.png" && name == "a.tif") {
				t.Errorf("%s: %v", name, err)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, not %s", pattern, got, want)
		}
	}
}

// Patterns match the same files as in bash with globstar.
func TestGlob(t *testing.T) {
	testsample.Linux(t) // the bash of macOS has no globstar
	testsample.Need(t, "bash")
	dir, out := t.TempDir(), ""
	for _, name := range []string{
		"p/a.jpg", "p/b.png", "p/s/c.jpg", "p/s/t/d.jpg", "p/s/.hid/e.jpg", "p/.f.jpg", "p/s/t/g.txt", "p/out/h.jpg", "p/a[1].jpg", "q/s/i.jpg", "p/x*y/j.jpg",
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, nil, 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../s", filepath.Join(dir, "p/s/loop")); err != nil {
		t.Fatal(err)
	}
	patterns := []string{
		"p/*.jpg", "p/**/*.jpg", "p/**", "p/**/**/d.jpg", "**/*.jpg", "*/s/*.jpg", "p/**/t/**/*.jpg", "p/s/?.jpg", "p/.*.jpg", "p/**/.hid/*.jpg", `p/a\[1].jpg`,
		"p/s**/*.jpg", "p/[ab].*", "./p/**/*.jpg", "p//s/*.jpg", "p/s/../*.jpg", "none/**", "p/**/c.jpg", "p/s/loop/*.jpg", "p/s/*/c.jpg", `p/x\*y/*`,
	}
	for _, pattern := range patterns {
		var got []string
		_, err := listing.Search{}.Glob(t.Context(), filepath.Join(dir, pattern), filepath.Join(dir, out), func(path, name string) error {
			rel, err := filepath.Rel(dir, path)
			got = append(got, rel)
			if !strings.HasSuffix(path, name) {
				t.Errorf("%s is called %s", path, name)
			}
			return err
		}, nil)
		if err != nil {
			t.Error(err)
		}
		bash := exec.Command("bash", "-O", "globstar", "-O", "nullglob", "-c", `for f in `+pattern+`; do [ -f "$f" ] && realpath -s --relative-to=. "$f"; done; true`)
		bash.Dir = dir
		b, err := bash.Output()
		if err != nil {
			t.Fatal(err)
		}
		want := strings.Fields(string(b))
		slices.Sort(want)
		if strings.Contains(pattern, "**") { // bash follows some links to folders
			want = slices.DeleteFunc(want, func(name string) bool { return strings.Contains(name, "/loop/") })
		}
		if strings.HasSuffix(pattern, "*") {
			want = slices.DeleteFunc(want, func(name string) bool { return strings.HasSuffix(name, ".txt") }) // it is no image
		}
		if !slices.Equal(got, slices.Compact(want)) {
			t.Errorf("%s: %q, not %q", pattern, got, want)
		}
	}
	// Glob omits OUTPUT; names are relative to the folder before the first wildcard.
	var names []string
	_, err := listing.Search{}.Glob(t.Context(), filepath.Join(dir, "p/**/*.jpg"), filepath.Join(dir, "p/out"), func(_, name string) error {
		names = append(names, name)
		return nil
	}, nil)
	if want := []string{"a.jpg", "a[1].jpg", "s/c.jpg", "s/t/d.jpg", "x*y/j.jpg"}; err != nil || !slices.Equal(names, want) {
		t.Errorf("%q, %v; want %q", names, err, want)
	}
	if _, err := (listing.Search{}).Glob(t.Context(), "p/[", "", nil, nil); err == nil {
		t.Error("a bad pattern was taken")
	}
}

func TestWalkCountsWhatItLeavesOut(t *testing.T) {
	dir, dicom := t.TempDir(), strings.Repeat("\x00", 128)+"DICM"
	for name, content := range map[string]string{
		"1.2.840": dicom, "a.dcm": "II*\x00" + dicom[4:], "a.fit": "SIMPLE  =", "a.vrt": "<VRTDataset>", "a.txt": "text", "a.tif": "", "a.tif.msk": "II*\x00",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	var found []string
	left, err := listing.Search{}.Walk(t.Context(), dir, "", func(_, name string) error { found = append(found, name); return nil }, nil)
	if err != nil || len(found) != 1 || !testfacts.StateEach(left.Lines(), "4 DICOM FITS VRT", "1 .msk") {
		t.Error(found, left.Lines(), err)
	}
}

func TestARemoteListNamesNoLocalFile(t *testing.T) {
	c := &listing.Catalog{Store: anywhere.Store{Remote: new(remote.Store)}, RemoteList: true}
	for _, test := range []struct{ dir, line, want string }{
		{"s3://b/in", "a.png", "s3://b/in/a.png"}, {"s3://b/in", "az://c/a.png", "az://c/a.png"}, {"s3://b/in", "/d/a.png", ""},
		{"/d", "a.png", "/d/a.png"}, {"/d", "../a.png", ""}, {"/d", "/a.png", ""},
	} {
		got := ""
		err := c.Read(strings.NewReader(test.line), '\n', test.dir, func(path, _ string) error {
			got = path
			return nil
		})
		if got != test.want || (err == nil) != (got != "") {
			t.Errorf("%+v: %q, %v", test, got, err)
		}
	}
}

// Releases that left out JPEG 2000 gave the short names to the other images.
func TestJPEG2000YieldsItsOutput(t *testing.T) {
	for format, want := range map[string][]string{
		"":     {"a.tif", "a.jp2.tif", "a.png", "b.jp2.tif", "b.tif"},
		"tiff": {"a.j2k.tif", "a.jp2.tif", "a.tif", "b.jp2.tif", "b.tif"},
	} {
		p, _ := listing.ParsePattern("", format, nil)
		l, names := listing.NewLister(t.TempDir(), p), []string{"a.j2k", "a.jp2", "a.png", "b.jp2", "b.tif"}
		for _, name := range names {
			l.Claim("/in/"+name, name)
		}
		var got []string
		for _, name := range names {
			for entries, err := range l.Add("/in/"+name, name) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, entries[0].Out)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("format %q: %v, not %v", format, got, want)
		}
	}
}

func TestNamesOfPyramids(t *testing.T) {
	for _, c := range []struct {
		pattern, format string
		pyramid         bool
		in, want        string
	}{
		{"", "", false, "a.ome.tif", "a.ome.tif"}, {"", "png", false, "a.ome.tif", "a.ome.png"}, {"", "", false, "a.svs", "a.png"},
		{"{stem}-2.{ext}", "", false, "a.ome.tif", "a.ome-2.tif"}, {"{stem}-2.{ext}", "", true, "a.ome.tif", "a-2.ome.tif"},
		{"", "", true, "a.svs", "a.tif"}, {"", "", true, "a.jpg", "a.tif"}, {"", "cog", false, "a.TIFF", "a.TIFF"}, {"", "cog", false, "a.ome.tif", "a.tif"},
		{"", "ome-tiff", false, "a.tif", "a.ome.tif"}, {"", "ome-tiff", false, "a.OME.tiff", "a.OME.tiff"},
		{"", "ome-zarr", false, "a.ome.tif", "a.ome.zarr"}, {"{stem}.ome.zarr", "", false, "a.ome.tif", "a.ome.zarr"},
		{"", "ome-zarr-0.4", false, "a.png", "a.ome.zarr"}, {"", "", false, "a.zarr", "a.zarr"}, {"", "png", false, "a.ome.zarr", "a.png"},
		{"", "dzi", false, "a.b.ome.tif", "a.b.dzi"},
	} {
		p, err := listing.ParsePattern(c.pattern, c.format, nil)
		p.Tiling = raster.Tiling{Pyramid: c.pyramid}
		if got, wrong := p.Name(c.in, 1, 1); errors.Join(err, wrong) != nil || got != c.want {
			t.Errorf("%+v: %q, %v", c, got, errors.Join(err, wrong))
		}
	}
}
