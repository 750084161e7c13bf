package ranks_test

import (
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/kernels/dtype"
	"halorun/ranks"
)

func TestNoDataStaysWhereSamplesArePicked(t *testing.T) {
	for op, want := range map[string]struct{ stays, corrected bool }{
		"crop:x=1": {true, false}, "rotate": {true, false},
		"resize:width=4,filter=nearest": {true, true}, "thumbnail:fill=4x2,filter=nearest-exact": {true, true},
		"border:all=1,type=reflect": {true, true}, "affine:matrix=1 0 2;0 1 0": {true, true},
		"resize:width=4": {}, "rotate:angle=30": {}, "affine:matrix=2 0 0;0 1 0": {}, "invert": {},
	} {
		for _, depth := range []int{8, 16} {
			in := raster.Info{Image: metadata.Image{Width: 8, Height: 8, Channels: 1}, Depth: depth}
			in.Meta = metadata.Metadata{Derivation: metadata.Stored(1), Geo: []metadata.Tag{{Number: 42113, Type: 2, Count: 2, Data: []byte("7\x00")}}}
			if depth == 16 {
				in.Meta.Derivation, in.Recoloured = in.Meta.Derivation.Scaled(256, 0), true // as a reader does that reduces them
			}
			p, err := ranks.Job{Recipe: recipe.Recipe{Ops: []string{op}, Format: "tiff"}}.Describe(in, raster.Reading{})
			if err != nil {
				t.Fatal(op, err)
			}
			stays, corrected := len(p.Output.Meta.Geo) == 1, slices.Contains(p.Corrections(), "nodata")
			if stays != (want.stays && depth == 8) || corrected != (want.corrected && stays) || stays != (len(p.Input.Notices) == 0) {
				t.Errorf("%s, %d bits: stays %v, corrected %v, %q", op, depth, stays, corrected, p.Input.Notices)
			}
		}
	}
}

func TestNoDataOfPaletteIsDropped(t *testing.T) {
	in := raster.Info{Image: metadata.Image{Width: 8, Height: 8, Channels: 3}, Depth: 8}
	in.Meta = metadata.Metadata{Derivation: metadata.Stored(1).Picked(3, nil), Geo: []metadata.Tag{{Number: 42113, Type: 2, Count: 2, Data: []byte("7\x00")}}}
	p, err := ranks.Job{Recipe: recipe.Recipe{Ops: []string{"flip"}, Format: "tiff"}}.Describe(in, raster.Reading{})
	if err != nil || len(p.Output.Meta.Geo) > 0 || len(p.Input.Notices) != 1 || !slices.Contains(p.Corrections(), "nodata") {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestAnotherNodataIsNamed(t *testing.T) {
	for ops, want := range map[string]string{
		"blur":                         "",
		"calc:expr=b1":                 "is nan instead of -9999; results that are not a number count as missing, too",
		"cast:type=uint8":              "is 255 instead of -9999; valid samples of that value become 254",
		"calc:expr=b1 cast:type=uint8": "", // the formula may fill all holes, so the written rows decide
	} {
		in := raster.Info{Image: metadata.Image{Width: 8, Height: 8, Channels: 1, Type: dtype.Float32, Nodata: "-9999"}, Depth: 32}
		p, err := ranks.Job{Recipe: recipe.Recipe{Ops: strings.Fields(ops), Format: "tiff"}}.Describe(in, raster.Reading{})
		if err != nil {
			t.Fatal(ops, err)
		}
		if got := strings.TrimPrefix(strings.Join(p.Input.Notices.Lines(), "\n"), "the result's nodata value "); got != want {
			t.Errorf("%s: %q, want %q", ops, got, want)
		}
	}
}
