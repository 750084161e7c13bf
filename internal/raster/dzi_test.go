package raster

import (
	"bytes"
	"fmt"
	"image"
	imagedraw "image/draw"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
)

// filesIn returns the contents of the files below a folder, except hidden marks and libvips's properties.
func filesIn(t *testing.T, folder string) map[string][]byte {
	t.Helper()
	all := make(map[string][]byte)
	if err := fs.WalkDir(os.DirFS(folder), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !strings.HasPrefix(name, ".halorun") && !strings.HasSuffix(name, ".xml") {
			all[name], err = os.ReadFile(filepath.Join(folder, name))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return all
}

// draftOf writes an image that is a folder, and returns its path.
func draftOf(t *testing.T, o Output, rows [][]byte) string {
	t.Helper()
	folder := t.TempDir()
	to, err := local.Store{}.Write(t.Context(), folder)
	if err == nil {
		defer to.Close()
		err = o.Check()
	}
	if err == nil {
		w := NewWriter(t.Context(), to, o, false)
		defer w.Abort()
		if err = w.WriteRows(0, rows); err == nil {
			err = w.Finish()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

// A Deep Zoom has the names, the sizes and nearly the pixels that libvips gives it.
func TestDeepZoomAsLibvips(t *testing.T) {
	testsample.Need(t, "vips")
	t.Parallel()
	for _, c := range []struct {
		width, height, channels, block int
		suffix                         string
	}{{509, 255, 3, 0, "jpeg"}, {1, 1, 1, 0, "jpeg"}, {97, 33, 1, 32, "png"}, {64, 131, 3, 16, "png"}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			p, peer := draw(c.width, c.height, c.channels, 1), t.TempDir()
			for i, v := range p.data {
				p.data[i] = min(v, 255-v) // without the steps, on which JPEG's error is large
			}
			in, o := filepath.Join(peer, "in.png"), p.output("dzi")
			if err := os.WriteFile(in, write(t, p, "png", false, atOnce(p)), 0o666); err != nil {
				t.Fatal(err)
			}
			o.Quality, o.Block = UsualQuality("dzi"), c.block
			args, most := []string{"dzsave", in, filepath.Join(peer, "picture")}, 24
			if c.suffix == "png" {
				o.Compression, o.Level, most = "png", 1, 0
				args = append(args, "--suffix=.png", fmt.Sprint("--tile-size=", c.block))
			}
			if out, err := exec.Command("vips", args...).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			own := draftOf(t, o, p.rows(0, p.height))
			if got, want := filesIn(t, own)["picture.dzi"], filesIn(t, peer)["picture.dzi"]; !bytes.Equal(got, want) {
				t.Errorf("%s, want %s", got, want)
			}
			got, want := filesIn(t, own+"/files"), filesIn(t, peer+"/picture_files")
			if a, b := slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)); !slices.Equal(a, b) {
				t.Fatalf("%q, want %q", a, b)
			}
			for name := range want {
				a, b := decodedTile(t, got[name]), decodedTile(t, want[name])
				if a.width != b.width || a.height != b.height {
					t.Errorf("%s has %d×%d pixels, want %d×%d", name, a.width, a.height, b.width, b.height)
				} else if d := furthest(a.data, b.data); d > most {
					t.Errorf("%s differs by %d", name, d)
				}
			}
		})
	}
}

func decodedTile(t *testing.T, file []byte) *pixels {
	t.Helper()
	m, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	rgb := image.NewRGBA(m.Bounds())
	imagedraw.Draw(rgb, rgb.Rect, m, image.Point{}, imagedraw.Src)
	p, err := toPixels(rgb, 3)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
