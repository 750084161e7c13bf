package raster

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"image"
	"image/png"
	"os"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
)

// TestFramesOfWebP compares each frame of an animation with what libwebp draws. Frames cover parts,
// are blended, and are disposed of.
func TestFramesOfWebP(t *testing.T) {
	path := fixture{Image: "animation.webp"}.path()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if n, err := Pages(local.Read(context.Background(), f), 0); n != 5 || err != nil {
		t.Fatalf("%d frames, %v", n, err)
	}
	for page := range 7 {
		o := roomy
		o.Page, o.Alpha = page, AlphaKeep
		if page == 6 {
			if _, err := Open(local.Read(context.Background(), f), "", o); !testfacts.States(err, "6", "5") {
				t.Error(err)
			}
			continue
		}
		r := openFileWith(t, path, o)
		if got := readAll(t, r); !bytes.Equal(got.data, drawn(t, max(1, page))) {
			t.Errorf("frame %d has other pixels", page)
		}
		if notices := r.Info().Notices; (page == 0) != testfacts.StateEach(notices.Lines(), "5 option page") {
			t.Errorf("frame %d: %q", page, notices)
		}
	}
}

// drawn returns the pixels of a frame of animation.webp.
func drawn(t *testing.T, page int) []byte {
	t.Helper()
	f, err := os.Open(fmt.Sprintf("testdata/expected/animation-%d.png", page))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	m, err := png.Decode(f)
	if err != nil {
		t.Fatal(err)
	}
	return m.(*image.NRGBA).Pix
}

// webpWith returns a WebP with more chunks after the image.
func webpWith(t testing.TB, name string, chunks ...string) []byte {
	b := bytes.Clone(fixtureBytes(t, name))
	for i := 0; i < len(chunks); i += 2 {
		b = append(b, chunks[i]...)
		b = binary.LittleEndian.AppendUint32(b, uint32(len(chunks[i+1])))
		b = append(append(b, chunks[i+1]...), make([]byte, len(chunks[i+1])%2)...)
	}
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)-8))
	return b
}

func TestMetadataOfWebP(t *testing.T) {
	full := fullMetadata()
	b := webpWith(t, "lossy.webp", "ICCP", string(full.ICC), "UNKN", "own", "EXIF", string(full.EXIF), "XMP ", string(full.XMP))
	path := t.TempDir() + "/a.webp"
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	in := openFile(t, path).Info()
	in.Meta, _ = in.UpToDate()
	if !bytes.Equal(in.Meta.ICC, full.ICC) || (metadata.Metadata{EXIF: in.Meta.EXIF}).Orientation() != 1 || !bytes.Contains(in.Meta.XMP, []byte(`Orientation="1"`)) {
		t.Errorf("%+v", in.Meta)
	}
}

func TestBadWebPs(t *testing.T) {
	lossy, alpha, animation := fixtureBytes(t, "lossy.webp"), fixtureBytes(t, "lossy-alpha.webp"), fixtureBytes(t, "animation.webp")
	edited := func(b []byte, at int, to ...byte) []byte {
		b = bytes.Clone(b)
		copy(b[at:], to)
		return b
	}
	tests := map[string]struct {
		file  []byte
		facts string
	}{
		"cut short":           {lossy[:len(lossy)/2], "short"},
		"no picture":          {[]byte("RIFF\x04\x00\x00\x00WEBPVP8X"), "image"},
		"other size":          {edited(alpha, 24, 99), "100 23"},
		"not a first picture": {edited(lossy, 20, lossy[20]|1), "complete"},
		"frame outside":       {edited(animation, bytes.Index(animation, []byte("ANMF"))+8, 9), "outside"},
		"no complete frame":   {animation[:80], "frame"},
	}
	for name, test := range tests {
		if _, err := readBytes(t, test.file, roomy); !testfacts.States(err, strings.Fields(test.facts)...) {
			t.Errorf("%s: %v", name, err)
		}
	}
	p, err := readBytes(t, animation[:len(animation)-9], roomy)
	if err != nil || p.width != 23 {
		t.Errorf("an animation whose last frame is cut short: %v", err)
	}
}
