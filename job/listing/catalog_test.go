package listing_test

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/job/listing"
	"halorun/ranks/folder"
)

// No line of a list turns a secret into the name of a missing file.
func TestForeignAddressInList(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}, Admit: func(name string) (string, error) {
		if strings.HasPrefix(name, "abfss:") {
			return "", errors.New("unsupported")
		}
		return name, nil
	}}
	for _, dir := range []string{t.TempDir(), server.Address("in")} {
		for _, line := range []string{"abfss://h/a", "/vsicurl/https://h/a?x=SECRET", "'https://h/a?SECRET'", "a b/https://u:SECRET@h/a", "gs://h/a?SECRET\x00"} {
			err := c.Read(strings.NewReader(line), '\n', dir, func(string, string) error { return nil })
			if err == nil || strings.Contains(err.Error(), "SECRET") {
				t.Errorf("%q: %v", line, err)
			}
		}
	}
}

// What Prefetch has learned stays until Entry asks, however late that is.
func TestPrefetchIsKept(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	address := server.Address("a.png")
	server.Set(address, []byte("x"))
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
	if err := c.Prefetch(t.Context(), func(found listing.Find) error { return found(address, "a.png") }, func(string, string) error { return nil }); err != nil {
		t.Fatal(err)
	}
	before := server.Counts()
	if e, err := c.Entry(t.Context(), address); err != nil || e.Size != 1 || server.Counts() != before {
		t.Errorf("%v: %+v after %+v", err, server.Counts(), before)
	}
}

func TestLinesOfAList(t *testing.T) {
	dir := newFolder(t, "a.png x:/y.png")
	write(t, dir+"/t\tab.png", pixel)
	exclude, err := listing.ParseExclusions([]string{"*.jpg"})
	must(t, err)
	c := &listing.Catalog{Store: anywhere.Store{Remote: remotetest.New(t, remotetest.S3).Launcher()}}
	c.Exclude = exclude
	c.Admit = func(name string) (string, error) {
		if strings.Contains(name, "refused") || strings.HasPrefix(name, "x:") {
			return "", errors.New("refused")
		}
		if strings.HasSuffix(name, "?") {
			return strings.TrimSuffix(name, "?") + "-plain", nil
		}
		return storage.Public(name), nil
	}
	for line, want := range map[string]string{
		"a.png": "./a.png a.png", "b.jpg": "", "x://y.png": "./x:/y.png x:/y.png",
		dir + "/a.png\tthe reason": "./a.png a.png", dir + "/t\tab.png": "./t\tab.png t\tab.png",
		"s3://b/a.png\tthe reason": "s3://b/a.png a.png", ` "s3://b/a.png" `: "s3://b/a.png a.png", "s3://refused/a.png": "error",
		"https://h/a%20b?SECRET": "https://h/a%20b a b", "https://h/..%2Fb?x": "https://h/..%2Fb ..%2Fb",
		"https://h/a": "https://h/a-plain a-plain",
	} {
		got := ""
		if err := c.Read(strings.NewReader(line), '\n', dir, func(path, name string) error {
			got = strings.Replace(path, dir, ".", 1) + " " + name
			return nil
		}); err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%q: %q; want %q", line, got, want)
		}
	}
}

func TestRefusedNameEndsAList(t *testing.T) {
	c := &listing.Catalog{RemoteList: true}
	for _, list := range []string{"..\na.png", "path\n../b.png\na.png", "path,n\n../b.png,1\na.png,2"} {
		var got names
		if err := c.Read(strings.NewReader(list), '\n', t.TempDir(), got.find); err == nil || got != nil {
			t.Errorf("%q: %q, %v", list, got, err)
		}
	}
}

// Among many images, a VRT that is named like a TIFF leads to no other file.
func TestImageRefersToOthersOnlyByItsName(t *testing.T) {
	dir, server := newFolder(t, "private.pgm"), remotetest.New(t, remotetest.S3)
	server.Set(server.Address("private.pgm"), []byte(pixel))
	store := anywhere.Store{Remote: server.Launcher()}
	for _, c := range []struct {
		name          string
		only, follows bool
	}{{"a.vrt", false, true}, {"a.tif", false, false}, {"a.dzi", false, false}, {"a.tif", true, true}} {
		write(t, dir+"/"+c.name, vrtOf("private.pgm"))
		server.Set(server.Address(c.name), []byte(vrtOf("private.pgm")))
		for _, path := range []string{dir + "/" + c.name, server.Address(c.name)} {
			e, err := (&listing.Catalog{Store: store, Only: c.only}).Entry(t.Context(), path)
			if err != nil || (e.Links != nil) != c.follows {
				t.Errorf("%s, %+v: %+v, %v", path, c, e.Links, err)
			}
			if want := len(vrtOf("private.pgm") + pixel); c.follows && (e.Size != int64(want) || e.Tag != "") {
				t.Errorf("%s does not cover its source: %+v", path, e)
			}

			f, err := listing.Open(t.Context(), store, path)
			must(t, err)
			if _, follows := f.Object.(storage.Linker); !c.only && follows != c.follows {
				t.Errorf("%s can open other files: %t", path, follows)
			}
			f.Close()
		}
	}
}

