// Command _asm generates the assembly of the operations and of the codecs, one family of routines
// at a time. 'go generate' runs it. Its output is committed, so that users need neither this
// command nor avo.
//
// A routine is one function in assembly, and a family is the routines of one generated file. The Go
// code here runs only during generation: a call such as VPADDD emits an instruction, and a Go loop
// unrolls code. repeat, each and loop emit loops of the assembly. The receiver w is the size of a
// vector in bytes, so one method generates both AVX2 and AVX-512. The strings that follow the
// signature in a call of routine are the routine's doc comment.
//
// A block is what one iteration of a routine's main loop processes. A tap is one weight of a
// filter. Deep samples have more than 8 bits. In the names of routines, Words stands for uint16 and
// Shorts for int16. To write past the cache is to use non-temporal stores.
//
// The family "neon" has all routines of a package for arm64. See type neon.
package main

import (
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"

	. "github.com/mmcloughlin/avo/build"
)

// families maps the folder of each package to its files of assembly and the functions that generate
// them.
var families = map[string]map[string]func(){
	"kernels/internal/bilateral": {
		"bilateral": bilateral,
		"similar":   similar,
	},
	"kernels/internal/bilinear": {
		"bilinear": bilinear,
	},
	"kernels/internal/canny": {
		"canny": canny,
	},
	"kernels/internal/convolve": {
		"average":  average,
		"binomial": binomial,
		"box":      box,
		"conv":     conv,
		"lines":    byteLines,
		"gauss":    gauss,
		"sums":     sums,
		"taps":     taps,
		"unsharp":  unsharp,
		"weigh":    weigh,
	},
	"kernels/internal/fft": {
		"passes": fourier,
	},
	"kernels/internal/nodata": {
		"missing": missingSamples,
	},
	"kernels/internal/opacity": {
		"alpha":     alpha,
		"alphablur": alphaBlur,
	},
	"kernels/internal/perpixel": {
		"colour":    colour,
		"deep":      deep,
		"levels":    levels,
		"matrix":    matrix,
		"pointwise": pointwise,
	},
	"kernels/internal/rank": {
		"median":      median,
		"minmax":      minmax,
		"validmedian": validMedians,
	},
	"kernels/internal/relief": {
		"relief": relief,
	},
	"kernels/internal/resize": {
		"across":   across,
		"copying":  copying,
		"dots":     dots,
		"down":     down,
		"floatrow": floatRow,
		"halve":    halve,
	},
	"kernels/dtype": {
		"convert": converting,
	},
	"kernels/orient": {
		"shuffle":   shuffling,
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
	"internal/codec/zstdblock": {
		"huffman": huffmanStream,
	},
	"internal/codec/blosc": {
		"shuffle":   bloscShuffle,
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
	"internal/samples": {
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
	folder := flag.String("package", "", "folder of the package")
	family := flag.String("family", "", "family to generate; without it, list the families of the package")
	flag.Parse()
	if *family == "" {
		for _, f := range slices.Sorted(maps.Keys(families[*folder])) {
			fmt.Println(f)
		}
		if neonPackages[*folder] != nil {
			fmt.Println("neon")
		}
		return
	}
	if *family == "neon" && neonPackages[*folder] != nil {
		for name, text := range neonFiles(*folder) {
			if err := os.WriteFile(name, []byte(text), 0o666); err != nil {
				log.Fatal(err)
			}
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
