package tiff

import (
	"bytes"
	"encoding/binary"
	"testing"

	"halorun/internal/samples"
	"halorun/internal/testutil/testfacts"
)

// threeSlices returns stacks of three slices of 16×16 pixels by their kind. A sample is 10·slice + band.
func threeSlices() map[string][]byte {
	files := make(map[string][]byte)
	for name, p := range map[string]testImage{
		"ImageJ":     {more: []field{ascii(tagDescription, "ImageJ=1.54\nimages=3\n")}},
		"tifffile":   {more: []field{ascii(tagDescription, `{"shape": [3, 16, 16, 3], "truncated": true}`)}},
		"STK":        {more: []field{{tagUIC2, typeRational, []uint64{1, 1, 1}}}, rows: 4},
		"one strip":  {more: []field{set(tagImageDepth, 3)}},
		"planes":     {more: []field{set(tagImageDepth, 3)}, rows: 8, planar: true, compression: compressLZW},
		"deep tiles": {more: []field{set(tagImageDepth, 3), set(tagTileDepth, 3)}, tileW: 16, tileH: 16},
	} {
		p.width, p.height, p.samples, p.bits, p.photometric = 16, 48, 3, 8, colourRGB
		p.sample = func(_, y, s int) uint64 { return uint64(y/16*10 + s) }
		const height = "\x01\x01\x04\x00\x01\x00\x00\x00"
		files[name] = bytes.Replace(p.file(), []byte(height+"\x30"), []byte(height+"\x10"), 1)
	}
	return files
}

func TestSlicesArePages(t *testing.T) {
	for name, file := range threeSlices() {
		if n, err := Pages(bytes.NewReader(file), int64(len(file))); n != 3 {
			t.Errorf("%s: %d pages, %v", name, n, err)
		}
		for page, v := range []byte{0, 0, 10, 20} {
			m, err := parse(file, Options{Page: page})
			if err != nil {
				t.Fatal(name, err)
			}
			rows, err := readWhole(m)
			if !bytes.Equal(bytes.Join(rows, nil), bytes.Repeat([]byte{v, v + 1, v + 2}, 256)) || (page == 0) != testfacts.StateEach(m.Notices.Lines(), "3 slices") {
				t.Errorf("%s, page %d: wrong pixels, or %v, %q", name, page, err, m.Notices)
			}
		}
		if _, err := parse(file, Options{Page: 4}); err == nil {
			t.Errorf("%s has a fourth page", name)
		}
	}
}

type unreadCase struct {
	file  []byte
	o     Options
	facts []string
}

func unreadCases() map[string]unreadCase {
	with := func(more ...field) []byte { return linkedParts(inStrip(4, 4, more...)) }
	info := make([]byte, 112)
	binary.LittleEndian.PutUint32(info[108:], uint32(len(with(ascii(tagLSM, string(info))))))
	lsm, _ := binary.Append(with(ascii(tagLSM, string(info))), binary.LittleEndian, []uint32{28, 3, 0, 16, 0xff0000, 0xff00, 0xff})
	green := make([]byte, 768)
	for i := range 256 {
		green[256+i] = byte(i)
	}
	luts := with(field{tagImageJCounts, typeLong, []uint64{12, 768}}, ascii(tagImageJ, "JIJIstul\x01\x00\x00\x00"+string(green)))
	ome := func(colour string) field {
		return ascii(tagDescription, `<OME><Channel ID="0" Color="`+colour+`"/></OME>`)
	}
	imageJ := ascii(tagDescription, "ImageJ=1.54\nimages=2\n")
	return map[string]unreadCase{
		"mask":            {file: linkedParts(inStrip(4, 4), inStrip(4, 4, set(tagNewSubfileType, subfileMask))), facts: []string{"mask"}},
		"missing slices":  {with(imageJ), Options{Page: 1}, []string{"2 slices"}},
		"slices in pages": {linkedParts(inStrip(4, 4, imageJ), inStrip(4, 4)), Options{Page: 1}, nil},
		"LSM":             {file: lsm, facts: []string{"bands=3,2,1"}},
		"ImageJ":          {file: luts, facts: []string{"channel green"}},
		"OME":             {linkedParts(inStrip(4, 4, ome("-16776961")), inStrip(4, 4)), Options{Page: 2}, []string{"channel red"}},
		"white OME":       {file: with(ome("-1"))},
	}
}

func TestUnreadPartsHaveNotices(t *testing.T) {
	for name, c := range unreadCases() {
		if m, err := parse(c.file, c.o); err != nil {
			t.Error(name, err)
		} else if !testfacts.StateEach(m.Notices.Lines(), c.facts...) {
			t.Errorf("%s: %q", name, m.Notices)
		}
	}
	if m, err := parse(unreadCases()["LSM"].file, Options{}, samples.Options{Bands: []int{3, 2, 1}}); err != nil || len(m.Notices) > 0 {
		t.Errorf("LSM as declared: %+v, %v", m, err)
	}
}

func TestFaxPaperIsWhite(t *testing.T) {
	p := testImage{order: binary.LittleEndian}
	// In Group 4, a bit 1 repeats the row above, and the row above the first is white.
	m, err := parse(p.directory([]byte("II*\x00\x00\x00\x00\x00\xff\x00\x10\x01"), []field{
		set(tagWidth, 8), set(tagHeight, 8), set(tagCompression, compressFax4), set(tagStripOffsets, 8), set(tagStripByteCounts, 4),
	}, 4, 0), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if rows, err := readWhole(m); err != nil || rows[7][7] != 255 || len(m.Corrections) != 1 {
		t.Error(rows, err, m.Corrections)
	}
}
