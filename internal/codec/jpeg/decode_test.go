package jpeg

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/scratch/scratchtest"
	"halorun/internal/testutil/testsample"
)

// testImage is an image in memory.
type testImage struct {
	width, height, channels int
	data                    []byte
}

func (p *testImage) rows() [][]byte {
	rows := make([][]byte, p.height)
	n := p.width * p.channels
	for y := range rows {
		rows[y] = p.data[y*n : (y+1)*n : (y+1)*n]
	}
	return rows
}

func newImage(width, height, channels int) *testImage {
	return &testImage{width, height, channels, make([]byte, width*height*channels)}
}

// pnm returns the image as a PPM or PGM.
func (p *testImage) pnm() []byte {
	kind := 6
	if p.channels == 1 {
		kind = 5
	}
	return append(fmt.Appendf(nil, "P%d\n%d %d\n255\n", kind, p.width, p.height), p.data...)
}

func fromPNM(t testing.TB, b []byte) *testImage {
	t.Helper()
	var kind, w, h, most int
	if _, err := fmt.Sscanf(string(b[:min(len(b), 40)]), "P%d\n%d %d\n%d\n", &kind, &w, &h, &most); err != nil {
		t.Fatalf("%q: %v", b[:min(len(b), 40)], err)
	}
	p := &testImage{width: w, height: h, channels: map[int]int{5: 1, 6: 3}[kind]}
	p.data = b[len(b)-w*h*p.channels:]
	return p
}

// run runs a program with the given standard input, and returns its output.
func run(t testing.TB, in []byte, name string, args ...string) []byte {
	t.Helper()
	testsample.Need(t, name)
	c := exec.Command(name, args...)
	c.Stdin = bytes.NewReader(in)
	var out, msg bytes.Buffer
	c.Stdout, c.Stderr = &out, &msg
	if err := c.Run(); err != nil {
		t.Fatalf("%s %q: %v: %s", name, args, err, msg.String())
	}
	return out.Bytes()
}

// djpeg decodes a file at 1/by of its size.
func djpeg(t testing.TB, file []byte, by int) *testImage {
	t.Helper()
	return fromPNM(t, run(t, file, "djpeg", "-pnm", "-scale", fmt.Sprint("1/", by)))
}

// shrunk parses a file whose image is to be read at 1/by of its size.
func shrunk(file []byte, by int) (*Image, error) {
	m, err := Parse(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, err
	}
	return m, m.Shrink(by)
}

// decoded reads a file with a Stream, some rows at a time.
func decoded(file []byte, some int) (*testImage, error) { return decodedAt(file, 1, some) }

// decodedAt reads a file at 1/by of its size.
func decodedAt(file []byte, by, some int) (*testImage, error) {
	m, err := shrunk(file, by)
	if err != nil {
		return nil, err
	}
	s, err := m.Stream()
	if err != nil {
		return nil, err
	}
	return rowsOf(m, s, some)
}

// rowsOf reads all rows.
func rowsOf(m *Image, s *Stream, some int) (*testImage, error) {
	defer s.Close()
	p := newImage(m.Width, m.Height, m.Channels)
	for rows := p.rows(); len(rows) > 0; {
		n := min(some, len(rows))
		if err := s.ReadRows(rows[:n]); err != nil {
			return nil, err
		}
		rows = rows[n:]
	}
	return p, nil
}

// same fails the test if two images differ.
func same(t testing.TB, what string, got, want *testImage) {
	t.Helper()
	if got.width != want.width || got.height != want.height || got.channels != want.channels {
		t.Fatalf("%s: %d×%d×%d, not %d×%d×%d", what, got.width, got.height, got.channels, want.width, want.height, want.channels)
	}
	if bytes.Equal(got.data, want.data) {
		return
	}
	n, first := 0, -1
	for i := range got.data {
		if got.data[i] != want.data[i] {
			n++
			if first < 0 {
				first = i
			}
		}
	}
	w := got.width * got.channels
	t.Fatalf("%s: %d of %d samples differ, the first in row %d, column %d, channel %d: %d, not %d", what, n, len(got.data),
		first/w, first%w/got.channels, first%got.channels, got.data[first], want.data[first])
}

