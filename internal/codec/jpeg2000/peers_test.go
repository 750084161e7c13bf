package jpeg2000

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/jpeg"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// testImage describes the input of an encoder.
type testImage struct {
	width, height, components, bits int
	signed                          bool
	chroma                          image.Point // subsampling of all components but the first; 0 means none
}

// raw returns planes of ramps with noise, and some extreme samples.
func (p testImage) raw(random *rand.Rand) (data []byte) {
	for c := range p.components {
		size := image.Pt(p.width, p.height)
		if c > 0 && p.chroma.X > 0 {
			size = divideUp(size, p.chroma)
		}
		for at := range points(image.Rectangle{Max: size}) {
			v := ((at.X*(c+2)+at.Y*3)%200+random.IntN(56))<<8 | random.IntN(256)
			if random.IntN(50) == 0 {
				v = 65535 * random.IntN(2)
			}
			v >>= 16 - p.bits
			if p.signed {
				v -= 1 << (p.bits - 1)
			}
			data = append(data, byte(v))
			if p.bits > 8 {
				data = append(data, byte(v>>8))
			}
		}
	}
	return data
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func run(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %q: %w: %s", name, args, err, out)
	}
	return nil
}

// compress returns a raw codestream of opj_compress.
func compress(t testing.TB, p testImage, flags string) []byte {
	t.Helper()
	data, err := tryCompress(t, p, flags)
	must(t, err)
	return data
}

func tryCompress(t testing.TB, p testImage, flags string) ([]byte, error) {
	testsample.Need(t, "opj_compress")
	dir := t.TempDir()
	in, out := filepath.Join(dir, "in.rawl"), filepath.Join(dir, "out.j2k")
	must(t, os.WriteFile(in, p.raw(rand.New(rand.NewPCG(1, 2))), 0o600))
	sign := map[bool]string{true: "s", false: "u"}[p.signed]
	format := fmt.Sprintf("%d,%d,%d,%d,%s", p.width, p.height, p.components, p.bits, sign)
	if p.chroma.X > 0 {
		format += "@1x1" + strings.Repeat(fmt.Sprintf(":%dx%d", p.chroma.X, p.chroma.Y), p.components-1)
	}
	args := append(strings.Fields(flags), "-i", in, "-o", out, "-F", format)
	if err := run("opj_compress", args...); err != nil {
		return nil, err
	}
	return os.ReadFile(out)
}

func opened(t testing.TB, data []byte) *Image {
	t.Helper()
	m, err := Open(bytes.NewReader(data), int64(len(data)))
	must(t, err)
	return m
}

func whole(m *Image, level int) image.Rectangle {
	return image.Rectangle{Max: m.levelBounds(level).Size()}
}

func read(m *Image, level int, area image.Rectangle) ([]byte, error) {
	pixels := bytes.Repeat([]byte{0xa5}, count(area)*m.pixelBytes())
	return pixels, m.Read(level, area.Min.X, area.Min.Y, slices.Collect(slices.Chunk(pixels, area.Dx()*m.pixelBytes())))
}

func pixelsOf(t testing.TB, m *Image, level int, area image.Rectangle) []byte {
	t.Helper()
	pixels, err := read(m, level, area)
	must(t, err)
	return pixels
}

func sampleAt(data []byte, i, sampleBytes int, signed bool, order binary.ByteOrder) int {
	switch {
	case sampleBytes == 2 && signed:
		return int(int16(order.Uint16(data[2*i:])))
	case sampleBytes == 2:
		return int(order.Uint16(data[2*i:]))
	case signed:
		return int(int8(data[i]))
	}
	return int(data[i])
}

// distance returns the largest difference between a level and the channels that opj_decompress gives.
func distance(t testing.TB, data []byte, m *Image, level int) (most int) {
	t.Helper()
	testsample.Need(t, "opj_decompress")
	dir := t.TempDir()
	in := filepath.Join(dir, map[bool]string{true: "in.jp2", false: "in.j2k"}[data[0] == 0])
	must(t, os.WriteFile(in, data, 0o600))
	must(t, run("opj_decompress", "-i", in, "-o", filepath.Join(dir, "out.pgx"), "-r", fmt.Sprint(level)))
	pixels, bounds := pixelsOf(t, m, level, whole(m, level)), m.levelBounds(level)
	for i, c := range m.channels {
		pgx, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("out_%d.pgx", i)))
		must(t, err)
		head, samples, _ := bytes.Cut(pgx, []byte("\n"))
		var sign string
		var bits, width, height int
		_, err = fmt.Sscanf(string(head), "PG ML %s %d %d %d", &sign, &bits, &width, &height)
		must(t, err)
		component := c.component
		if m.toRGB != nil {
			component = 0
		}
		all, ratio := m.samplesOf(m.bounds, component, level), m.ratio(component)
		if all.Size() != image.Pt(width, height) {
			t.Fatalf("channel %d has %v samples instead of %d×%d", i, all.Size(), width, height)
		}
		for at := range points(bounds) {
			from := divide(at, ratio)
			from = image.Pt(max(from.X, all.Min.X), max(from.Y, all.Min.Y))
			from = image.Pt(min(from.X, all.Max.X-1), min(from.Y, all.Max.Y-1))
			want := sampleAt(samples, indexIn(all, from), (bits+7)/8, sign == "-", binary.BigEndian)
			got := sampleAt(pixels, indexIn(bounds, at)*m.Channels+i, m.SampleBytes(), m.Signed, binary.LittleEndian)
			most = max(most, got-want, want-got)
		}
	}
	return most
}

