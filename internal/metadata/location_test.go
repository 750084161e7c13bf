package metadata

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"halorun/internal/metadata/exif"
)

func TestWithoutPlace(t *testing.T) {
	le := binary.LittleEndian
	b := le.AppendUint32([]byte("II*\x00"), 8)
	b = directoryOf(le, b, 0, entry{271, 2, 4, 'H' | 'a'<<8}, entry{exif.TagGPSIFD, 4, 1, 50}, entry{34855, 3, 1, 9})
	b = append(b, make([]byte, 50-len(b))...)
	b = directoryOf(le, b, 0, entry{2, 5, 3, 68})
	b = append(b, bytes.Repeat([]byte("G"), 24)...)
	m := Metadata{
		EXIF: b,
		XMP: []byte(`<rdf:RDF><rdf:Description xmlns:exif="http://ns.adobe.com/exif/1.0/" xmlns:photoshop="http://ns.adobe.com/photoshop/1.0/" exif:GPSLatitude="48,12N"
 exif:FNumber="4/1" photoshop:City="Wien" photoshop:Credit="me"><exif:GPSLongitude>16,22E</exif:GPSLongitude></rdf:Description></rdf:RDF>`),
		IPTC:  []byte("\x1c\x02\x5a\x00\x04Wien\x1c\x02\x78\x00\x03abc"),
		Texts: []Text{{"exif:GPSInfo", "1"}, {"Comment", "c"}},
	}
	got, _ := m.withoutPlace()
	e, err := exif.Open(got.EXIF)
	if err != nil {
		t.Fatal(err)
	}
	fields, next, ok := e.Directory(e.First())
	if !ok || len(fields) != 2 || fields[0].Tag != 271 || fields[1].Tag != 34855 || e.Number(fields[1], 0) != 9 || next == 0 || e.Order.Uint32(e.Bytes[next:]) != 0 {
		t.Errorf("%+v, %d", fields, next)
	}
	if bytes.Contains(got.EXIF, []byte("GG")) {
		t.Error("the numbers are still there")
	}
	for text, want := range map[string]bool{"GPS": false, "Wien": false, "16,22E": false, "FNumber": true, "Credit": true} {
		if strings.Contains(string(got.XMP), text) != want {
			t.Errorf("%s: %t in %s", text, !want, got.XMP)
		}
	}
	if string(got.IPTC) != "\x1c\x02\x78\x00\x03abc" || len(got.Texts) != 1 {
		t.Errorf("%q, %q", got.IPTC, got.Texts)
	}
	if !bytes.Contains(m.EXIF, []byte("GG")) || len(m.Texts) != 2 {
		t.Error("withoutPlace has changed its argument")
	}
}

func TestWithoutUnusualPlaces(t *testing.T) {
	const long = "\x1c\x02\x78\x80\x02\x00\x01x"
	for xmp, damaged := range map[string]bool{`<a dji:GpsLongtitude="48"/>`: false, `<a b="R&D" exif:GPSLatitude="48"/>`: false, `<a b exif:GPSLatitude="48"/>`: true} {
		got, notices := Metadata{XMP: []byte(xmp + "\n\x00"), IPTC: []byte(long + "\x1c\x02\x5a\x00\x04Wien")}.withoutPlace()
		if bytes.Contains(got.XMP, []byte("48")) || (notices != nil) != damaged || string(got.IPTC) != long {
			t.Errorf("%s: %s, %q, %q", xmp, got.XMP, got.IPTC, notices)
		}
	}
}

// exifHolding returns EXIF data with one value. All tags but the last lead to its directory.
func exifHolding(mark, value string, tags ...uint16) []byte {
	b := orders[mark].AppendUint32([]byte(mark), 8)
	for i, tag := range tags {
		e := entry{tag, exif.TypeLong, 1, uint32(len(b) + 18)}
		if i == len(tags)-1 {
			e.kind, e.count = typeUndefined, uint32(len(value))
		}
		b = directoryOf(orders[mark], b, 0, e)
	}
	return append(b, value...)
}

func dataset(number byte, value string) string {
	return string([]byte{iptcMark, 2, number, byte(len(value) >> 8), byte(len(value))}) + value
}

// holdersOfXML returns metadata with the XML in each container that can hold XML.
func holdersOfXML(text string) []Metadata {
	all := []Metadata{
		{XMP: []byte(text)},
		{Texts: []Text{{Comment, text}}},
		{Geo: []Tag{{tagGDALMetadata, 2, uint64(len(text)), []byte(text)}}},
	}
	for mark := range orders {
		for _, tags := range [][]uint16{{tagXMP}, {exif.TagDescription}, {exif.TagExifIFD, tagXMP}, {exif.TagExifIFD, exif.TagInteropIFD, tagXMP}} {
			all = append(all, Metadata{EXIF: exifHolding(mark, text, tags...)})
		}
	}
	return all
}

// holdersOfText returns metadata with the text in each container that can hold text.
func holdersOfText(text string) []Metadata {
	caption, wide := dataset(120, text), strings.Join(strings.Split(text, ""), "\x00")
	all := append(holdersOfXML("<a><b>"+text+"</b></a>"), Metadata{IPTC: []byte(caption)}, Metadata{Texts: []Text{{"Title", text}}})
	for tag, value := range map[uint16]string{
		exif.TagDescription: text, tagUserComment: "ASCII\x00\x00\x00" + text, tagXPTitle: wide,
		tagIPTC: caption, tagPhotoshop: string(PhotoshopIPTC([]byte(caption))),
	} {
		all = append(all, Metadata{EXIF: exifHolding("MM\x00*", value, exif.TagExifIFD, tag)})
	}
	return all
}

