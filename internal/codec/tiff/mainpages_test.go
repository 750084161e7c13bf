package tiff

import (
	"bytes"
	"encoding/binary"
	"io"
	"testing"
)

func sourceOf(t *testing.T, file []byte) *Source {
	t.Helper()
	s, err := List(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestMainPages(t *testing.T) {
	ome := func(images string) field { return ascii(tagDescription, `<OME UUID="a">`+images+`</OME>`) }
	const (
		one   = `<Image><Pixels><TiffData IFD="0"/></Pixels></Image>`
		two   = `<Image><Pixels SizeZ="2"><TiffData IFD="0" PlaneCount="2"/></Pixels></Image>`
		label = `<Image Name="label image"><Pixels><TiffData IFD="2"/></Pixels></Image>`
		well  = `<Image Name="well B"><Pixels><TiffData IFD="2"/></Pixels></Image>`
		away  = `<TiffData IFD="0" FirstZ="1"><UUID>b</UUID></TiffData>`
	)
	full, small := inTiles(64, 48), inTiles(20, 20)
	qpi := func(kind string) field {
		return ascii(tagDescription, "<PerkinElmer-QPI-ImageDescription><ImageType>"+kind+"</ImageType>")
	}
	cut := linkedParts(full)
	binary.LittleEndian.PutUint32(cut[len(cut)-4:], 1<<20)
	for name, c := range map[string]struct {
		file  []byte
		pages int // 0 if refused
	}{
		"document":         {linkedParts(full, full, small), 3},
		"Aperio":           {linkedParts(inTiles(64, 48, ascii(tagDescription, "Aperio")), inStrip(16, 12), inTiles(32, 24)), 1},
		"QPTIFF":           {linkedParts(inTiles(64, 48, qpi("FullResolution")), full, inStrip(16, 12, qpi("Thumbnail"))), 2},
		"scattered planes": {linkedParts(inTiles(64, 48, qpi("FullResolution")), small, full), 0},
		"label":            {linkedParts(inTiles(64, 48, ome(two+label)), full, small), 2},
		"segmentation":     {linkedParts(inTiles(64, 48, ome(two+label)), full, full), 3},
		"another image":    {linkedParts(inTiles(64, 48, ome(two+well)), full, small), 3},
		"image elsewhere":  {linkedParts(inTiles(64, 48, ome(one+`<Image><Pixels>`+away+`</Pixels></Image>`))), 1},
		"plane elsewhere":  {linkedParts(inTiles(64, 48, ome(`<Image><Pixels SizeZ="2"><TiffData IFD="0"/>`+away+`</Pixels></Image>`))), 0},
		"axes elsewhere":   {linkedParts(inTiles(64, 48, ome(`<BinaryOnly/>`))), 0},
		"cut stack":        {linkedParts(inStrip(8, 8, ascii(tagDescription, "ImageJ=1\nimages=900\n"))), 0},
		"bands as images":  {linkedParts(inTiles(64, 48, ascii(tagDescription, "ImageJ=\nimages=3\nchannels=3\n"))), 1},
		"cut chain":        {cut, 0},
	} {
		pages, _, err := sourceOf(t, c.file).MainPages()
		if (err != nil) != (c.pages == 0) || err == nil && pages != c.pages {
			t.Errorf("%s: %d pages, %v", name, pages, err)
		}
	}
	slide := linkedParts(inTiles(64, 48, ome(one+label)), small, small)
	if m, err := parse(slide, Options{}); err != nil || m.Width != 64 || len(m.Notices) == 0 {
		t.Errorf("a slide with a tiled label: %+v, %v", m, err)
	}
}
