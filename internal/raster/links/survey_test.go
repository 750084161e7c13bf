package links

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
)

var errBroken = errors.New("the store is broken")

// A listing that ends early must not pass for an image with fewer chunks.
func TestFaultsOfAStoreAreReported(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{onDisk, inBucket} {
		for _, call := range []string{"list " + folder + "0.2", "open " + folder + ".zarray"} {
			for _, fault := range []error{errBroken, syscall.ENOTSUP} {
				v := zarrInventory(folder, 3)
				s := v.survey(t, folder+".zarray")
				v.fail(call, fault)
				if _, err := Survey(t.Context(), v, s.Root); !errors.Is(err, fault) {
					t.Errorf("%s: Survey returns %v", call, err)
				}
				if err := onRank(t, s).Check(t.Context(), v); !errors.Is(err, fault) {
					t.Errorf("%s: Check returns %v", call, err)
				}
				if onRank(t, s).HadSum(t.Context(), v, s.Sum) {
					t.Errorf("%s: HadSum accepts files that it cannot see", call)
				}
				if folder == onDisk && onRank(t, s).IsHere(t.Context(), v) {
					t.Errorf("%s: the files count as here", call)
				}
				v.fail(call, nil)
				if !onRank(t, s).IsHere(t.Context(), v) {
					t.Errorf("%s: the fault is remembered", call)
				}
			}
		}
	}
}

func TestStoresThatDoNotList(t *testing.T) {
	t.Parallel()
	v := zarrInventory(inBucket, 3)
	v.fail("list "+inBucket+"0.0", errors.ErrUnsupported)
	must(t, v.survey(t, inBucket+".zarray").Check(t.Context(), v))

	v.fail("list "+inBucket+"0.0", fs.ErrPermission)
	if s := v.survey(t, inBucket+".zarray"); !s.Partial {
		t.Error("without the right to list, the Set counts as complete")
	}
	if _, err := Survey(t.Context(), struct{ storage.Store }{v}, inBucket+".zarray"); err == nil {
		t.Error("a store that cannot describe files gives a Set")
	}
}

func TestExtend(t *testing.T) {
	t.Parallel()
	v := zarrInventory(inBucket, 3*storage.DescribeCost)
	s, err := DescribeFiles(t.Context(), v, inBucket+".zarray")
	must(t, err)
	for most, c := range map[int]struct {
		listings int32
		partial  bool
	}{1: {0, true}, 3 * storage.DescribeCost: {1, true}, 3*storage.DescribeCost + 1: {1, false}} {
		v.listings.Store(0)
		all, err := onRank(t, s).Extend(t.Context(), v, most)
		if err != nil || all.Partial != c.partial || v.listings.Load() != c.listings {
			t.Errorf("at most %d files: %+v after %d listings, %v", most, all, v.listings.Load(), err)
		}
	}

	v.put(inBucket+"9.9", "a chunk beyond the limit")
	v.fail("list "+inBucket+"9.9", errBroken)
	if _, err := onRank(t, s).Extend(t.Context(), v, 2*storage.DescribeCost); err != nil {
		t.Errorf("the listing goes on: %v", err)
	}
	v.fail("", nil)

	v.change(s.Root, func(e *entry) { e.Tag = "2" })
	if _, err := s.Extend(t.Context(), v, math.MaxInt); !errors.Is(err, ErrChanged) {
		t.Errorf("with another root than was read: %v", err)
	}
	if err := s.Check(t.Context(), v); !errors.Is(err, ErrChanged) {
		t.Errorf("Check of the Partial Set: %v", err)
	}
	v.fail("open "+s.Root, errBroken)
	if _, err := onRank(t, s).Extend(t.Context(), v, math.MaxInt); !errors.Is(err, errBroken) {
		t.Errorf("with an unreadable root: %v", err)
	}
}

// admitting refuses all URLs that files name.
type admitting struct{ *inventory }

func (admitting) Admit(string) (string, error) { return "", errBroken }

// An image that only a reader can open has the files that the reader names.
func TestUnknownFormatsWithFilesBehind(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"unknown", "<VRTDataset>"} {
		v := new(inventory)
		v.put("/image", content)
		v.put("/header", "text")
		if s := v.survey(t, "/image", "/header"); s.Files != 2 {
			t.Errorf("%s has %d files", content, s.Files)
		}
	}
}