func TestImagesWhoseFilesCannotBeListed(t *testing.T) {
	dir, server := newFolder(t, "a.pgm"), remotetest.New(t, remotetest.S3)
	write(t, dir+"/cut.vrt", "<VRTDataset><")
	write(t, dir+"/empty.zarr/zarr.json", pixel)
	server.Set(server.Address("cut.vrt"), []byte("<VRTDataset><"))
	server.Set(server.Address("foreign.vrt"), []byte(vrtOf(dir+"/a.pgm")))
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
	for _, path := range []string{
		dir + "/cut.vrt", dir + "/empty.zarr", server.Address("cut.vrt"), server.Address("foreign.vrt"), "s3://missing/a.png",
	} {
		if _, err := c.Entry(t.Context(), path); !errors.As(err, new(*raster.InputError)) {
			t.Errorf("%s: %v", path, err)
		}
	}
	_, err := c.Entry(t.Context(), server.Address("gone.png"))
	if !errors.Is(err, fs.ErrNotExist) || errors.As(err, new(*raster.InputError)) {
		t.Errorf("a missing object: %v", err)
	}

	c.Reader = &worker.Reader{Name: "video"}
	if e, err := c.Entry(t.Context(), dir+"/cut.vrt"); err != nil || e.Links != nil {
		t.Errorf("a reader may still open it: %+v, %v", e, err)
	}
}

// The entry of an image that a reader has put together covers all its files.
func TestImagesOfAReader(t *testing.T) {
	dir := newFolder(t, "1 2")
	c := new(listing.Catalog)
	for name, image := range map[string]worker.Image{
		"whole": {Files: []string{dir + "/1", dir + "/2"}},
		"bad":   {Files: []string{dir + "/1"}, Error: "fault 17"},
		"gone":  {Files: []string{dir + "/3"}},
	} {
		must(t, c.AddGroup(&listing.Group{Found: listing.Found{Path: dir + "/" + name}, Images: worker.NewImages(image)}))
	}
	if e, err := c.Entry(t.Context(), dir+"/whole"); err != nil || e.Size != int64(2*len(pixel)) || e.Images == nil {
		t.Errorf("%+v, %v", e, err)
	}
	for name, fact := range map[string]string{"bad": "fault 17", "gone": ""} {
		if _, err := c.Entry(t.Context(), dir+"/"+name); !errors.As(err, new(*raster.InputError)) || !testfacts.States(err, fact) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestReaderThatCannotStart(t *testing.T) {
	dir, asked := newFolder(t, "1 2"), 0
	t.Cleanup(worker.StopReaders)
	c := &listing.Catalog{Headers: func(context.Context, *links.Set) []byte {
		asked++
		return nil
	}}
	c.Reader = &worker.Reader{Name: "dicom", Python: dir + "/no-python"}
	files, left := []listing.Found{{Path: dir + "/1"}, {Path: dir + "/2"}}, new(listing.Omitted)
	if _, err := c.GroupByReader(t.Context(), files, left); !testfacts.States(err, "no-python") || asked != 1 {
		t.Errorf("grouping, after %d requests for headers: %v", asked, err)
	}
	if _, err := c.Entry(t.Context(), dir+"/1"); !testfacts.States(err, "no-python") {
		t.Errorf("describing: %v", err)
	}
	c.Stacking.Reader = c.Reader
	stack := listing.Stack("z", files)
	stack.Path = dir + "/stack"
	must(t, c.AddGroup(stack))
	if _, err := c.Entry(t.Context(), stack.Path); !testfacts.States(err, "no-python") {
		t.Errorf("describing a stack: %v", err)
	}
	g := listing.ParseGrouping(dir+"/{w:1}*", "")
	if _, err := c.SplitByReader(t.Context(), g, g.Group(append(files, listing.Found{Path: dir + "/1b"})), left); err == nil {
		t.Error("a group was split")
	}

	// These need no interpreter.
	if got, err := c.SplitByReader(t.Context(), g, g.Group(files), left); err != nil || len(got) != 2 {
		t.Errorf("groups of one file: %v, %v", got, err)
	}
	if got, err := c.GroupByReader(t.Context(), nil, left); got != nil || err != nil {
		t.Errorf("no files: %v, %v", got, err)
	}
	if _, err := c.GroupByReader(t.Context(), []listing.Found{{Path: dir + "/\xff"}}, left); !errors.As(err, new(*listing.Clash)) {
		t.Errorf("a name that is not text: %v", err)
	}
}

// refuse answers all requests for objects with the given base names with a status.
func refuse(server *remotetest.Server, statuses map[string]int) {
	server.Wrap(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if status := statuses[path.Base(r.URL.Path)]; status != 0 {
				w.WriteHeader(status)
			} else {
				next.ServeHTTP(w, r)
			}
		})
	})
}

