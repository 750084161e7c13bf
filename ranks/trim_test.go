package ranks_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/ranks"
)

// TestTrim checks what remains of an image with an even border, also after other operations.
func TestTrim(t *testing.T) {
	in := filepath.Join(t.TempDir(), "in.pgm")
	const width, height = 40, 30
	pix := make([]byte, width*height)
	for i := range pix {
		if x, y := i%width, i/width; x >= 7 && x < 31 && y >= 4 && y < 25 && (x*y)%3 == 0 {
			pix[i] = 200 // the first and last columns and rows have some of these
		} else {
			pix[i] = byte(i % 6) // noise
		}
	}
	if err := os.WriteFile(in, fmt.Appendf(nil, "P5 %d %d 255 %s", width, height, pix), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		ops     []string
		op      int // that is replaced
		want    string
		notices int
	}{
		{[]string{"trim:tolerance=5"}, 0, "crop:x=7,y=4,width=24,height=21", 0},
		{[]string{"invert", "trim", "blur:size=3"}, 1, "crop:x=7,y=4,width=24,height=21", 0},
		{[]string{"border:top=2,left=3", "rotate:angle=90", "autocrop:tolerance=5"}, 2, "crop:x=5,y=10,width=21,height=24", 0},
		{[]string{"trim:tolerance=255"}, 0, "crop:x=0,y=0,width=0,height=0", 1},
	} {
		p := inspect(t, ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: c.ops, Format: "pgm", Read: raster.Options{Request: raster.Request{MaxPixels: width * height}}}})
		if p.Ops[c.op] != c.want || len(p.Input.Notices) != c.notices {
			t.Errorf("%s: %s, want %s; %q", c.ops, p.Ops[c.op], c.want, p.Input.Notices)
		}
	}
}