func TestSourcesOfAMosaic(t *testing.T) {
	t.Parallel()
	v := new(inventory)
	sources := []string{onDisk + "a.pgm", inBucket + "b.pgm", onWeb + "c.pgm", onWeb + "c.pgm"}
	v.put(onDisk+"m.vrt", string(mosaicOf(func(x, _ int) string { return sources[x] })))
	for _, name := range sources {
		v.put(name, "pixels")
	}
	s, err := DescribeFiles(t.Context(), v, onDisk+"m.vrt")
	must(t, err)
	must(t, s.Check(t.Context(), v))
	v.change(sources[0], func(e *entry) { e.ModTime-- })
	if err := s.Check(t.Context(), v); !s.Partial || !errors.Is(err, ErrChanged) {
		t.Errorf("a local source of a Partial Set has changed: %v", err)
	}

	if _, err := Survey(t.Context(), admitting{v}, s.Root); !errors.Is(err, errBroken) {
		t.Errorf("a URL that the store refuses: %v", err)
	}
	v.fail("describe "+sources[1], fs.ErrPermission)
	if _, err := Survey(t.Context(), v, s.Root); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("a source that the user may not read: %v", err)
	}
}

// redirecting has a server that sends each request for a source to another origin.
type redirecting struct{ *inventory }

func (r redirecting) Describe(ctx context.Context, name string) (storage.Info, error) {
	if strings.HasSuffix(name, ".pgm") && storage.IsWithinOrigin(ctx) {
		return storage.Info{}, storage.ErrForeign
	}
	return r.inventory.Describe(ctx, name)
}

func TestOnlyLocalMosaicsMayBeRedirected(t *testing.T) {
	t.Parallel()
	for root, want := range map[string]error{onDisk + "m.vrt": nil, onWeb + "m.vrt": storage.ErrForeign} {
		v := new(inventory)
		v.put(root, string(mosaicOf(func(int, int) string { return onWeb + "a.pgm" })))
		if _, err := Survey(t.Context(), redirecting{v}, root); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", root, err, want)
		}
	}
}

func TestOpenNeedsTheSurveyedRoot(t *testing.T) {
	t.Parallel()
	v := zarrInventory(onDisk, 1)
	s := v.survey(t, onDisk+".zarray")
	v.change(s.Root, func(e *entry) { e.Name = "/away" })
	v.put(s.Root, "P5 1 1 255\na")
	if _, err := onRank(t, s).Open(t.Context(), v); !errors.Is(err, ErrChanged) || v.open.Load() != 0 {
		t.Errorf("an image of one file: %v, and %d files stay open", err, v.open.Load())
	}

	v.fail("open "+s.Root, errBroken)
	if _, err := onRank(t, s).Open(t.Context(), v); !errors.Is(err, errBroken) {
		t.Errorf("an unreadable root: %v", err)
	}
	if err := openError(t, onRank(t, s), v, onDisk+"0.0"); !errors.Is(err, errBroken) {
		t.Errorf("a chunk of an unreadable root: %v", err)
	}
	if name := onRank(t, s).Names(t.Context(), v, onDisk+"0.0", ""); name != "" {
		t.Errorf("an unreadable root names %s", name)
	}
}

