package raster

import (
	"bytes"
	"image"
	"image/jpeg"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/testutil/testfacts"
)

// A shrunk JPEG has the same pixels whether its rows are read in order or apart. Its size is
// rounded up, and other formats keep theirs.
func TestShrink(t *testing.T) {
	for name, full := range map[string][2]int{
		"420.jpg": {47, 35}, "440.jpg": {47, 35}, "restarts.jpg": {47, 35}, "progressive.jpg": {47, 35},
		"cmyk.jpg": {47, 35}, "gray.jpg": {47, 35}, "orientation6.jpg": {35, 47}, "rgb8.png": {23, 17},
	} {
		for _, by := range []int{1, 2, 4, 8} {
			o := Options{Request: Request{MaxPixels: 47 * 35, Copy: source.Copy{Shrink: by}}}
			want, err := readBytes(t, fixtureBytes(t, name), o)
			if err != nil {
				t.Fatal(name, err)
			}
			divisor := by
			if name == "rgb8.png" {
				divisor = 1
			}
			if w, h := (full[0]+divisor-1)/divisor, (full[1]+divisor-1)/divisor; want.width != w || want.height != h {
				t.Errorf("%s at 1/%d has %d×%d pixels, not %d×%d", name, by, want.width, want.height, w, h)
			}
			o.Parallel = true
			if got := readAll(t, openFileWith(t, fixture{Image: name}.path(), o)); !bytes.Equal(got.data, want.data) {
				t.Errorf("%s at 1/%d differs if its rows are read apart", name, by)
			}
		}
	}
}

func TestShrinkRefuses(t *testing.T) {
	b := fixtureBytes(t, "420.jpg")
	if _, err := readBytes(t, b, Options{Request: Request{MaxPixels: 1 << 30, Copy: source.Copy{Shrink: 3}}}); !testfacts.States(err, "1/3", "1/8") {
		t.Error(err)
	}
	// The limit applies to the full size.
	if _, err := readBytes(t, b, Options{Request: Request{MaxPixels: 47*35 - 1, Copy: source.Copy{Shrink: 8}}}); !testfacts.States(err, "47×35") {
		t.Error(err)
	}
}

// The search for entry points would take longer than a turned thumbnail saves.
func TestTurnedThumbnailNeedsNoEntryPoints(t *testing.T) {
	var plain bytes.Buffer
	if err := jpeg.Encode(&plain, image.NewGray(image.Rect(0, 0, 1200, 64)), nil); err != nil {
		t.Fatal(err)
	}
	const turned = "\xff\xd8\xff\xe1\x00\x22Exif\x00\x00II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00\x06\x00\x00\x00\x00\x00\x00\x00"
	path := filepath.Join(t.TempDir(), "turned.jpg")
	if err := os.WriteFile(path, append([]byte(turned), plain.Bytes()[2:]...), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, by := range []int{1, 2, 8} {
		r := openFileWith(t, path, Options{Request: Request{MaxPixels: 1 << 20, Parallel: true, Copy: source.Copy{Shrink: by}}})
		if has := r.Entries() != nil; has != (by == 1) {
			t.Errorf("entry points at 1/%d: %v", by, has)
		}
	}
}
