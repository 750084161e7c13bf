package tiff

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"reflect"
	"slices"
	"testing"

	"halorun/internal/metadata"
)

// part is a directory of a test file: RGB, in tiles of 16 pixels or in one strip.
type part struct {
	width, height int
	tiled         bool
	more          []field // replace the usual fields
}

func inTiles(width, height int, more ...field) part { return part{width, height, true, more} }
func inStrip(width, height int, more ...field) part { return part{width, height, false, more} }

func ascii(tag uint16, s string) field {
	f := field{tag: tag, kind: typeASCII}
	for _, c := range []byte(s + "\x00") {
		f.values = append(f.values, uint64(c))
	}
	return f
}

// linkedParts returns a file in which the first sample of each pixel is the index of its directory,
// and the other two are the column and row of its block.
func linkedParts(parts ...part) []byte {
	le := binary.LittleEndian
	b, next := []byte("II*\x00\x00\x00\x00\x00"), uint32(0)
	for i, p := range slices.Backward(parts) {
		fields := []field{set(tagWidth, uint64(p.width)), set(tagHeight, uint64(p.height)), set(tagBits, 8), set(tagSamples, 3), set(tagPhotometric, colourRGB)}
		w, h := p.width, p.height
		if p.tiled {
			w, h, fields = 16, 16, append(fields, set(tagTileWidth, 16), set(tagTileHeight, 16))
		}
		var offsets, sizes []uint64
		for y := 0; y*h < p.height; y++ {
			for x := 0; x*w < p.width; x++ {
				offsets, sizes = append(offsets, uint64(len(b))), append(sizes, uint64(3*w*h))
				b = append(b, bytes.Repeat([]byte{byte(i), byte(x), byte(y)}, w*h)...)
			}
		}
		fields = append(fields, field{tagStripOffsets, typeLong, offsets}, field{tagStripByteCounts, typeLong, sizes})
		for _, f := range p.more {
			fields = append(slices.DeleteFunc(fields, func(old field) bool { return old.tag == f.tag }), f)
		}
		b = (&testImage{order: le}).directory(b, fields, 4, 0)
		le.PutUint32(b[len(b)-4:], next)
		next = le.Uint32(b[4:])
	}
	return b
}

func atLevel(n int) func([][2]int, int) (int, error) {
	return func([][2]int, int) (int, error) { return n, nil }
}

type slideCase struct {
	parts   []part
	page    int
	levels  []int // indices of parts; nil: the file needs a page
	microns float64
}