func TestWhichNamesAreOffered(t *testing.T) {
	t.Parallel()
	v := zarrInventory(onDisk, 1)
	want := map[string]bool{
		onDisk + "0.0": true, onDisk + "3/4": true, "/named/by/reader": true, "/named/by/other": false, "/in/7": false, "/in/zz/7": false,
		onDisk + "notes.txt": false, onDisk + ".git/7": false, onDisk + "/7": false, onDisk + "link/../7": false,
	}
	for name := range want {
		v.put(name, "content")
	}
	s := v.survey(t, onDisk+".zarray", "/named/by/reader")
	for name, offered := range want {
		if err := openError(t, onRank(t, s), v, name); (err == nil) != offered {
			t.Errorf("%s: %v", name, err)
		}
	}

	// OUTPUT must not replace any of the files.
	for _, c := range []struct{ name, folder, want string }{
		{onDisk + "9.9", "", onDisk + "9.9"},
		{"/named/by/reader", "", "/named/by/reader"},
		{onDisk + "out.png", "", ""},
		{"/named", "/named/", "/named/by/reader"},
		{"/in", "/in/", s.Root},
		{"/out", "/out/", ""},
	} {
		if got := s.Names(t.Context(), v, c.name, c.folder); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// groupInventory has a group of Zarr 2 whose array v has coordinates along all its axes.
func groupInventory(folder string) *inventory {
	v := new(inventory)
	v.put(folder+".zgroup", `{"zarr_format": 2}`)
	v.put(folder+"v/.zarray", `{"zarr_format": 2, "shape": [2, 2, 2], "chunks": [2, 2, 2], "dtype": "|u1", "order": "C"}`)
	v.put(folder+"v/.zattrs", `{"_ARRAY_DIMENSIONS": ["time", "y", "x"]}`)
	for _, axis := range []string{"time", "y", "x"} {
		v.put(folder+axis+"/.zarray", `{"zarr_format": 2, "shape": [2], "chunks": [2], "dtype": "|u1", "order": "C"}`)
		v.put(folder+axis+"/0", "ab")
	}
	return v
}

func TestSumsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	const root = inBucket + "v/.zarray"
	sumWithout := func(axes ...string) string {
		v := groupInventory(inBucket)
		s := v.survey(t, root)
		for _, axis := range axes {
			v.remove(inBucket + axis + "/.zarray")
			v.remove(inBucket + axis + "/0")
		}
		if len(axes) == 3 {
			s.scope.Names = []string{root}
		}
		now, err := s.summarise(s.All(t.Context(), v))
		must(t, err)
		return now.Sum
	}
	v := groupInventory(inBucket)
	s := v.survey(t, root)
	for axes, want := range map[string]bool{"time": true, "time y x": true, "x": false, "time x": false} {
		if got := s.HadSum(t.Context(), v, sumWithout(strings.Fields(axes)...)); got != want {
			t.Errorf("without %s: HadSum is %v", axes, got)
		}
	}
	v.change(inBucket+"v/.zattrs", func(e *entry) { e.Tag = "2" })
	if s.HadSum(t.Context(), v, sumWithout("time")) {
		t.Error("a changed image has its former Sum")
	}
}

func TestInheritedChangesWithTheGroup(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{onDisk, inBucket} {
		inherited := func(attributes string) []byte {
			v := new(inventory)
			v.put(folder+"zarr.json", `{"zarr_format": 3, "node_type": "group", "attributes": {`+attributes+`}}`)
			v.put(folder+"v/zarr.json", `{"zarr_format": 3, "node_type": "array", "shape": [2, 2], "data_type": "uint8", "fill_value": 0,
				"codecs": ["bytes"], "chunk_grid": {"name": "regular", "configuration": {"chunk_shape": [1, 1]}},
				"chunk_key_encoding": "default", "dimension_names": ["y", "x"]}`)
			return v.survey(t, folder+"v/zarr.json").Inherited
		}
		const code = `"proj:code": "EPSG:32633"`
		if bytes.Equal(inherited(code), inherited(`"proj:code": "EPSG:32634"`)) {
			t.Errorf("%s: the CRS does not count", folder)
		}
		if !bytes.Equal(inherited(code), inherited(code+`, "author": "x"`)) || inherited(`"author": "x"`) != nil {
			t.Errorf("%s: another attribute counts", folder)
		}
	}
}

// The group of an array may change with other images, unless the survey has found it to be a part.
func TestGroupsThatBelongToAnArrayArePinned(t *testing.T) {
	t.Parallel()
	v := groupInventory(inBucket)
	v.put(inBucket+".zattrs", "{}")
	s := v.survey(t, inBucket+"v/.zarray")
	v.change(inBucket+".zattrs", func(e *entry) { e.Tag, e.ModTime = "2", e.ModTime+1 })
	if err := openError(t, s, v, inBucket+".zattrs"); !errors.Is(err, ErrChanged) {
		t.Error(err)
	}
}

func TestFilesOfAnImage(t *testing.T) {
	t.Parallel()
	present := new(nameList)
	for _, name := range []string{"/a.zarr/0", "/a.zarr2/0", "/b.hdr"} {
		present.add(name)
	}
	list := func(tiles bool) *Set {
		each := map[string][]string{"/b.img": {"/b.hdr"}, "/a.zarr": nil, inBucket + "c": {inBucket + "d"}}
		return &Set{List: []byte{0}, Behind: []string{"/all"}, BehindEach: each, Tiles: tiles, Present: present.pack()}
	}
	one := zarrInventory(onDisk, 2).survey(t, onDisk+".zarray")
	far := zarrInventory(inBucket, 2).survey(t, inBucket+".zarray")
	for i, c := range []struct {
		from  storage.Bundler
		image string
		want  []string
		bytes int64
	}{
		{&fetcher{set: one}, one.Root, []string{onDisk + "0.0", onDisk + "0.1"}, one.Bytes},
		{&fetcher{set: list(true)}, "/b.img", []string{"/b.hdr"}, 0},
		{&fetcher{set: list(true)}, "/a.zarr", []string{"/a.zarr/0"}, 0},
		{&fetcher{set: list(false)}, "/a.zarr", nil, 0},
		{&fetcher{set: list(false)}, "/target", []string{"/all"}, 0},
		{confined{pinned{set: one}}, one.Root, nil, 0},
		{confined{pinned{set: far}}, far.Root, far.scope.Names, far.Bytes},
		{confined{pinned{set: list(false)}}, inBucket + "c", []string{inBucket + "d"}, 0},
	} {
		if got, bytes := c.from.FilesOf(c.image); !slices.Equal(got, c.want) || bytes != c.bytes {
			t.Errorf("case %d: %s has %q with %d bytes", i, c.image, got, bytes)
		}
	}
}

func TestErrorsOfAFolderKeepTheirPath(t *testing.T) {
	for _, path := range []string{onDisk, "/elsewhere"} {
		err := inFolder(onDisk, fmt.Errorf("listing: %w", &fs.PathError{Op: "open", Path: path, Err: fs.ErrPermission}))
		if !errors.As(err, new(*fs.PathError)) || !testfacts.States(err, path) {
			t.Errorf("%s: %v", path, err)
		}
	}
}
