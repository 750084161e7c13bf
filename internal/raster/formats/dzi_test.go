package formats

import (
	"bytes"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/kernels/dtype"
)

// deepZoomOf returns an image of one row, whose two tiles have two pixels each.
func deepZoomOf(left, right []byte) contents {
	return contents{
		"in":                 []byte(`<Image TileSize="2" Overlap="0" Format="png"><Size Width="4" Height="1"/></Image>`),
		"in_files/2/0_0.png": left, "in_files/2/1_0.png": right, "in_files/1/0_0.png": left,
	}
}

func TestTilesOfDeepZoom(t *testing.T) {
	png := func(channels int, row string) []byte { return encoded(t, "png", channels, row) }
	sized := func(format string, height int, kind dtype.Type) []byte {
		m := metadata.Image{Width: 2, Height: height, Channels: 1, Type: kind}
		b, err := written(t, raster.Output{Format: format, Quality: 90, Image: m}, []byte("cdef")[:2*height*kind.Bytes()])
		must(t, err)
		return b
	}
	grey, jpeg := png(1, "ab"), sized("jpeg", 1, dtype.Uint8)
	for name, c := range map[string]struct {
		left, right []byte
		want        string // "" if the right tile is refused
	}{
		"grey among colours":    {png(3, "abcdef"), grey, "abcdefaaabbb"},
		"opaque among alpha":    {png(2, "a1b2"), grey, "a1b2a\xffb\xff"},
		"grey stored as RGBA":   {grey, png(4, "ccc\xffddd\xff"), "abcd"},
		"colours among grey":    {grey, png(3, "cccddx"), ""},
		"alpha among opaque":    {grey, png(2, "c\xffd\xfe"), ""},
		"16 bits":               {grey, sized("png", 1, dtype.Uint16), ""},
		"too wide":              {grey, png(1, "cde"), ""},
		"too high":              {grey, sized("png", 2, dtype.Uint8), ""},
		"another format":        {grey, encoded(t, "bmp", 1, "cd"), ""},
		"a wrong checksum":      {grey, patched(grey, len(grey)-20, "sum!"), ""},
		"a JPEG without pixels": {grey, jpeg[:strings.LastIndex(string(jpeg), "\xff\xda")+10], ""},
		"too many bytes":        {grey, slices.Concat(grey, make([]byte, tileFileBytes(2, 1))), ""},
	} {
		m := &memoryFiles{contents: deepZoomOf(c.left, c.right)}
		_, got, err := m.read(t, "in", asking(raster.Request{Alpha: raster.AlphaKeep}))
		if string(got) != c.want || c.want == "" && !states(err, "1_0.png") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}

	m := &memoryFiles{contents: deepZoomOf(grey, grey)}
	smaller := source.Copy{Level: source.AutoLevel, Least: map[[2]int][2]int{{4, 1}: {2, 1}}}
	if in, got, err := m.read(t, "in", asking(raster.Request{Copy: smaller})); string(got) != "ab" || in.Full != [2]int{4, 1} {
		t.Errorf("a smaller level is %q, of %v pixels: %v", got, in.Full, err)
	}
	if d, err := raster.Describe(m.root(t, "in"), "in"); err != nil || d.Bands != 1 || d.Compression != "png" {
		t.Errorf("%+v, %v", d, err)
	}
	m.refusals = map[string]error{"in_files/2/1_0.png": &fs.PathError{Op: "open", Err: fs.ErrPermission}}
	if _, _, err := m.read(t, "in", raster.Options{}); !states(err, "1_0.png") {
		t.Errorf("with an unreadable tile: %v", err)
	}
	delete(m.contents, "in_files/2/0_0.png")
	if _, err := raster.Describe(m.root(t, "in"), "in"); !states(err, "0_0.png") {
		t.Errorf("without the first tile: %v", err)
	}
}

// Some encoders pad a JPEG before its end marker.
func TestPaddedTileOfDeepZoom(t *testing.T) {
	grey := metadata.Image{Width: 2, Height: 1, Channels: 1, Type: dtype.Uint8}
	tile, err := written(t, raster.Output{Format: "jpeg", Quality: 90, Image: grey}, []byte("aa"))
	must(t, err)
	padded := slices.Concat(tile[:len(tile)-2], bytes.Repeat([]byte{1}, 40), tile[len(tile)-2:])
	m := &memoryFiles{contents: deepZoomOf(tile, padded)}
	if _, _, err := m.read(t, "in", asking(raster.Request{Strict: true})); !states(err, "1_0.png") {
		t.Errorf("a strict reader: %v", err)
	}

	r, err := raster.Open(m.root(t, "in"), "in", asking(raster.Request{MaxPixels: 4}))
	must(t, err)
	defer r.Close()
	must(t, r.EachRow(func([]byte) {}))
	if r.Damage() == 0 {
		t.Error("the padding gets no notice")
	}
}
