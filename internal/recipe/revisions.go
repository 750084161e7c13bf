package recipe

import (
	"maps"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/kernels"
)

// Revisions holds the revision numbers of all code that determines an output's bytes: the decoder
// of INPUT, the operations and the encoder of OUTPUT. A missing number means 0, so records from
// before a number was introduced stay valid.
//
// A raised number discards the finished work of every image that uses the code. If a change gives
// other bytes for only some images, name a correction instead, such as "alpha of animated AVIF", and
// add it to exactly those images:
//
//   - A reader appends it to raster.Info.Corrections while it parses the header. Those of partners, masks and the
//     files of a stack count, too.
//   - For metadata, raster.Output.Carry appends it to Output.Corrections.
//   - For an operation, a step of Request.Describe calls Image.addCorrection.
//
// Work whose record lacks a correction of its image is done again. Users see the names, and records
// store them, so never change one.
type Revisions map[string]int

// correctionPrefix begins the names of corrections in Revisions.
const correctionPrefix = "corrected "

// addCorrection records that a named bug fix changes this image's result, so that work from before
// the fix is done again; see Revisions. It changes no pixel, and copies of p do not get it.
func (p *Image) addCorrection(name string) { p.corrections = append(slices.Clip(p.corrections), name) }

// Corrections returns the corrections of the reader, the operations and the metadata.
func (p *Image) Corrections() []string {
	return slices.Concat(p.Input.Corrections, p.corrections, p.Output.Corrections)
}

// Revisions returns the revisions of the image, with its corrections.
func (p *Image) Revisions() Revisions { return p.revisions.With(p.Corrections()) }

// JoinsCompressedPieces reports whether the unfinished result depends on raster.CompressorRevision.
func (p *Image) JoinsCompressedPieces() bool {
	return slices.ContainsFunc(p.Forms(), func(form *Image) bool { return form.Output.JoinsCompressedPieces() })
}

// With returns a copy of r with the corrections added.
func (r Revisions) With(corrections []string) Revisions {
	all := make(Revisions)
	maps.Copy(all, r)
	for _, name := range corrections {
		all[correctionPrefix+name] = 1
	}
	return all
}

// Corrections returns the corrections in r, in any order.
func (r Revisions) Corrections() (names []string) {
	for key := range r {
		if name, ok := strings.CutPrefix(key, correctionPrefix); ok {
			names = append(names, name)
		}
	}
	return names
}

// RevisionsOf returns the revisions for an input of the format in, a chain and an output of the
// format out. The formats are named as in raster.Info and raster.Output. If the output's format
// supports only grey, operation gray always counts, because the channels of a finished image are
// unknown.
func RevisionsOf(in string, read raster.Options, chain kernels.Chain, out string) Revisions {
	r := make(Revisions)
	set := func(name string, revision int) {
		if revision != 0 {
			r[name] = revision
		}
	}
	if raster.GreyOnly(out) {
		chain = append(slices.Clip(chain), kernels.MustParse("gray")...)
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
