package listing_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/job/listing"
)

// names collects the names that a search finds.
type names []string

func (all *names) find(_, name string) error {
	*all = append(*all, name)
	return nil
}

func (all names) String() string { return strings.Join(slices.Sorted(slices.Values(all)), " ") }

// A folder, the pattern ** and a prefix all take the same files.
func TestWhichFilesAreImages(t *testing.T) {
	exclude := func(patterns ...string) listing.Search {
		e, err := listing.ParseExclusions(patterns)
		must(t, err)
		return listing.Search{Exclude: e}
	}
	const mixed, tree = "a.png b.cr2 c.mp4 d.czi e.txt f.py", "a.png b.jpg s/c.png s/t/d.png"
	server := remotetest.New(t, remotetest.S3)
	for about, c := range map[string]struct {
		search      listing.Search
		files, want string   // files have no known content, unless their names begin with p
		left        []string // the facts of each line
	}{
		"plain": {files: mixed, want: "a.png", left: []string{"3 .cr2 .czi .mp4"}},
		"reader": {
			search: listing.Search{Reader: &worker.Reader{Name: "bioio"}}, files: mixed, want: "a.png b.cr2 d.czi", left: []string{".mp4"},
		},
		"editors":   {files: "p.png p.png~", want: "p.png"},
		"video":     {search: listing.Search{Reader: &worker.Reader{Name: "video"}}, files: "c.mp4 e.txt", want: "c.mp4"},
		"grouping":  {search: listing.Search{Reader: &worker.Reader{Source: []byte("def group_files(")}}, files: mixed, want: mixed},
		"backups":   {files: "a.png.bak b.cr2_original p.old", want: "p.old", left: []string{"2 .bak .cr2_original"}},
		"overviews": {files: "p.tif p.tif.ovr p2.ovr", want: "p.tif p2.ovr", left: []string{"1 .ovr"}},
		"scans":     {files: "a.nii b.nii.gz c.png", want: "c.png", left: []string{"2 .nii --format"}},
		"to-scans":  {search: listing.Search{Format: "nii.gz"}, files: "a.nii b.nii.gz", want: "a.nii b.nii.gz"},
		"by-name":   {search: exclude("", "*.png"), files: tree, want: "b.jpg"},
		"by-folder": {search: exclude("t"), files: tree, want: "a.png b.jpg s/c.png"},
		"deep":      {search: exclude("s/**/*.png"), files: tree, want: "a.png b.jpg"},
		"negated":   {search: exclude("*.png", "!c.*"), files: tree, want: "b.jpg s/c.png"},
		"above":     {search: exclude("above"), files: tree, want: tree},
	} {
		dir := t.TempDir() + "/" + about
		for name := range strings.FieldsSeq(c.files) {
			content := map[bool]string{true: pixel, false: "?"}[name[0] == 'p']
			write(t, dir+"/"+name, content)
			server.Set(server.Address(about+"/"+name), []byte(content))
		}
		catalog := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}, Search: c.search}
		for way, search := range map[string]func(listing.Find) (listing.Omitted, error){
			"folder": func(f listing.Find) (listing.Omitted, error) { return c.search.Walk(t.Context(), dir, "", f, nil) },
			"pattern": func(f listing.Find) (listing.Omitted, error) {
				return c.search.Glob(t.Context(), dir+"/**", "", f, nil)
			},
			"prefix": func(f listing.Find) (listing.Omitted, error) {
				return catalog.Prefix(t.Context(), server.Address(about), "", false, f)
			},
		} {
			var got names
			left, err := search(got.find)
			if err != nil || got.String() != c.want || !testfacts.StateEach(left.Lines(), c.left...) {
				t.Errorf("%s, as a %s: %q, %q, %v", about, way, got, left.Lines(), err)
			}
		}
	}
	if _, err := listing.ParseExclusions([]string{"a/["}); !testfacts.States(err, "a/[") {
		t.Errorf("a bad exclusion: %v", err)
	}
}

func TestPatterns(t *testing.T) {
	dir := newFolder(t, "a.png a.nii b.npy c.cr2 d.dat s/d.png s/s/e.png s/.f.png [1]/g.png 1/h.png z.zarr/zarr.json out.zarr/zarr.json")
	must(t, os.Symlink("nowhere", dir+"/broken.png"))
	for pattern, want := range map[string]string{
		"*.png": "a.png", "*.nii": "a.nii", "*.nii*": "a.nii", "a*": "a.png", "*.npy": "b.npy", "b*": "b.npy", "a.*i": "a.nii",
		"*.cr2": "", "*.zarr": "z.zarr",
		"s/.*": ".f.png", "**/s/**/*.png": "s/d.png s/s/e.png", "s/**/**": "d.png s/e.png", "?/d.png": "s/d.png",
		"[1]/*": "g.png", "[12]/*": "1/h.png", `\[1]/*`: "[1]/g.png",
	} {
		var got names
		_, err := listing.Search{}.Glob(t.Context(), dir+"/"+pattern, dir+"/out.zarr", got.find, nil)
		if err != nil || got.String() != want {
			t.Errorf("%s: %q, %v; want %q", pattern, got, err, want)
		}
	}
	if _, err := (listing.Search{}).Glob(t.Context(), dir+"/[", "", nil, nil); err == nil {
		t.Error("a bad pattern was taken")
	}
}

