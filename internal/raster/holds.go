package raster

import (
	"fmt"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Values of Encoding.Types. They must not be modified.
var (
	UnsignedTypes = []dtype.Type{dtype.Uint8, dtype.Uint16}
	AllTypes      = []dtype.Type{
		dtype.Uint8, dtype.Uint16, dtype.Int16, dtype.Float32, dtype.Int8, dtype.Uint32, dtype.Int32, dtype.Uint64, dtype.Int64, dtype.Float64,
	}
)

func (e *Encoding) types() []dtype.Type {
	if e.Types == nil {
		return UnsignedTypes[:1]
	}
	return e.Types
}

// Holds reports whether the format holds pixels of such samples. bands includes alpha.
func (e *Encoding) Holds(t dtype.Type, bands int, alpha bool) bool {
	o := metadata.Image{Channels: bands, Alpha: alpha}
	return e.Codec != "" && slices.Contains(e.types(), t) && (e.Alpha || !alpha) && e.holdsBands(o.Colours()) && (e.Channels != 1 || bands == 1)
}

func (e *Encoding) holdsBands(colours int) bool {
	return colours == 1 || colours == 3 || e.AnyBands && colours > 0
}

// HoldsPalette reports whether the format holds pixels of such indexes with their colours. bands includes
// alpha.
func (e *Encoding) HoldsPalette(t dtype.Type, bands int) bool {
	return e.Palette && bands == 1 && (t == dtype.Uint8 || t == dtype.Uint16 && e.AnyBands)
}

// holders lists some formats that hold the image.
func (o Output) holders() string {
	return Titles("or", func(f *Format) bool {
		return f.Writes.Holds(o.Type, o.Channels, o.Alpha) && f.Writes.Channels == 0 && !f.Headerless() && !f.Scan && f.Writes.Video == nil
	})
}

// checkSamples returns an error if the format cannot hold the type or the number of bands.
func (o Output) checkSamples() error {
	w, title := o.Writes(), Named(o.Format).Title
	switch types := w.types(); {
	case o.FromCode && !w.holdsBands(o.Colours()):
		return fmt.Errorf("%s cannot hold %d bands; write %s, or let your code return 1 or 3", title, o.Colours(), o.holders())
	case o.FromCode && !slices.Contains(types, o.Type):
		return fmt.Errorf("%s cannot hold %s samples; write %s, let your code return %s, or end the chain with cast:type=%[4]s,from=MIN,to=MAX",
			title, o.Type, o.holders(), types[0])
	case !w.holdsBands(o.Colours()):
		return notice.Errorf("%s cannot hold %d bands; write %s, or choose 1 or 3 with option bands", title, o.Colours(), o.holders())
	case !slices.Contains(types, o.Type) && !slices.Contains(UnsignedTypes, o.Type) && !types[0].IsFloat():
		return notice.Errorf("%s cannot hold %s samples; write %s, or end the chain with cast:type=%s,from=MIN,to=MAX; "+
			"if they come from INPUT, option scale=auto or option scale=MIN,MAX converts them, too, as does option scale=window for DICOM",
			title, o.Type, o.holders(), types[0])
	case !slices.Contains(types, o.Type):
		depth := "8"
		if types[0].IsFloat() {
			depth = "float"
		}
		return notice.Errorf("%s cannot hold %s samples; write %s, or convert them with option depth=%s or with cast:type=%s at the end of the chain",
			title, o.Type, o.holders(), depth, types[0])
	}
	return nil
}

// Notices tells the user what the format cannot hold.
func (o Output) Notices() notice.List {
	if o.Format == NoImage {
		return nil
	}
	return slices.Concat(o.stackNotices(), o.nodataNotices(), o.alphaNotices(), o.rules().Notices(o))
}

func (o Output) marksMissing() bool { return o.Writes().Meta.Geo > 0 || o.Writes().Meta.Axes }

// alphaNotices tells the user if later jobs will take alpha or a mask for something else.
func (o Output) alphaNotices() (notices notice.List) {
	switch f := Named(o.Format); {
	case !o.Alpha || f.Writes.WebMap:
	case f.Array(), f.Scan && !o.IsRGB():
		notices.Addf("alpha or the mask became the last band: %s cannot mark it", f.Title)
	case o.Mask == metadata.MaskIsAlpha && !o.AlphaAsMask() && !o.Writes().Meta.Axes:
		notices.Add(notice.Of("the mask became alpha: %s cannot hold a mask", f.Title).
			Use("nodata=file", "{} marks such pixels with a value"))
	}
	return notices
}

// nodataNotices tells the user if the format cannot mark missing samples. NaN needs no mark.
func (o Output) nodataNotices() notice.List {
	if o.Nodata == "" || o.Nodata == "nan" || o.marksMissing() || o.Writes().WebMap || (o.ZeroesMissing && !o.Filled) {
		return nil
	}
	return notice.List{notice.IfMissing.Of("missing samples have the value %s: %s cannot mark them, as TIFF does", o.Nodata, Named(o.Format).Title)}
}

// HoldsType reports whether a format can hold samples of a type.
func HoldsType(format string, t dtype.Type) bool {
	return slices.Contains(Named(format).Writes.types(), t)
}

// AlphaAsMask reports whether the file gets a mask instead of alpha. GDAL does so for a COG with JPEG, too.
func (o Output) AlphaAsMask() bool {
	masks := o.Writes().Masks
	return o.Alpha && !o.BandPages && (masks == MasksBesideJPEG && o.UsesJPEG() || masks != NoMasks && o.Mask == metadata.MaskIsAlpha)
}

// IsRGB reports whether the pixels are colours of 8 bits. A Scan has no other pixels of several bands.
func (o Output) IsRGB() bool {
	onePage := o.Stack == nil || o.Stack.Series == nil || o.Stack.Series[0].Channels() == 1
	return o.Type == dtype.Uint8 && o.Colours() == 3 && !o.NotRGB && onePage
}
