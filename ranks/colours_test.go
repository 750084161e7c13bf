package ranks_test

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"image"
	"image/color"
	"image/gif"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
	"halorun/ranks"
)

// rowFile returns a file with one row of pixels.
func rowFile(t *testing.T, format string, meta metadata.Metadata, channels int, row ...byte) []byte {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "row"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	o := raster.Output{
		Image:  metadata.Image{Width: len(row) / channels, Height: 1, Channels: channels, Alpha: channels%2 == 0, Meta: meta},
		Format: format, Scratch: scratch.InMemory,
	}
	w := raster.NewWriter(t.Context(), local.Of(f), o, false)
	for _, err := range []error{w.Begin(), w.WriteRows(0, [][]byte{row}), w.Finish()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// firstPixel returns the top left pixel of a result.
func firstPixel(t *testing.T, file []byte, r recipe.Recipe) (pixel []byte, p *recipe.Image) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "in")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := local.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r.Read.MaxPixels = 1 << 20
	in, err := raster.Open(f, path, r.Reading())
	if err != nil {
		t.Fatal(err)
	}
	if p, err = (ranks.Job{Recipe: r}).Describe(in.Info(), in.Reading()); err != nil {
		t.Fatal(err)
	}
	if err := compute.All(t.Context(), p, in, func(_ int, rows [][]byte) error {
		pixel = slices.Clone(rows[0][:p.Output.Channels])
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return pixel, p
}

// profileWith returns an ICC profile that has one tag.
func profileWith(spaces, name, tag string) []byte {
	b := make([]byte, 128)
	binary.BigEndian.PutUint32(b, uint32(144+len(tag)))
	copy(b[16:], spaces)
	copy(b[36:], "acsp")
	b = append(b, "\x00\x00\x00\x01"+name+"\x00\x00\x00\x90"...)
	return append(binary.BigEndian.AppendUint32(b, uint32(len(tag))), tag...)
}

// inkFiles returns a JPEG with half of each ink, and a TIFF with half of black. By their profile, only
// black shows: the lightness is 50.
func inkFiles() (jpeg, tiff []byte) {
	const line = "\x00\x00\xff\xff"
	profile := profileWith("CMYKLab ", "A2B0", "mft2\x00\x00\x00\x00\x04\x03\x02"+strings.Repeat("\x00", 38)+"\x02\x00\x02"+strings.Repeat(line, 4)+
		strings.Repeat("\xff\x00\x80\x00\x80\x00\x00\x00\x80\x00\x80\x00", 8)+strings.Repeat(line, 3))
	jpeg = []byte("\xff\xd8")
	oneCode := "\x01" + strings.Repeat("\x00", 16)
	for _, segment := range []string{
		"\xe2ICC_PROFILE\x00\x01\x01" + string(profile), "\xdb\x00" + strings.Repeat("\x01", 64), "\xc4\x00" + oneCode + "\x10" + oneCode,
		"\xc0\x08\x00\x01\x00\x01\x04C\x11\x00M\x11\x00Y\x11\x00K\x11\x00", "\xda\x04C\x00M\x00Y\x00K\x00\x00\x3f\x00",
	} {
		jpeg = append(binary.BigEndian.AppendUint16(append(jpeg, 0xff, segment[0]), uint16(len(segment)+1)), segment[1:]...)
	}
	const long, opaque = 4 << 16, 7 << 16
	tiff, _ = binary.Append([]byte("II*\x00\x0c\x00\x00\x00\xff\x00\x00\x7f\x08\x00"), binary.LittleEndian, []uint32{
		256 | long, 1, 1, 257 | long, 1, 1, 258 | long, 1, 8, 262 | long, 1, 5, 273 | long, 1, 8, 277 | long, 1, 4, 279 | long, 1, 4,
		34675 | opaque, uint32(len(profile)), 114, 0,
	})
	return append(jpeg, 0, 0xff, 0xd9), append(tiff, profile...)
}

// bmpWith returns a BMP of one pixel whose samples are 128.
func bmpWith(profile []byte) []byte {
	b, _ := binary.Append([]byte("BM"), binary.LittleEndian, []uint32{
		2: 138, 124, 1, 1, 24<<16 | 1, 17: 0x4d424544, 31: 128, uint32(len(profile)), 0, 0x808080,
	})
	return append(b, profile...)
}

// TestColours also checks that only images whose colours need care get a correction.
func TestColours(t *testing.T) {
	var plain metadata.Metadata
	p3 := metadata.Metadata{Colours: []metadata.Chunk{{Kind: "cICP", Data: []byte{12, 13, 0, 1}}}}
	linear := metadata.Metadata{ICC: profileWith("GRAYXYZ ", "kTRC", "curv\x00\x00\x00\x00\x00\x00\x00\x00")}
	png := func(m metadata.Metadata, pixel ...byte) []byte { return rowFile(t, "png", m, len(pixel), pixel...) }
	over := func(file []byte) string { return "overlay:picture=" + base64.RawURLEncoding.EncodeToString(file) }
	orange, orangeInP3, red := []byte{215, 93, 31}, []byte{200, 100, 50}, []byte{255, 0, 0}
	grey, glass, photo, logo := png(plain, 128), png(plain, 9, 0), png(p3, orangeInP3...), png(plain, orange...)
	var usual raster.Options
	srgb, both := raster.Options{Request: raster.Request{SRGB: true}}, raster.Options{Request: raster.Request{Alpha: raster.AlphaKeep, Background: &colour.RGB{255, 0, 0}}}
	deep := both
	deep.Depth = raster.Depth16
	const toBytes = " cast:type=uint8,to=100%"
	jpeg, tiff := inkFiles()
	for name, c := range map[string]struct {
		file               []byte
		read               raster.Options
		ops, format        string
		want               []byte
		corrected, noticed bool
	}{
		"logo on grey":        {grey, usual, over(logo), "png", orange, true, true},
		"grey logo on grey":   {grey, usual, over(png(plain, 7, 7, 7)), "png", []byte{7}, false, false},
		"red border":          {grey, usual, "border:all=1,value=red", "tiff", red, true, true},
		"red border on alpha": {glass, both, "border:all=1,value=red", "png", []byte{255, 0, 0, 255}, true, true},
		"red after gray":      {logo, usual, "gray border:all=9 rotate:angle=45,value=red", "jpeg", red, true, true},
		"white border":        {grey, usual, "border:all=1,value=white", "png", []byte{255}, false, false},
		"nothing added":       {grey, usual, "rotate:value=red border:all=1,type=wrap,value=red", "png", []byte{128}, false, false},
		"npy":                 {grey, usual, "border:all=1,value=red", "npy", []byte{76}, false, true},
		"raw":                 {grey, usual, "border:all=1,value=red", "raw", []byte{76}, false, true},
		"pgm":                 {grey, usual, "border:all=1,value=red", "pgm", []byte{76}, false, true},
		"tones stay":          {png(linear, 128), usual, "border:right=1,value=red", "png", []byte{188, 188, 188}, true, true},
		"sRGB on P3":          {photo, usual, over(logo), "png", orangeInP3, true, false},
		"P3 on sRGB":          {logo, usual, over(photo), "png", orange, true, false},
		"P3 on P3":            {photo, usual, over(photo), "png", orangeInP3, false, false},
		"P3 on converted P3":  {photo, srgb, over(photo), "png", orange, true, false},
		"sRGB on stripped P3": {photo, raster.Options{MetaOptions: raster.MetaOptions{Strip: true}}, over(logo), "png", orange, false, true},
		"background":          {glass, both, "border:all=1 invert", "jpeg", red, true, false},
		"grey background":     {glass, both, "border:all=1", "pgm", []byte{76}, true, false},
		"opaque border":       {glass, both, "border:all=1,value=black", "jpeg", []byte{0, 0, 0}, false, false},
		"opaque at 8 bits":    {glass, both, "border:all=1,value=255 invert", "jpeg", []byte{0, 0, 0}, false, false},
		"clear at 16 bits":    {glass, deep, "border:all=1,value=255" + toBytes, "jpeg", []byte{254, 0, 0}, true, false},
		"half at 16 bits":     {glass, deep, "border:all=1,value=0;32768" + toBytes, "jpeg", []byte{127, 0, 0}, true, false},
		"half after cast":     {glass, both, "cast:type=uint16 border:all=1,value=0;32768" + toBytes, "jpeg", []byte{127, 0, 0}, true, false},
		"CMYK JPEG":           {jpeg, srgb, "", "png", []byte{119, 119, 119}, true, false},
		"CMYK TIFF":           {tiff, srgb, "", "png", []byte{119, 119, 119}, true, false},
		"CMYK by default":     {tiff, usual, "", "png", []byte{119, 119, 119}, true, true},
		"BMP":                 {bmpWith(linear.ICC), srgb, "", "png", []byte{188, 188, 188}, true, false},
		"BMP cut short":       {bmpWith(linear.ICC)[:200], srgb, "", "png", []byte{128, 128, 128}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			got, p := firstPixel(t, c.file, recipe.Recipe{Read: c.read, Ops: strings.Fields(c.ops), Format: c.format})
			if !slices.EqualFunc(got, c.want, func(a, b byte) bool { return max(a, b)-min(a, b) <= 1 }) {
				t.Errorf("pixel %v, want %v", got, c.want)
			}
			if len(p.Corrections()) > 0 != c.corrected || len(p.Input.Notices) > 0 != c.noticed {
				t.Errorf("corrections %q, notices %q", p.Corrections(), p.Input.Notices)
			}
		})
	}
}

func TestTransparentGIF(t *testing.T) {
	for _, channels := range []int{2, 4} {
		for _, colours := range []int{0, 1, 255, 256} {
			row := append(make([]byte, channels-1), 127)
			for v := range colours {
				row = append(append(row, bytes.Repeat([]byte{byte(v)}, channels-1)...), 128)
			}
			m, err := gif.Decode(bytes.NewReader(rowFile(t, "gif", metadata.Metadata{}, channels, row...)))
			if err != nil {
				t.Fatal(err)
			}
			for x := range m.(*image.Paletted).Pix {
				if c := m.At(x, 0).(color.RGBA); (c.A == 0) != (x == 0) || x > 0 && colours < 256 && int(c.G) != x-1 {
					t.Errorf("%d channels, %d colours: pixel %d is %v", channels, colours, x, c)
				}
			}
		}
	}
}
