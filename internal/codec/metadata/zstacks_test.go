package metadata

import (
	"fmt"
	"testing"
)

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
		stacks, err := ZStacks([]byte(description), 6, 1)
		if (err != nil) != (want == "error") || err == nil && fmt.Sprint(stacks) != want {
			t.Errorf("%q: %v, %v; want %s", description, stacks, err, want)
		}
	}
}