func slideCases() map[string]slideCase {
	reduced, grey := set(tagNewSubfileType, 1), []field{set(tagSamples, 1), set(tagPhotometric, blackIsZero)}
	scale := func(more ...field) []field {
		perCentimetre := []uint64{20000<<32 | 1}
		return append(more, field{tagXResolution, typeRational, perCentimetre}, field{tagYResolution, typeRational, perCentimetre}, set(tagResolutionUnit, 3))
	}
	ndpi := func(lens float32, plane uint64) []field {
		return scale(set(tagNDPI, 1), field{tagLens, 11, []uint64{uint64(math.Float32bits(lens))}}, set(tagFocalPlane, plane))
	}
	qpi := func(kind string, more ...field) []field {
		return scale(append(more, ascii(tagDescription, "<PerkinElmer-QPI-ImageDescription><ImageType>"+kind+"</ImageType>"))...)
	}
	const spacing = `<DataObject ObjectType="PixelDataRepresentation"><Attribute Name="DICOM_PIXEL_SPACING">&quot;%[1]v&quot; "%[1]v"</Attribute></DataObject>`
	xml := ascii(tagDescription, `<DataObject ObjectType="DPUfsImport"><Attribute Name="PIM_DP_SCANNED_IMAGES"><Array>
<DataObject ObjectType="DPScannedImage"><Attribute Name="DICOM_PIXEL_SPACING">"1" "1"</Attribute><Attribute Name="PIM_DP_IMAGE_DATA">LABEL</Attribute></DataObject>
<DataObject ObjectType="DPScannedImage"><Attribute Name="PIM_DP_IMAGE_TYPE">WSI</Attribute><Attribute Name="PIIM_PIXEL_DATA_REPRESENTATION_SEQUENCE"><Array>`+
		fmt.Sprintf(spacing, 0.0005)+fmt.Sprintf(spacing, 0.001)+`</Array></Attribute></DataObject></Array></Attribute></DataObject>`)
	title := ascii(tagDescription, "Aperio Image Library\n80x48|AppMag = 20|MPP = 0.5")
	svs := []part{inTiles(80, 48, title), inStrip(20, 12, title), inTiles(40, 24), inStrip(10, 6, reduced)}
	planes := []part{
		inStrip(80, 48, ndpi(20, 7)...), inStrip(80, 48, ndpi(20, 0)...), inStrip(40, 24, ndpi(10, 7)...), inStrip(40, 24, ndpi(10, 0)...),
		inStrip(20, 12, ndpi(-1, 0)...),
	}
	full, half := inTiles(80, 48, qpi("FullResolution", grey...)...), inTiles(40, 24, qpi("ReducedResolution", append(grey, reduced)...)...)
	two := []part{inTiles(80, 48), inTiles(40, 24, reduced), inTiles(80, 48), inTiles(40, 24, reduced)}
	return map[string]slideCase{
		"Aperio":       {svs, 0, []int{0, 2}, 0.5},
		"thumbnail":    {svs, 2, []int{1}, 2},
		"NDPI":         {planes, 0, []int{1, 3}, 0.5},
		"other plane":  {planes, 1, []int{0, 2}, 0.5},
		"Philips":      {[]part{inTiles(80, 48, xml), inTiles(64, 48, reduced), inStrip(9, 9)}, 0, []int{0, 1}, 0.5},
		"brightfield":  {[]part{inTiles(80, 48, qpi("FullResolution")...), inStrip(20, 12, qpi("Thumbnail")...), inStrip(40, 24, qpi("ReducedResolution")...)}, 0, []int{0, 2}, 0.5},
		"fluorescence": {parts: []part{full, full, half, half}},
		"channel":      {[]part{full, full, half, half}, 2, []int{1, 3}, 0.5},
		"pyramid":      {[]part{inTiles(80, 48, scale()...), inTiles(40, 24), inStrip(20, 12)}, 0, []int{0, 1}, 0.5},
		"unsorted":     {[]part{inTiles(80, 48), inTiles(20, 12, reduced), inTiles(40, 24, set(tagNewSubfileType, 5)), inTiles(40, 24, reduced)}, 0, []int{0, 3, 1}, 0},
		"damaged":      {[]part{inTiles(80, 48), inTiles(40, 24, reduced, ascii(tagWidth, "x"))}, 0, []int{0}, 0},
		"two pages":    {parts: two},
		"first page":   {two, 1, []int{0, 1}, 0},
		"second page":  {two, 2, []int{2, 3}, 0},
		"appended":     {[]part{two[0], two[2], two[1]}, 2, []int{1}, 0},
		"other shape":  {parts: []part{inTiles(80, 48), inTiles(32, 32)}},
		"document":     {parts: []part{inStrip(80, 48), inStrip(40, 24)}},
	}
}

