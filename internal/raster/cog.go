package raster

import (
	"cmp"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// These are TIFFs that are always tiled. As inputs they have the format tiff.

var _ = register(Format{
	Name: "ome-tiff", Title: "OME-TIFF", Extensions: []string{"ome.tif", "ome.tiff"}, MediaType: "image/tiff", order: 31,
	Writes: Encoding{
		Code:     Code{Codec: "halorun/tiff", Doc: "tiles and OME-XML; levels in SubIFDs with --pyramid; all types but integers of 64 bits; any number of bands; stacks"},
		Types:    slices.DeleteFunc(slices.Clone(allTypes), func(t dtype.Type) bool { return t == dtype.Uint64 || t == dtype.Int64 }),
		AnyBands: true, Palette: true, Alpha: true, Usual: "none", Compressions: omeCompressions, Meta: omeCapacity(),
		Levels: LevelsOnRequest, White: WhiteAsHint, Rules: tiffRules{},
		container: func(o Output) (pyramid.Container, error) { return o.tiles(tiff.OME) },
		stack:     tiffStack,
	},
})

func omeCapacity() metadata.Capacity {
	can := tiffCapacity
	can.Channels = true
	return can
}

var _ = register(Format{
	Name: "cog", Title: "COG", Extensions: []string{"tif", "tiff"}, MediaType: "image/tiff", order: 32,
	Writes: Encoding{
		Code:  Code{Codec: "halorun/tiff", Doc: "Cloud Optimized GeoTIFF: tiles and overviews in GDAL's order; all types, any number of bands, or a palette"},
		Types: allTypes, AnyBands: true, Palette: true, Alpha: true, Usual: "deflate", Compressions: tiffCompressions, Meta: tiffCapacity,
		Levels: AlwaysLevels, Masks: MasksBesideJPEG, White: WhiteAsHint, Rules: tiffRules{},
		container: func(o Output) (_ pyramid.Container, err error) {
			o.Pyramid = true
			if o.Compression == "" {
				o.Compression, o.Level, err = ParseCompression(o.Format, o.writes().Usual)
			}
			c, refused := o.tiles(tiff.COG)
			return c, cmp.Or(err, refused)
		},
	},
})
