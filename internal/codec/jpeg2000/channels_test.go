package jpeg2000

import (
	"bytes"
	"encoding/binary"
	"image"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

func box(kind string, content ...string) string {
	all := strings.Join(content, "")
	return string(binary.BigEndian.AppendUint32(nil, uint32(8+len(all)))) + kind + all
}

// withPalette returns a JP2 file whose four colours are stored as alpha of one bit, blue, green and red.
func withPalette(stream []byte) []byte {
	header := box("jp2h",
		box("colr", "\x01\x00\x00\x00\x00\x00\x10"),
		box("pclr", "\x00\x04\x04\x00\x07\x07\x07", "\x00cba", "\x01fed", "\x01ihg", "\x00lkj"),
		box("cmap", "\x00\x00\x01\x00", "\x00\x00\x01\x01", "\x00\x00\x01\x02", "\x00\x00\x01\x03"),
		box("cdef", "\x00\x04", "\x00\x00\x00\x01\x00\x00", "\x00\x01\x00\x00\x00\x03", "\x00\x02\x00\x00\x00\x02",
			"\x00\x03\x00\x00\x00\x01"),
		box("res ", box("resc", "\x00\x03\x00\x02\x00\x05\x00\x01\x03\x02")))
	return []byte(boxSignature + box("ftyp", "jp2 ") + header + box("jp2c", string(stream)) + box("uuid", uuidXMP, "<x/>"))
}

func TestPaletteAndBoxes(t *testing.T) {
	p := testImage{width: 40, height: 32, components: 1, bits: 2}
	m := opened(t, withPalette(compress(t, p, "")))
	var want []byte
	for _, index := range p.raw(rand.New(rand.NewPCG(1, 2))) {
		want = append(want, []string{"abc\x00", "def\xff", "ghi\xff", "jkl\x00"}[index]...)
	}
	if !bytes.Equal(pixelsOf(t, m, 0, whole(m, 0)), want) {
		t.Error("the pixels are not those of the palette")
	}
	if m.Space != RGB || m.Alpha != 3 || m.Bits != 8 || m.PerMetreX != 500 || m.PerMetreY != 1500 || string(m.XMP) != "<x/>" {
		t.Errorf("got %v", []any{m.Space, m.Alpha, m.Bits, m.PerMetreX, m.PerMetreY, m.XMP})
	}
}

func TestTilesOfSlides(t *testing.T) {
	data := compress(t, testImage{width: 40, height: 32, components: 3, bits: 8, chroma: image.Pt(2, 1)}, "-mct 0")
	var pixels [2][]byte
	for i, ycbcr := range []bool{false, true} {
		m, err := OpenTile(data, ycbcr)
		must(t, err)
		pixels[i] = pixelsOf(t, m, 0, whole(m, 0))
	}
	for i := 0; i < len(pixels[0]); i += 3 {
		y, cb, cr := float64(pixels[0][i]), float64(pixels[0][i+1])-128, float64(pixels[0][i+2])-128
		for c, want := range []float64{y + 1.402*cr, y - 0.34414*cb - 0.71414*cr, y + 1.772*cb} {
			if math.Abs(float64(pixels[1][i+c])-min(max(want, 0), 255)) > 0.501 {
				t.Fatalf("sample %d is %d instead of %g", i+c, pixels[1][i+c], want)
			}
		}
	}
}
