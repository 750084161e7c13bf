package zarr

import (
	"fmt"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
)

func TestListedLabelsAreFoundByTheImage(t *testing.T) {
	for _, zarr2 := range []bool{false, true} {
		f := writtenMap(t, zarr2)
		parent, err := f.store("").Parent()
		if err != nil {
			t.Fatal(err)
		}

		list, _ := LabelsFiles(parent)
		list = LabelsFolder + "/" + list
		for _, name := range []string{"cells", "nuclei"} {
			if f.files[list], err = Listed(parent, f.files[list], name); err != nil {
				t.Fatal(err)
			}
		}

		if got := first(t, f.store("")).LabelFolders(); !slices.Equal(got, []string{"labels/cells", "labels/nuclei"}) {
			t.Errorf("Zarr 2 %t: got %q", zarr2, got)
		}
		if again, err := Listed(parent, f.files[list], "cells"); again != nil || err != nil {
			t.Errorf("Zarr 2 %t: listing a name again gave %s, %v", zarr2, again, err)
		}
	}
}

func TestADamagedListOfLabelsIsNotReplaced(t *testing.T) {
	for _, old := range []string{`{"attributes": `, `{"attributes": []}`, `{"attributes": {"ome": {"labels": "cells"}}}`} {
		if text, err := Listed(new(metadata.Parent), []byte(old), "nuclei"); text != nil || err == nil {
			t.Errorf("%s: got %s, %v", old, text, err)
		}
	}
}

func TestOnlyAnIntactImageIsAParent(t *testing.T) {
	for name, s := range map[string]Store{"a plate": plateFolder(t).store(""), "an array": shardedFolder(t).store("")} {
		if p, err := s.Parent(); p != nil || err != nil {
			t.Errorf("%s: got %+v, %v", name, p, err)
		}
	}

	f := writtenMap(t, false)
	delete(f.files, "0/zarr.json")
	if p, err := f.store("").Parent(); err == nil {
		t.Errorf("an image without its level: got %+v", p)
	}
}

func TestTheNoticeCountsLabelsThatItDoesNotName(t *testing.T) {
	var names []string
	for letter := 'a'; letter <= 'z'; letter++ {
		names = append(names, fmt.Sprintf("labels/%c", letter))
	}

	if got := LabelsNotices(names).Lines(); !testfacts.StateEach(got, "labels/a labels/h 18") {
		t.Errorf("got %q, want 8 names and the number of the others", got)
	}
}

// Viewers lay labels over their image, so both must have the same axes and levels, and cover the same ground.
func TestLabelsFitTheirParent(t *testing.T) {
	image := metadata.Axis{Size: 16, Step: 0.5, Origin: 0.25, Unit: "µm"}
	o, f := onePixel(), newFolder(t)
	o.Width, o.Height, o.Labels, o.Legend = 8, 8, true, `{"colors":[{"label-value":1,"rgba":[255,0,0,255]}]}`
	o.Parent = &metadata.Parent{Axes: "czyx", Levels: 3, X: image, Y: image}
	writeMetadata(t, f, NewWriter(o))

	want := metadata.Axis{Size: 8, Step: 1, Origin: 0.5, Unit: "µm"}
	if got, err := f.store("").Parent(); err != nil || got.Axes != "czyx" || got.Levels != 3 || got.X != want {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, _ := metadata.CutLegend(first(t, f.store("")).Metadata(0, 0).Texts); got != o.Legend {
		t.Errorf("got the legend %s", got)
	}
}
