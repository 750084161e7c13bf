package ranks_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/recipe"
)

// recipeOf returns the recipe of a user who has given settings as NAME=VALUE.
func recipeOf(t *testing.T, settings string) (r recipe.Recipe) {
	t.Helper()
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		if err := recipe.SettingNamed(name).Parse(&r, value); err != nil {
			t.Fatal(err)
		}
		r.Mean(name)
	}
	return r
}

func TestNoticesAboutSettings(t *testing.T) {
	linear := profileWith("GRAYXYZ ", "kTRC", "curv\x00\x00\x00\x00\x00\x00\x00\x00")
	plain := rowFile(t, "png", metadata.Metadata{}, 1, 128)
	profiled := rowFile(t, "png", metadata.Metadata{ICC: linear, Texts: []metadata.Text{{Keyword: "Comment", Text: "private"}}}, 1, 128)
	for _, c := range []struct {
		in             []byte
		settings, fact string
	}{
		{plain, "format=png strip=true", ""},
		{profiled, "format=png strip=true", "profile=srgb"},
		{profiled, "format=pgm strip=true", ""},
		{profiled, "format=png strip=gps", ""},
		{profiled, "format=png strip=true profile=srgb", ""},
		{profiled, "format=png strip=true profile=keep", ""},
		{plain, "format=png quality=95", "quality"},
		{plain, "format=webp quality=80 compression=lossless", "quality"},
		{plain, "format=jpg quality=keep", "quality=keep"},
		{plain, "format=webp subsampling=444", "subsampling"},
		{plain, "format=dzi quality=80 subsampling=444", ""},
		{plain, "format=tif compression=jpeg quality=80 subsampling=444", ""},
	} {
		_, p := firstPixel(t, c.in, recipeOf(t, c.settings))
		if notices := p.Input.Notices; len(notices) != min(1, len(c.fact)) || !strings.Contains(fmt.Sprint(notices), c.fact) {
			t.Errorf("%s: notices %q", c.settings, notices)
		}
	}
	_, p := firstPixel(t, profiled, recipeOf(t, "format=png strip=true profile=keep"))
	if meta := p.Output.Meta; !bytes.Equal(meta.ICC, linear) || meta.Texts != nil {
		t.Errorf("strip with profile=keep leaves %+v", meta)
	}
}

func TestNoticeAboutAShiftedMap(t *testing.T) {
	const pixelScale, double = 33550, 12
	scale := metadata.Tag{Number: pixelScale, Type: double, Count: 3, Data: bytes.Repeat(binary.LittleEndian.AppendUint64(nil, math.Float64bits(10)), 3)}
	for _, geo := range [][]metadata.Tag{nil, {scale}} {
		in := rowFile(t, "tiff", metadata.Metadata{Geo: geo}, 1, make([]byte, 10)...)
		_, p := firstPixel(t, in, recipe.Recipe{Format: "tiff", Ops: []string{"resize:width=2,filter=nearest"}})
		if strings.Contains(fmt.Sprint(p.Input.Notices), "nearest-exact") != (geo != nil) {
			t.Errorf("%d tags: notices %q", len(geo), p.Input.Notices)
		}
	}
}

func TestKeysOfSubsamplingAndProfile(t *testing.T) {
	for _, c := range []struct {
		base, added string
		changes     bool
	}{
		{"quality=80", "subsampling=420", false},
		{"", "subsampling=444", true},
		{"quality=keep", "subsampling=420", true},
		{"format=dzi quality=90", "subsampling=420", true},
		{"", "profile=keep", true},
		{"strip=true", "profile=keep", true},
	} {
		if changes := recipeOf(t, c.base).Key(nil) != recipeOf(t, c.base+" "+c.added).Key(nil); changes != c.changes {
			t.Errorf("%+v", c)
		}
	}
}
