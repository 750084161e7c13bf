package listing_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/job/listing"
)

func withPartner(name, file string) raster.Options {
	return raster.Options{PartnerOptions: raster.PartnerOptions{With: []raster.With{{Name: name, File: file, Shown: file}}}}
}

func newPairing(t *testing.T, store anywhere.Store, input, partner string) *listing.Pairing {
	t.Helper()
	p, err := listing.NewPairing(store, input, withPartner("m", partner), newPattern(t, "", ""))
	must(t, err)
	return p
}

func TestNamesOfPartners(t *testing.T) {
	for _, c := range []struct{ input, partner, image, want string }{
		{"", "/m/{dir}/{name}", "a.png", "/m/a.png"},
		{"", "/m/{dir}/{name}", "x/a.png", "/m/x/a.png"},
		{"", "/m{dir}/{name}", "a.png", "/m/a.png"},
		{"", "{dir}/{name}", "a.png", "a.png"},
		{"", "/m/{n}-{page}.{ext}", "a.png", "/m/3-2.png"},
		{"", "/m/{name}", "a b?.png", "/m/a b?.png"},
		{"", "https://m/%20/{dir}/{name}", "x/y/a b?.png", "https://m/%20/x/y/a%20b%3F.png"},
		{"", "../m.png", "a.png", "../m.png"},
		{"", "/m/{dir}/{name}", "../a.png", ""},
		{"in/*.tif", "/m/*.png", "a.jpg", ""},
		{"in/*[12].tif", "/m/*[ab].png", "x1.tif", "/m/x[ab].png"},
	} {
		got, err := newPairing(t, anywhere.Store{}, c.input, c.partner).Names(c.image, 3, 2)
		if (err != nil) != (c.want == "") || (err == nil && got[0].File != c.want) {
			t.Errorf("%+v: %v, %v", c, got, err)
		}
	}
	for _, with := range []raster.With{{File: "{x}", Shown: "a"}, {File: "a", Shown: "{x}"}} {
		o := raster.Options{PartnerOptions: raster.PartnerOptions{With: []raster.With{with}}}
		if _, err := listing.NewPairing(anywhere.Store{}, "", o, newPattern(t, "", "")); !testfacts.States(err, "{x}") {
			t.Errorf("%+v: %v", with, err)
		}
	}
}

// A VRT that is named like a TIFF leads to no other file, unless the user has named this very file.
func TestPartnerRefersToOthersOnlyByItsName(t *testing.T) {
	dir := newFolder(t, "private.pgm")
	write(t, dir+"/a.vrt", vrtOf("private.pgm"))
	write(t, dir+"/a.tif", vrtOf("private.pgm"))
	for partner, want := range map[string]bool{"{stem}.vrt": true, "a.tif": true, "{stem}.tif": false} {
		got, err := newPairing(t, anywhere.Store{}, "", dir+"/"+partner).Of(t.Context(), "a.png", 1, 0)
		if follows := err == nil && got[0].Files.Files == 2; follows != want {
			t.Errorf("%s: follows its reference: %t, %v", partner, follows, err)
		}
	}
}

func TestImagesShareOneVersionOfAPartner(t *testing.T) {
	dir := newFolder(t, "m.pgm")
	p := newPairing(t, anywhere.Store{}, "", dir+"/m.pgm")
	first, err := p.Of(t.Context(), "a.png", 1, 0)
	must(t, err)
	write(t, dir+"/m.pgm", "P5 1 1 255\ny")
	second, err := p.Of(t.Context(), "b.png", 2, 0)
	if err != nil || !first[0].Shared || first.Sum() != second.Sum() {
		t.Errorf("%+v and %+v, %v", first[0], second, err)
	}
}