// drawSettings returns an image and flags for opj_compress, and how far a decoder may be from OpenJPEG.
func drawSettings(random *rand.Rand) (p testImage, flags string, tolerance int) {
	p = testImage{
		width: 33 + random.IntN(100), height: 33 + random.IntN(70), components: 1 + random.IntN(4),
		bits: []int{8, 8, 15, 16, 1 + random.IntN(16)}[random.IntN(5)], signed: random.IntN(4) == 0,
	}
	p.width &^= p.components // opj_compress refuses sizes whose four numbers share a bit
	sometimes := func(oneIn int, format string, args ...any) bool {
		chosen := random.IntN(oneIn) == 0
		if chosen {
			flags += " " + fmt.Sprintf(format, args...)
		}
		return chosen
	}
	orders, resolutions := []string{"LRCP", "RLCP", "RPCL", "PCRL", "CPRL"}, 1+random.IntN(4)
	flags = fmt.Sprintf("-n %d -p %s -b %d,%d", resolutions, orders[random.IntN(5)], 4<<random.IntN(5), 4<<random.IntN(5))
	if sometimes(3, "-I") {
		tolerance = 1
	}
	if sometimes(3, "-mct 0") && p.components > 1 && !(p.signed && p.components == 3) {
		p.chroma = image.Pt(2, 1+random.IntN(2))
		p.width, p.height = p.width&^1, p.height&^1 // opj_compress reads other sizes wrongly
		if p.components == 3 {
			tolerance *= 3 // the conversion to RGB adds up differences
		}
	} else if sometimes(2, "-d %d,%d", 8+random.IntN(16), 8+random.IntN(16)) {
		sometimes(2, "-T %d,%d", random.IntN(8), random.IntN(8))
	}
	sometimes(2, "-t %d,%d", 32+random.IntN(40), 32+random.IntN(40))
	cuts := "RLC"
	if sometimes(2, "-c [%d,%d]", 16<<random.IntN(3), 16<<random.IntN(3)) {
		cuts = "C" // the others may give more tile-parts than the standard allows
	}
	sometimes(2, "-r %s", []string{"20,5,1", "4", "30,20,10,8,4,2"}[random.IntN(3)])
	if !sometimes(2, "-M %d", random.IntN(64)) { // OpenJPEG misreads a region whose passes bypass the coder
		sometimes(4, "-ROI c=0,U=%d", 1+random.IntN(4))
	}
	sometimes(3, "-TP %c", cuts[random.IntN(len(cuts))])
	for _, flag := range []string{"-SOP", "-EPH", "-PLT", "-TLM"} {
		sometimes(2, "%s", flag)
	}
	return p, flags, tolerance
}

func drawArea(random *rand.Rand, in image.Rectangle) image.Rectangle {
	x, y := random.IntN(in.Dx()), random.IntN(in.Dy())
	return image.Rect(x, y, x+1+random.IntN(in.Dx()-x), y+1+random.IntN(in.Dy()-y))
}

func cropped(pixels []byte, all, area image.Rectangle) (part []byte) {
	n := len(pixels) / count(all)
	for y := area.Min.Y; y < area.Max.Y; y++ {
		part = append(part, pixels[indexIn(all, image.Pt(area.Min.X, y))*n:][:area.Dx()*n]...)
	}
	return part
}

// TestEqualsOpenJPEG also checks that an area has the pixels of the whole level, and needs only the bytes of Ranges.
func TestEqualsOpenJPEG(t *testing.T) {
	// The seed is fixed, since opj_compress crashes or writes invalid files for about one setting in a hundred.
	rounds, random := 30, rand.New(rand.NewPCG(54, 1))
	if testing.Short() {
		rounds = 3
	}
	for range rounds {
		p, flags, tolerance := drawSettings(random)
		data, err := tryCompress(t, p, flags)
		for attempt := 0; err != nil && attempt < 5; attempt++ { // its buffer is too small for some tiny blocks
			p, flags, tolerance = drawSettings(random)
			data, err = tryCompress(t, p, flags)
		}
		must(t, err)
		t.Run(fmt.Sprint(p, flags), func(t *testing.T) {
			m := opened(t, data)
			level := random.IntN(m.Levels()) * random.IntN(2)
			got := distance(t, data, m, level)
			if got > tolerance || m.Damage() == jpeg.Incomplete {
				t.Errorf("level %d differs by %d, with damage %d", level, got, m.Damage())
			}
			all := pixelsOf(t, m, level, whole(m, level))
			for range 3 {
				area, file := drawArea(random, whole(m, level)), slices.Clone(data)
				fresh, fetched := opened(t, file), make([]byte, len(file))
				fresh.Ranges(level, area, func(at, n int64) { copy(fetched[at:at+n], file[at:]) })
				copy(file, fetched)
				if !bytes.Equal(pixelsOf(t, fresh, level, area), cropped(all, whole(m, level), area)) {
					t.Errorf("%v differs from the whole level %d", area, level)
				}
			}
		})
	}
}

