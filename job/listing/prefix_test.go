package listing_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/testutil/testfacts"
	"halorun/job/listing"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// A prefix and a pattern have the images that they would have on a disk, under the same names.
func TestPrefixIsFolder(t *testing.T) {
	t.Parallel()
	server, dir := remotetest.New(t, remotetest.S3), t.TempDir()
	server.PageSize = 3
	for _, name := range []string{
		"a.png", "a-1.png", "a/b c+%41.png", "a/ü.jpg", "a/deep/x.png", "plain", ".hidden/x.png", ".x.png", "x.png.bak", "x.png~", "t.tif", "t.tif.ovr",
		"[2024]/k*.png", "[2024]/l.png", "2/m.png", "out/old.png", "s.zarr/0/c/0/0", "s.zarr/0/zarr.json", "s.zarr/thumb.png", "s.zarr/zarr.json",
		"a/two/.zattrs", "a/two/0/0.0", "three/c/0/0", "three/zarr.json", "7/8", "raw.cr2",
	} {
		content := []byte("P5 1 1 255\nx")
		server.Set(server.Address("in/"+name), content)
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	server.Set(server.Address("in/a/"), nil)
	server.Set(server.Address("inner/a.png"), nil)
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
	for _, input := range []string{"", "a", "a/", "[2024]", "*", "a*", "*.png", ".*.png", "**", "**/*.jpg", "a/**", "a/**/**/*.png", "?/*", "[2024]/*.png", "[2-3]/*", "none/*"} {
		var want, got []string
		find := func(to *[]string, base string) listing.Find {
			return func(path, name string) error {
				*to = append(*to, strings.TrimPrefix(filepath.Clean(path), filepath.Clean(base))+" "+name)
				return nil
			}
		}
		list := listing.Search{}.Glob
		if _, err := os.Stat(dir + "/" + input); err == nil {
			list = listing.Search{}.Walk
		}
		local, err := list(t.Context(), dir+"/"+input, dir+"/out", find(&want, dir), nil)
		if err != nil {
			t.Fatal(err)
		}
		left, err := c.Prefix(t.Context(), server.Address("in/"+input), server.Address("in/out"), true, find(&got, server.Address("in")))
		slices.Sort(want)
		slices.Sort(got)
		if err != nil || !slices.Equal(got, want) || !slices.Equal(left.Lines(), local.Lines()) {
			t.Errorf("%q: %v\n got %q %q\nwant %q %q", input, err, got, left.Lines(), want, local.Lines())
		}
	}
}

// No key leads out of a local OUTPUT, and in a store its folders stay as they are.
func FuzzKeys(f *testing.F) {
	for _, key := range []string{"a/b.png", "../b.png", "a/../../b.png", "/b.png", "a//b.png", "./b.png", "a/..", "\x01/%2e%2e/b.png", "//.halorun-x/b.png"} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		p, _ := listing.ParsePattern("", "png", nil)
		if out, err := p.Name(key, 1, 1); err == nil && !filepath.IsLocal(out) {
			t.Errorf("local output %q", out)
		}
		if !utf8.ValidString(key) { // the Lister refuses it first
			return
		}
		p.Keys = true
		if out, err := p.Name(key, 1, 1); err == nil && out[:strings.LastIndex(out, "/")+1] != key[:strings.LastIndex(key, "/")+1] {
			t.Errorf("output %q", out)
		}
	})
}

func TestKeysOfAPrefix(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	for key := range strings.FieldsSeq("a.dzi a_files/0/0_0.png ./b.png x/../c.png done/.halorun-update-1 /z.zarr/zarr.json denied") {
		server.Set(server.Address("in/"+key), []byte("?"))
	}
	refuse(server, map[string]int{"denied": 403}) // it may be an image, so it must fail as one
	const always = "./b.png /z.zarr"
	for _, c := range []struct {
		input string
		tiles bool
		want  string
		left  []string
	}{
		{"in", false, always + " denied x/../c.png", []string{"--exclude done"}},
		{"in", true, always + " a_files/0/0_0.png denied x/../c.png", []string{"--exclude done"}},
		{"in/**/*.png", false, "./b.png a_files/0/0_0.png x/../c.png", nil},
	} {
		var got names
		catalog := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
		left, err := catalog.Prefix(t.Context(), server.Address(c.input), "", c.tiles, got.find)
		if err != nil || got.String() != c.want || !testfacts.StateEach(left.Lines(), c.left...) {
			t.Errorf("%+v: %q, %q, %v", c, got, left.Lines(), err)
		}
	}
}

func TestIncompletePrefixFails(t *testing.T) {
	server, stop := remotetest.New(t, remotetest.S3), errors.New("stop")
	for key := range strings.FieldsSeq("in/a.png in/b.png deep/a.zarr/0/0") {
		server.Set(server.Address(key), []byte(pixel))
	}
	refuse(server, map[string]int{"zarr.json": 403})
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
	for _, input := range []string{"s3://missing/in", "s3://missing/in/*", server.Address("in/["), server.Address("deep")} {
		var got names
		if _, err := c.Prefix(t.Context(), input, "", false, got.find); err == nil {
			t.Errorf("%s has %q", input, got)
		}
	}
	calls := 0
	if _, err := c.Prefix(t.Context(), server.Address("in"), "", false, func(string, string) error {
		calls++
		return stop
	}); err != stop || calls != 1 {
		t.Errorf("%v after %d calls", err, calls)
	}
}

// A listing reads only the objects whose names and records do not tell whether they are images.
func TestPrefixReadsOnlyUnknownObjects(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
	for key := range strings.FieldsSeq("known failed changed a.png a.nii a.txt a.cr2 a.png.bak") {
		server.Set(server.Address(key), []byte(pixel))
	}
	old, err := c.Store.Describe(t.Context(), server.Address("known"))
	must(t, err)
	server.Set(server.Address("changed"), []byte("now a text"))
	server.Set(server.Address("empty"), nil)

	f, err := os.Create(t.TempDir() + "/journal")
	must(t, err)
	defer f.Close()
	log, err := journal.Open(f, journal.ID{})
	must(t, err)
	for key, format := range map[string]string{"known": "pgm", "changed": "pgm", "failed": ""} {
		record, err := json.Marshal(folder.Record{In: server.Address(key), Tag: old.Tag, Format: format, State: folder.Done})
		must(t, errors.Join(err, log.Append(record)))
	}
	c.Earlier, err = folder.ReadEarlier(f, journal.ID{}, "", "")
	must(t, err)

	var got names
	before := server.Counts().Gets
	_, err = c.Prefix(t.Context(), server.Address(""), "", false, got.find)
	if gets := server.Counts().Gets - before; err != nil || got.String() != "a.png failed known" || gets != 2 {
		t.Errorf("%q after %d requests: %v", got, gets, err)
	}
}
