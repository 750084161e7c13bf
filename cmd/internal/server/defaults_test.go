package server

import (
	"bytes"
	"encoding/json"
	"image"
	"image/color"
	"image/gif"
	"image/png"
	"os"
	"path/filepath"
	"testing"
)

func TestPlainRequestKeeps16Bits(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	m, err := png.Decode(bytes.NewReader(s.resultOf("format=png", ramp())))
	must(t, err)
	if got := m.At(1, 0); got != (color.Gray16{Y: 2000}) {
		t.Errorf("2000 became %#v", got)
	}
}

func TestThereIsOneSetOfDefaults(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	for _, query := range []string{"defaults=run", "keep-all=false"} {
		s.do("POST", "/v1/convert?"+query, ramp()).want(t, 400, "parameter depth=8", "parameter bands=1,2,3", "parameter nodata=none")
	}

	plain := s.do("POST", "/v1/convert?format=tif", ramp()).want(t, 200)
	for _, query := range []string{
		"defaults=convert", "keep-all=true", "channels=measurements&depth=auto&background=auto&compression=auto&quality=auto",
	} {
		got := s.do("POST", "/v1/convert?format=tif&"+query, ramp()).want(t, 200)
		if !bytes.Equal(got.body, plain.body) {
			t.Errorf("%s changes the result", query)
		}
	}
}

// 0.6.0 stored a number beside an automatic quality.
func TestStoredOrderKeepsItsQuality(t *testing.T) {
	for stored, want := range map[string]int{
		`{"ops":[],"format":"jpeg","quality":95,"auto":["background","quality"]}`: 0,
		`{"ops":[],"format":"jpeg","quality":95,"auto":["background"]}`:           95,
		`{"ops":[],"format":"jpeg","quality":95}`:                                 95,
	} {
		var o order
		must(t, json.Unmarshal([]byte(stored), &o))
		if o.Quality != want || o.Format != "jpeg" {
			t.Errorf("%s has the format %q and the quality %d, want %d", stored, o.Format, o.Quality, want)
		}
	}
}

func TestAnimationKeepsItsFrames(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	var animation gif.GIF
	for _, grey := range []uint8{10, 100, 200} {
		animation.Image = append(animation.Image, image.NewPaletted(image.Rect(0, 0, 8, 4), color.Palette{color.Gray{Y: grey}}))
		animation.Delay = append(animation.Delay, 10)
	}
	var in bytes.Buffer
	must(t, gif.EncodeAll(&in, &animation))
	upload := s.uploadPath(in.Bytes())

	for query, frames := range map[string]int{"op=invert": 3, "op=invert&page=1": 1, "op=invert&format=png": 1} {
		result, err := gif.DecodeAll(bytes.NewReader(s.resultOf("format=gif", s.resultOf(query, in.Bytes()))))
		must(t, err)
		if len(result.Image) != frames {
			t.Errorf("%s: %d frames, want %d", query, len(result.Image), frames)
		}

		shown := s.do("GET", upload+"/preview?"+query, nil).want(t, 200).body
		m, err := png.Decode(bytes.NewReader(s.resultOf("format=png", shown)))
		must(t, err)
		if grey := color.GrayModel.Convert(m.At(0, 0)).(color.Gray).Y; grey < 240 || grey > 250 {
			t.Errorf("%s: the preview has the grey %d, and the first frame 245", query, grey)
		}
	}
	s.do("GET", upload+"/thumbnail", nil).want(t, 200)
}

func TestMaskOfAJPEGIsAPNG(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	in := s.resultOf("format=jpg", testImage(t, 5))
	if got := s.do("GET", s.uploadPath(in)+"/preview?op=otsu", nil).want(t, 200).Header.Get("Halorun-Format"); got != "png" {
		t.Errorf("the preview names the format %q", got)
	}
	for query, want := range map[string]string{
		"op=otsu": "image/png", "op=otsu&format=jpg": "image/jpeg", "op=otsu&quality=80": "image/jpeg", "op=gray": "image/jpeg",
	} {
		if got := s.do("POST", "/v1/convert?"+query, in).want(t, 200).Header.Get("Content-Type"); got != want {
			t.Errorf("%s gives %s, want %s", query, got, want)
		}
		result := s.finishedJob(query, in).Images[0].Result
		if got := s.do("GET", result, nil).want(t, 200).Header.Get("Content-Type"); got != want {
			t.Errorf("a job with %s gives %s, want %s", query, got, want)
		}
	}
}

// An order of 0.6.0 keeps its meaning, and a new one gets nothing added.
func TestStoredOrderKeepsItsDefaults(t *testing.T) {
	path := filepath.Join(t.TempDir(), "deep.pgm")
	must(t, os.WriteFile(path, []byte("P5 1 1 65535\n\x12\x34"), 0o666))
	for stored, want := range map[string]string{
		`"schema":1`:        "resize:9 depth= compression=",
		`"channels":1`:      "resize:9,filter=linear depth= compression=",
		`"keep_all":"true"`: "resize:9,filter=linear depth= compression=none",
		`"quality":95`:      "resize:9,filter=linear depth=8 compression=none",
	} {
		var o order
		must(t, json.Unmarshal([]byte(`{"ops":["resize:9"],"format":"tiff",`+stored+`}`), &o))
		o.Read.MaxPixels = 9
		o.takeFormerDefaults(t.Context(), path)
		if got := o.Ops[0] + " depth=" + o.Read.Depth + " compression=" + o.Compression; got != want {
			t.Errorf("%s: %s", stored, got)
		}
	}
}
