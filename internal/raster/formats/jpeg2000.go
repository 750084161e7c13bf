package formats

import (
	"errors"
	"fmt"
	"image"
	"image/color"
	"io"
	"slices"

	"halorun/internal/codec/jpeg2000"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

const bandOrder = "order of bands in JPEG 2000" // a correction

var _ = raster.Register(raster.Format{
	Name: "jpeg2000", Title: "JPEG 2000", Others: []string{"jp2", "j2k", "j2c", "jpc", "jpf", "jpx"}, LowPriority: true, Order: 25,
	Reads: raster.Decoding{
		Code: raster.Code{Codec: "halorun/jpeg2000", Doc: "Part 1, as JP2 or a raw codestream; 1 to 16 bits, also signed; grey, RGB, YCbCr, CMYK, " +
			"palette, alpha, any bands; GeoJP2, GMLJP2 and GDAL's .aux.xml; levels (--input-level)"},
		Bands: true, Scale: true, Becomes: "tiff",
		Recognise: isJPEG2000, Parse: parseJPEG2000, Describe: describeJPEG2000, Explains: true,
		Refers: raster.Linking{Scope: auxiliaryScope, Sidecar: auxiliaryEnding, Seldom: true},
	},
})

// jpeg2000Expansion is the largest number of pixels for one byte. An image of one colour has almost no data.
const jpeg2000Expansion = 1 << 20

// isJPEG2000 leaves out the brands of HTJ2K, films and documents, so that folders do.
func isJPEG2000(begin []byte) bool {
	return jpeg2000.Detect(begin) && !beginsWith("ftypjph ", "ftypmj", "ftypjpm ")(begin[min(16, len(begin)):])
}

// openJPEG2000 returns the header of level 0, without access to its pixels.
func openJPEG2000(src *io.SectionReader, o raster.Options) (*jpeg2000.Image, *source.Header, error) {
	m, err := jpeg2000.Open(src, src.Size())
	if err != nil {
		return nil, nil, withReader(err)
	}
	h := &source.Header{Expansion: jpeg2000Expansion, Wavelets: true}
	if o.Mosaic != nil && !slices.IsSorted(m.Order) { // a VRT has GDAL's numbers of the bands
		m.KeepOrder()
		h.Corrections = []string{bandOrder}
	}
	h.Stored = jpeg2000Layout(m)
	if !slices.IsSorted(m.Order) {
		h.Notices.Add(notice.Of("the bands were sorted with their colours first, so their numbers differ from those in GDAL"))
	}
	if m.Codestreams > 1 {
		h.Notices.Add(notice.Dropped.Of("other images dropped: only the first of %d codestreams was read", m.Codestreams))
	}
	h.Width, h.Height = m.Size(0)
	h.Depth = m.Bits
	for level := range m.Levels() {
		if level > 0 && (m.Paletted || h.Stored.Palette != nil) { // wavelets mix the indexes
			break
		}
		width, height := m.Size(level)
		h.Levels = append(h.Levels, [2]int{width, height})
	}
	err = readJP2Metadata(h, m, o)
	h.Orientation = h.Meta.Orientation()
	return m, h, err
}

// withReader names the way to open what the decoder of JPEG 2000 does not support.
func withReader(err error) error {
	if errors.As(err, new(*jpeg2000.UnsupportedError)) {
		return notice.Errorf("%w; option reader=gdal opens it", err)
	}
	return err
}

// jpeg2000Layout returns the layout that a TIFF with the same samples has. It makes m deliver indexes if it can.
func jpeg2000Layout(m *jpeg2000.Image) samples.Layout {
	palette := m.KeepIndexes()
	l := samples.Layout{
		Type: samples.Unsigned(m.Bits), Bits: m.Bits, Padded: true, Bands: m.Channels, AsLibtiff: true, Associated: m.Premultiplied,
		Palette: palette, ClearPalette: slices.ContainsFunc(palette, func(c color.NRGBA64) bool { return c.A != 0xffff }),
	}
	l.GreyPalette = palette != nil && m.Space == jpeg2000.Grey
	colours := m.Channels
	if m.Alpha > 0 {
		l.Alpha, colours = m.Alpha+1, colours-1
	}
	l.NotRGB = m.Space != jpeg2000.RGB && !(m.Space == jpeg2000.Unknown && colours == 3)
	switch {
	case m.Space == jpeg2000.CMYK && colours == 4 && !m.Signed && m.Bits%8 == 0:
		l.Colours, l.NotRGB = 4, false
	case colours == 1:
		l.Colours = 1
	case !l.NotRGB && (colours == 3 || m.Channels == 4):
		l.Colours = 3
	default:
		l.NoColours = notice.Errorf("the JPEG 2000 has %d bands; choose one for grey, or three for red, green and blue, with option bands", m.Channels)
	}
	if m.Signed {
		l.Type, l.Bits = [...]dtype.Type{1: dtype.Int8, 2: dtype.Int16}[m.SampleBytes()], 8*m.SampleBytes()
		l.NoRange = notice.Errorf("JPEG 2000 with signed samples needs option scale=MIN,MAX: MIN becomes black and MAX white")
	}
	return l
}

func parseJPEG2000(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	m, h, err := openJPEG2000(src, o)
	if err == nil {
		err = m.Tolerate(o.Tolerated())
	}
	if err != nil {
		return nil, err
	}
	if o.Mosaic != nil {
		h.Levels = overviewsInGDAL(h.Levels, m.TileSize())
	}
	level, err := chooseWaveletLevel(h, o)
	if err != nil {
		return nil, err
	}
	if level > 0 && o.Mosaic == nil && h.Orientation <= 1 { // a VRT places levels as GDAL does
		h.Downsample, h.Corner = [2]float64{float64(int(1) << level), float64(int(1) << level)}, m.Corner(level)
		h.Corrections = append(h.Corrections, source.WaveletPlace)
	}
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		c := source.Chunks{Grid: chunkrows.Grid(m.Grid(level)), Work: m.Work(level), Keeps: m.Kept(level), Packed: true}
		if !s.Copies() {
			c.Work += int64(c.Width) * int64(c.Height) * int64(m.Channels*m.SampleBytes())
		}
		d := h.Decoder(c, func(b source.Box) error { return withReader(m.Read(level, b.Min.X, b.Min.Y, b.Rows())) })
		d.Damage = m.Damage
		object := o.File.Object
		if storage.TakesPrefetch(object) {
			perPixel := float64(src.Size()) / float64(h.Levels[0][0]) / float64(h.Levels[0][1])
			d.Locate = func(area image.Rectangle, v *storage.Prefetch) {
				v.Later(int64(perPixel*float64(area.Dx()*area.Dy())), func(v *storage.Prefetch) {
					m.Ranges(level, area, func(at, n int64) { v.Add(object, at, n) })
				})
			}
		}
		return d.Converted(), nil
	}
	return h, nil
}