func TestMissingPartner(t *testing.T) {
	for _, c := range []struct {
		partner, image    string
		isShared, hintsAt bool
	}{
		{"{name}", "x/a.png", false, true}, {"{name}", "a.png", false, false},
		{"{dir}/{name}", "x/a.png", false, false}, {"m.png", "x/a.png", true, false},
	} {
		p := newPairing(t, anywhere.Store{}, "", t.TempDir()+"/"+c.partner)
		_, err := p.Of(t.Context(), c.image, 1, 0)
		if !testfacts.States(err, "m=") || testfacts.States(err, "{dir}") != c.hintsAt {
			t.Errorf("%+v: %v", c, err)
		}
		if err := p.CheckShared(t.Context()); (err != nil) != c.isShared {
			t.Errorf("%+v: before the first image: %v", c, err)
		}
	}
}

func TestFoldersThatMayHavePartners(t *testing.T) {
	for pair, want := range map[string]bool{
		"/m/{name} /out": true, "/m/a.png /m": false, "/m/{name} s3://b/m": false,
		"s3://b/m/x/{name} s3://b/m": true, "s3://b/{dir}/a.png s3://b/m/": true, "s3://b/m2/{name} s3://b/m": false,
		"s3://b/m/a.png s3://b/m": false, "s3://b/m/{name} /m": false,
	} {
		partner, folder, _ := strings.Cut(pair, " ")
		if newPairing(t, anywhere.Store{}, "", partner).MayBeIn(folder) != want {
			t.Errorf("%s: not %t", pair, want)
		}
	}
}

func TestOutageOfPartnersEndsTheListing(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	list := func(partner string) (found names, err error) {
		c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
		c.Pairing = newPairing(t, c.Store, "", server.Address(partner))
		err = c.Prefetch(t.Context(), func(find listing.Find) error { return find("/a.png", "a.png") }, found.find)
		return found, err
	}
	if found, err := list("{name}"); err != nil || len(found) != 1 {
		t.Errorf("a missing partner: %q, %v", found, err)
	}
	server.Refuse("", webtest.Reset)
	if found, err := list("{name}"); !errors.As(err, new(*raster.InputError)) || found != nil {
		t.Errorf("an outage: %q, %v", found, err)
	}
	for _, partner := range []string{"{n}.png", "{page}.png"} { // their values are not known yet
		if _, err := list(partner); err != nil {
			t.Errorf("%s: %v", partner, err)
		}
	}
}

// pairedGroup returns the only group of some files in dir, and a Catalog that knows it.
func pairedGroup(t *testing.T, dir, pattern, files string, o raster.Options) (*listing.Catalog, *listing.Group) {
	t.Helper()
	var found []listing.Found
	for name := range strings.FieldsSeq(files) {
		found = append(found, listing.Found{Path: dir + "/" + name, Name: name})
	}
	grouping := listing.ParseGrouping(dir+"/"+pattern, "")
	outputs, err := listing.ParsePattern("", "", grouping)
	must(t, err)
	c, group := new(listing.Catalog), grouping.Group(found)[0]
	c.Pairing, err = listing.NewPairing(c.Store, pattern, o, outputs)
	must(t, err)
	must(t, c.AddGroup(group))
	return c, group
}

// The partner of a group lies along the axes along which its name changes.
func TestPartnersOfAGroup(t *testing.T) {
	const pattern, files = "{w}_{c}_{z}.pgm", "a_x_1.pgm a_x_2.pgm a_y_1.pgm a_y_2.pgm"
	dir := t.TempDir()
	for _, c := range []struct{ name, partner, along, want string }{
		{"m", "{w}.pgm", "", "a.pgm"},
		{"m", "{z}.pgm", "z", "1.pgm 2.pgm"},
		{"m", "{c}.pgm", "c", "x.pgm y.pgm"},
		{"m", "{c}{z}.pgm", "cz", "x1.pgm x2.pgm y1.pgm y2.pgm"},
		{"m", "{w}_{c}_{z}.pgm", "cz", files},
		{raster.GridName, "{w}_{c}_{z}.pgm", "cz", files},
		{raster.GridName, "{z}.pgm", "z", "1.pgm 2.pgm"},
		{"m", "{w}_x_{z}{c}.pgm", "cz", "a_x_1x.pgm a_x_2x.pgm a_x_1y.pgm a_x_2y.pgm"},
	} {
		catalog, group := pairedGroup(t, dir, pattern, files, withPartner(c.name, dir+"/"+c.partner))
		all, err := catalog.Pairing.Names(group.Name, 1, 0)
		must(t, err)
		got := all[0].File
		if all[0].Along != "" {
			got = strings.Join(all[0].Files.Names, " ")
		}
		if all[0].Along != c.along || strings.ReplaceAll(got, dir+"/", "") != c.want {
			t.Errorf("%+v: %s along %q", c, got, all[0].Along)
		}
	}
}

