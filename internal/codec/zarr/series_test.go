package zarr

import (
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// partsAt returns the attribute of a plate with its wells, or of a well with its images.
func partsAt(kind string, paths ...string) jsonObject {
	parts := []jsonObject{}
	for _, p := range paths {
		parts = append(parts, jsonObject{"path": p})
	}
	return jsonObject{kind: jsonObject{map[string]string{plate: "wells", well: "images"}[kind]: parts}}
}

// plateFolder returns a plate with two fields in the well A/1, and none in B/1.
func plateFolder(t *testing.T) *folder {
	f := newFolder(t)
	f.putOME("", partsAt(plate, "A/1", "B/1"))
	f.putOME("A/1", partsAt(well, "0", "1"))
	f.putOME("B/1", partsAt(well))
	f.putImage("A/1/0", "y x", []int{4, 4})
	f.putImage("A/1/1", "y x", []int{4, 4})
	return f
}

// seriesFolder returns the layout of bioformats2raw. Series i has the width i+1.
func seriesFolder(t *testing.T, count int) *folder {
	f := newFolder(t)
	f.putOME("", jsonObject{bioformats: 3})
	for i := range count {
		f.putImage(strconv.Itoa(i), "y x", []int{4, i + 1})
	}
	return f
}

func TestSeriesWithoutAListHaveConsecutiveNumbers(t *testing.T) {
	for count := 1; count < 10; count++ {
		f := seriesFolder(t, count)
		f.openErrors[strconv.Itoa(count)+"/zarr.json"] = fs.ErrPermission // some servers answer so for missing files
		f.putImage(strconv.Itoa(count+1), "y x", []int{4, 4})
		s := distant(f.store(""))

		c, err := s.Contents()
		if err != nil || len(c.Folders) != count {
			t.Fatalf("got %q, %v; want %d series", c.Folders, err, count)
		}
		for i := range count {
			m, err := s.Image(Contents{Format: c.Format, Folders: c.Folders}, i) // as a rank gets them
			if err != nil || m.Levels[0].Width != i+1 {
				t.Errorf("series %d of %d is another image: %v", i, count, err)
			}
		}
	}
}

func TestEmptyWellsHaveNoFields(t *testing.T) {
	c, err := plateFolder(t).store("").Contents()
	if err != nil || !slices.Equal(c.Folders, []string{"A/1/0", "A/1/1"}) {
		t.Errorf("got %q, %v", c.Folders, err)
	}
}

func TestDamagedPlates(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(f *folder)
		fact  string
	}{
		"a well outside":      {func(f *folder) { f.putOME("", partsAt(plate, "../A/1")) }, "../A/1"},
		"a well twice":        {func(f *folder) { f.putOME("", partsAt(plate, "A/1", "A/1/")) }, "A/1"},
		"a missing well":      {func(f *folder) { delete(f.files, "B/1/zarr.json") }, "B/1"},
		"an image for a well": {func(f *folder) { f.putImage("B/1", "y x", []int{4, 4}) }, "B/1/zarr.json"},
		"only empty wells":    {func(f *folder) { f.putOME("A/1", partsAt(well)) }, "plate"},
		"a group for a field": {func(f *folder) { f.putGroup("A/1/0", nil) }, "A/1/0/zarr.json"},
	} {
		f := plateFolder(t)
		c.spoil(f)

		contents, err := f.store("").Contents()
		if err == nil {
			_, err = f.store("").Image(contents, 0)
		}
		if !testfacts.States(err, c.fact) {
			t.Errorf("%s: got %v, want an error with %q", name, err, c.fact)
		}
	}
}

func TestALayoutWithoutSeriesIsRefused(t *testing.T) {
	if _, err := seriesFolder(t, 0).store("").First(); !testfacts.States(err, "0") {
		t.Errorf("got %v, want an error about the folder 0", err)
	}
}

func TestTheNumberOfPartsIsLimited(t *testing.T) {
	if _, err := new(node).allBelow(make([]string, maxSeries+1)); !errors.Is(err, errManySeries) {
		t.Errorf("got %v, want %v", err, errManySeries)
	}
}

func TestContentsNameTheirFirstImageAndCountAll(t *testing.T) {
	for facts, s := range map[string]Store{
		"plate A/1/0 2": plateFolder(t).store(""),
		"well 0 2":      plateFolder(t).store("A/1"),
		"series 0 3":    seriesFolder(t, 3).store(""),
	} {
		if c, err := s.Contents(); err != nil || !testfacts.StateEach([]string{c.String()}, facts) {
			t.Errorf("got %q, %v; want the facts %s", c.Folders, err, facts)
		}
	}
}

func TestFirstTellsOfOtherSeries(t *testing.T) {
	for count, want := range map[int]int{1: 0, 2: 1} {
		if got := first(t, seriesFolder(t, count).store("")).Notices; len(got) != want {
			t.Errorf("%d series: got the notices %q", count, got.Lines())
		}
	}
}

func TestTheFieldsOfAllWellsAreLimited(t *testing.T) {
	f := plateFolder(t)
	f.putOME("B/1", jsonObject{well: raw(`{"images": [` + strings.Repeat("{},", maxSeries-2) + `{}]}`)})

	if _, err := f.store("").Contents(); !errors.Is(err, errManySeries) {
		t.Errorf("got %v, want %v", err, errManySeries)
	}
}