// chooseWaveletLevel changes the header to describe the level to read. A leading thumbnail needs no
// option for that. Wavelets mix missing samples with valid ones, so the levels of such images are
// read only on request.
func chooseWaveletLevel(h *source.Header, o raster.Options) (level int, err error) {
	full, missing := h.Levels[0], h.Stored.Nodata != "" || h.Stored.Nodatas != nil
	size := source.Upright(full, h.Orientation)
	if o.Level == 0 && o.ShrinkFor(size) > 1 && !missing && o.Nodata == "" {
		o.Level = source.AutoLevel
	}
	if missing && o.Least != nil {
		h.Levels = h.Levels[:1]
	}
	level, err = o.LevelAmong(h.Levels, h.Orientation)
	if err != nil {
		return 0, err
	}
	if o.Level == source.AutoLevel {
		h.Full = size
	}
	h.Width, h.Height = h.Levels[level][0], h.Levels[level][1]
	h.Downsample = [2]float64{float64(full[0]) / float64(h.Width), float64(full[1]) / float64(h.Height)} // as in GDAL
	return level, nil
}

// overviewsInGDAL returns the levels among which GDAL chooses for the source of a VRT. It stops at 128 pixels, and
// where its blocks cannot be halved.
func overviewsInGDAL(levels [][2]int, tile image.Point) [][2]int {
	full := levels[0]
	large := max(full[0], full[1]) > 1024
	anyBlocks := large && tile.X >= full[0] && tile.Y >= full[1] || !large && max(tile.X, tile.Y) < 32
	tile = image.Pt(min(tile.X, full[0]), min(tile.Y, full[1]))
	for i, size := range levels {
		if max(size[0], size[1]) <= 128 || !anyBlocks && (tile.X|tile.Y)>>i&1 != 0 {
			return levels[:i+1]
		}
	}
	return levels
}

func describeJPEG2000(src *io.SectionReader, d *raster.Description) error {
	m, h, err := openJPEG2000(src, raster.LinksOf(src))
	if err != nil {
		return err
	}
	tile := m.TileSize()
	for i, size := range h.Levels {
		l := raster.Level{Width: size[0], Height: size[1], Tiled: tile.X < h.Width || tile.Y < h.Height, Compression: "JPEG 2000"}
		if l.Tiled {
			l.BlockWidth, l.BlockHeight = (tile.X-1)>>i+1, (tile.Y-1)>>i+1
		}
		d.Levels = append(d.Levels, l)
	}
	d.Samples = source.Samples{Type: raster.Unsigned(m.Bits), Bands: m.Channels, Alpha: m.Alpha > 0 || h.Stored.ClearPalette, Palette: h.Stored.Palette != nil}
	if m.Signed {
		d.Type = fmt.Sprint("int", m.Bits)
	}
	d.SetHeader(h)
	return nil
}