// Each group has its own stack of partners, even if the pattern is the same for all.
func TestGroupsWithOtherDatesHaveOtherPartners(t *testing.T) {
	dir := newFolder(t, "1.pgm 2.pgm 3.pgm")
	const pattern = "{w}_{t}.pgm"
	o := withPartner("m", dir+"/{t}.pgm")
	c, first := pairedGroup(t, dir, pattern, "a_1.pgm a_2.pgm", o)
	_, second := pairedGroup(t, dir, pattern, "b_2.pgm b_3.pgm", o)
	must(t, c.AddGroup(second))
	a, errA := c.Pairing.Of(t.Context(), first.Name, 1, 0)
	b, errB := c.Pairing.Of(t.Context(), second.Name, 2, 0)
	must(t, errors.Join(errA, errB))
	if a.Sum() == b.Sum() || a[0].Shown != dir+"/{t}.pgm" {
		t.Errorf("%+v and %+v", a[0], b[0])
	}
}

func TestFolderAsAPartnerNeedsOneImage(t *testing.T) {
	dir := newFolder(t, "a.pgm")
	must(t, os.Mkdir(dir+"/empty", 0o777))
	t.Cleanup(worker.StopReaders)
	for partner, fact := range map[string]string{"/empty": " 0 ", "": "no-python"} {
		o := withPartner("m", dir+partner)
		o.Reader = &worker.Reader{Source: []byte("def group_files("), Python: dir + "/no-python"}
		p, err := listing.NewPairing(anywhere.Store{}, "", o, newPattern(t, "", ""))
		must(t, err)
		if err := p.CheckShared(t.Context()); !testfacts.States(err, "m=", fact) {
			t.Errorf("%q: %v", partner, err)
		}
	}
}

func TestGridIsTheGroupsOwnFile(t *testing.T) {
	dir := t.TempDir()
	o := withPartner(raster.GridName, dir+"/{w}_B4_*.pgm")
	c, group := pairedGroup(t, dir, "{w}_{c}_*.pgm", "a_B1_60m.pgm a_B4_10m.pgm", o)
	if got, err := c.Pairing.Names(group.Name, 1, 0); err != nil || got[0].Along != "" || got[0].File != dir+"/a_B4_10m.pgm" {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestIncompleteGroupIsNotComputed(t *testing.T) {
	dir := newFolder(t, "a_1.pgm a_2.pgm a_4.pgm m1.pgm")
	o := withPartner("m", dir+"/m{z}.pgm")
	c, group := pairedGroup(t, dir, "{w}_{z}.pgm", "a_1.pgm a_2.pgm a_4.pgm", o)
	if _, err := c.Entry(t.Context(), group.Path); !errors.As(err, new(*raster.InputError)) || !testfacts.States(err, "z=3") {
		t.Errorf("a missing slice: %v", err)
	}
	if _, err := c.Pairing.Names(group.Name, 1, 0); !testfacts.States(err, "z=3") {
		t.Errorf("the partners of a missing slice: %v", err)
	}

	c, group = pairedGroup(t, dir, "{w}_{z}.pgm", "a_1.pgm a_2.pgm", o)
	if _, err := c.Pairing.Of(t.Context(), group.Name, 1, 0); !testfacts.States(err, "m2.pgm") {
		t.Errorf("a missing slice of the partner: %v", err)
	}
	write(t, dir+"/m2.pgm", pixel)
	c, group = pairedGroup(t, dir, "{w}_{z}.pgm", "a_1.pgm a_2.pgm", o)
	if got, err := c.Pairing.Of(t.Context(), group.Name, 1, 0); err != nil || got[0].Files.Files != 2 {
		t.Errorf("a whole partner: %v, %v", got, err)
	}
}