// scene draws an image with smooth parts, edges and noise.
func scene(t *rapid.T, width, height, channels int) *testImage {
	p := newImage(width, height, channels)
	seed := rapid.Uint32().Draw(t, "seed")
	noise := rapid.SampledFrom([]uint32{0, 3, 20, 255}).Draw(t, "noise")
	for i := range p.data {
		x, y, c := i/channels%width, i/channels/width, i%channels
		seed = seed*1664525 + 1013904223
		v := uint32(x*(3+c)+y*(5-c)) + (seed>>16)*noise/65536
		if (x/11+y/7)%3 == c {
			v = 255 - v/3
		}
		p.data[i] = byte(v)
	}
	return p
}

var sizes = rapid.OneOf(rapid.IntRange(1, 40), rapid.SampledFrom([]int{47, 48, 49, 63, 64, 65, 97, 127, 128, 129, 255, 256, 257, 271}))

// cjpegOptions draws options of cjpeg.
func cjpegOptions(t *rapid.T) []string {
	args := []string{"-quality", strconv.Itoa(rapid.SampledFrom([]int{1, 10, 50, 75, 90, 95, 100}).Draw(t, "quality"))}
	args = append(args, rapid.SampledFrom([][]string{
		{"-sample", "2x2"}, {"-sample", "2x2"}, {"-sample", "2x1"}, {"-sample", "1x2"}, {"-sample", "1x1"}, {"-sample", "4x1"}, {"-sample", "4x2"}, {"-sample", "1x4"},
		{"-sample", "2x4"}, {"-sample", "2x2,2x1,1x2"}, {"-sample", "1x1,2x2,1x2"}, {"-sample", "2x1,2x1,2x1"}, {"-sample", "1x1,1x2,1x2"}, {"-sample", "1x2,1x2"}, {"-sample", "2x2,1x2"},
		{"-grayscale"}, {"-grayscale", "-sample", "2x2"}, {"-rgb"},
	}).Draw(t, "sampling")...)
	if rapid.Bool().Draw(t, "progressive") {
		args = append(args, "-progressive")
	} else if rapid.Bool().Draw(t, "optimised") {
		args = append(args, "-optimize")
	}
	return append(args, rapid.SampledFrom([][]string{nil, {"-restart", "1"}, {"-restart", "2"}, {"-restart", "1B"}, {"-restart", "7B"}}).Draw(t, "restart")...)
}

// by draws how much smaller an image is read.
var by = rapid.SampledFrom([]int{2, 4, 8})

// Files of cjpeg are decoded with exactly the same samples as by djpeg, at all sizes.
func TestDecodesAsDjpeg(t *testing.T) {
	t.Parallel()
	files := scratchtest.New(t)
	rapid.Check(t, func(r *rapid.T) {
		p := scene(r, sizes.Draw(r, "width"), sizes.Draw(r, "height"), rapid.SampledFrom([]int{1, 3, 3, 3}).Draw(r, "channels"))
		args := cjpegOptions(r)
		if p.channels == 1 { // cjpeg accepts -rgb only for colours
			args = slices.DeleteFunc(args, func(arg string) bool { return arg == "-rgb" })
		}
		file := run(t, p.pnm(), "cjpeg", args...)
		for _, by := range []int{1, by.Draw(r, "by")} {
			got, err := decodedAt(file, by, rapid.SampledFrom([]int{1, 7, 16, 1000}).Draw(r, "some"))
			if err != nil {
				r.Fatal(err)
			}
			same(t, fmt.Sprint(args, " at 1/", by), got, djpeg(t, file, by))
			sameSpilled(t, r, files, file, by, got)
		}
	})
}

