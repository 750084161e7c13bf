package ranks_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage/local"
	"halorun/kernels"
	"halorun/ranks"
)

const revisionsFile = "testdata/revisions.tsv"

// Revisions must rise exactly when the bytes of outputs change. The file holds a checksum of the
// output of each operation and each format.
func TestRevisions(t *testing.T) {
	dir := t.TempDir()
	in := filepath.Join(dir, "in.ppm")
	const width, height = 83, 71
	rows := fmt.Appendf(nil, "P6 %d %d 255\n", width, height)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range width * height * 3 {
		rows = append(rows, byte(i/29)+byte(rng.UintN(40)))
	}
	if err := os.WriteFile(in, rows, 0o666); err != nil {
		t.Fatal(err)
	}
	var lines []string
	add := func(name string, revision int, path, op, format, compression string) {
		t.Helper()
		lines = append(lines, fmt.Sprintf("%s\t%d\t%016x", name, revision, xxhash.Sum64(convert(t, path, op, format, compression))))
	}
	for _, d := range kernels.Definitions() {
		op := d.Call()
		switch d.Name {
		case "conv":
			op = "conv:kernel=emboss"
		case "resize":
			op = "resize:width=800,filter=linear"
		}
		format := "pnm"
		if d.KeepsDepth {
			format = "npy"
		}
		add(d.Name, d.Revision, in, op, format, "")
	}
	for _, format := range []string{"gray", "jpeg", "npy", "pam", "pgm", "png", "pnm", "ppm", "raw", "rgb", "tiff"} {
		add("writing "+format, writingRevision(format, ""), in, "invert", format, "")
	}
	// Compressors differ in the repetitions they find, and in noise, which has none.
	for _, c := range [][2]string{{"png", "1"}, {"png", "6"}, {"png", "9"}, {"tiff", "lzw"}, {"tiff", "packbits"}, {"tiff", "deflate"}, {"tiff", "zstd"}} {
		add("writing "+c[0]+", compression "+c[1], writingRevision(c[0], c[1]), in, "threshold", c[0], c[1])
	}
	// All other formats store samples unchanged, and have golden files.
	add("reading jpeg", raster.Named("jpeg").Reads.Revision, "../testdata/rocket.jpg", "invert", "pnm", "")

	if os.Getenv("HALORUN_UPDATE") != "" {
		if err := os.WriteFile(revisionsFile, []byte(strings.Join(lines, "\n")+"\n"), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(revisionsFile)
	if err != nil {
		t.Fatal(err)
	}
	known := strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
	for _, line := range lines {
		if slices.Contains(known, line) {
			continue
		}
		name := line[:strings.LastIndex(line, "\t")+1] // including its revision
		if slices.ContainsFunc(known, func(k string) bool { return strings.HasPrefix(k, name) }) {
			t.Errorf("output of %q has changed: raise its revision", strings.Fields(name))
		} else {
			t.Errorf("%q is not in %s: run HALORUN_UPDATE=1 go test -run TestRevisions ./ranks", strings.Fields(name), revisionsFile)
		}
	}
}

// writingRevision includes that of the compressor.
func writingRevision(format, compression string) int {
	revision := raster.Named(format).Writes.Revision
	if (raster.Output{Format: format, Compression: compression}).JoinsCompressedPieces() {
		revision += raster.CompressorRevision
	}
	return revision
}

// convert returns the output of an operation for an image.
func convert(t *testing.T, path, op, format, compression string) []byte {
	t.Helper()
	if format == "tiff" {
		compression = cmp.Or(compression, "none")
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	in, err := raster.Open(local.Read(context.Background(), f), path, raster.Options{Request: raster.Request{MaxPixels: 1 << 30}})
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	job := ranks.Job{Recipe: recipe.Recipe{Ops: []string{op}, Format: format, Compression: compression, Quality: raster.DefaultQuality}, Output: ranks.File{Name: "out"}}
	if job.Crops, _, err = compute.Trim(t.Context(), recipe.Request{Recipe: job.Recipe}, in, nil); err != nil {
		t.Fatal(err)
	}
	p, err := job.Describe(in.Info(), in.Reading())
	if err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	w := raster.NewWriter(context.Background(), local.Of(out), p.Output, false)
	if err = w.Begin(); err == nil {
		if err = compute.All(t.Context(), p, in, w.WriteRows); err == nil {
			err = w.Finish()
		}
	}
	if err != nil {
		t.Fatalf("%s to %s: %v", op, format, err)
	}
	b, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	return b
}
