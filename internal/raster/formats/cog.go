package formats

import (
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels/dtype"
)

// These are TIFFs that are always tiled. As inputs they have the format tiff.

var _ = raster.Register(raster.Format{
	Name: "ome-tiff", Title: "OME-TIFF", Extensions: []string{"ome.tif", "ome.tiff"}, MediaType: "image/tiff", Order: 31,
	Writes: raster.Encoding{
		Code: raster.Code{Codec: "halorun/tiff", Doc: "tiles and OME-XML; levels in SubIFDs with --pyramid; " +
			"all types but integers of 64 bits; any number of bands; stacks"},
		Types:    omeTypes,
		AnyBands: true, Palette: true, Alpha: true, Usual: "none", Compressions: omeCompressions, UsesCompressor: tiffUsesCompressor, Meta: omeCapacity(),
		Levels: raster.LevelsOnRequest, White: raster.WhiteAsHint, Rules: tiffRules{},
		Container: func(o raster.Output) (pyramid.Container, error) { return tiffTiles(o, tiff.OME) },
		Stack:     tiffStack,
	},
})

var omeTypes = slices.DeleteFunc(slices.Clone(raster.AllTypes), func(t dtype.Type) bool { return t == dtype.Uint64 || t == dtype.Int64 })

func omeCapacity() metadata.Capacity {
	can := tiffCapacity
	can.Channels = true
	return can
}

var _ = raster.Register(raster.Format{
	Name: "cog", Title: "COG", Extensions: []string{"tif", "tiff"}, MediaType: "image/tiff", Order: 32,
	Writes: raster.Encoding{
		Code: raster.Code{Codec: "halorun/tiff", Doc: "Cloud Optimized GeoTIFF: tiles and overviews in GDAL's order; " +
			"all types, any number of bands, or a palette"},
		Types: raster.AllTypes, AnyBands: true, Palette: true, Alpha: true, Usual: "deflate",
		Compressions: tiffCompressions, UsesCompressor: tiffUsesCompressor, Meta: tiffCapacity,
		Levels: raster.AlwaysLevels, Masks: raster.MasksBesideJPEG, White: raster.WhiteAsHint, Rules: tiffRules{},
		Container: func(o raster.Output) (pyramid.Container, error) {
			o.Pyramid = true
			return tiffTiles(o, tiff.COG)
		},
	},
})
