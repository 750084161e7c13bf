package raster

import (
	"cmp"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Group4 is the compression that writes 1 bit.
const Group4 = "group4"

// ChooseCompression sets a lossless compression that suits the input, in a format that has such a rule.
func (o *Output) ChooseCompression(in Info, result metadata.Kind) { o.rules().Compress(o, in, result) }

// SuitsGroup4 reports whether the image could be written with Group4, if it has only two values.
func (o Output) SuitsGroup4() bool {
	o.Compression = Group4
	fitsStrip := o.Width <= o.compression().MaxWidth
	return o.compressionFits() && o.mayBeBilevel() && o.Filter != pyramid.Average && (o.Tiled() || fitsStrip)
}

func (o Output) mayBeBilevel() bool {
	return o.Channels == 1 && o.Type == dtype.Uint8 && o.Nodata == ""
}

// SetGroup4 chooses Group4 for the given Bilevel, by default black and white.
func (o *Output) SetGroup4(bilevel [2]byte) {
	o.Compression, o.Bilevel = Group4, cmp.Or(bilevel, [2]byte{0, 255})
	if o.Tiled() { // averages would be grey
		o.Filter = cmp.Or(o.Filter, pyramid.Nearest)
	}
}

// StillTrue returns the notices of reading without those that writing undoes.
func (o Output) StillTrue(read notice.List) notice.List {
	if o.Compression == Group4 {
		return read.Without(notice.Stretched)
	}
	if o.Format == NoImage {
		return read.Without(notice.Tags)
	}
	if o.Writes().WebMap { // its tiles have only colours and alpha
		return read.Without(notice.Outside).Without(notice.Palette)
	}
	if o.ZeroesMissing {
		return read.Without(notice.Outside)
	}
	return read
}
