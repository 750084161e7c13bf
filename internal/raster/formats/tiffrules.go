package formats

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels/dtype"
)

// tiffRules are the Rules of TIFF, OME-TIFF and COG.
type tiffRules struct{ raster.UsualRules }

// Compress keeps the lossless compression of a TIFF, and otherwise chooses deflate.
func (tiffRules) Compress(o *raster.Output, in raster.Info, result metadata.Kind) {
	own := strings.ToLower(in.Compression)
	if in.Format != "tiff" || !slices.Contains([]string{"lzw", "packbits", "deflate", "zstd"}, own) {
		own = "deflate"
	}
	_ = o.SetCompression(own) // all TIFFs have it

	// GDAL reads predictor 3, but ImageJ, Bio-Formats and plain tifffile do not.
	forGDAL := o.Format == "cog" || in.IsMap() && o.Format != "ome-tiff"
	if o.Type.IsFloat() && !forGDAL {
		o.Predictor = 1
	}
	if own == "deflate" && result != metadata.Labels { // labels are quick at the usual level, and much smaller
		o.Level = deflateLevel(*o, in.Type)
	}
}

// deflateLevel returns the level above which noisy samples hardly shrink. docs/benchmarks has the figures.
func deflateLevel(o raster.Output, input dtype.Type) int {
	switch {
	case !o.Type.IsFloat():
		return 3
	case !input.IsFloat() && o.Predictor != 1: // such as a ratio of bands, in which only the exponents repeat
		return 1
	}
	return 4
}

func (tiffRules) Finish(o *raster.Output) notice.List {
	if o.Tiled() && tileSide(*o) != cmp.Or(o.Block, raster.DefaultBlock) {
		o.Corrections = append(o.Corrections, "default block")
	}
	return nil
}

// Notices says what JPEG does to transparent and missing pixels.
func (tiffRules) Notices(o raster.Output) (notices notice.List) {
	switch {
	case o.AlphaAsMask() && o.Mask != metadata.MaskIsAlpha:
		notices.Addf("alpha became a mask, in which a pixel is either transparent or opaque: JPEG cannot hold alpha")
	case o.UsesJPEG() && o.Nodata != "" && o.Writes().Masks == raster.NoMasks:
		notices.Add(notice.Of("JPEG changes missing samples near valid ones, and OME-TIFF has no mask").
			Use("compression=deflate", "{} keeps them"))
	}
	return notices
}

// NameNotices is about a name with .ome or .cog before its extension.
func (tiffRules) NameNotices(o raster.Output, name string) notice.List {
	ext := filepath.Ext(name)
	switch kind := strings.ToLower(filepath.Ext(strings.TrimSuffix(name, ext))); {
	case kind == ".ome" && o.Format != "ome-tiff" && !o.Meta.IsOME() && o.Stack == nil: // the Frame of a stack knows
		return notice.List{notice.Of("the result has no OME-XML, although its name ends in .ome%s", ext).
			Use("format=ome-tiff", "{} writes it")}
	case kind == ".cog" && o.Format != "cog":
		return notice.List{notice.Of("the result is not a COG, although its name ends in .cog%s", ext).
			Use("format=cog", "{} writes one")}
	}
	return nil
}
