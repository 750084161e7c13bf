package kernels

import (
	"encoding/json"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
)

const goldenDir = "../testdata/golden"

// asOpenCV states what convertScaleAbs does with negative results.
func asOpenCV(ops []string) []string {
	ops = slices.Clone(ops)
	for i, op := range ops {
		if strings.HasPrefix(op, "brightness-contrast:") && !strings.Contains(op, "negative=") {
			ops[i] += ",negative=abs"
		}
	}
	return ops
}

// TestGolden compares results with those of OpenCV 4.6 for the same images, pixel for pixel. With
// -short it checks a sample that contains every image and every chain.
func TestGolden(t *testing.T) {
	b, err := os.ReadFile(filepath.Join(goldenDir, "manifest.json"))
	if err != nil {
		t.Fatal(err)
	}
	type golden struct {
		Input, Expected         string
		Ops                     []string
		Width, Height, Channels int
	}
	var manifest struct{ Cases []golden }
	if err := json.Unmarshal(b, &manifest); err != nil {
		t.Fatal(err)
	}
	if len(manifest.Cases) < 363 {
		t.Fatalf("only %d golden cases", len(manifest.Cases))
	}
	cases := manifest.Cases
	if testing.Short() && !testsample.Quick() {
		cases = testsample.Cover(t, cases, func(c golden) []string { return []string{c.Input, strings.Join(c.Ops, " ")} })
	}
	for _, c := range cases {
		t.Run(c.Input+"/"+strings.Join(c.Ops, " "), func(t *testing.T) {
			in, shape := readPNG(t, filepath.Join(goldenDir, "inputs", c.Input))
			want, wantShape := readPNG(t, filepath.Join(goldenDir, "expected", c.Expected))
			got, gotShape := runChain(t, asOpenCV(c.Ops), in, shape)
			if gotShape.Width != c.Width || gotShape.Height != c.Height {
				t.Fatalf("%v, want %d×%d", gotShape, c.Width, c.Height)
			}
			got, want = inRGB(got, gotShape), inRGB(want, wantShape)
			for y := range got {
				for i := range got[y] {
					if got[y][i] != want[y][i] {
						t.Fatalf("row %d, pixel %d, channel %d: %d, want %d", y, i/3, i%3, got[y][i], want[y][i])
					}
				}
			}
		})
	}
}

func readPNG(t *testing.T, name string) ([][]byte, Shape) {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	img, err := png.Decode(f)
	if err != nil {
		t.Fatal(err)
	}
	b := img.Bounds()
	s := Shape{b.Dx(), b.Dy(), 3}
	if _, ok := img.(*image.Gray); ok {
		s.Channels = 1
	}
	rows := makeRows(s)
	for y := range rows {
		for x := range s.Width {
			r, g, b, _ := img.At(x, y).RGBA()
			copy(rows[y][x*s.Channels:(x+1)*s.Channels], []byte{byte(r >> 8), byte(g >> 8), byte(b >> 8)})
		}
	}
	return rows, s
}

func inRGB(rows [][]byte, s Shape) [][]byte {
	if s.Channels == 3 {
		return rows
	}
	out := makeRows(Shape{s.Width, s.Height, 3})
	grayToColour(0).Apply(out, rows, Rows{0, s.Height})
	return out
}

// runChain applies a chain to a whole image.
func runChain(t testing.TB, ops []string, rows [][]byte, shape Shape) ([][]byte, Shape) {
	t.Helper()
	chain, err := Parse(ops)
	if err != nil {
		t.Fatal(err)
	}
	r, err := chain.NewRunner(shape, 1)
	if err != nil {
		t.Fatal(err)
	}
	out := makeRows(r.Out())
	if err := r.Run(out, rows); err != nil {
		t.Fatal(err)
	}
	return out, r.Out()
}