// Images with all kinds of scans are read, including incomplete ones, which are smoothed.
func TestScripts(t *testing.T) {
	testsample.Need(t, "cjpeg", "djpeg")
	t.Parallel()
	const dc = "0,1,2: 0-0, 0, %d;\n"
	scripts := map[string]string{
		"components apart":      "0;\n1;\n2;\n",
		"one apart":             "0;\n1,2;\n",
		"spectral selection":    fmt.Sprintf(dc, 0) + "0: 1-5, 0, 0;\n0: 6-63, 0, 0;\n1: 1-63, 0, 0;\n2: 1-63, 0, 0;\n",
		"DC alone":              fmt.Sprintf(dc, 0),
		"DC without last bit":   fmt.Sprintf(dc, 1),
		"DC refined":            fmt.Sprintf(dc, 3) + "0,1,2: 0-0, 3, 2;\n0,1,2: 0-0, 2, 1;\n0,1,2: 0-0, 1, 0;\n",
		"little of luma":        fmt.Sprintf(dc, 0) + "0: 1-3, 0, 0;\n",
		"luma alone":            fmt.Sprintf(dc, 0) + "0: 1-63, 0, 0;\n",
		"all without last bits": fmt.Sprintf(dc, 1) + "0: 1-63, 0, 2;\n1: 1-63, 0, 1;\n2: 1-63, 0, 1;\n0: 1-63, 2, 1;\n",
		"refined":               fmt.Sprintf(dc, 1) + "0: 1-63, 0, 2;\n1: 1-63, 0, 1;\n2: 1-63, 0, 1;\n0: 1-63, 2, 1;\n0,1,2: 0-0, 1, 0;\n0: 1-63, 1, 0;\n1: 1-63, 1, 0;\n2: 1-63, 1, 0;\n",
		"chroma first":          "1: 0-0, 0, 1;\n2: 0-0, 0, 0;\n0: 0-0, 0, 0;\n1: 1-9, 0, 1;\n1: 0-0, 1, 0;\n",
	}
	folder := t.TempDir()
	names := slices.Sorted(maps.Keys(scripts))
	for i, name := range names {
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprint(i)), []byte(scripts[name]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files := scratchtest.New(t)
	rapid.Check(t, func(r *rapid.T) {
		p := scene(r, sizes.Draw(r, "width"), sizes.Draw(r, "height"), 3)
		args := []string{"-quality", rapid.SampledFrom([]string{"30", "85"}).Draw(r, "quality"),
			"-sample", rapid.SampledFrom([]string{"2x2", "2x1", "1x1", "1x2", "4x2"}).Draw(r, "sampling")}
		args = append(args, rapid.SampledFrom([][]string{nil, {"-restart", "1"}, {"-restart", "5B"}}).Draw(r, "restart")...)
		some := rapid.SliceOfNDistinct(rapid.IntRange(0, len(names)-1), 3, 3, rapid.ID[int]).Draw(r, "scripts")
		by := rapid.OneOf(rapid.Just(1), by).Draw(r, "by")
		// A single shell that runs all programs is faster than starting each of them.
		script := fmt.Sprintf(`cat >in; for s in %s; do cjpeg -scans $s "$@" <in >$s.jpg && djpeg -pnm -scale 1/%d <$s.jpg >$s.pnm || exit; done`, strings.Trim(fmt.Sprint(some), "[]"), by)
		run(t, p.pnm(), "sh", append([]string{"-c", "cd " + folder + "; " + script, "sh"}, args...)...)
		for _, i := range some {
			var both [2][]byte
			for k, kind := range []string{"jpg", "pnm"} {
				var err error
				if both[k], err = os.ReadFile(filepath.Join(folder, fmt.Sprintf("%d.%s", i, kind))); err != nil {
					r.Fatal(err)
				}
			}
			got, err := decodedAt(both[0], by, 1000)
			if err != nil {
				r.Fatal(names[i], err)
			}
			same(t, fmt.Sprint(names[i], " at 1/", by), got, fromPNM(t, both[1]))
			sameSpilled(t, r, files, both[0], by, got)
		}
	})
}
