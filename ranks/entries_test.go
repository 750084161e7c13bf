package ranks_test

import (
	"bytes"
	"cmp"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/recipe"
	"halorun/ranks"
)

// withOrientation adds EXIF data to a JPEG.
func withOrientation(file []byte, orientation byte) []byte {
	const start = "\xff\xe1\x00\x22Exif\x00\x00II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00"
	return slices.Concat(file[:2], []byte(start), []byte{orientation, 7: 0}, file[2:])
}

// A JPEG gives the bytes of one decoder if each thread enters it at its own rows or columns.
func TestEntryPointsChangeNoByte(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.jpg")
	jobOf := func(format string, ops ...string) ranks.Job {
		return ranks.Job{Input: ranks.File{Name: path, Path: path}, Recipe: recipe.Recipe{Ops: ops, Format: format}}
	}
	noise, plain := image.NewRGBA(image.Rect(0, 0, 601, 390)), new(bytes.Buffer)
	rand.NewChaCha8([32]byte{}).Read(noise.Pix)
	if err := cmp.Or(jpeg.Encode(plain, noise, nil), os.WriteFile(path, plain.Bytes(), 0o666)); err != nil {
		t.Fatal(err)
	}
	withMarkers := run(t, jobOf("jpeg", "invert"), setup{size: 1})

	jobs := []ranks.Job{jobOf("ppm", "blur:size=9", "edges"), jobOf("jpeg", "blur:size=5"), jobOf("png", "crop:200x100+150+130")}
	setups := []setup{
		{size: 1, threads: 2, tileRows: 16}, {size: 1, threads: 4}, {size: 3, tileRows: 7, hosts: 1},
		{size: 4, private: true}, {size: 2, threads: 2, head: 2, private: true},
	}
	for i, file := range [][]byte{plain.Bytes(), withMarkers} {
		for orientation := 1; orientation <= 8; orientation++ {
			if err := os.WriteFile(path, withOrientation(file, byte(orientation)), 0o666); err != nil {
				t.Fatal(err)
			}
			job := jobs[(i+orientation)%len(jobs)]
			want := run(t, job, setup{size: 1})
			job.Read.Parallel = true
			for _, s := range setups {
				if !bytes.Equal(run(t, job, s), want) {
					t.Errorf("file %d, orientation %d, %v, %+v: the result differs", i, orientation, job.Ops, s)
				}
			}
		}
	}
}
