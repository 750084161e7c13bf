package index

import (
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/recipe"
	"halorun/kernels/features"
)

// Icons of one colour are copies only if their shapes are the same, also if the index has them on white.
func TestIcons(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	disc := func(x, y int) bool { return (x-32)*(x-32)+(y-32)*(y-32) < 500 }
	shapes := []func(x, y int) bool{disc, disc, func(x, y int) bool { return x < y }, func(_, y int) bool { return y&8 == 0 }}
	for _, c := range []struct {
		grey    byte
		onWhite bool
	}{{255, false}, {64, false}, {0, false}, {255, true}} {
		content := Content{Folder: t.TempDir()}
		for n, inside := range shapes {
			icon, path := image.NewNRGBA(image.Rect(0, 0, 64, 64)), filepath.Join(content.Folder, fmt.Sprint(n))
			for i := range 64 * 64 {
				if inside(i%64, i/64) {
					copy(icon.Pix[4*i:], []byte{c.grey, c.grey, c.grey, 255})
				}
			}
			check(os.WriteFile(path, icon.Pix, 0o600))
			small := &recipe.Reduced{Width: 64, Height: 64, Channels: 4, Samples: icon.Pix}
			if c.onWhite {
				small = small.OnWhite()
			}
			content.Images = append(content.Images, Image{
				Path: path, Hash: []byte(path), Features: func() (*features.Features, error) { return small.Features(), nil },
			})
		}
		f, err := os.Create(filepath.Join(content.Folder, "index"))
		check(err)
		check(errors.Join(content.Write(t.Context(), f, f.Name()), f.Close()))
		x, err := Open(f.Name())
		check(err)
		defer x.Close()
		x.allOnWhite = x.allOnWhite || c.onWhite
		if groups, missed, err := x.Duplicates(t.Context()); err != nil || fmt.Sprint(groups) != "[[0 1]]" || missed != c.onWhite || x.LearnedFromBlanks() != c.onWhite {
			t.Errorf("%+v: %v, %v, %v", c, groups, missed, err)
		}
	}
}