func TestChangesOfProgression(t *testing.T) {
	p := testImage{width: 70, height: 50, components: 3, bits: 8}
	data := compress(t, p, "-n 3 -c [16,16] -r 8,1 -POC T1=0,0,2,2,3,CPRL/T1=2,0,2,3,3,RLCP")
	m, plain := opened(t, data), opened(t, compress(t, p, ""))
	if !bytes.Equal(pixelsOf(t, m, 0, whole(m, 0)), pixelsOf(t, plain, 0, whole(m, 0))) {
		t.Error("the pixels depend on the progression")
	}
}

// TestPackedHeaders moves the headers of packets to PPM and PPT, which opj_compress cannot write.
func TestPackedHeaders(t *testing.T) {
	data := compress(t, testImage{width: 40, height: 40, components: 3, bits: 8}, "-n 3 -r 5,1 -SOP -EPH")
	m := opened(t, data)
	var headers, bodies string
	for _, packet := range strings.Split(string(data[m.body.at:m.body.end-2]), "\xff\x91\x00\x04")[1:] {
		header, body, _ := strings.Cut(packet[2:], "\xff\x92")
		headers, bodies = headers+header+"\xff\x92", bodies+"\xff\x91\x00\x04"+packet[:2]+body
	}
	number := func(v int) string { return string(binary.BigEndian.AppendUint16(nil, uint16(v))) }
	split := func(marker int, all string) string {
		return number(marker) + number(3+9) + "\x00" + all[:9] + number(marker) + number(3+len(all)-9) + "\x01" + all[9:]
	}
	const start = "\xff\x90\x00\x0a\x00\x00\x00\x00\x00\x00\x00\x01"
	for name, middle := range map[string]string{
		"PPM": split(markerPPM, number(0)+number(len(headers))+headers) + start,
		"PPT": start + split(markerPPT, headers),
	} {
		_, got, err := readAll([]byte(string(data[:m.body.at])+middle+"\xff\x93"+bodies+"\xff\xd9"), true)
		if err != nil || !bytes.Equal(got, pixelsOf(t, m, 0, whole(m, 0))) {
			t.Errorf("%s: error %v, or other pixels", name, err)
		}
	}
	// Without the check, the zeros would pass for the headers of empty packets.
	short := split(markerPPM, number(0)+number(len(headers))+headers[:20])
	data = []byte(string(data[:m.body.at]) + short + start + "\xff\x93\x00\xff\xd9")
	m, _, err := readAll(data, false)
	if err != nil || m.Damage() != jpeg.Incomplete {
		t.Errorf("a short PPM: error %v, or no damage", err)
	}
	_, _, err = readAll(data, true)
	if !testfacts.States(err, "PPM") {
		t.Errorf("a short PPM, strictly: %v", err)
	}
}

func TestFilesOfGDAL(t *testing.T) {
	testsample.Need(t, "gdal_translate")
	dir := t.TempDir()
	in, out := filepath.Join(dir, "in.pam"), filepath.Join(dir, "out.jp2")
	p := testImage{width: 150, height: 140, components: 3, bits: 8}
	must(t, os.WriteFile(in, append([]byte("P6 150 140 255\n"), p.raw(rand.New(rand.NewPCG(1, 2)))...), 0o600))
	for options, alpha := range map[string]int{
		"-co YCBCR420=YES": 0,
		"-b 3 -b 2 -b 1 -b 1 -colorinterp blue,green,red,alpha -co BLOCKXSIZE=64 -co BLOCKYSIZE=64 -co TLM=YES": 3,
	} {
		args := "-of JP2OpenJPEG -a_srs EPSG:32633 -a_ullr 0 140 150 0 -co REVERSIBLE=YES -co QUALITY=30,100 " + options
		must(t, run("gdal_translate", append(strings.Fields(args), in, out)...))
		data, err := os.ReadFile(out)
		must(t, err)
		m := opened(t, data)
		if m.Space != RGB || m.Alpha != alpha || !bytes.HasPrefix(m.GeoTIFF, []byte("II*")) ||
			!bytes.Contains(m.GML, []byte("32633")) || distance(t, data, m, 0) != 0 {
			t.Errorf("%s: space %d, alpha %d, %d bytes of GeoJP2, %d of GML, distance %d",
				options, m.Space, m.Alpha, len(m.GeoTIFF), len(m.GML), distance(t, data, m, 0))
		}
	}
}
