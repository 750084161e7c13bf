package raster

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/codec"
	"halorun/kernels/dtype"
)

// Group4 is the compression that writes 1 bit.
const Group4 = string(tiff.Group4)

// ChooseCompression keeps the lossless compression of the input. A TIFF gets one in any case.
func (o *Output) ChooseCompression(in Info, result metadata.Kind) {
	own := strings.ToLower(in.Compression)
	switch {
	case o.writes().Meta.Axes && o.Type.Bytes() > 1: // OME-Zarr
		o.Compression = "blosc"
	case own == "vp8l" && o.Format == in.Format:
		o.Compression = codec.Lossless
	case o.isTIFF():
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
			o.Level = o.deflateLevel(in.Type)
		}
	}
}

// deflateLevel returns the level above which noisy samples hardly shrink. docs/benchmarks.md has the figures.
func (o Output) deflateLevel(input dtype.Type) int {
	switch {
	case !o.Type.IsFloat():
		return 3
	case !input.IsFloat() && o.Predictor != 1: // such as a ratio of bands, in which only the exponents repeat
		return 1
	}
	return 4
}

// SuitsGroup4 reports whether the image could be written with Group4, if it has only two values.
func (o Output) SuitsGroup4() bool {
	o.Compression = Group4
	return o.compressionFits() && o.mayBeBilevel() && o.Filter != pyramid.Average && (o.tiled() || o.Width <= tiff.MaxGroup4Width)
}

func (o Output) mayBeBilevel() bool {
	return o.Channels == 1 && o.Type == dtype.Uint8 && o.Nodata == ""
}

// SetGroup4 chooses Group4 for the given Bilevel, by default black and white.
func (o *Output) SetGroup4(bilevel [2]byte) {
	o.Compression, o.Bilevel = Group4, cmp.Or(bilevel, [2]byte{0, 255})
	if o.tiled() { // averages would be grey
		o.Filter = cmp.Or(o.Filter, pyramid.Nearest)
	}
}

// StillTrue returns the notices of reading without those that writing undoes.
func (o Output) StillTrue(read notice.List) notice.List {
	if o.Compression == Group4 {
		return read.Without(notice.Stretched)
	}
	if o.ZeroesMissing {
		return read.Without(notice.Outside)
	}
	return read
}
