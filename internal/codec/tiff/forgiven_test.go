package tiff

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// edited returns the file of an image whose entries edit has changed, dropped or added.
func edited(t testing.TB, p *testImage, edit func(map[uint16]field)) []byte {
	t.Helper()
	b := p.file()
	at := int(p.order.Uint32(b[4:]))
	d, err := (&file{src: bytes.NewReader(b), size: int64(len(b)), order: p.order}).directoryAt(uint64(at))
	if err != nil {
		t.Fatal(err)
	}
	entries := make(map[uint16]field)
	for tag, e := range d.entries {
		vs, err := d.wholes(e, 1<<16)
		if err != nil {
			t.Fatal(err)
		}
		entries[tag] = field{tag, e.kind, vs}
	}
	edit(entries)
	var fields []field
	for _, f := range entries {
		fields = append(fields, f)
	}
	return p.directory(b[:at:at], fields, 4, 0)
}

// libtiff reads these files, although they break the rules of TIFF.
func TestForgivesWhatLibtiffForgives(t *testing.T) {
	more := func(tag uint16, v uint64) func(map[uint16]field) {
		return func(m map[uint16]field) {
			f := m[tag]
			f.values = append(slices.Clone(f.values), v)
			m[tag] = f
		}
	}
	move := func(m map[uint16]field, from, to uint16) {
		f := m[from]
		delete(m, from)
		f.tag = to
		m[to] = f
	}
	tests := map[string]struct {
		tiled bool
		edit  func(map[uint16]field)
	}{
		"tiles in the tags of strips": {true, func(m map[uint16]field) {
			move(m, tagTileOffsets, tagStripOffsets)
			move(m, tagTileByteCounts, tagStripByteCounts)
		}},
		"sizes of tiles in the tag of strips": {true, func(m map[uint16]field) { move(m, tagTileByteCounts, tagStripByteCounts) }},
		"strips in the tags of tiles": {false, func(m map[uint16]field) {
			move(m, tagStripOffsets, tagTileOffsets)
			move(m, tagStripByteCounts, tagTileByteCounts)
		}},
		"sizes of zero": {false, func(m map[uint16]field) {
			m[tagStripByteCounts] = field{tagStripByteCounts, typeLong, make([]uint64, len(m[tagStripByteCounts].values))}
		}},
		"no sizes":             {false, func(m map[uint16]field) { delete(m, tagStripByteCounts) }},
		"a size too few":       {true, func(m map[uint16]field) { f := m[tagTileByteCounts]; f.values = f.values[1:]; m[tagTileByteCounts] = f }},
		"an offset too many":   {false, more(tagStripOffsets, 1<<32-1)},
		"a size too many":      {false, more(tagStripByteCounts, 1<<32-1)},
		"BitsPerSample":        {false, more(tagBits, 1)},
		"SampleFormat":         {true, func(m map[uint16]field) { m[tagSampleFormat] = field{tagSampleFormat, typeShort, []uint64{1, 1, 1, 3}} }},
		"an empty ExtraSample": {false, func(m map[uint16]field) { m[tagExtraSamples] = field{tagExtraSamples, typeShort, nil} }},
	}
	for name, test := range tests {
		for _, compression := range []int{compressNone, compressLZW, compressDeflate} {
			if name == "a size too few" && compression != compressNone {
				continue // the first sizes would be wrong
			}
			p := &testImage{width: 61, height: 47, samples: 3, bits: 8, photometric: colourRGB, rows: 10, compression: compression}
			if test.tiled {
				p.tileW, p.tileH = 32, 16
			}
			p.sample = func(x, y, s int) uint64 { return hash(x, y, s, 8) }
			m, err := parse(edited(t, p, test.edit), Options{})
			if err != nil {
				t.Errorf("%s, compression %d: %v", name, compression, err)
				continue
			}
			got, err := readWhole(m)
			if err == nil {
				err = equalRows(got, p.pixels(p.eight))
			}
			if err != nil {
				t.Errorf("%s, compression %d: %v", name, compression, err)
			}
		}
	}
}

// Equal strips and tiles may be stored once, so that a file is smaller than its pixels.
func TestSharedBlocks(t *testing.T) {
	for _, tiled := range []bool{false, true} {
		for _, compression := range []int{compressNone, compressDeflate} {
			p := &testImage{width: 640, height: 480, samples: 1, bits: 8, photometric: blackIsZero, rows: 16, compression: compression, once: true}
			if tiled {
				p.tileW, p.tileH = 64, 16
			}
			p.sample = func(x, y, s int) uint64 { // only the first row of blocks has content
				if y < 16 {
					return hash(x, y, s, 8)
				}
				return 255
			}
			b := p.file()
			if len(b) > p.width*p.height/8 {
				t.Fatalf("the file has %d bytes", len(b))
			}
			m, err := parse(b, Options{})
			if err != nil {
				t.Fatal(err)
			}
			got, err := readWhole(m)
			if err == nil {
				err = equalRows(got, p.pixels(p.eight))
			}
			if err != nil {
				t.Errorf("tiled %v, compression %d: %v", tiled, compression, err)
			}
			if rowBytes, offset, ok := m.Place(); ok && !bytes.Equal(b[offset(479):][:rowBytes], got[479]) {
				t.Errorf("the last row is not at byte %d", offset(479))
			}
		}
	}
}

// A damaged link after the last page does not matter. The user learns of it.
func TestForgivesLinksToNowhere(t *testing.T) {
	for _, pages := range []int{1, 3} {
		b := chain(pages, -1)
		binary.LittleEndian.PutUint32(b[len(b)-4:], 1<<30)
		if n, err := Pages(bytes.NewReader(b), int64(len(b))); n != pages || err != nil {
			t.Errorf("%d pages, not %d; %v", n, pages, err)
		}
		for page := 1; page <= pages; page++ {
			m, err := parse(b, Options{Page: page})
			if err != nil {
				t.Fatal(err)
			}
			if told := slices.ContainsFunc(m.Notices.Lines(), func(s string) bool { return strings.Contains(s, "next page") }); told != (page == pages) {
				t.Errorf("page %d of %d: %q", page, pages, m.Notices)
			}
		}
	}
	if _, err := parse(chain(1, 0), Options{}); err != nil {
		t.Errorf("a page that links to itself: %v", err)
	}
}

// A second band of which ExtraSamples says nothing is dropped, as by libtiff.
func TestForgivesAnUnmarkedBand(t *testing.T) {
	for _, more := range [][]field{nil, {{tagExtraSamples, typeShort, nil}}} {
		p := kinds()["ga"]
		p.extra, p.more = nil, more
		path := writeFile(t, "two.tif", p.file())
		m, got := readPath(t, path, Options{})
		if err := equalRows(got, opened(t, path, 1, "tiff2rgba", "-c", "none")); err != nil || !testfacts.StateEach(m.Notices.Lines(), "option bands=2") {
			t.Errorf("%v: %q, %v", more, m.Notices, err)
		}
	}
}
