package ranks_test

import (
	"bytes"
	"crypto/sha256"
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

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/samples"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
)

const variants = "../testdata/variants"

// The law of readers: a file of any encoder gives the samples that another program reads from it,
// from one thread, from several ranks, and under any crop.
func TestVariantsGiveTheSameSamples(t *testing.T) {
	t.Parallel()
	testsample.SlowIfRacing(t)
	checkVariants(t, variants, testsample.Seed(t))
}

func TestDrawnVariants(t *testing.T) {
	t.Parallel()
	testsample.Peer(t, "cjpeg", "tiffcp", "gdal_translate", "opj_compress", "vips", "mogrify")
	testsample.Peer(t, "python:osgeo", "python:nibabel", "python:PIL")
	testsample.Slow(t)
	dir, seed := t.TempDir(), testsample.Seed(t)
	if out, err := exec.Command(variants+"/make.py", dir, fmt.Sprint(seed)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	checkVariants(t, dir, seed)
}

// Package raster compares these files with OpenCV. They have the variants that no encoder offers.
func TestRareVariants(t *testing.T) {
	t.Parallel()
	testsample.Slow(t)
	paths, _ := filepath.Glob("../internal/raster/testdata/pictures/*")
	if len(paths) == 0 {
		t.Fatal("the files are missing")
	}
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			job := readingJob(t, path)
			array := run(t, job, setup{size: 1, threads: 1})
			var size image.Point
			if _, err := fmt.Sscanf(string(array[bytes.IndexByte(array, '('):]), "(%d, %d", &size.Y, &size.X); err != nil {
				t.Fatal(err)
			}
			checkParts(t, job, size, npySamples(array), rng)
		})
	}
}

// Release 0.5.0 entered these JPEGs at wrong bytes. Results of other JPEGs stay valid.
func TestOnlyArithmeticRestartsAreCorrected(t *testing.T) {
	t.Parallel()
	for pattern, want := range map[string]bool{
		"arithmetic-[135]*": true, "grey-arithmetic-[135]*": true, "exif?-arithmetic-[135]*": true,
		"arithmetic-plain*": false, "baseline*": false, "optimised*": false, "progressive*": false, "scans*": false,
	} {
		paths, _ := filepath.Glob(filepath.Join(variants, pattern+".jpg"))
		if len(paths) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, path := range paths {
			if got := inspected(t, readingJob(t, path)).Input.Corrections; (len(got) > 0) != want {
				t.Errorf("%s has the corrections %q", path, got)
			}
		}
	}
}

// checkVariants checks the law for the files that make.py has written to a folder.
func checkVariants(t *testing.T, dir string, seed uint64) {
	table, err := os.ReadFile(filepath.Join(dir, "samples.tsv"))
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(strings.TrimSpace(string(table)), "\n") {
		var name, sum string
		var size image.Point
		if _, err := fmt.Sscan(line, &name, &size.X, &size.Y, &sum); err != nil {
			t.Fatal(err)
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			job := readingJob(t, filepath.Join(dir, name))
			want := npySamples(run(t, job, setup{size: 1, threads: 1}))
			if fmt.Sprintf("%x", sha256.Sum256(want)) != sum {
				t.Fatalf("one thread reads other samples than the peer; %d bytes for %v pixels", len(want), size)
			}
			checkParts(t, job, size, want, rand.New(rand.NewPCG(seed, uint64(i))))
		})
	}
}

// readingJob returns a job that copies the samples of a file to an array.
func readingJob(t *testing.T, path string) ranks.Job {
	var store anywhere.Store
	root, err := store.Root(t.Context(), path, raster.ShapeOf)
	if err != nil {
		t.Fatal(err)
	}
	files, err := links.DescribeFiles(t.Context(), store, root)
	if err != nil {
		t.Fatal(err)
	}
	job := ranks.Job{Input: ranks.File{Name: path, Path: root, Links: files}, Recipe: recipe.Recipe{Format: "npy"}}
	job.Read.Depth, job.Read.Strict = samples.Keep, true
	return job
}

// npySamples returns the samples of a .npy file.
func npySamples(file []byte) []byte { return file[10+binary.LittleEndian.Uint16(file[8:]):] }

// checkParts compares what threads and ranks read of an image, and of crops, with its samples.
func checkParts(t *testing.T, job ranks.Job, size image.Point, want []byte, rng *rand.Rand) {
	whole := image.Rectangle{Max: size}
	anyCrop := func() image.Rectangle {
		first := image.Pt(rng.IntN(size.X), rng.IntN(size.Y))
		return image.Rect(first.X, first.Y, first.X+1+rng.IntN(size.X-first.X), first.Y+1+rng.IntN(size.Y-first.Y))
	}
	tileRows := func() int { return 1 + rng.IntN(size.Y/6) }

	for _, c := range []struct {
		area image.Rectangle
		setup
	}{
		{whole, setup{size: 1, threads: 2, tileRows: tileRows()}},
		{whole, setup{size: 3, tileRows: tileRows(), hosts: 1}},
		{whole, setup{size: 3, head: 3 * rng.IntN(2), threads: 2, tileRows: tileRows(), private: true}},
		{image.Rect(size.X/3, size.Y*2/3, size.X-1, size.Y), setup{size: 1, threads: 1}},
		{anyCrop(), setup{size: 1, threads: 4}},
		{anyCrop(), setup{size: 2, tileRows: tileRows(), hosts: 1, private: rng.IntN(2) == 0}},
	} {
		job.Ops, job.Read.Parallel = nil, c.size*max(1, c.threads) > 1
		if c.area != whole {
			job.Ops = []string{fmt.Sprintf("crop:%dx%d+%d+%d", c.area.Dx(), c.area.Dy(), c.area.Min.X, c.area.Min.Y)}
		}
		c.reports = make([]*rankstats.Report, c.members())
		got := npySamples(run(t, job, c.setup))
		if !bytes.Equal(got, cropOf(want, size, c.area)) {
			t.Errorf("%v, %+v: the samples differ from those of one thread", c.area, c.setup)
		}
		decoders := slices.DeleteFunc(c.reports, func(r *rankstats.Report) bool { return r.DecodedPixels == 0 })
		ranksShareFile := c.area == whole && c.size > 1 && !c.private
		if ranksShareFile && len(decoders) < 2 && hasParts(t, job) {
			t.Errorf("%+v: one rank has decoded all rows", c.setup)
		}
	}
}

// hasParts reports whether a single file has three or more parts that ranks can decode alone.
func hasParts(t *testing.T, job ranks.Job) bool {
	if job.Input.Links != nil {
		return false
	}
	p := inspected(t, job)
	return p.Direct && p.Input.Height > 2*p.Chunks.Height
}

func inspected(t *testing.T, job ranks.Job) *recipe.Image {
	f, err := local.Open(t.Context(), job.Input.Path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	job.Read.MaxPixels = 1 << 30
	p, _, err := job.Inspect(t.Context(), f)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func cropOf(all []byte, size image.Point, area image.Rectangle) (part []byte) {
	pixel := len(all) / (size.X * size.Y)
	for y := area.Min.Y; y < area.Max.Y; y++ {
		part = append(part, all[(y*size.X+area.Min.X)*pixel:][:area.Dx()*pixel]...)
	}
	return part
}
