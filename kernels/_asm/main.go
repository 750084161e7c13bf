// Command _asm generates the assembly of package kernels and of the codecs, one family of routines
// at a time. 'go generate' runs it. Its output is committed, so that users need neither this
// command nor avo.
package main

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"

	. "github.com/mmcloughlin/avo/build"
)

// families maps the folder of each package to its files of assembly and the functions that generate
// them.
var families = map[string]map[string]func(){
	"kernels": {
		"across":    across,
		"alpha":     alpha,
		"alphablur": alphaBlur,
		"average":   average,
		"bilateral": bilateral,
		"binomial":  binomial,
		"box":       box,
		"canny":     canny,
		"colour":    colour,
		"conv":      conv,
		"copying":   copying,
		"deep":      deep,
		"dots":      dots,
		"down":      down,
		"floatrow":  floatRow,
		"gaps":      gaps,
		"gauss":     gauss,
		"halve":     halve,
		"levels":    levels,
		"matrix":    matrix,
		"median":    median,
		"minmax":    minmax,
		"pointwise": pointwise,
		"similar":   similar,
		"sums":      sums,
		"taps":      taps,
		"unsharp":   unsharp,
		"weigh":     weigh,
	},
	"kernels/dtype": {
		"convert": converting,
	},
	"kernels/orient": {
		"transpose": transposing,
	},
	"kernels/formula": {
		"operators": formula,
	},
	"kernels/features": {
		"vector": featureVectors,
	},
	"kernels/stitch": {
		"changes": stitchChanges,
	},
	"internal/recipe/objects": {
		"groups": objectSums,
	},
	"internal/codec/blosc": {
		"unshuffle": bloscUnshuffle,
	},
	"internal/codec/hevc": {
		"vector": hevcVectors,
	},
	"internal/codec/inflate": {
		"adler": inflateAdler,
		"bulk":  inflateBulk,
	},
	"internal/codec/jpeg2000/ebcot": {
		"passes": ebcotPasses,
		"rows":   ebcotRows,
	},
	"internal/codec/jpeg2000/wavelet": {
		"rows": waveletRows,
	},
	"internal/codec/pyramid": {
		"average": pyramidAverage,
	},
	"internal/codec/samples": {
		"interleave": interleaving,
	},
	"internal/codec/png": {
		"filter":   pngFilter,
		"unfilter": pngUnfilter,
	},
	"internal/codec/tiff": {
		"unlzw":     tiffLZW,
		"predictor": tiffPredictor,
	},
	"internal/codec/jpeg": {
		"colour":   jpegColour,
		"decode":   jpegDecode,
		"encode":   jpegEncode,
		"fdct":     jpegFDCT,
		"idct":     jpegIDCT,
		"nonzero":  jpegNonzero,
		"reduced":  jpegReduced,
		"upsample": jpegUpsample,
	},
}

func main() {
	folder := flag.String("package", "kernels", "folder of the package")
	family := flag.String("family", "", "family to generate; without it, list the families of the package")
	flag.Parse()
	if *family == "" {
		for _, f := range slices.Sorted(maps.Keys(families[*folder])) {
			fmt.Println(f)
		}
		return
	}
	generate := families[*folder][*family]
	if generate == nil {
		fmt.Fprintf(os.Stderr, "unknown family %q for %s\n", *family, *folder)
		os.Exit(2)
	}
	ConstraintExpr("!purego")
	generate()
	Generate()
}
