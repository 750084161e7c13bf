package metadata

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"
)

func TestWithoutPlace(t *testing.T) {
	le := binary.LittleEndian
	b := le.AppendUint32([]byte("II*\x00"), 8)
	b = directoryOf(le, b, 0, entry{271, 2, 4, 'H' | 'a'<<8}, entry{tagGPSIFD, 4, 1, 50}, entry{34900, 3, 1, 9})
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
	got, _ := m.WithoutPlace()
	e, err := openEXIF(got.EXIF)
	if err != nil {
		t.Fatal(err)
	}
	fields, next, ok := e.directory(e.first())
	if !ok || len(fields) != 2 || fields[0].tag != 271 || fields[1].tag != 34900 || e.number(fields[1], 0) != 9 || next == 0 || e.order.Uint32(e.b[next:]) != 0 {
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
		t.Error("WithoutPlace has changed its argument")
	}
}

func TestWithoutUnusualPlaces(t *testing.T) {
	const long = "\x1c\x02\xca\x80\x02\x00\x01x"
	for xmp, damaged := range map[string]bool{`<a dji:GpsLongtitude="48"/>`: false, `<a b="R&D" exif:GPSLatitude="48"/>`: false, `<a b exif:GPSLatitude="48"/>`: true} {
		got, notices := Metadata{XMP: []byte(xmp + "\n\x00"), IPTC: []byte(long + "\x1c\x02\x5a\x00\x04Wien")}.WithoutPlace()
		if bytes.Contains(got.XMP, []byte("48")) || (notices != nil) != damaged || string(got.IPTC) != long {
			t.Errorf("%s: %s, %q, %q", xmp, got.XMP, got.IPTC, notices)
		}
	}
}