// A bad object fails alone, but a store that fails for all objects ends the listing.
func TestPrefetchEndsOnlyForAnOutage(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	server.Set(server.Address("a.png"), []byte(pixel))
	refuse(server, map[string]int{"denied.png": http.StatusForbidden})
	list := func(addresses string) (found names, err error) {
		c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
		c.Pages = func(_ context.Context, e *folder.Entry) int {
			if e.Tag == "" {
				t.Errorf("the pages of %s are counted", e.In)
			}
			return 1
		}
		err = c.Prefetch(t.Context(), func(find listing.Find) error {
			for address := range strings.FieldsSeq(addresses) {
				if err := find("s3://"+address, path.Base(address)); err != nil {
					return err
				}
			}
			return nil
		}, found.find)
		return found, err
	}
	for addresses, want := range map[string]string{
		"pictures/a.png pictures/denied.png pictures/gone.png": "a.png denied.png gone.png",
		"pictures/gone.png": "gone.png", "pictures/denied.png": "", "missing/a.png pictures/a.png": "",
	} {
		if found, err := list(addresses); found.String() != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v", addresses, found, err)
		}
	}
	server.Refuse("", webtest.Reset)
	if found, err := list("pictures/a.png"); err == nil || found != nil {
		t.Errorf("an outage: %q, %v", found, err)
	}
}

func TestFindsAny(t *testing.T) {
	dir, server := newFolder(t, "in/a.czi"), remotetest.New(t, remotetest.S3)
	server.Set(server.Address("in/a.png"), []byte(pixel))
	for input, want := range map[string]bool{
		dir + "/in": true, dir + "/in/*": true, dir + "/x": false, dir + "/x*": false,
		server.Address("in/a.png"): true, server.Address("in"): true, server.Address("in/*"): true, server.Address("x"): false,
	} {
		if listing.FindsAny(t.Context(), anywhere.Store{Remote: server.Launcher()}, input) != want {
			t.Errorf("%s: not %t", input, want)
		}
	}
}

func TestNamesBetweenZeroBytesAreExact(t *testing.T) {
	for end, want := range map[byte]int{0: 2, '\n': 1} {
		var got names
		list := strings.Join([]string{" ", "a\tb"}, string(end))
		err := new(listing.Catalog).Read(strings.NewReader(list), end, t.TempDir(), got.find)
		if err != nil || len(got) != want || got[want-1] != "a\tb" {
			t.Errorf("%q: %q, %v", list, got, err)
		}
	}
}

// writeZarr writes a Zarr of one pixel.
func writeZarr(put func(name, content string)) {
	put(".zarray", `{"zarr_format":2,"shape":[1,1],"chunks":[1,1],"dtype":"|u1","order":"C","compressor":null,"fill_value":0}`)
	put("0.0", "x")
}

// What a listing says about an object does not spare the survey of its other files.
func TestListedImagesHaveAllTheirFiles(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	put := func(key, content string) { server.Set(server.Address(key), []byte(content)) }
	put("a.pgm", pixel)
	put("b.vrt", vrtOf("a.pgm"))
	writeZarr(func(name, content string) { put("c.zarr/"+name, content) })
	for _, c := range []struct {
		pattern      string
		counts       bool // pages
		files, pages int
	}{{"*.pgm", false, 0, 0}, {"*.pgm", true, 0, 7}, {"*.vrt", false, 2, 0}, {"*.zarr", false, 2, 0}} {
		catalog, found := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}, 0
		if c.counts {
			catalog.Pages = func(context.Context, *folder.Entry) int { return 7 }
		}
		gets := server.Counts().Gets
		must(t, catalog.Prefetch(t.Context(), func(find listing.Find) error {
			_, err := catalog.Prefix(t.Context(), server.Address(c.pattern), "", false, find)
			return err
		}, func(address, _ string) error {
			found++
			e, err := catalog.Entry(t.Context(), address)
			if files := cmp.Or(e.Links, new(links.Set)).Files; files != c.files || e.PageCount != c.pages {
				t.Errorf("%+v: %d files, %d pages", c, files, e.PageCount)
			}
			return err
		}))
		if gets = server.Counts().Gets - gets; found != 1 || (c.files == 0 && gets > 0) {
			t.Errorf("%+v: %d images after %d requests", c, found, gets)
		}
	}
}

func TestEntryOfAGroupCoversAllItsFiles(t *testing.T) {
	dir := newFolder(t, "a.pgm b.pgm")
	t.Chdir(dir)
	write(t, dir+"/b.vrt", vrtOf("b.pgm"))
	writeZarr(func(name, content string) { write(t, dir+"/c.zarr/"+name, content) })
	c, group := new(listing.Catalog), listing.Stack("z", []listing.Found{{Path: "a.pgm"}, {Path: "b.vrt"}, {Path: "c.zarr"}})
	group.Path = "all"
	must(t, c.AddGroup(group))
	for _, name := range []string{"a.pgm", "b.pgm", "c.zarr/0.0"} {
		e, err := c.Entry(t.Context(), dir+"/all")
		must(t, err)
		write(t, dir+"/"+name, "another size")
		if err := e.Links.Check(t.Context(), c.Store); !errors.Is(err, links.ErrChanged) || e.Size != e.Links.Bytes {
			t.Errorf("after a change of %s: %v", name, err)
		}
	}
}
