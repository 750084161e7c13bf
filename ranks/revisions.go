package ranks

import (
	"maps"
	"slices"

	"halorun/kernels"
	"halorun/ranks/raster"
)

// Revisions holds the revision numbers of all code that determines an output's bytes: the decoder
// of INPUT, the operations and the encoder of OUTPUT. A missing number means 0, so records from
// before a number was introduced stay valid.
type Revisions map[string]int

// RevisionsOf returns the revisions for an input of the format in, a chain and an output of the
// format out. The formats are named as in raster.Info and raster.Output. If the output's format
// supports only grey, operation gray always counts, because the channels of a finished picture are
// unknown.
func RevisionsOf(in string, read raster.Options, chain kernels.Chain, out string) Revisions {
	r := make(Revisions)
	set := func(name string, revision int) {
		if revision != 0 {
			r[name] = revision
		}
	}
	if raster.GreyOnly(out) {
		chain = append(slices.Clip(chain), addedGray()...)
	}
	for _, call := range chain {
		set(call.Def.Name, call.Def.Revision)
	}
	if read.NoPlace && !read.Strip {
		set("strip=gps", 1)
	}
	set("reading "+in, raster.Named(in).Reads.Revision)
	set("writing "+out, raster.Named(out).Writes.Revision)
	return r
}

// Changed returns the sorted names whose numbers differ between r and other.
func (r Revisions) Changed(other Revisions) []string {
	all := make(Revisions)
	maps.Copy(all, other)
	maps.Copy(all, r)
	maps.DeleteFunc(all, func(name string, _ int) bool { return r[name] == other[name] })
	return slices.Sorted(maps.Keys(all))
}
