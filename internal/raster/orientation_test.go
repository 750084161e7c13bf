package raster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/storage/local"
)

// In every format, the image is turned once: as EXIF says (in a TIFF, its directory), or else as
// XMP says. Afterwards both say that it is upright.
func TestOrientationOfEXIFOrXMP(t *testing.T) {
	exif := func(tag, o byte) []byte {
		return []byte{'M', 'M', 0, '*', 0, 0, 0, 8, 0, 1, 1, tag, 0, 3, 0, 0, 0, 1, 0, o, 0, 0, 0, 0, 0, 0}
	}
	xmp := func(o int) []byte {
		return fmt.Appendf(nil, `<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">`+
			`<rdf:Description xmlns:t="http://ns.adobe.com/tiff/1.0/"><t:Orientation>%d</t:Orientation></rdf:Description></rdf:RDF></x:xmpmeta>`, o)
	}
	const orientation, other = 0x12, 0x0e
	for _, c := range []struct {
		meta metadata.Metadata
		want int
	}{
		{metadata.Metadata{XMP: xmp(6)}, 6},
		{metadata.Metadata{XMP: xmp(6), EXIF: exif(other, 3)}, 6},
		{metadata.Metadata{XMP: xmp(6), EXIF: exif(orientation, 1)}, 1},
		{metadata.Metadata{XMP: xmp(1), EXIF: exif(orientation, 6)}, 6},
		{metadata.Metadata{XMP: xmp(9)}, 1},
	} {
		for _, format := range []string{"jpeg", "png", "tiff"} {
			path := filepath.Join(t.TempDir(), "picture")
			writeImage(t, path, format, c.meta)
			in := openFile(t, path).Info()
			if turned := in.Width == 2; turned != (c.want == 6) {
				t.Errorf("%s with %s and %x: %d×%d", format, c.meta.XMP, c.meta.EXIF, in.Width, in.Height)
			}
			in.Meta, _ = in.UpToDate()
			if o := in.Meta.Orientation(); o != 1 {
				t.Errorf("%s: the metadata still says orientation %d", format, o)
			}
		}
	}
}

// writeImage writes an image of 3×2 pixels with the given metadata. A TIFF's directory has no
// orientation, unless EXIF has one.
func writeImage(t *testing.T, path, format string, m metadata.Metadata) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	p := newPixels(3, 2, 3)
	o := p.output(format)
	o.Meta = m
	w := NewWriter(context.Background(), local.Of(f), o, false)
	if err := errors.Join(w.Begin(), w.WriteRows(0, p.rows(0, 2)), w.Finish(), f.Close()); err != nil {
		t.Fatal(err)
	}
	if format != "tiff" {
		return
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	upright := []byte{0x12, 1, 3, 0, 1, 0, 0, 0, 1, 0}
	changed := bytes.Clone(upright)
	exif := (metadata.Metadata{EXIF: m.EXIF})
	if bytes.Contains(m.EXIF, []byte{1, 0x12}) {
		changed[8] = byte(exif.Orientation())
	} else {
		changed[0] = 0x13 // a tag that does not exist
	}
	if b = bytes.Replace(b, upright, changed, 1); !bytes.Contains(b, changed) {
		t.Fatal("the directory has no orientation")
	}
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}
