package metadata

import "testing"

// TestHasPosition also checks that withoutPlace removes every position that is found.
func TestHasPosition(t *testing.T) {
	gps := func(degrees string) []byte {
		const end = "\x00\x00\x00\x00"
		return []byte("II*\x00\x08\x00\x00\x00" +
			"\x01\x00\x25\x88\x04\x00\x01\x00\x00\x00\x1a\x00\x00\x00" + end +
			"\x01\x00\x02\x00\x05\x00\x01\x00\x00\x00\x2c\x00\x00\x00" + end + degrees + "\x00\x00\x00\x01\x00\x00\x00")
	}
	for want, all := range map[bool][]Metadata{
		true: {
			{EXIF: gps("\x30")}, {XMP: []byte(`<a exif:GPSLatitude="48,12.5N"/>`)}, {XMP: []byte(`<a><GpsLongtitude>-0.12</GpsLongtitude></a>`)},
			{Texts: []Text{{"exif:GPSLatitude", "48/1"}}}, {Geo: []Tag{{Number: 33922}}},
		},
		false: {{}, {EXIF: gps("\x00")}, {XMP: []byte(`<a exif:GPSVersionID="2.2.0.0" b="1.2345, 2.3456"/>`)}, {Texts: []Text{{"Title", "Room 12"}}}},
	} {
		for _, m := range all {
			if stripped, _ := m.withoutPlace(); m.HasPosition() != want || stripped.HasPosition() {
				t.Errorf("%+v: %v, and %v without the place", m, m.HasPosition(), stripped.HasPosition())
			}
		}
	}
}
