package formats

import (
	"cmp"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/tiff"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/kernels/dtype"
)

// tiffCompressions has one more than omeCompressions, since Bio-Formats reads no Group 4.
var tiffCompressions = append(omeCompressions, raster.Compression{Name: raster.Group4, MaxWidth: tiff.MaxGroup4Width})

var omeCompressions = []raster.Compression{
	{Name: "none"}, {Name: "lzw", Predicts: true}, {Name: "packbits"},
	{Name: "deflate", Least: 1, Most: 9, Usual: 6, Predicts: true}, {Name: "zstd", Least: 1, Most: 22, Usual: 3, Predicts: true},
	{Name: "jpeg", OnlyTiles: true},
}

var tiffCapacity = metadata.Capacity{
	ICC: metadata.MaxICC, EXIF: metadata.MaxEXIF, XMP: metadata.MaxXMP, Geo: metadata.MaxGeo, IPTC: metadata.MaxEXIF,
	Resolution: metadata.OwnResolution, Texts: metadata.OneDescription, Tags: true,
}

// tiffOutput returns the image's description for package tiff.
func tiffOutput(o raster.Output) tiff.Output {
	masked := o.Mask == metadata.MaskIsNodata
	if o.Writes().Masks == raster.NoMasks || o.BandPages { // OME knows no masks, so the value marks missing samples
		masked = false
	} else if o.UsesJPEG() && o.Nodata != "" && !masked { // JPEG changes the value at its borders
		masked, o.Tagged = true, true
	}
	t := tiff.Output{
		Width: o.Width, Height: o.Height, Channels: o.Channels, Type: o.Type, Alpha: o.Alpha, Palette: o.Palette, NotRGB: o.NotRGB, BandPages: o.BandPages,
		Compression: tiff.None, Predictor: o.Predictor, Bilevel: o.Bilevel, Meta: o.Meta, AlphaAsMask: o.AlphaAsMask(),
		Leading: o.LeadingRole(), White: int(o.White),
	}
	if masked {
		t.Masked = o.Nodata
	}
	if !masked || o.Tagged {
		t.Meta = t.Meta.WithNoData(storedNodata(o))
	}
	if o.Compression != "" {
		t.Compression, t.Level = tiff.Compression(o.Compression), o.Level
	}
	return t
}

// tiffUsesCompressor implements Encoding.UsesCompressor. The tiles of a mask are always in deflate.
func tiffUsesCompressor(o raster.Output) bool {
	method := tiff.Compression(cmp.Or(o.Compression, o.Writes().Usual))
	return method == tiff.Deflate || method == tiff.Zstd || (o.InChunks() && tiffOutput(o).HasMask())
}

// storedNodata returns Nodata as the samples have it. The float64 for the greatest integer of 64 bits is too large by
// 1.
func storedNodata(o raster.Output) dtype.Nodata {
	switch v, _ := o.Nodata.Value(); {
	case o.Type == dtype.Int64 && v == math.MaxInt64:
		return dtype.Nodata(strconv.FormatInt(math.MaxInt64, 10))
	case o.Type == dtype.Uint64 && v == math.MaxUint64:
		return dtype.Nodata(strconv.FormatUint(math.MaxUint64, 10))
	}
	return o.Nodata
}

func tiffHeader(o raster.Output) ([]byte, bool) {
	t := tiffOutput(o)
	if t.Compression != tiff.None || t.HasMask() {
		return nil, false
	}
	header, _ := t.Layout()
	return header, true
}

func tiffJoiner(o raster.Output, e raster.Encoder, to raster.Destination) raster.Joiner {
	return anyOrder(o, to, func(f placer) raster.Joiner { return e.(*tiff.Encoder).NewWriter(f) })
}

// tiffTiles returns the container of a TIFF InChunks.
func tiffTiles(o raster.Output, f tiff.Flavour) (pyramid.Container, error) {
	if o.BandPages && o.Pyramid {
		f = tiff.OME
	}
	t := tiff.Tiled{Output: tiffOutput(o), Flavour: f, Side: tileSide(o), Pyramid: o.Pyramid}
	t.Quality, t.Fineness = JPEGQuality(o)
	return tiff.NewTiles(t)
}

// mostDefaultTileBytes is the limit for all bands of a tile, unless the user chooses its side.
const mostDefaultTileBytes = 16 << 20

// tileSide returns the side of a TIFF's tiles. They are padded, so the default shrinks to the least that holds a small
// image in one.
func tileSide(o raster.Output) int {
	if o.Block > 0 {
		return o.Block
	}
	side := min(raster.DefaultBlock, (max(o.Width, o.Height)+raster.MinBlock-1)/raster.MinBlock*raster.MinBlock)
	for smaller := raster.DefaultBlock / 2; smaller >= raster.MinBlock && side*side*o.PixelBytes() > mostDefaultTileBytes; smaller /= 2 {
		side = min(side, smaller)
	}
	return side
}

// isHyperstack reports whether a stack with a page for each band keeps ImageJ's description. Other
// such stacks get OME-XML.
func isHyperstack(o raster.Output) bool {
	hasUniformPages := o.Stack != nil && o.Stack.Pages != nil && len(o.Stack.Forms) == 1
	return o.BandPages && !o.Pyramid && hasUniformPages && o.Meta.IsImageJ()
}

// tiffReorder implements Encoding.Reorder. ImageJ needs the planes of a hyperstack without gaps.
func tiffReorder(o raster.Output) raster.Reordering {
	if !isHyperstack(o) || tiffOutput(o).Compression != tiff.None {
		return nil
	}
	return func(pieces *io.SectionReader, write func([]byte) error) error {
		return o.Chunks().Container.(*tiff.Strips).Reorder(pieces, o.Stack.Count, write)
	}
}

// tiffStack implements Encoding.Stack.
func tiffStack(o raster.Output, planes *cascade.Planes) error {
	s := o.Stack
	f := tiff.Framer{
		Name: s.Name, Count: s.Count, Stored: s.Pages, Changes: s.Changes, OME: o.Format == "ome-tiff", Series: s.KeptSeries(),
		Page: func(plane int) tiff.PageWriter { return planes.Of(plane).Container.(tiff.PageWriter) },
		Meta: func(plane int) (_ metadata.Metadata, err error) {
			form := s.Forms[s.FormOf(plane)]
			form.Meta, err = s.MetaOf(plane)
			return tiffOutput(form).Meta, err
		},
	}
	f.Projected, f.Banded, f.From = f.Projected || s.Arrangement.Projected, s.Arrangement.Banded, o.From
	if o.Reorders() {
		planes.Forms[0].Container.(*tiff.Strips).Reordered = true
	}
	// The description of a plain source has no place for a size that the user gives.
	calibrated := s.Given.X > 0 && s.Series != nil && !o.Meta.IsImageJ()
	if calibrated || !isHyperstack(o) && slices.ContainsFunc(s.Forms, func(form raster.Output) bool { return form.BandPages }) {
		f.OME, f.Translates = true, true
	}
	switch {
	case f.OME && s.Series == nil && (s.Pages == nil || s.StripsText()):
		return raster.LackingPlanes(errors.New(s.NoAxes))
	case s.Strip == metadata.StripAll && !f.OME:
		f.Series = nil
	case !s.StripsText() && s.Input != nil && s.Pages != nil:
		f.Source = s.Input.Source()
	}
	planes.File = f
	return nil
}
