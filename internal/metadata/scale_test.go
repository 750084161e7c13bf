package metadata

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"halorun/internal/metadata/exif"
	"halorun/internal/testutil/testfacts"
)

// described returns EXIF data with a description, and a text after it.
func described(description, after string) []byte {
	order := binary.LittleEndian
	b := order.AppendUint32([]byte("II*\x00"), 8)
	b = directoryOf(order, b, 0, entry{exif.TagDescription, 2, uint32(len(description) + 1), 38}, entry{305, 2, uint32(len(after)), uint32(38 + len(description) + 1)})
	return append(append(b, description+"\x00"...), after...)
}

func descriptionIn(t *testing.T, data []byte) string {
	t.Helper()
	e, err := exif.Open(data)
	if err != nil {
		t.Fatal(err)
	}
	_, text := e.Description()
	return string(text)
}

const omeHead = `<?xml version="1.0" encoding="UTF-8"?><!-- <Pixels PhysicalSizeX="9"/> --><OME xmlns="http://www.openmicroscopy.org/Schemas/OME/2016-06"><Image ID="Image:0" Name="SizeX=&quot;70&quot;">`

// Placements and what becomes of descriptions and resolutions. The pixels of OME-XML and ImageJ
// are described at https://docs.openmicroscopy.org/ome-model/ and in ImageJ's TiffEncoder.
func TestPlacedScale(t *testing.T) {
	half, turn, tilt := Placement{2, 0, 0, 0, 2, 0}, Placement{0, 1, 0, -1, 0, 50}, Placement{0.8, 0.6, 0, -0.6, 0.8, 9}
	shear := Placement{1, 0.5, 0, 0, 1, 0}
	perCM := func(x, y float64) *Resolution { return &Resolution{x, y, Centimetre} }
	ratio := func(x, y float64) *Resolution { return &Resolution{x, y, NoUnit} }
	pixels := func(attributes string) string {
		return omeHead + `<Pixels ` + attributes + `><TiffData/></Pixels></Image></OME>`
	}
	for name, test := range map[string]struct {
		p          Placement
		old        string
		resolution *Resolution
		want       string
		wanted     *Resolution
		notices    []string
	}{
		"OME": {half, pixels(`SizeX="70" SizeY='50' SizeZ="3" PhysicalSizeX="0.65" PhysicalSizeY="0.1" PhysicalSizeZ="2"`), perCM(118, 118),
			pixels(`SizeX="35" SizeY='25' SizeZ="3" PhysicalSizeX="1.3" PhysicalSizeY="0.2" PhysicalSizeZ="2"`), perCM(118, 118), nil},
		"OME and resolution": {half, pixels(`PhysicalSizeX="500" PhysicalSizeXUnit="nm" PhysicalSizeY="1"`), perCM(20000, 10000),
			pixels(`PhysicalSizeX="1000" PhysicalSizeXUnit="nm" PhysicalSizeY="2"`), perCM(10000, 5000), nil},
		"turned OME": {turn, pixels(`PhysicalSizeX="500" PhysicalSizeXUnit="nm" PhysicalSizeY="1" PhysicalSizeYUnit="µm"`), perCM(20000, 10000),
			pixels(`PhysicalSizeY="500" PhysicalSizeYUnit="nm" PhysicalSizeX="1" PhysicalSizeXUnit="µm"`), perCM(10000, 20000), nil},
		"tilted OME":        {tilt, pixels(`PhysicalSizeX="2" PhysicalSizeY="2"`), nil, pixels(`PhysicalSizeX="2" PhysicalSizeY="2"`), nil, nil},
		"sheared OME":       {shear, pixels(`PhysicalSizeX="2" PhysicalSizeY="2"`), perCM(5000, 5000), pixels(` `), nil, []string{"physical"}},
		"OME without sizes": {half, pixels(`PhysicalSizeX="unknown" SizeC="1"`), nil, pixels(`PhysicalSizeX="unknown" SizeC="1"`), nil, nil},
		"ImageJ": {half, "ImageJ=1.53t\nunit=\\u00B5m\nxorigin=10.0\nmin=0.0\n", ratio(3, 5),
			"ImageJ=1.53t\nunit=\\u00B5m\nxorigin=5\nyorigin=0\nmin=0.0\n", ratio(1.5, 2.5), nil},
		"turned ImageJ":          {turn, "ImageJ=1.53t\nunit=mm\nyunit=nm\n", ratio(3, 5), "ImageJ=1.53t\nyunit=mm\nunit=nm\n", ratio(5, 3), nil},
		"tilted ImageJ":          {tilt, "ImageJ=1.53t\nunit=mm\nmax=9\n", ratio(3, 5), "ImageJ=1.53t\nmax=9\n", nil, []string{"physical"}},
		"ImageJ without a scale": {half, "ImageJ=1.53t\nimages=3\n", perCM(118, 118), "ImageJ=1.53t\nimages=3\n", perCM(118, 118), nil},
		"text":                   {half, "taken with ImageJ=1\nunit=mm\nPhysicalSizeX=\"2\"", ratio(3, 5), "taken with ImageJ=1\nunit=mm\nPhysicalSizeX=\"2\"", ratio(3, 5), nil},
		"another XML":            {half, `<a><Pixels PhysicalSizeX="2"/></a>`, nil, `<a><Pixels PhysicalSizeX="2"/></a>`, nil, nil},
	} {
		in := Metadata{EXIF: described(test.old, "after"), Resolution: test.resolution}
		got, notices := in.Placed(test.p, 35, 25)
		if text := descriptionIn(t, got.EXIF); text != test.want || !testfacts.StateEach(notices.Lines(), test.notices...) {
			t.Errorf("%s: %s\nis not %s\n%q", name, text, test.want, notices)
		}
		if got, want := got.Resolution, test.wanted; (got == nil) != (want == nil) || got != nil && *got != *want {
			t.Errorf("%s: resolution %v, not %v", name, got, want)
		}
		if !bytes.Equal(in.EXIF, described(test.old, "after")) || !bytes.Contains(got.EXIF, []byte("after")) {
			t.Errorf("%s: the argument or another text changed", name)
		}
	}
}

