package mosaic

import (
	"cmp"
	"image/color"
	"slices"

	"halorun/internal/codec/vrt"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// Formats is all that a mosaic needs of the formats of its members.
type Formats interface {
	// Parse returns the header of a file's first page. The Parent is for a file that is a VRT, too.
	Parse(storage.File, source.Request, *Parent) (_ *source.Header, release func(), _ error)
	// Open returns that page as source.Checked does. Closing it leaves the file open.
	Open(*source.Header, source.Request) (source.Source, error)
	// HasChunks reports whether the blocks that a VRT states for a file can be read in any order.
	HasChunks(name string) bool
}

// Describe returns the header of a VRT. It opens no member. parent is nil unless another VRT refers to this one.
func Describe(d *vrt.Dataset, formats Formats, o source.Request, parent *Parent) *source.Header {
	h := describe(d, o)
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		m := &mosaic{Dataset: d, formats: formats, file: h.File, request: o, stored: h.Stored, step: s, header: h}
		m.file.Context = storage.Following(m.file.Context, m.file.Name())
		m.prepare(parent)
		if a := h.Stored.Alpha; a > 0 && s.Alpha && m.gain(a-1) != 1 {
			h.Notices.Addf("alpha got the type of the other bands, %s: 255 became %v", d.Type, d.Type.White())
		}
		return m, nil
	}
	return h
}

// describe returns the layout and the metadata of the TIFF that GDAL would make.
func describe(d *vrt.Dataset, o source.Request) *source.Header {
	h := source.NewHeader(d.Width, d.Height, samples.Layout{})
	h.Corrections, h.Compression = d.Corrections, "of its sources"
	n, t, first := len(d.Bands), d.Type, d.Bands[0]
	l := samples.Layout{Type: t, Bits: 8 * t.Bytes(), Bands: n, Masked: d.Masked, AsLibtiff: true}
	if l.Alpha = slices.IndexFunc(d.Bands, func(b vrt.Band) bool { return b.Colour == "alpha" }) + 1; l.Alpha == 1 {
		l.Alpha = 0
	}
	l.NotRGB = !slices.Contains([]string{"red", "green", "blue"}, first.Colour)
	l.BeginsWithRGB = n > 3 && first.Colour == "red" && d.Bands[1].Colour == "green" && d.Bands[2].Colour == "blue"
	switch colours := n - min(l.Alpha, 1); {
	case colours == 1 && first.Type == t:
		l.Colours, l.Palette = 1, first.Palette
		l.ClearPalette = slices.ContainsFunc(l.Palette, func(c color.NRGBA64) bool { return c.A != 0xffff })
	case colours == 1, colours == 3 && l.Alpha%4 == 0 && (t == dtype.Uint8 || !l.NotRGB):
		l.Colours = colours
	default:
		l.NoColours = notice.Errorf("the VRT has %d bands; choose one for grey, or three for red, green and blue, with option bands", n)
	}
	if t != dtype.Uint8 && t != dtype.Uint16 {
		l.NoRange = notice.Errorf("VRT with samples of type %s needs option scale=MIN,MAX: MIN becomes black and MAX white", t)
	}
	if l.Palette == nil && slices.ContainsFunc(d.Bands, func(b vrt.Band) bool { return b.Palette != nil }) {
		h.Notices.AddDropped("palette dropped: the VRT has other bands beside its indexes")
	}
	// Planes let each file be decoded into rows of its own, and take no memory for bands that are not read.
	apart := !slices.ContainsFunc(d.Layers, func(l *vrt.Layer) bool { return len(l.Picks) > 1 })
	l.Planar = n > 1 && apart || n > 4 && (len(o.Bands) > 0 || o.Needs != nil)

	values := make([]dtype.Nodata, n)
	for i, b := range d.Bands {
		values[i] = b.Nodata
		if b.Type == dtype.Float32 && t != b.Type { // its samples were rounded before they got the wider type
			values[i] = b.Nodata.For(b.Type)
		}
	}
	h.Stored = l
	h.SetNodata(values)
	geo, lost := d.Meta.Tags()
	h.Meta, h.Notices = metadata.Metadata{Geo: geo, Ignored: d.Notices}.WithNoData(h.Stored.Nodata), append(h.Notices, lost...)
	h.Samples = source.Samples{Type: t.String(), Bands: n, Palette: l.Palette != nil}
	return h
}

// chooseGrid returns the chunks in which a mosaic is best read: those of its first member, as far as they suit
// a cache. It reports whether the chunk rows of all members line up with them.
func (m *mosaic) chooseGrid() (g chunkrows.Grid, aligned bool) {
	d, pixelBytes := m.Dataset, m.step.PixelBytes()
	const least, most, chunkRowBytes = 32, 512, 8 << 20
	g = chunkrows.Grid{Width: 256, Height: 256}
	if len(d.Layers) == 0 {
		return g, true
	}
	l := d.Layers[0]
	if f := l.File; f.BlockWidth > 0 && f.BlockHeight > 0 && m.formats.HasChunks(f.Name) {
		g.Width, g.Height = min(max(f.BlockWidth, least), 4*most), min(f.BlockHeight*((least-1)/f.BlockHeight+1), most)
	} else if f.BlockWidth == f.Width && f.BlockHeight == 1 && f.Height > most { // a stream, such as a JPEG
		g.Height = least
	}
	aligned = !slices.ContainsFunc(d.Layers, func(l *vrt.Layer) bool {
		_, y := d.Axes(l, l.File.Width, l.File.Height)
		return !l.Area.Empty() && (!m.formats.HasChunks(l.File.Name) || g.Height%cmp.Or(l.File.BlockHeight, most+1) != 0 ||
			l.Resampling != "" || y.Step() != 1 || (y.Lo-y.At(y.Lo))%l.File.BlockHeight != 0)
	})
	// The spill buffer then keeps a row of the members' chunks anyway, so the cache need not keep a second one.
	for !aligned && g.Height >= 2*least && g.Height*d.Width > chunkRowBytes/pixelBytes {
		g.Height /= 2
	}
	return g, aligned
}
