package metadata

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmp"
	"halorun/internal/testutil/testfacts"
)

func TestChanged(t *testing.T) {
	ascii := func(number uint16, text string) Tag {
		return Tag{number, 2, uint64(len(text) + 1), []byte(text + "\x00")}
	}
	const other = `<Item name="AREA_OR_POINT">Area</Item>`
	m := Metadata{
		EXIF: described("ImageJ=1.54f\nimages=5\nslices=5\nunit=um\nmin=190.0\nmax=1705.0\n", ""),
		Geo: []Tag{
			ascii(tagGDALMetadata, "<GDALMetadata>\n  <Item sample=\"0\" name=\"STATISTICS_MAXIMUM\">1705</Item>\n  "+other+"\n"+
				"<Item name=\"STATISTICS_MEAN\"\n>9</Item></GDALMetadata>"),
			ascii(tagGDALNoData, "-9999"),
		},
	}
	got, notices := m.Changed()
	got, _, _ = got.Described(Image{Meta: m}, Capacity{EXIF: MaxEXIF, Geo: MaxGeo})
	if text := string(got.Geo[0].Data); len(got.Geo) != 1 || strings.Contains(text, "STATISTICS") || !strings.Contains(text, other) || got.Geo[0].Count != uint64(len(text)) {
		t.Errorf("%+v", got.Geo)
	}
	if !testfacts.StateEach(notices.Lines(), "-9999") {
		t.Errorf("%q", notices)
	}
	if text := descriptionIn(t, got.EXIF); text != "ImageJ=1.54f\nunit=um\n" {
		t.Errorf("%q", text)
	}
	if len(m.Geo) != 2 || !strings.Contains(string(m.Geo[0].Data), "STATISTICS") {
		t.Error("Changed has changed its argument")
	}
}

func TestStandaloneXMP(t *testing.T) {
	const before = `<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="r"><rdf:Description xmlns:hdrgm="http://ns.adobe.com/hdr-gain-map/1.0/"
 xmlns:Container="http://ns.google.com/photos/1.0/container/" xmlns:Item="http://ns.google.com/photos/1.0/container/item/"
 xmlns:GCamera="http://ns.google.com/photos/1.0/camera/" hdrgm:Version="1.0" GCamera:MotionPhoto="1" GCamera:PortraitVersion="2" tiff:Make="é">` +
		`<Container:Directory><rdf:Seq><rdf:li Item:Mime="video/mp4"/></rdf:Seq></Container:Directory><dc:title>kept</dc:title></rdf:Description></rdf:RDF></x:xmpmeta>`
	got := string(Metadata{XMP: []byte(before)}.standalone().XMP)
	for text, want := range map[string]bool{
		"hdrgm:Version": false, "MotionPhoto": false, "Container:Directory": false, "video": false, "PortraitVersion=\"2\"": true, "<dc:title>kept": true, "tiff:Make=\"é\"": true,
		"</rdf:Description></rdf:RDF></x:xmpmeta>": true,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("%s: %t in %s", text, !want, got)
		}
	}
	if plain := `<a b="c"/>`; string(xmp.WithoutCompanions([]byte(plain))) != plain {
		t.Error("ordinary XMP has changed")
	}
}

func TestResolutionInEXIF(t *testing.T) {
	le := binary.LittleEndian
	b := le.AppendUint32([]byte("II*\x00"), 8)
	b = directoryOf(le, b, 0, entry{exif.TagXResolution, 5, 1, 62}, entry{exif.TagYResolution, 5, 1, 62}, entry{exif.TagResolutionUnit, 3, 1, 2})
	b = append(b, make([]byte, 62-len(b))...)
	b = le.AppendUint32(le.AppendUint32(b, 300), 1)
	if r := ResolutionIn(b); r == nil || *r != (Resolution{300, 300, Inch}) {
		t.Errorf("%+v", r)
	}
	if r := ResolutionIn(described("none", "")); r != nil {
		t.Errorf("%+v", r)
	}
}

func TestRegionsSurviveOnlyAResize(t *testing.T) {
	m := Metadata{XMP: []byte(`<r xmlns:m="http://www.metadataworkinggroup.com/schemas/regions/"><m:Regions>face</m:Regions></r>`)}
	m.Derivation.Width, m.Derivation.Height = 8, 8
	for p, stays := range map[Placement]bool{{2, 0, 0, 0, 2, 0}: true, Identity: false, {-2, 0, 8, 0, 2, 0}: false} {
		if got, _ := m.Placed(p, 4, 4); bytes.Contains(got.XMP, []byte("face")) != stays || (len(got.Rest) == 0) != stays {
			t.Errorf("%v: %s, %v", p, got.XMP, got.Rest)
		}
	}
}
