package kernels

import (
	"encoding/binary"
	"encoding/json"
	"image"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// TestGoldenTypes compares results with those of OpenCV 4.6, for all types of samples. With -short it checks a
// sample that contains every image and every operation.
func TestGoldenTypes(t *testing.T) {
	for folder, least := range map[string]int{"geometry": 376, "samples": 655} {
		dir := filepath.Join("../testdata", folder)
		b, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
		if err != nil {
			t.Fatal(err)
		}
		type golden struct {
			Input, Expected string
			Ops             []string
			Tolerance       *float64 // nil: OpenCV's result follows no law
			Reproducible    bool
		}
		var manifest struct{ Cases []golden }
		if err := json.Unmarshal(b, &manifest); err != nil || len(manifest.Cases) < least {
			t.Fatalf("%d cases, %v", len(manifest.Cases), err)
		}
		cases := slices.DeleteFunc(manifest.Cases, func(c golden) bool {
			return c.Tolerance == nil || filepath.Ext(c.Input) == ".tif" // those are about files
		})
		if testing.Short() && !testsample.Quick() {
			cases = testsample.Cover(t, cases, func(c golden) []string {
				name, _, _ := strings.Cut(strings.Join(c.Ops, " "), ":")
				return []string{c.Input, name}
			})
		}
		for _, c := range cases {
			t.Run(strings.Join(c.Ops, " ")+"/"+c.Input, func(t *testing.T) {
				in, want := readSamples(t, filepath.Join(dir, "inputs", c.Input)), readSamples(t, filepath.Join(dir, "expected", c.Expected))
				stages, err := in.stages(t, asOpenCV(c.Ops)...)
				if err != nil {
					t.Fatal(err)
				}
				got, limit := in.through(t, 2, stages...), *c.Tolerance
				if c.Reproducible || folder == "geometry" && !want.Type.IsFloat() {
					limit = 0
				} else if !want.Type.IsFloat() {
					limit = math.Floor(limit)
				}
				if err := got.within(want.planes(), limit); err != nil || got.Type != want.Type {
					t.Fatalf("%v, want %v: %v", got.Type, want.Type, err)
				}
			})
		}
	}
}

// readSamples reads a PNG or an .npy file.
func readSamples(t *testing.T, name string) typedImage {
	t.Helper()
	if filepath.Ext(name) == ".npy" {
		return readNPY(t, name)
	}
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	img, err := png.Decode(f)
	if err != nil {
		t.Fatal(err)
	}
	size, channels, p := 1, 3, typedImage{}
	switch img.(type) {
	case *image.Gray:
		channels = 1
	case *image.Gray16:
		size, channels = 2, 1
	case *image.RGBA64, *image.NRGBA64:
		size = 2
	}
	p.Shape = Shape{img.Bounds().Dx(), img.Bounds().Dy(), size * channels}
	if size == 2 {
		p.Type = dtype.Uint16
	}
	p.rows = makeRows(p.Shape)
	for y, row := range p.rows {
		for x := range p.Width {
			r, g, b, _ := img.At(x, y).RGBA()
			for c, v := range []uint32{r, g, b}[:channels] {
				i := x*channels + c
				if size == 2 {
					typed[uint16](row)[i] = uint16(v)
				} else {
					row[i] = byte(v >> 8)
				}
			}
		}
	}
	return p
}

// readNPY reads an .npy file.
func readNPY(t *testing.T, name string) typedImage {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	n := int(binary.LittleEndian.Uint16(b[8:]))
	header, data := string(b[10:10+n]), b[10+n:]
	var shape struct{ H, W, C int }
	_, sides, _ := strings.Cut(header, "'shape': (")
	sides, _, _ = strings.Cut(sides, ")")
	for i, text := range strings.Split(strings.TrimSuffix(strings.ReplaceAll(sides, " ", ""), ","), ",") {
		if err := json.Unmarshal([]byte(text), []*int{&shape.H, &shape.W, &shape.C}[i]); err != nil {
			t.Fatal(err)
		}
	}
	p := typedImage{Shape: Shape{shape.W, shape.H, max(1, shape.C)}}
	for kind, code := range []string{"'|u1'", "'<u2'", "'<i2'", "'<f4'"} {
		if strings.Contains(header, code) {
			p.Type = dtype.Type(kind)
		}
	}
	p.Channels *= p.Type.Bytes()
	p.rows = makeRows(p.Shape)
	for y, row := range p.rows {
		copy(row, data[y*p.RowBytes():])
	}
	return p
}
