package main

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
)

// folderWith returns a folder for jobs that has some files.
func folderWith(t *testing.T, files map[string]string) *earlier {
	e := &earlier{T: t, dir: t.TempDir(), state: t.TempDir()}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(e.dir, name), []byte(content), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return e
}

// result runs a job on one rank, and returns one of its files and its messages.
func (e *earlier) result(line, file string) (content, stderr string) {
	e.Helper()
	words := strings.Fields(line)
	status, _, _, stderr := e.run(slices.Insert(words, 1, "-n", "1")...)
	b, err := os.ReadFile(filepath.Join(e.dir, file))
	if status != 0 || err != nil {
		e.Fatalf("%s: status %d, %v; %s", line, status, err, stderr)
	}
	return string(b), stderr
}

// The slide has a bright square at (40, 24), which is (8, 8) from the corner of its bounds.
const slideReader = `import numpy
class Slide(numpy.ndarray): pass
def load(name):
    a = numpy.zeros((64, 64), "u1").view(Slide)
    a[24:32, 40:48] = 200
    a.halorun_bounds, a.levels = ["32", "16"], [numpy.array(a[::2, ::2])]
    return a
`

func TestPolygonsCountFromTheBoundsOfASlide(t *testing.T) {
	t.Parallel()
	testsample.Need(t, "python:numpy")
	const square = `[[[8,16],[8,8],[16,8],[16,16],[8,16]]]`
	e := folderWith(t, map[string]string{
		"slide": "a slide", "r.py": slideReader, "a.geojson": `{"type":"Polygon","coordinates":` + square + "}",
	})
	for level, column := range []string{`"x":40,`, `"x":20,`} {
		for i, job := range []string{"measure slide a.geojson %s", "convert --table %s slide %[1]s.tif threshold components"} {
			name := fmt.Sprintf("t%d%d.geojson", level, i)
			got, _ := e.result(fmt.Sprintf(job+" --python /usr/bin/python3 --reader @r.py --input-level %[2]d", name, level), name)
			for _, want := range []string{square, column, `"mean_1":200.0`} {
				if !strings.Contains(got, want) {
					t.Errorf("%s at level %d lacks %s: %s", job, level, want, got)
				}
			}
		}
	}
}

// bmpOf returns a BMP of one row. rest has the palette and the pixels.
func bmpOf(width, bits, colours uint32, rest string) string {
	fields := []uint32{0, 0, 54 + 4*colours, 40, width, 1, 1 | bits<<16, 0, 0, 0, 0, colours, 0}
	b, _ := binary.Append([]byte("BM"), binary.LittleEndian, fields)
	return string(b) + rest
}

func TestConvertKeepsWhiteOfBMP(t *testing.T) {
	t.Parallel()
	e := folderWith(t, map[string]string{"a.bmp": bmpOf(2, 16, 0, "\xff\x7f\x01\x40")})
	const want = "\xff\xff\xff\x83\x00\x08" // as in Pillow
	if got, _ := e.result("convert a.bmp a.ppm", "a.ppm"); !strings.HasSuffix(got, want) {
		t.Errorf("the result is %q", got)
	}
}

func TestConvertNamesThePaletteThatBMPLoses(t *testing.T) {
	t.Parallel()
	e := folderWith(t, map[string]string{"a.bmp": bmpOf(2, 8, 2, "red\x00sky\x00\x00\x01\x00\x00")})
	if _, stderr := e.result("convert a.bmp b.bmp", "b.bmp"); !strings.Contains(stderr, "palette became RGB") {
		t.Errorf("the messages are %q", stderr)
	}
}

func TestArchivesOfPolygonsMustBeUnpacked(t *testing.T) {
	t.Parallel()
	e := folderWith(t, map[string]string{"a.pgm": "P5 1 1 255 x", "a.geojson.gz": "\x1f\x8b\x08\x00", "a.zip": "PK\x03\x04"})
	for _, name := range []string{"a.geojson.gz", "a.zip"} {
		if _, _, _, stderr := e.run("measure", "-n", "1", "a.pgm", name, "t.csv"); !strings.Contains(stderr, "unpack it") {
			t.Errorf("%s: %s", name, stderr)
		}
	}
}
