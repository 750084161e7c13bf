package recipe_test

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"image/gif"
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/testutil/testfacts"
)

func TestDamagedFilesNeedSalvage(t *testing.T) {
	noise := painted(t, raster.Output{Image: metadata.Image{Width: 32, Height: 32, Channels: 3}}, func(x, y, band int) float64 {
		return float64((x*x*31 + y*y*17 + band*x*y) % 256)
	})
	whole := func(settings string) []byte {
		path, _ := written(t, noise, settings)
		return contentOf(path)
	}
	// The end marker of the only tile is replaced, or comes too early.
	tiff := whole("format=tiff block=32 compression=jpeg")
	end := bytes.LastIndex(tiff, []byte("\xff\xd9"))
	inTIFF := func(at int, text string) []byte { return slices.Concat(tiff[:at], []byte(text), tiff[at+len(text):]) }
	jpeg := whole("format=jpeg")
	jp2, err := os.ReadFile("../../testdata/variants/reversible-whole.j2k")
	must(t, err)

	for name, c := range map[string]struct{ untidy, cut []byte }{
		"JPEG":      {jpeg[:len(jpeg)-2], jpeg[:len(jpeg)-100]},
		"TIFF":      {inTIFF(end, "\x00\x00"), inTIFF(end-100, "\xff\xd9")},
		"JPEG 2000": {jp2[:len(jp2)-2], jp2[:len(jp2)-100]},
	} {
		for _, job := range []struct {
			file              []byte
			settings, refusal string
		}{
			{c.untidy, "", ""}, {c.untidy, "strict=true", "strict"},
			{c.cut, "", "salvage"}, {c.cut, "salvage=true", ""},
		} {
			_, in, err := openWith(t, fileOf(t, "in", string(job.file)), job.settings)
			if err == nil {
				err = in.ReadRows(0, rowbuf.New(in.Info().Height, in.Info().Width*in.Info().PixelBytes()))
			}

			if (job.refusal == "" && err != nil) || (job.refusal != "" && !testfacts.States(err, job.refusal)) {
				t.Errorf("%s with %q: got %v, want the refusal %q", name, job.settings, err, job.refusal)
			}
		}
	}
}

// blackInks returns a profile of CMYK in which all inks give black.
func blackInks() []byte {
	zeros := func(n int) string { return string(make([]byte, n)) }
	const line = "\x00\x00\xff\xff"
	tag := "mft2" + zeros(4) + "\x04\x03\x02" + zeros(37) + "\x00\x02\x00\x02" + strings.Repeat(line, 4) + zeros(2*3*16) + strings.Repeat(line, 3)
	head := zeros(16) + "CMYKXYZ " + zeros(12) + "acsp" + zeros(88) + "\x00\x00\x00\x01A2B0\x00\x00\x00\x90"
	return append(binary.BigEndian.AppendUint32([]byte(head), uint32(len(tag))), tag...)
}

func TestCMYKIsConvertedByItsProfile(t *testing.T) {
	plain := "../raster/testdata/pictures/cmyk.jpg"
	file, body := contentOf(plain), append([]byte("ICC_PROFILE\x00\x01\x01"), blackInks()...)
	segment := append(binary.BigEndian.AppendUint16([]byte("\xff\xe2"), uint16(len(body)+2)), body...)
	path := fileOf(t, "in.jpg", string(slices.Concat(file[:2], segment, file[2:])))
	byFormula := outcomeOf(t, plain, "", "")
	if byFormula.names("approximate") {
		t.Errorf("without a profile: %q", byFormula.Input.Notices.Lines())
	}

	for settings, byProfile := range map[string]bool{"": true, "profile=srgb": true, "profile=keep": false, "profile=keep strip=true": true} {
		o := outcomeOf(t, path, settings, "")

		want := slices.Concat(byFormula.rows...)
		if byProfile {
			clear(want)
		}
		if !bytes.Equal(slices.Concat(o.rows...), want) || o.corrects("profile of CMYK") != byProfile {
			t.Errorf("%q: got %v, with the corrections %q", settings, o.rows[0][:6], o.Corrections())
		}
	}
}

func TestColoursBecomeSRGBForFormatsWithoutProfiles(t *testing.T) {
	displayP3 := metadata.Metadata{Colours: []metadata.Chunk{{Kind: "cICP", Data: []byte{12, 13, 0, 1}}}}
	o := raster.Output{Image: metadata.Image{Width: 1, Height: 1, Channels: 3, Meta: displayP3}, Format: "png"}
	path := write(t, o, func(put func(int, [][]byte) error) error { return put(0, [][]byte{{200, 100, 50}}) })

	for settings, converts := range map[string]bool{
		"format=gif": true, "format=bmp": true, "format=dzi": true,
		"format=png": false, "format=npy": false, "format=gif profile=keep": false, "format=gif bands=1,2,3": false,
	} {
		if red := outcomeOf(t, path, settings, "").at(0, 0, 0); (red > 210) != converts {
			t.Errorf("%s: red is %v", settings, red)
		}
	}
	if r, _, _ := openWith(t, path, "format=mp4"); !r.Reading().ForScreens {
		t.Error("a video keeps its colours")
	}
	if r, _, _ := openWith(t, path, "format=gif", "components"); r.Reading().ForScreens {
		t.Error("objects are found in converted colours")
	}
}

func TestAnimationsKeepAllFrames(t *testing.T) {
	withFrames := func(n int) string {
		frame := image.NewPaletted(image.Rect(0, 0, 2, 1), color.Palette{color.Black, color.White})
		var file bytes.Buffer
		must(t, gif.EncodeAll(&file, &gif.GIF{Image: slices.Repeat([]*image.Paletted{frame}, n), Delay: make([]int, n)}))
		return fileOf(t, "in.gif", file.String())
	}
	animation, still := withFrames(2), withFrames(1)

	for _, c := range []struct {
		path, settings string
		stack          bool
	}{
		{animation, "format=gif", true},
		{animation, "format=webp", true},
		{animation, "format=gif page=1", false},
		{animation, "format=gif project=t:max", false},
		{animation, "format=png", false},
		{still, "format=gif", false},
	} {
		_, in, err := openWith(t, c.path, c.settings)
		must(t, err)

		info := in.Info()
		if (info.Stack != nil) != c.stack || slices.Contains(info.Corrections, "all frames") != c.stack {
			t.Errorf("%s: got the stack %v, with the corrections %q", c.settings, info.Stack, info.Corrections)
		}
	}
}

func TestMasksGetNoLossyFormat(t *testing.T) {
	for in, want := range map[string][2]string{
		"jpg": {"jpeg", "png"}, "webp": {"webp", "png"}, "heic": {"jpeg", "png"}, "tif": {"tiff", "tiff"}, "unknown": {"png", "png"},
	} {
		var plain raster.Tiling
		if got := [2]string{plain.DefaultFormat(in, false), plain.DefaultFormat(in, true)}; got != want {
			t.Errorf("%s: a photograph and a mask get %q, want %q", in, got, want)
		}
	}
}
