package folder

import (
	"context"
	"math"
	"slices"
	"sync"

	"halorun/internal/version"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/raster"
	"halorun/ranks/storage/local"
)

// Build returns the Record.Build of this program.
var Build = sync.OnceValue(version.Build)

// Reviser finds the revisions of pictures without computing them. The zero value is ready for use.
type Reviser struct{ pictures pictures }

// Corrections returns the corrections that apply to a picture: see ranks.Revisions. A picture that
// cannot be read has none.
func (v *Reviser) Corrections(ctx context.Context, recipe ranks.Recipe, e *Entry) []string {
	f, err := local.Open(ctx, e.In)
	if err != nil {
		return nil
	}
	j := Job{Recipe: recipe, Memory: math.MaxInt64}
	in, err := raster.Open(f, "", j.reading(e))
	if err != nil {
		f.Close()
		return nil
	}
	defer in.Close()
	// Trimming reads all pixels, and what remains matters only for descriptions.
	ops := slices.DeleteFunc(slices.Clone(recipe.Ops), func(op string) bool { return kernels.NewRemains(op) != nil })
	if in.Info().Meta.HasDescriptions() {
		if ops, _, err = ranks.Trimmed(ctx, recipe.Ops, in); err != nil {
			return nil
		}
	}
	d, err := v.pictures.describe(j.recipe(e), ops, e.Out, in)
	if err != nil {
		return nil
	}
	return d.Corrections()
}