// wantAfterFilter checks whether a text is still anywhere in the metadata without the place.
func wantAfterFilter(t *testing.T, text string, want bool, all ...Metadata) {
	t.Helper()
	for _, m := range all {
		got, _ := m.withoutPlace()
		left := fmt.Sprintf("%s %s %s %s", got.EXIF, got.XMP, got.IPTC, got.Texts)
		for _, tag := range got.Geo {
			left += string(tag.Data)
		}
		if strings.Contains(strings.ReplaceAll(left, "\x00", ""), text) != want {
			t.Errorf("%q is in %q: %t", text, left, !want)
		}
	}
}

func TestNoContainerKeepsAPlace(t *testing.T) {
	for _, property := range []string{
		`<b dji:GpsLatitude="4821"/>`, `<City xmlns="http://ns.adobe.com/photoshop/1.0/">4821</City>`,
		`<geo:long>4821</geo:long>`, `<b c:HomeLat="4821"/>`, `<Item name="EXIF_GPSLatitude">(4821)</Item>`,
		`<!-- exif:GPSLatitude="4821" -->`, `<b c="lat=&quot;4821&quot;"/>`, `<b gps="1"><![CDATA[<lat>1.4821</lat>]]></b>`,
		`<p><name>exif-ifd3-GPSLatitude</name><value>4821/1</value></p>`, `<m><Value>4821</Value><Key>Longitude</Key></m>`,
		`<e:LocationShown><li>4821</li></e:LocationShown>`, `<b GCamera:hdrp_makernote="4821"/>`,
	} {
		all := holdersOfXML(`<a exif:SubjectLocation="kept">` + property + `</a>`)
		wantAfterFilter(t, "4821", false, all...)
		wantAfterFilter(t, "kept", true, all...)
	}
	wantAfterFilter(t, "4821", false, holdersOfXML("<a><exif:GPSLatitude>4821")...)
	wantAfterFilter(t, "4821", false, holdersOfXML("<a/>\x00GPS 4821")...)
	for _, text := range []string{
		"at 12.4821, -16.3731", "+12.4821+016.3731/", "-0.4821 36.817", `12°30'1.4821"N`, "Lat: 12.4821", "geo:12.4821,3",
		`{"longitude": 4821}`, "$GPGGA,1,4821.03,N,01131.00,E", "N12.4821 E16.3", "12.4821° S, 16.3° W",
		"4821" + base64.StdEncoding.EncodeToString(make([]byte, 90)),
	} {
		wantAfterFilter(t, "4821", false, holdersOfText(text)...)
	}
	for _, text := range []string{
		"A long day in 2021, 30° in the shade", "iPhone 15 back camera 6.765mm f/1.78", "Привет, мир", "Ver.1.100 2.0",
		"2024:01:02 10:11:12", "AppMag = 20|MPP = 0.4990|Left = 25.691574|Top = 23.449873", strings.Repeat("0f", 32),
	} {
		wantAfterFilter(t, text, true, holdersOfText(text)...)
	}
}

func TestWhatCannotBeSearchedIsDropped(t *testing.T) {
	const secret = "secret"
	all := []Metadata{
		{IPTC: []byte(dataset(202, secret))},
		{Texts: []Text{{"Raw profile type APP5", secret}}},
		{Texts: []Text{{Comment, "\x01" + secret}}},
		{Geo: []Tag{{tagTiepoints, exif.TypeDouble, 1, []byte(secret + "  ")}}},
	}
	for _, tags := range [][]uint16{{exif.TagExifIFD, tagMakerNote}, {50740}, {tagPhotoshop}, {exif.TagSubIFDs, exif.TagGPSIFD, 2}, {exif.TagThumbnail}} {
		all = append(all, Metadata{EXIF: exifHolding("II*\x00", secret, tags...)})
	}
	for _, m := range all {
		if _, notices := m.withoutPlace(); len(notices) != 1 {
			t.Errorf("%+v: notices %q", m, notices)
		}
	}
	wantAfterFilter(t, secret, false, append(all,
		Metadata{EXIF: exifHolding("II*\x00", secret, exif.TagExifIFD, exif.TagGPSIFD, 2)},
		Metadata{EXIF: append(exifHolding("II*\x00", "a camera", 271), secret...)})...)
}

func FuzzWithoutPlace(f *testing.F) {
	for _, m := range holdersOfText("lat=1.5") {
		f.Add(m.EXIF, m.XMP, m.IPTC)
	}
	f.Fuzz(func(t *testing.T, data, packet, iptc []byte) {
		m := Metadata{EXIF: bytes.Clone(data), XMP: bytes.Clone(packet), IPTC: bytes.Clone(iptc)}
		got, _ := m.withoutPlace()
		if _, err := exif.Sanitise(got.EXIF); got.EXIF != nil && err != nil {
			t.Error(err)
		}
		if !reflect.DeepEqual(m, Metadata{EXIF: data, XMP: packet, IPTC: iptc}) {
			t.Error("withoutPlace has changed its argument")
		}
	})
}
