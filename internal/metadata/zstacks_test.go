package metadata

import (
	"fmt"
	"testing"
)

func contentsOf(description string, directories, bands int) *Contents {
	return ReadContents([]byte(description), directories, func(int) int { return bands })
}

func TestZStacks(t *testing.T) {
	ome := func(pixels, data string) string {
		return `<OME UUID="a"><Image><Pixels ` + pixels + `>` + data + `</Pixels></Image></OME>`
	}
	for description, want := range map[string]string{
		"":                                       "[]",
		"ImageJ=1\nimages=6\n":                   "[]",
		"ImageJ=1\nchannels=2\nslices=3\n":       "[[0 2 4] [1 3 5]]",
		"ImageJ=1\nslices=2\nframes=3\n":         "[[0 1] [2 3] [4 5]]",
		"ImageJ=1\nimages=7\nslices=7\n":         "error",
		ome(`SizeZ="1" SizeC="1" SizeT="1"`, ""): "[]",
		ome(`SizeZ="7"`, ""):                     "error",
		ome(`SizeZ="3" SizeT="2" DimensionOrder="XYTZC"`, ""):                                                         "[[0 2 4] [1 3 5]]",
		ome(`SizeZ="2" SizeC="2"`, `<TiffData IFD="4" PlaneCount="2"/><TiffData IFD="0" FirstC="1" PlaneCount="2"/>`): "[[0 1] [4 5]]",
		ome(`SizeZ="2"`, `<TiffData IFD="0"/><TiffData IFD="0" FirstZ="1"><UUID>b</UUID></TiffData>`):                 "error",
	} {
		stacks, err := contentsOf(description, 6, 1).ZStacks()
		if (err != nil) != (want == "error") || err == nil && fmt.Sprint(stacks) != want {
			t.Errorf("%q: %v, %v; want %s", description, stacks, err, want)
		}
	}
}

func TestAxesOfTifffile(t *testing.T) {
	for description, want := range map[string]string{
		`{"axes": "TZCYX", "shape": [2, 2, 2, 9, 9]}`: "[[0 2] [1 3] [4 6] [5 7]] false",
		`{"axes": "CZSYX", "shape": [2, 4, 3, 9, 9]}`: "[[0 1 2 3] [4 5 6 7]] false",
		`{"axes": "TYXS", "shape": [8, 9, 9, 3]}`:     "[[0] [1] [2] [3] [4] [5] [6] [7]] false",
		`{"axes": "QYX", "shape": [8, 9, 9]}`:         "[] false",
		`{"shape": [2, 4, 9, 9]}`:                     "[] false",
		`{"axes": "ZCYX", "shape": [-2, -4, 9, 9]}`:   "[] false",
		`{"axes": "ZYX", "shape": [4, 9, 9]}`:         "[] true",
		`{"axes": "ZYX", "shape": [9, 9, 9]}`:         "[] true",
	} {
		stacks, err := contentsOf(description, 8, 3).ZStacks()
		if got := fmt.Sprint(stacks, err != nil); got != want {
			t.Errorf("%s: %v, %v; want %s", description, stacks, err, want)
		}
	}
}

func TestMissingPlanesAreFound(t *testing.T) {
	const ome = `<OME UUID="a"><Image><Pixels SizeZ="4" SizeC="1" SizeT="1" DimensionOrder="XYZCT">%s</Pixels></Image></OME>`
	for description, planes := range map[string]int{
		"ImageJ=1\nimages=6\n": 6, "ImageJ=1\nchannels=2\nslices=3\n": 6, `{"axes": "ZYX", "shape": [5, 9, 9]}`: 5,
		fmt.Sprintf(ome, "<TiffData/>"): 4,
		fmt.Sprintf(ome, `<TiffData IFD="0" PlaneCount="2"/><TiffData IFD="2" FirstZ="2"><UUID>b</UUID></TiffData>`): 2,
	} {
		if all, cut := contentsOf(description, planes, 1).CheckPlanes(), contentsOf(description, planes-1, 1).CheckPlanes(); all != nil || cut == nil {
			t.Errorf("%s: %v with all planes, %v without the last", description, all, cut)
		}
	}
}

func TestNameThatPromisesOME(t *testing.T) {
	imageJ := []byte("ImageJ=1\n")
	if NameNotices("a.OME.tiff", imageJ) == nil || NameNotices("home.tif", imageJ) != nil || NameNotices("a.ome.tif", []byte(`<OME UUID="a"></OME>`)) != nil {
		t.Error("only a name with .ome and no OME-XML needs a notice")
	}
}

func TestChannelsOfImageJMayBeSamples(t *testing.T) {
	const composite = "ImageJ=1.54f\nchannels=3\nslices=2\nmode=composite\n"
	for _, c := range []struct{ pages, bands, channels int }{{2, 3, 1}, {6, 3, 3}, {6, 1, 3}} {
		contents := contentsOf(composite, c.pages, c.bands)
		if err := contents.CheckPlanes(); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		series, err := contents.Series([]int{0, 1, 2, 3, 4, 5}[:c.pages])
		if err != nil || series[0].Channels() != c.channels {
			t.Errorf("%+v: %+v, %v", c, series, err)
		}
	}
	if contentsOf(composite, 2, 1).CheckPlanes() == nil {
		t.Error("grey pages stand for three channels")
	}
}