func FuzzDescription(f *testing.F) {
	f.Add(omeHead+`<Pixels SizeX="70" SizeY='50' PhysicalSizeX="0.65" PhysicalSizeXUnit="µm" PhysicalSizeY="1"/></Image></OME>`, 2.0, 0.0)
	f.Add("ImageJ=1.53t\nunit=um\nyunit=nm\nxorigin=10.0\n", 0.0, 1.0)
	f.Fuzz(func(t *testing.T, text string, a, b float64) {
		if len(text) < 4 || strings.Contains(text, "\x00") {
			return
		}
		in := Metadata{EXIF: described(text, "after"), Resolution: &Resolution{3, 5, NoUnit}}
		got, _ := in.Placed(Placement{a, b, 1, -b, a, 2}, 70, 50)
		placed := descriptionIn(t, got.EXIF)
		if !isImageJ([]byte(text)) && !isOME([]byte(text)) && placed != text {
			t.Errorf("the text %q became %q", text, placed)
		}
		if isImageJ([]byte(text)) != isImageJ([]byte(placed)) || isOME([]byte(text)) != isOME([]byte(placed)) {
			t.Errorf("%q became %q, which other programs read", text, placed)
		}
		if r := got.Resolution; r != nil && !r.Valid() {
			t.Errorf("resolution %v", r)
		}
		// A quarter turn and the one back cancel each other, except for rounding.
		if a == 0 && math.Abs(b) == 1 && isOME([]byte(text)) {
			back, _ := got.Placed(Placement{0, -b, 0, b, 0, 0}, 70, 50)
			there, _ := back.Placed(Placement{0, b, 0, -b, 0, 0}, 70, 50)
			if again := descriptionIn(t, there.EXIF); again != placed {
				t.Errorf("%q becomes %q", placed, again)
			}
		}
	})
}
