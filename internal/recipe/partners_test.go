package recipe

import (
	"fmt"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Partners change neither the stages in which operations end nor the columns that are read, and no result has them.
func TestStagesWithPartners(t *testing.T) {
	const code = "exec:command=a,block=16,type=uint8,bands=1"
	alone := raster.Info{Image: metadata.Image{Width: 60, Height: 50, Channels: 1}, Depth: 8, Format: "tiff"}
	wide := alone
	wide.With = kernels.Partners{{Name: "mask", Pixel: kernels.Pixel{Type: dtype.Uint16, Alpha: true}, Bands: 2}}
	describe := func(chain string, in raster.Info, direct bool) string {
		q := Request{Recipe: Recipe{Ops: strings.Fields(chain), Format: "tiff"}}
		p, err := q.Describe(in, raster.Reading{Direct: direct, Areas: direct, Parts: direct})
		if err != nil {
			t.Fatalf("%s: %v", chain, err)
		}
		var counts []int
		for _, ops := range p.StageOps() {
			counts = append(counts, len(ops))
		}
		return fmt.Sprint(counts, p.Columns, p.TableStages(), p.Stages[len(p.Stages)-1].Out, p.Output.Channels, p.Changes())
	}
	for _, chain := range []string{
		"", "blur", "USE", "crop:x=5,width=20 USE", "blur otsu components USE rotate:angle=90", "resize:width=50% USE equalize USE blur",
		"blur " + code, code + " invert blur USE", "USE " + code + " invert edges " + code + " flip",
	} {
		for _, direct := range []bool{false, true} {
			want := describe(strings.ReplaceAll(chain, "USE", "calc:expr=b1"), alone, direct)
			if got := describe(strings.ReplaceAll(chain, "USE", "calc:expr=b1+mask[2]"), wide, direct); got != want {
				t.Errorf("%s: %s, want %s", chain, got, want)
			}
		}
	}
}

func TestCheckPartners(t *testing.T) {
	for chain, want := range map[string]string{
		"":                                   "nothing uses the name a;",
		"blur calc:expr=a+b1":                "nothing uses the name b;",
		"calc:expr=a flip calc:expr=b":       "flip moves pixels away from those of option with; put it after calc",
		"thumbnail:fit=9x9 exec:command=./a": "put it after exec",
		"trim resize:width=9 calc:expr=a+b rotate:angle=9": "",
	} {
		r := Recipe{Ops: strings.Fields(chain), Read: raster.Options{PartnerOptions: raster.PartnerOptions{With: []raster.With{{Name: "a"}, {Name: "b"}}}}}
		if err := r.Check(); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", chain, err, want)
		}
	}
}
