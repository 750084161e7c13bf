package formats

import (
	"slices"
	"testing"

	"halorun/internal/raster"
)

func TestNoticesOfJPEG(t *testing.T) {
	plain, withEXIF := picture(t, "gray.jpg"), picture(t, "orientation1.jpg")
	profile := "ICC_PROFILE\x00\x01\x01" + string(patched(make([]byte, 132), 16, "CMYK"))
	inks := picture(t, "cmyk.jpg")
	profiled := slices.Concat(inks[:2], []byte("\xff\xe2"+bigEndian(uint16(2+len(profile)))+profile), inks[2:])
	for _, c := range []struct {
		name    string
		content []byte
		srgb    bool
		notice  string
	}{
		{"a.jpg", slices.Concat(plain, plain), false, "reader=video"},
		{"a.mjpeg", slices.Concat(withEXIF, withEXIF), false, "reader=video"},
		{"a.jpg", slices.Concat(withEXIF, withEXIF), false, ""}, // a photograph with its preview
		{"a.MRXS", plain, false, "reader=openslide"},
		{"a.jpg", profiled, false, "approximate"},
		{"a.jpg", profiled, true, "approximate"},
		{"a.jpg", inks, false, ""},
	} {
		in, _, err := (&memoryFiles{contents: contents{c.name: c.content}}).read(t, c.name, asking(raster.Request{SRGB: c.srgb}))
		must(t, err)
		for _, fact := range []string{"reader=video", "reader=openslide", "approximate"} {
			if mentions(in.Notices, fact) != (fact == c.notice) {
				t.Errorf("%s, want %q: %q", c.name, c.notice, in.Notices)
			}
		}
	}
}
