package harness

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
)

// BrokenFunction inverts a block. It fails on the rank that args names, on a host with the file /tmp/broken-gpu if
// args is "host", and everywhere at the block that args names. It records its calls in the folder of its file.
const BrokenFunction = `import os
def f(block, info):
    x, y = (info.x, info.y) if block.ndim < 4 else (info.x[0], info.y[0])
    rank, place = os.environ["HALORUN_RANK"], f"{x}+{y}"
    with open(os.path.join(os.path.dirname(__file__), "calls"), "a") as calls:
        calls.write(f"{place} {rank}\n")
    if info.args in (rank, place) or info.args == "host" and os.path.exists("/tmp/broken-gpu"):
        raise RuntimeError("uncorrectable")
    return 255 - block
`

// Image returns a PPM or, with one channel, a PGM.
func Image(width, height, channels int) []byte {
	b := fmt.Appendf(nil, "P%d\n%d %d\n255\n", map[int]int{1: 5, 3: 6}[channels], width, height)
	seed := uint32(1)
	for range width * height * channels {
		seed = seed*1664525 + 1013904223
		b = append(b, byte(seed>>24)/3+byte(len(b)/width*5))
	}
	return b
}

// StackOf returns a TIFF with two grey pages of 2×2 pixels, and 2 pixels a unit. Only the first page has
// the description.
func StackOf(description string) []byte {
	le := binary.LittleEndian
	b := append([]byte("II*\x00....\x02\x00\x00\x00\x01\x00\x00\x00"), description+"\x00"...)
	link := 4
	for _, tag := range []uint32{270, 271} {
		le.PutUint32(b[link:], uint32(len(b)))
		entries := [][4]uint32{
			{256, 3, 1, 2}, {257, 3, 1, 2}, {258, 3, 1, 8}, {262, 3, 1, 1}, {tag, 2, uint32(len(description) + 1), 16},
			{273, 4, 1, 8}, {279, 4, 1, 4}, {282, 5, 1, 8}, {283, 5, 1, 8}, {296, 3, 1, 1},
		}
		b = le.AppendUint16(b, uint16(len(entries)))
		for _, e := range entries {
			b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, e[0]|e[1]<<16), e[2]), e[3])
		}
		link, b = len(b), le.AppendUint32(b, 0)
	}
	return b
}

// FaultyOps are the operations of faulty jobs. They form two stages, and the first ends with a
// global decision.
var FaultyOps = []string{"blur:size=5", "edges:low=20,high=60", "blur:size=3"}

// Mosaic returns a VRT that has the rows of a PPM in four sources with the given prefix, and the sources by name.
func Mosaic(ppm []byte, width, height int, prefix string) (vrt []byte, sources map[string][]byte) {
	rows, sources := height/4, make(map[string][]byte)
	vrt = fmt.Appendf(nil, `<VRTDataset rasterXSize="%d" rasterYSize="%d">`, width, height)
	for band, colour := range []string{"Red", "Green", "Blue"} {
		vrt = fmt.Appendf(vrt, `<VRTRasterBand dataType="Byte" band="%d"><ColorInterp>%s</ColorInterp>`, band+1, colour)
		for i := range 4 {
			name := fmt.Sprintf("%d.ppm", i)
			sources[name] = append(fmt.Appendf(nil, "P6\n%d %d\n255\n", width, rows), ppm[len(ppm)-(4-i)*rows*width*3:][:rows*width*3]...)
			vrt = fmt.Appendf(vrt, `<SimpleSource><SourceFilename relativeToVRT="1">%s</SourceFilename><SourceBand>%d</SourceBand>
				<SrcRect xOff="0" yOff="0" xSize="%d" ySize="%d"/><DstRect xOff="0" yOff="%d" xSize="%[3]d" ySize="%[4]d"/></SimpleSource>`, prefix+name, band+1, width, rows, i*rows)
		}
		vrt = append(vrt, "</VRTRasterBand>"...)
	}
	return append(vrt, "</VRTDataset>"...), sources
}

// CloudOf mocks the metadata service of a machine, whose name may be empty. Its events evict the
// machine that evicted returns.
func CloudOf(name string, evicted func() any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !strings.HasSuffix(r.URL.Path, "/name"):
			fmt.Fprintf(w, `{"Events": [{"EventType": "Preempt", "Resources": [%q]}]}`, evicted())
		case name == "":
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, name)
		}
	}
}

// NoisyImage returns an image that depends on the seed.
func NoisyImage(width, height int, seed uint64) []byte {
	rng := rand.New(rand.NewPCG(seed, 11))
	b := fmt.Appendf(nil, "P6\n%d %d\n255\n", width, height)
	for i := range width * height * 3 {
		b = append(b, byte(i/3%width)+byte(rng.IntN(20)))
	}
	return b
}