func TestCovers(t *testing.T) {
	for pair, want := range map[string]bool{
		"a/* a/b": true, "a/*/ a/b/c": true, "a/**/c a/c": true, "a/**/c a/x/y/c": true, `a/\x a/\x`: true,
		"a/* a": false, "a/* b/a": false, "*/b a/c": false, "a/**/c a/x/y": false,
	} {
		if pattern, path, _ := strings.Cut(pair, " "); listing.Covers(pattern, path) != want {
			t.Errorf("%s: not %t", pair, want)
		}
	}
}

// A search that cannot list all images must not seem complete.
func TestIncompleteSearchFails(t *testing.T) {
	dir, stop := newFolder(t, "a/1.png a/2.png b.png"), errors.New("stop")
	calls := 0
	fail := func(string, string) error {
		calls++
		return stop
	}
	var s listing.Search
	if _, err := s.Walk(t.Context(), dir, "", fail, nil); err != stop || calls != 1 {
		t.Errorf("a folder: %v after %d calls", err, calls)
	}
	if _, err := s.Glob(t.Context(), dir+"/**", "", fail, nil); err != stop || calls != 2 {
		t.Errorf("a pattern: %v after %d calls", err, calls)
	}
	if _, err := s.Walk(t.Context(), dir+"/missing", "", nil, nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing folder: %v", err)
	}

	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(stop)
	var got names
	if _, err := s.Walk(ctx, dir, "", got.find, nil); err != stop || got != nil {
		t.Errorf("after the end of its context: %q, %v", got, err)
	}
}

func TestUnreadableSubfoldersAreReported(t *testing.T) {
	dir := newFolder(t, "a.png gone/b.png lost+found/c.png z.png")
	var found, unread names
	_, err := listing.Search{}.Walk(t.Context(), dir, "", func(path, name string) error {
		return errors.Join(found.find(path, name), os.RemoveAll(dir+"/gone"), os.RemoveAll(dir+"/lost+found"))
	}, func(path string, _ error) error { return unread.find("", path) })
	if err != nil || found.String() != "a.png z.png" || unread.String() != dir+"/gone" {
		t.Errorf("found %q, could not read %q: %v", found, unread, err)
	}
}

func TestAdviceOnWhatIsLeftOut(t *testing.T) {
	dir := newFolder(t, "a.nii .halorun-update-1 done/.halorun-update-1 old/.halorun-update-1 other/.hidden")
	must(t, os.Symlink(".", dir+"/loop"))
	exclude, err := listing.ParseExclusions([]string{"old/*"})
	must(t, err)
	left, err := listing.Search{Exclude: exclude, Format: raster.NoImage}.Walk(t.Context(), dir, "", nil, nil)
	lines := left.Lines()
	if err != nil || !testfacts.StateEach(lines, "1 --follow-links", "--exclude done", "1 .nii") {
		t.Fatal(lines, err)
	}
	if strings.Count(lines[1], "--exclude") != 1 || strings.Contains(lines[2], "--format") {
		t.Errorf("needless advice: %q", lines)
	}
}

// A pipe would block the rank that opens it.
func TestOnlyFilesAreImages(t *testing.T) {
	dir := newFolder(t, "a.png folder.png/b.png slide.mrxs slide/0.dat")
	must(t, syscall.Mkfifo(dir+"/pipe.png", 0o666))
	var walked, matched names
	s := listing.Search{Reader: &worker.Reader{Name: "openslide"}}
	_, err := s.Walk(t.Context(), dir, "", walked.find, nil)
	must(t, err)
	_, err = s.Glob(t.Context(), dir+"/*.png", "", matched.find, nil)
	if err != nil || walked.String() != "a.png folder.png/b.png slide.mrxs" || matched.String() != "a.png" {
		t.Errorf("the folder has %q, the pattern %q, %v", walked, matched, err)
	}
}

func TestExclusionsOfRelativePaths(t *testing.T) {
	t.Chdir(newFolder(t, "here/x in/a.png in/b.png in/c.png") + "/here")
	exclude, err := listing.ParseExclusions([]string{"../in/a.png", "b.png"})
	must(t, err)
	var got names
	_, err = listing.Search{Exclude: exclude}.Glob(t.Context(), "../in/*.png", "", got.find, nil)
	if err != nil || got.String() != "c.png" {
		t.Errorf("%q, %v", got, err)
	}
	if none, _ := listing.ParseExclusions([]string{"", "!"}); none.Any() {
		t.Error("empty patterns count")
	}
}

func TestFilesThatReferToOthersAreLeftOut(t *testing.T) {
	dir := t.TempDir()
	write(t, dir+"/a.vrt", vrtOf("private.pgm"))
	for pattern, want := range map[string]string{"/*": "", "/*.vrt": "a.vrt"} {
		var got names
		left, err := listing.Search{}.Glob(t.Context(), dir+pattern, "", got.find, nil)
		if err != nil || got.String() != want || testfacts.StateEach(left.Lines(), "1 .vrt VRT .dzi") != (want == "") {
			t.Errorf("%s: %q, %q, %v", pattern, got, left.Lines(), err)
		}
	}
}
