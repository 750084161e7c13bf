package migrations

import (
	"fmt"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	_ "halorun/internal/raster/formats"
	"halorun/internal/recipe"
	"halorun/kernels/dtype"
)

func TestOps(t *testing.T) {
	for op, want := range map[string]string{
		"resize:50%":             "resize:50%,filter=linear",
		"resize:pixel=2m":        "resize:pixel=2m,filter=area",
		"resize:voxel=1mm":       "resize:voxel=1mm",
		"resize:9,filter=cubic":  "resize:9,filter=cubic",
		"bc":                     "bc:alpha=1.5,beta=40,negative=abs",
		"bc:beta=1":              "bc:beta=1,alpha=1.5,negative=abs",
		"blur:sigma=2":           "blur:sigma=2,size=31",
		"python:file=@f.py":      "python:file=@f.py,in-halo=keep",
		"thumbnail:fit=100x100":  "thumbnail:fit=100x100",
		"unsharp:size=3,sigma=1": "unsharp:size=3,sigma=1",
	} {
		if got := Ops([]string{op})[0]; got != want {
			t.Errorf("%s: %s", op, got)
		}
	}
}

func TestSpelling(t *testing.T) {
	for op, want := range map[string]string{
		"brightness-contrast:alpha=2,beta=0,negative=clip":     "brightness-contrast:alpha=2,beta=0",
		"brightness-contrast:alpha=1,beta=-9,negative=clip":    "brightness-contrast:alpha=1,beta=-9,negative=clip",
		"brightness-contrast:alpha=1,beta=-9,negative=abs":     "brightness-contrast:alpha=1,beta=-9",
		"python:file=@f.py,halo=4,in-halo=drop":                "python:file=@f.py,halo=4",
		"python:file=@f.py,halo=4,returns=labels,in-halo=drop": "python:file=@f.py,halo=4,returns=labels,in-halo=drop",
	} {
		if got := Spelling([]string{op}, false)[0]; got != want {
			t.Errorf("%s: %s", op, got)
		}
	}
}

func TestReading(t *testing.T) {
	image := func(format string, m metadata.Image) raster.Info {
		return raster.Info{Image: m, Format: format, Depth: 8}
	}
	rgb := image("png", metadata.Image{Channels: 3})
	rgba := metadata.Image{Channels: 4, Alpha: true}
	deep := image("tiff", metadata.Image{Channels: 1, Type: dtype.Uint16, Nodata: "0"})
	palette := image("png", metadata.Image{Channels: 1, Palette: make(metadata.Palette, 2)})
	channels := deep
	channels.Banded = true

	for name, c := range map[string]struct {
		defaults, op, format string
		in                   raster.Info
		want                 string
		differs              bool
	}{
		"a photograph":         {"run", "blur", "png", rgb, "", false},
		"its JPEG":             {"run", "blur", "jpeg", rgb, "", true},
		"its tiles":            {"run", "blur", "dzi", rgb, "", false},
		"alpha":                {"run", "blur", "png", image("png", rgba), "bands:1,2,3", true},
		"alpha of a TIFF":      {"run", "blur", "png", image("tiff", rgba), "background:000000", true},
		"kept alpha":           {keepAll, "blur", "png", image("png", rgba), "", false},
		"alpha without room":   {keepAll, "blur", "bmp", image("png", rgba), "bands:1,2,3", true},
		"heights":              {"run", "blur", "tiff", deep, "depth:8 nodata:none", true},
		"heights in blocks":    {"run", "blur", "cog", deep, "", false},
		"heights in a formula": {"run", "calc:expr=b1", "tiff", deep, "", false},
		"heights with units":   {"run", "slope", "tiff", deep, "", false},
		"deep colours":         {"run", "blur", "png", image("tiff", metadata.Image{Channels: 3, Type: dtype.Uint16}), "scale:0,65535", true},
		"moved indexes":        {"run", "flip", "png", palette, "depth:8", true},
		"blurred indexes":      {"run", "blur", "png", palette, "", false},
		"negative samples":     {"run", "brightness-contrast", "tiff", image("tiff", metadata.Image{Channels: 1, Type: dtype.Int16}), "", true},
		"channels as pages":    {"run", "blur", "cog", channels, "no flags", true},
	} {
		r := recipe.Recipe{Ops: []string{c.op}}
		settings, ok := reading(c.defaults, r, c.format, c.in)
		got := strings.Trim(strings.TrimPrefix(fmt.Sprint(settings), "map"), "[]")
		if !ok {
			got = "no flags"
		}
		if differs := Differs(c.defaults, r, c.format, c.in); got != c.want || differs != c.differs {
			t.Errorf("%s: %q, differs: %t", name, got, differs)
		}
	}
}