func TestEachLevelHasItsPixelsAndItsScale(t *testing.T) {
	for name, c := range slideCases() {
		b := linkedParts(c.parts...)
		if _, err := parse(b, Options{Page: c.page, Level: atLevel(len(c.levels))}); err == nil || errors.As(err, new(*metadata.PagesError)) != (c.levels == nil) {
			t.Errorf("%s, after the last level: %v", name, err)
		}
		for n, index := range c.levels {
			m, err := parse(b, Options{Page: c.page, Level: atLevel(n)})
			if err != nil {
				t.Fatalf("%s, level %d: %v", name, n, err)
			}
			want, by := []byte{byte(index)}, float64(int(1)<<n)
			if c.parts[index].tiled && m.Channels == 3 {
				want = append(want, 0, byte((m.Height-1)/16))
			}
			if rows, err := readWhole(m); err != nil || !bytes.HasPrefix(rows[0], want[:1]) || m.Channels == 3 && !bytes.HasPrefix(rows[m.Height-1], want) {
				t.Errorf("%s, level %d: other pixels than %v, or %v", name, n, want, err)
			}
			if m.Downsample != [2]float64{by, by} || m.Levels[n] != [2]int{m.Width, m.Height} || m.Width<<n != m.Levels[0][0] {
				t.Errorf("%s, level %d: width %d, downsample %v, levels %v", name, n, m.Width, m.Downsample, m.Levels)
			}
			placed, _ := m.Meta.Placed(metadata.Placement{by, 0, 0, 0, by, 0}, m.Width, m.Height)
			if got := cmp.Or(placed.Written(1).PixelSize(), new(metadata.PixelSize)); got.X != by*c.microns {
				t.Errorf("%s, level %d: pixels of %v", name, n, got)
			}
			for _, stale := range []string{"LABEL", "Aperio", "QPI", fmt.Sprint("MPP = ", c.microns*by/2)} {
				if bytes.Contains(placed.EXIF, []byte(stale)) {
					t.Errorf("%s, level %d: the metadata has %q", name, n, stale)
				}
			}
		}
	}
}

func TestDescribeWorksWhereParseRefuses(t *testing.T) {
	kind := []field{set(tagCompression, 33003), set(tagBits, 32), set(tagSampleFormat, sampleFloat), set(tagStripOffsets, 1<<30)}
	b := linkedParts(inTiles(80, 48, kind...), inTiles(80, 48))
	level := metadata.Level{Width: 80, Height: 48, Tiled: true, BlockWidth: 16, BlockHeight: 16, Compression: nameJPEG2000}
	want := &Description{Level: level, Sample: "float32", Bands: 3, Pages: 2, Levels: []metadata.Level{level}, Orientation: 1}
	want.Meta.Derivation = metadata.Stored(3)
	if got, err := Describe(bytes.NewReader(b), int64(len(b))); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestNDPIBeyond4GiB(t *testing.T) {
	const far = 1 << 32
	le := binary.LittleEndian
	b := linkedParts(inStrip(8, 8, set(tagNDPI, 1), ascii(tagMake, "Hamamatsu")))
	b[8] = 99
	at := int(le.Uint32(b[4:]))
	b = le.AppendUint32(b, 0)
	for i := range int(le.Uint16(b[at:])) {
		b = le.AppendUint32(b, map[uint16]uint32{tagStripOffsets: 1, tagMake: 1}[le.Uint16(b[at+2+12*i:])])
	}
	f, err := os.OpenFile(writeFile(t, "far.ndpi", le.AppendUint32(b[:8:8], 1)), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(b, far); err != nil {
		t.Fatal(err)
	}
	m, err := parseFrom(f, far+int64(len(b)), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if rows, err := readWhole(m); err != nil || rows[0][0] != 99 || !bytes.Contains(m.Meta.EXIF, []byte("Hamamatsu")) {
		t.Errorf("got %v, %q, %v", rows, m.Meta.EXIF, err)
	}
}

func FuzzSlides(f *testing.F) {
	for _, c := range slideCases() {
		f.Add(linkedParts(c.parts...), c.page, 1)
	}
	f.Fuzz(func(t *testing.T, b []byte, page, level int) {
		d, err := Describe(bytes.NewReader(b), int64(len(b)))
		if err == nil {
			placed, _ := d.Meta.Placed(metadata.Placement{2, 1, 0, -1, 2, 0}, 1, 1)
			placed.Written(1).PixelSize()
		}
		if m, err := parse(b, Options{Page: page, Level: atLevel(level)}); err == nil && m.Width*m.Height < 1<<16 && m.Memory() < 1<<24 {
			_, _ = readWhole(m)
		}
	})
}
