package metadata

import (
	"bytes"
	"strings"
	"testing"

	"halorun/internal/metadata/xmltext"
)

const omeStack = `<OME UUID="u"><Image Name="other"><Pixels SizeZ="1"><TiffData IFD="0"/></Pixels></Image><Image>` +
	`<Pixels DimensionOrder="XYCZT" Type="uint16" SizeX="6" SizeY="4" SizeZ="3" SizeC="2" SizeT="1" PhysicalSizeX="2">` +
	`<Channel Name="DAPI"/><Channel Name="GFP"/><TiffData IFD="1" PlaneCount="6"><UUID FileName="in.tif">u</UUID></TiffData>` +
	`<Plane TheZ="1" TheC="0" DeltaT="7"/><Plane TheZ="1" TheC="1" DeltaT="8"/></Pixels></Image></OME>`

var holdsAll = Capacity{EXIF: MaxEXIF, XMP: MaxXMP, Geo: MaxGeo, Texts: AllTexts}

func small(bands int) Derivation {
	k := Stored(bands)
	k.Width, k.Height = 6, 4
	return k
}

func TestOfPlane(t *testing.T) {
	const imageJ = "ImageJ=1\nchannels=2\nslices=3\nunit=um\n"
	for _, c := range []struct {
		text      string
		directory int
		want      string
	}{
		{omeStack, 4, `<OME ><Image><Pixels DimensionOrder="XYCZT" Type="uint16" SizeX="6" SizeY="4" SizeZ="1" SizeC="1" SizeT="1" PhysicalSizeX="2">` +
			`<Channel Name="GFP"/><TiffData IFD="0" PlaneCount="1"/><Plane TheZ="0" TheC="0" DeltaT="8"/></Pixels></Image></OME>`},
		{omeStack, 7, ""},
		{strings.Replace(omeStack, ">u<", ">another file<", 1), 4, ""},
		{imageJ + "max=9\n", 2, imageJ + "max=9\n"},
		{imageJ + "max=9\n", 3, imageJ},
		{imageJ, 6, ""},
	} {
		if got := (Derivation{}).OfPlane([]byte(c.text), c.directory); string(got) != c.want {
			t.Errorf("directory %d: got %s, want %s", c.directory, got, c.want)
		}
	}
}

// Descriptions become true wherever they are, and only those that change count as corrected.
func TestDescribed(t *testing.T) {
	half, grey := small(3).placed(Placement{2, 0, 0, 0, 2, 0}, 3, 2), small(3).Computed(Mixes, 1)
	ome := func(pixels string) string { return "<OME><Image><Pixels " + pixels + "</Pixels></Image></OME>" }
	rgb := ome(`SizeC="3"><Channel Name="HE" SamplesPerPixel="3"/>`)
	for _, c := range []struct {
		k         Derivation
		old, want string
	}{
		{small(3), `{"shape":[1,4,6,3]}`, `{"shape":[1,4,6,3]}`},
		{small(3), `{"shape": [3, 4, 6], "axes": "SYX"}`, `{"shape": [4, 6, 3], "axes": "YXS"}`},
		{half, `{"shape": [4, 6, 3], "by": "me", "pixel_size": 2}`, `{"shape": [2, 3, 3], "by": "me"}`},
		{half, `{"shape": [4, 6, 3], "x": NaN}`, ""},
		{grey, "shape=(4, 6, 3)", "shape=(4, 6)"},
		{small(3), rgb, rgb},
		{grey, rgb, ome(`SizeC="1"><Channel ID="Channel:0:0" SamplesPerPixel="1"/>`)},
		{small(1), ome(`Type="uint16" SizeT="9">`), ome(`Type="uint8" SizeT="1">`)},
		{small(1), `<OME><BinaryOnly MetadataFile="a"/></OME>`, ""},
		{grey, "ImageJ=1\ncf=0\nc0=5\nvunit=HU\n", "ImageJ=1\n"},
		{half, `<MetaData><prop id="pixel-size-x" value="6"/></MetaData>`, ""},
		{half, "a door, width=80", "a door, width=80"},
	} {
		in := Metadata{EXIF: described(c.old, "after"), Texts: []Text{{Comment, c.old}}, Derivation: c.k}
		in.XMP = []byte("<dc:description><rdf:li>" + strings.ReplaceAll(c.old, "<", "&lt;") + "</rdf:li></dc:description>")
		if !(Metadata{EXIF: in.EXIF}).Written(1).Meta.HasDescriptions() {
			t.Errorf("%s is not found in EXIF", c.old)
		}
		got, corrected, _ := in.Described(Image{Meta: in}, holdsAll)
		if text := descriptionIn(t, got.EXIF); text != c.want || append(got.Texts, Text{})[0].Text != c.want {
			t.Errorf("got %s and %q, want %s", text, got.Texts, c.want)
		}
		if corrected != (c.old != c.want) || corrected == bytes.Equal(got.XMP, in.XMP) {
			t.Errorf("%s: corrected: %t, XMP %s", c.old, corrected, got.XMP)
		}
		if _, corrected, _ := in.Described(Image{Meta: in}, Capacity{}); corrected {
			t.Errorf("%s: corrected in a format without metadata", c.old)
		}
	}
}

func TestItemsFollowTheirBands(t *testing.T) {
	item := func(role, sample, value string) string {
		return `<Item name="` + strings.ToUpper(role) + `" sample="` + sample + `" role="` + role + `">` + value + "</Item>"
	}
	old := item("description", "0", "red") + item("description", "1", "nir") + item("scale", "1", "2") + item("offset", "1", "5")
	nir, name := small(2).Picked(1, []int{2}), item("description", "0", "nir")
	for want, k := range map[string]Derivation{
		old: small(2), "": small(2).Computed(Mixes, 1), name: nir.Computed(Maps, 1),
		name + item("scale", "0", "2") + item("offset", "0", "5"):    nir,
		name + item("scale", "0", "20") + item("offset", "0", "205"): nir.Scaled(10, 100),
	} {
		var a lossReport
		if got := k.gdal([]byte(old), &a); string(got) != want || a.corrected != (want != old) {
			t.Errorf("got %s, %+v, want %s", got, a, want)
		}
	}
}

func TestUnendedItemsAreSearchedOnce(t *testing.T) {
	text := bytes.Repeat([]byte("<Item><Item/>"), 100)
	if n := len(gdalItems().FindAll(text, -1)); n != 1 || !bytes.Equal(small(1).gdal(text, new(lossReport)), text) {
		t.Errorf("%d searches, or the text has changed", n)
	}
}

func FuzzDescribed(f *testing.F) {
	for _, text := range []string{omeStack, "ImageJ=1\nslices=9\nzorigin=1\n", `{"shape": [1], "axes": "C"}`, `<Item sample="0" role="scale">1</Item>`} {
		f.Add(text, uint8(4), uint8(0))
	}
	f.Fuzz(func(t *testing.T, text string, directory, bands uint8) {
		k := small(1+int(bands%4)).Picked(1, []int{1}).Scaled(2, 1).placed(Placement{1, 0, 1, 0, 1, 0}, 3, 2)
		m := Metadata{EXIF: described(text, ""), XMP: []byte(text), Geo: []Tag{{Number: tagGDALMetadata, Data: []byte(text)}}, Derivation: k}
		m.Texts = []Text{{Comment, string(k.OfPlane([]byte(text), int(directory)))}}
		got, _, _ := m.Described(Image{Meta: m}, holdsAll)
		if after := got.description(); isOME(after) && xmltext.Parse(after) == nil {
			t.Errorf("%q became %q", text, after)
		}
	})
}
