package kernels

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
)

// TestOpenCV compares results with those of OpenCV 4.6 for more operations and parameters than the
// golden results cover. testdata/opencv.py computes the checksums. With -short it checks each
// operation once.
func TestOpenCV(t *testing.T) {
	sums, err := os.ReadFile("testdata/opencv.txt")
	if err != nil {
		t.Fatal(err)
	}
	names, err := filepath.Glob(filepath.Join(goldenDir, "inputs", "*.png"))
	if err != nil || len(names) == 0 {
		t.Fatal("no pictures", err)
	}
	inputs := make([]typedImage, len(names))
	for i, name := range names {
		inputs[i].rows, inputs[i].Shape = readPNG(t, name)
	}
	lines := slices.Collect(strings.Lines(string(sums)))
	if testing.Short() && !testsample.Quick() {
		lines = testsample.Cover(t, lines, func(line string) []string {
			name, _, _ := strings.Cut(strings.Fields(line)[1], ":")
			return []string{name}
		})
	}
	for _, line := range lines {
		want, op, _ := strings.Cut(strings.TrimSpace(line), " ")
		t.Run(op, func(t *testing.T) {
			sum := crc32.NewIEEE()
			for _, in := range inputs {
				out, outShape := runChain(t, []string{op}, in.rows, in.Shape)
				for _, row := range inRGB(out, outShape) {
					sum.Write(row)
				}
			}
			if got := fmt.Sprintf("%08x", sum.Sum32()); got != want {
				t.Errorf("the results' sum is %s, OpenCV's is %s", got, want)
			}
		})
	}
}
