package zarr

import (
	"testing"

	"halorun/internal/option"
)

func TestShapesWithoutNames(t *testing.T) {
	for name, c := range map[string]struct {
		shape                 []int
		bands, pages, notices int
	}{
		"a photograph":   {[]int{20, 30, 3}, 3, 1, 0},
		"planar bands":   {[]int{3, 20, 30}, 3, 1, 1},
		"a stack":        {[]int{10, 20, 30}, 1, 10, 1},
		"as in OME-Zarr": {[]int{2, 6, 5, 20, 30}, 6, 10, 1},
	} {
		f := newFolder(t)
		f.putArray("", c.shape)

		m := first(t, f.store(""))
		if m.Levels[0].Width != 30 || m.Bands != c.bands || len(m.Notices) != c.notices {
			t.Errorf("%s: got the width %d, %d bands and the notices %q", name, m.Levels[0].Width, m.Bands, m.Notices.Lines())
		}
		if planes, err := m.Planes(); err != nil || len(planes.Places) != c.pages {
			t.Errorf("%s: got %d planes, %v; want %d", name, len(planes.Places), err, c.pages)
		}
	}
}

func TestGivenAxesNeedALetterForEachDimension(t *testing.T) {
	if _, err := Flat(nil, 0, Element{Size: 1}, []int{2, 3, 4}, false, "yx"); option.Blamed(err) != "axes" {
		t.Errorf("got %v, want an error about that option", err)
	}
}

// spatial:dimensions names the rows first.
func TestGeoZarrOverridesTheOrderOfUnknownAxes(t *testing.T) {
	f := newFolder(t)
	f.putArray("", []int{2, 5, 3}, jsonObject{
		"dimension_names": []string{"time", "i", "j"}, "attributes": jsonObject{"spatial:dimensions": []string{"j", "i"}},
	})

	if l := first(t, f.store("")).Levels[0]; l.Width != 5 || l.Height != 3 {
		t.Errorf("got %d×%d pixels, want 5×3", l.Width, l.Height)
	}
}
