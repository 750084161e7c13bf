package recipe

import (
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/kernels"
)

// Auto is a name for the default of a setting that depends on each image and on OUTPUT.
const Auto = "auto"

// orAuto returns a setting that also takes the value Auto.
func orAuto(s Setting) Setting {
	return Setting{s.Flag, func(r *Recipe, text string) error {
		if strings.EqualFold(text, Auto) {
			return nil
		}
		return s.Parse(r, text)
	}, s.Text}
}

// chooseEncoding resolves the options compression and quality for an adapted chain.
func (r Recipe) chooseEncoding(img *Image, chain kernels.Chain) {
	out, auto := &img.Output, r.Compression == ""
	bilevel := r.bilevelAfter(chain, img.Input)
	switch oneBit := bilevel != [2]byte{} && out.SuitsGroup4(); {
	case out.Compression == raster.Group4, auto && oneBit:
		out.SetGroup4(bilevel)
	case auto:
		out.ChooseCompression(img.Input, img.kind)
	}
	if r.Quality == 0 {
		out.ChooseQuality(img.Input)
	}
}

// bilevelAfter returns in.Bilevel if the result is certain to have no other samples, and otherwise zero.
func (r Recipe) bilevelAfter(chain kernels.Chain, in raster.Info) [2]byte {
	fills := []string{"", "0", "000000", "255", "100%", "ffffff", "0;0;0", "255;255;255"}
	if in.Bilevel[1] == 1 {
		fills = []string{"", "0", "1"}
	}
	addsGrey := slices.ContainsFunc(chain, func(c kernels.Call) bool { return !slices.Contains(fills, c.Args.Text("value")) })
	readsGrey := r.Read.Project+r.Read.WithFilter+r.Read.Reslice != "" || r.Read.SRGB || r.Read.Background != nil
	if addsGrey || readsGrey || !chain.Picks() || chain.Polygons() != nil {
		return [2]byte{}
	}
	return in.Bilevel
}

// reducesLast reports whether a result of 16 bits becomes 8 after the operations, instead of being refused.
func (r Recipe) reducesLast() bool {
	return r.Read.Depth == "" && holdsOnlyBytes(r)
}

// laysOnWhite reports whether white replaces alpha that would be dropped. Chosen bands and objects need the stored samples.
func (r Recipe) laysOnWhite(chain kernels.Chain) bool {
	_, objects := chain.BeforeLabels()
	return r.Read.Background == nil && len(r.Read.Bands) == 0 && !objects
}
