package raster

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

const dziText = `<Image xmlns="http://schemas.microsoft.com/deepzoom/2008" Format="png" Overlap="%d" TileSize="%d"><Size Width="%d" Height="%d"/></Image>`

func encodedPNG(t testing.TB, m image.Image) []byte {
	var b bytes.Buffer
	if err := png.Encode(&b, m); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// Any overlap gives the same image, also if only some tiles have alpha. Opening reads one tile.
func TestDeepZoomOverlaps(t *testing.T) {
	t.Parallel()
	const width, height, side = 21, 13, 8
	m := image.NewNRGBA(image.Rect(0, 0, width, height))
	for i := range width * height {
		m.SetNRGBA(i%width, i/width, color.NRGBA{byte(i), byte(3 * i), byte(i / 2), byte(min(255, 250+i))})
	}
	for _, overlap := range []int{0, 1, 3, 9} {
		s := &linkedFiles{files: map[string][]byte{"a.b.dzi": fmt.Appendf(nil, dziText, overlap, side, width, height)}}
		for i := range 6 {
			tile := image.Rect(0, 0, side, side).Add(image.Pt(i%3*side, i/3*side)).Inset(-overlap)
			s.files[fmt.Sprintf("a.b_files/5/%d_%d.png", i%3, i/3)] = encodedPNG(t, m.SubImage(tile))
		}
		r, err := Open(s.root("a.b.dzi"), "", Options{Request: Request{MaxPixels: 1 << 20, Alpha: AlphaKeep}})
		if err != nil || s.opened.Load() != 1 {
			t.Fatalf("opening read %d tiles: %v", s.opened.Load(), err)
		}
		part := slices.Collect(slices.Chunk(make([]byte, 4*9*2), 4*9))
		if err := r.ReadPart(7, 7, part); err != nil || !bytes.HasPrefix(m.Pix[m.PixOffset(7, 8):], part[1]) || !bytes.Equal(readAll(t, r).data, m.Pix) {
			t.Errorf("overlap %d: wrong pixels, %v", overlap, err)
		}
	}
}

func TestDeepZoomRoundTrip(t *testing.T) {
	t.Parallel()
	const name, tile = "a/picture.dzi", "picture_files/6/1_1."
	for _, o := range []Output{{Image: metadata.Image{Channels: 1}, Compression: "png", Level: 1}, {
		Image:       metadata.Image{Channels: 3},
		Compression: "png", Level: 1,
	}, {Image: metadata.Image{Channels: 3}}} {
		o.Format, o.Width, o.Height, o.Block, o.Quality = "dzi", 37, 21, 16, 95
		s, want := writtenFiles(t, o)
		if _, got, err := s.read(name, Options{}); err != nil || furthest(got, want) > map[string]int{"": 32}[o.Compression] {
			t.Errorf("%+v: wrong pixels, %v", o, err)
		}
		for level, size := range [][2]int{{37, 21}, {19, 11}, {10, 6}, {5, 3}, {3, 2}, {2, 1}, {1, 1}} {
			if in, _, err := s.read(name, Options{Request: Request{Copy: source.Copy{Level: level}}}); err != nil || [2]int{in.Width, in.Height} != size {
				t.Errorf("level %d has %d×%d pixels: %v", level, in.Width, in.Height, err)
			}
		}
		file := "a/" + tile + map[bool]string{true: "jpeg", false: "png"}[o.Compression == ""]
		whole, colour := s.files[file], image.NewNRGBA(image.Rect(0, 0, 18, 6))
		for i, content := range [][]byte{whole[:len(whole)*3/4], {}, encodedPNG(t, image.NewGray(image.Rect(0, 0, 5, 5))), encodedPNG(t, colour), nil} {
			s.files[file] = content
			if content == nil {
				delete(s.files, file)
			}
			if _, _, err := s.read(name, Options{}); err == nil || !strings.Contains(err.Error(), tile) {
				t.Errorf("wrong tile %d: %v", i, err)
			}
		}
	}
}

func FuzzDeepZoom(f *testing.F) {
	tile := encodedPNG(f, image.NewGray(image.Rect(0, 0, 2, 2)))
	f.Add(fmt.Appendf(nil, dziText, 1, 8, 2, 2))
	f.Fuzz(func(t *testing.T, text []byte) {
		s := &linkedFiles{files: map[string][]byte{"a.dzi": text, "a_files/1/0_0.png": tile}}
		if _, _, err := s.read("a.dzi", Options{Request: Request{MaxPixels: 1 << 12}}); err != nil && strings.Contains(err.Error(), "runtime error") {
			t.Error(err)
		}
	})
}
