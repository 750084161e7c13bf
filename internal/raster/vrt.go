package raster

import (
	"cmp"
	"fmt"
	"image/color"
	"io"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/codec/vrt"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

var _ = register(Format{
	Name: "vrt", Title: "VRT", Others: []string{"vrt"}, order: 38,
	Reads: Decoding{
		Code:  Code{Codec: "halorun/vrt", Doc: "GDAL's mosaics and stacks of bands, as gdalbuildvrt writes them, with nearest, bilinear, cubic or average resampling"},
		Bands: true, Scale: true, Becomes: "tiff", recognise: vrt.Is, parse: parseVRT, scope: vrtScope, nested: (*Scope).addVRT, explains: true,
	},
})

// parseVRT reads the XML. It opens no source.
func parseVRT(src *io.SectionReader, o Options) (*header, error) {
	d, err := vrt.Parse(src, src.Size())
	if err != nil {
		return nil, err
	}
	o.file.Context = storage.Following(o.file.Context, o.name())
	h := &header{orientation: 1, compression: "of its sources"}
	h.Info = Info{Width: d.Width, Height: d.Height, Corrections: d.Corrections}
	h.describeVRT(d, o)
	h.Notices.Add(surprisesOf(d)...)
	h.deliver = func(s *samples.Step) error {
		m := newMosaic(d, h.stored, s, o)
		if a := h.stored.Alpha; a > 0 && s.Alpha && m.gain(a-1) != 1 {
			h.Notices.Addf("alpha got the type of the other bands, %s: 255 became %v", d.Type, d.Type.White())
		}
		b := &chunks{Grid: m.grid, read: m.read, work: m.work(), keeps: m.spill.memory, packed: true, stored: m.covered}
		if m.takesPrefetch() {
			b.prefetch = m.prefetch
		}
		h.setChunks(b)
		h.decoded = m.spill.decoded.Load
		if o.nest == nil {
			h.close = m.spill.close
		}
		h.damage = func() Damage { return Damage(m.spill.damage.Load()) }
		return nil
	}
	return h, nil
}

// surprisesOf returns notices about the layers whose samples can differ from GDAL's, or from what users expect.
// It opens no source.
func surprisesOf(d *vrt.Dataset) (notices notice.List) {
	const halves = 1.5 // GDAL reads a copy of half the size only for greater reductions
	var inner, shrunk, mixed *vrt.Layer
	for _, l := range d.Layers {
		if d.MixesNodata(l) {
			mixed = cmp.Or(mixed, l)
		}
		switch format := ByExtension(l.File.Name).Name; {
		case l.Area.Empty():
		case format == "vrt" && !d.LinesUp(l):
			inner = cmp.Or(inner, l)
		case l.Resampling != "":
		case format == "tiff" && d.Type == dtype.Uint8 && d.Bands[0].Palette == nil && d.Reduction(l) > halves:
			shrunk = cmp.Or(shrunk, l)
		}
	}
	if inner != nil {
		notices.Add(notice.Of("the pixels of the inner VRT %.200s do not line up with the mosaic's, so GDAL may give other samples", inner.File.Name).
			Advise("one VRT of all files avoids that"))
	}
	if shrunk != nil {
		notices.Add(notice.Of("sources such as %.200s shrink: if they have JPEG compression and no overviews, GDAL gives smoother samples", shrunk.File.Name).
			Advise("gdaladdo makes both agree"))
	}
	if mixed != nil {
		notices.Add(notice.Of("as in GDAL, the average of %.200s includes its nodata samples", mixed.File.Name).
			Advise("to leave them out, change SimpleSource or AveragedSource to ComplexSource in the VRT"))
	}
	return notices
}

// describeVRT sets the layout and the metadata, which are those of the TIFF that GDAL would make.
func (h *header) describeVRT(d *vrt.Dataset, o Options) {
	n, t, first := len(d.Bands), d.Type, d.Bands[0]
	l := samples.Layout{Type: t, Bits: 8 * t.Bytes(), Bands: n, Masked: d.Masked, Manner: samples.Libtiff}
	if l.Alpha = slices.IndexFunc(d.Bands, func(b vrt.Band) bool { return b.Colour == "alpha" }) + 1; l.Alpha == 1 {
		l.Alpha = 0
	}
	l.NotRGB = !slices.Contains([]string{"red", "green", "blue"}, first.Colour)
	switch colours := n - min(l.Alpha, 1); {
	case colours == 1 && first.Type == t:
		l.Colours, l.Palette = 1, first.Palette
		l.ClearPalette = slices.ContainsFunc(l.Palette, func(c color.NRGBA64) bool { return c.A != 0xffff })
	case colours == 1, colours == 3 && l.Alpha%4 == 0 && (t == dtype.Uint8 || !l.NotRGB):
		l.Colours = colours
	default:
		l.NoColours = fmt.Errorf("the VRT has %d bands; choose one for grey, or three for red, green and blue, with option bands", n)
	}
	if t != dtype.Uint8 && t != dtype.Uint16 {
		l.NoRange = fmt.Errorf("VRT with samples of type %s needs option scale=MIN,MAX: MIN becomes black and MAX white", t)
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
	h.stored = l
	h.setNodata(values)
	geo, lost := d.Meta.Tags()
	h.Meta, h.Notices = metadata.Metadata{Geo: geo, Ignored: d.Notices}.WithNoData(h.stored.Nodata), append(h.Notices, lost...)
	h.samples = Samples{Type: t.String(), Bands: n, Palette: l.Palette != nil}
}

// vrtGrid returns the chunks in which a mosaic is best read: those of its first source, as far as they suit
// a cache. It reports whether the chunk rows of all sources line up with them.
func vrtGrid(d *vrt.Dataset, pixelBytes int) (g chunkrows.Grid, aligned bool) {
	const least, most, chunkRowBytes = 32, 512, 8 << 20
	g = chunkrows.Grid{Width: 256, Height: 256}
	if len(d.Layers) == 0 {
		return g, true
	}
	l := d.Layers[0]
	if f := l.File; f.BlockWidth > 0 && f.BlockHeight > 0 && hasChunks(f) {
		g.Width, g.Height = min(max(f.BlockWidth, least), 4*most), min(f.BlockHeight*((least-1)/f.BlockHeight+1), most)
	} else if f.BlockWidth == f.Width && f.BlockHeight == 1 && f.Height > most { // a stream, such as a JPEG
		g.Height = least
	}
	aligned = !slices.ContainsFunc(d.Layers, func(l *vrt.Layer) bool {
		_, y := d.Axes(l, l.File.Width, l.File.Height)
		return !l.Area.Empty() && (!hasChunks(l.File) || g.Height%cmp.Or(l.File.BlockHeight, most+1) != 0 ||
			l.Resampling != "" || y.Step() != 1 || (y.Lo-y.At(y.Lo))%l.File.BlockHeight != 0)
	})
	// The spill buffer then keeps a row of the sources' chunks anyway, so the cache need not keep a second one.
	for !aligned && g.Height >= 2*least && g.Height*d.Width > chunkRowBytes/pixelBytes {
		g.Height /= 2
	}
	return g, aligned
}

// hasChunks reports whether the blocks that a VRT states for a source are chunks that can be read in any order.
func hasChunks(f *vrt.File) bool { return ByExtension(f.Name).Name == "tiff" }

// keepsCells reports whether the picture is composed of sources, whose decoded cells it keeps and counts by itself.
func (r *Reader) keepsCells() bool { return r.info.Format == "vrt" }
