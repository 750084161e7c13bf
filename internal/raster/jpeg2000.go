package raster

import (
	"errors"
	"fmt"
	"image"
	"image/color"
	"io"
	"slices"

	"halorun/internal/codec/jpeg2000"
	"halorun/internal/codec/samples"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

const jpeg2000Name = "jpeg2000"

// Corrections.
const bandOrder, waveletPlace = "order of bands in JPEG 2000", "place of wavelet levels"

var _ = register(Format{
	Name: jpeg2000Name, Title: "JPEG 2000", Others: []string{"jp2", "j2k", "j2c", "jpc", "jpf", "jpx"}, Yields: true, order: 25,
	Reads: Decoding{
		Code: Code{Codec: "halorun/jpeg2000", Doc: "Part 1, as JP2 or a raw codestream; 1 to 16 bits, also signed; grey, RGB, YCbCr, CMYK, " +
			"palette, alpha, any bands; GeoJP2, GMLJP2 and GDAL's .aux.xml; levels (--input-level)"},
		Bands: true, Scale: true, Becomes: "tiff", Sidecar: auxiliaryEnding,
		recognise: isJPEG2000, parse: parseJPEG2000, describe: describeJPEG2000, scope: auxiliaryScope, seldomLinks: true, explains: true,
	},
})

// jpeg2000Expansion is the largest number of pixels for one byte. A picture of one colour has almost no data.
const jpeg2000Expansion = 1 << 20

// isJPEG2000 leaves out the brands of HTJ2K, films and documents, so that folders do.
func isJPEG2000(begin []byte) bool {
	return jpeg2000.Detect(begin) && !beginsWith("ftypjph ", "ftypmj", "ftypjpm ")(begin[min(16, len(begin)):])
}

// openJPEG2000 returns the header of level 0, without access to its pixels.
func openJPEG2000(src *io.SectionReader, o Options) (*jpeg2000.Image, *header, error) {
	m, err := jpeg2000.Open(src, src.Size())
	if err != nil {
		return nil, nil, withReader(err)
	}
	h := &header{expansion: jpeg2000Expansion, damage: damageOf(m.Damage)}
	if o.nest != nil && !slices.IsSorted(m.Order) { // a VRT has GDAL's numbers of the bands
		m.KeepOrder()
		h.Corrections = []string{bandOrder}
	}
	h.stored = jpeg2000Layout(m)
	if !slices.IsSorted(m.Order) {
		h.Notices.Add(notice.Of("the bands were sorted with their colours first, so their numbers differ from those in GDAL"))
	}
	if m.Codestreams > 1 {
		h.Notices.Add(notice.Dropped.Of("other images dropped: only the first of %d codestreams was read", m.Codestreams))
	}
	h.Width, h.Height = m.Size(0)
	h.Depth = m.Bits
	for level := range m.Levels() {
		if level > 0 && (m.Paletted || h.stored.Palette != nil) { // wavelets mix the indexes
			break
		}
		width, height := m.Size(level)
		h.levels = append(h.levels, [2]int{width, height})
	}
	err = h.readJP2Metadata(m, o)
	h.orientation = h.Meta.Orientation()
	return m, h, err
}

// withReader names the way to open what the decoder of JPEG 2000 does not support.
func withReader(err error) error {
	if errors.As(err, new(*jpeg2000.UnsupportedError)) {
		return fmt.Errorf("%w; option reader=gdal opens it", err)
	}
	return err
}

// jpeg2000Layout returns the layout that a TIFF with the same samples has. It makes m deliver indexes if it can.
func jpeg2000Layout(m *jpeg2000.Image) samples.Layout {
	palette := m.KeepIndexes()
	l := samples.Layout{
		Type: samples.Unsigned(m.Bits), Bits: m.Bits, Padded: true, Bands: m.Channels, Manner: samples.Libtiff, Associated: m.Premultiplied,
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
		l.NoColours = fmt.Errorf("the JPEG 2000 has %d bands; choose one for grey, or three for red, green and blue, with option bands", m.Channels)
	}
	if m.Signed {
		l.Type, l.Bits = [...]dtype.Type{1: dtype.Int8, 2: dtype.Int16}[m.SampleBytes()], 8*m.SampleBytes()
		l.NoRange = errors.New("JPEG 2000 with signed samples needs option scale=MIN,MAX: MIN becomes black and MAX white")
	}
	return l
}

func parseJPEG2000(src *io.SectionReader, o Options) (*header, error) {
	m, h, err := openJPEG2000(src, o)
	if err == nil && o.Strict {
		err = m.BeStrict()
	}
	if err != nil {
		return nil, err
	}
	if o.nest != nil {
		h.levels = overviewsInGDAL(h.levels, m.TileSize())
	}
	level, err := h.chooseWaveletLevel(o)
	if err != nil {
		return nil, err
	}
	if level > 0 && o.nest == nil && h.orientation <= 1 { // a VRT places levels as GDAL does
		h.downsample, h.corner = [2]float64{float64(int(1) << level), float64(int(1) << level)}, m.Corner(level)
		h.Corrections = append(h.Corrections, waveletPlace)
	}
	h.deliver = func(s *samples.Step) error {
		r := &jpeg2000Level{Image: m, level: level, step: s, pixelBytes: m.Channels * m.SampleBytes()}
		b := &chunks{Grid: chunkrows.Grid(m.Grid(level)), read: r.read, work: m.Work(level), keeps: m.Kept(level), packed: true}
		if !s.Copies() {
			b.work += int64(b.Width) * int64(b.Height) * int64(r.pixelBytes)
		}
		object := o.file.Object
		if storage.TakesPrefetch(object) {
			perPixel := float64(src.Size()) / float64(h.levels[0][0]) / float64(h.levels[0][1])
			b.prefetch = func(area image.Rectangle, v *storage.Prefetch) {
				v.Later(int64(perPixel*float64(area.Dx()*area.Dy())), func(v *storage.Prefetch) {
					m.Ranges(level, area, func(at, n int64) { v.Add(object, at, n) })
				})
			}
		}
		h.setChunks(b)
		return nil
	}
	return h, nil
}

// chooseWaveletLevel makes the header that of the level to read. As for JPEG, a leading thumbnail needs no option for
// that. Wavelets mix missing samples with valid ones, so the levels of such pictures are read only on request.
func (h *header) chooseWaveletLevel(o Options) (level int, err error) {
	full, missing := h.levels[0], h.stored.Nodata != "" || h.stored.Nodatas != nil
	size := upright(full, h.orientation)
	if o.Level == 0 && o.Shrink != nil && o.Shrink(size[0], size[1]) > 1 && !missing && o.Nodata == "" {
		o.Level = AutoLevel
	}
	if missing && o.least != nil {
		h.levels = h.levels[:1]
	}
	level, err = o.level(h.levels, h.orientation)
	if err != nil {
		return 0, err
	}
	if o.Level == AutoLevel {
		h.Full = size
	}
	h.Width, h.Height = h.levels[level][0], h.levels[level][1]
	h.downsample = [2]float64{float64(full[0]) / float64(h.Width), float64(full[1]) / float64(h.Height)} // as in GDAL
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

// jpeg2000Level passes the pixels of a level through a step.
type jpeg2000Level struct {
	*jpeg2000.Image
	level      int
	step       *samples.Step
	pixelBytes int // as stored
}

// read implements chunks.read.
func (r *jpeg2000Level) read(x, y int, dst [][]byte) error {
	if r.step.Copies() {
		return withReader(r.Read(r.level, x, y, dst))
	}
	g, size := r.Grid(r.level), r.step.PixelBytes()
	origin := image.Pt(x+g.Left, y+g.Top)
	area := image.Rect(0, 0, len(dst[0])/size, len(dst)).Add(origin)
	t := tilePool.Get().(*tileBuffers)
	defer tilePool.Put(t)
	for cell := range cellsOf(area, image.Pt(g.Width, g.Height)) {
		part := cell.Intersect(area).Sub(origin)
		t.row = rowbuf.Resized(t.row, part.Dx()*part.Dy()*r.pixelBytes)
		stored := slices.Collect(slices.Chunk(t.row, part.Dx()*r.pixelBytes))
		if err := r.Read(r.level, x+part.Min.X, y+part.Min.Y, stored); err != nil {
			return withReader(err)
		}
		for i, row := range dst[part.Min.Y:part.Max.Y] {
			r.step.Row(row[part.Min.X*size:part.Max.X*size], stored[i:i+1], 0, nil)
		}
	}
	return nil
}

func describeJPEG2000(src *io.SectionReader, d *Description) error {
	m, h, err := openJPEG2000(src, linksOf(src))
	if err != nil {
		return err
	}
	tile := m.TileSize()
	for i, size := range h.levels {
		l := Level{Width: size[0], Height: size[1], Tiled: tile.X < h.Width || tile.Y < h.Height, Compression: "JPEG 2000"}
		if l.Tiled {
			l.BlockWidth, l.BlockHeight = (tile.X-1)>>i+1, (tile.Y-1)>>i+1
		}
		d.Levels = append(d.Levels, l)
	}
	d.Samples = Samples{Type: unsigned(m.Bits), Bands: m.Channels, Alpha: m.Alpha > 0 || h.stored.ClearPalette, Palette: h.stored.Palette != nil}
	if m.Signed {
		d.Type = fmt.Sprint("int", m.Bits)
	}
	d.setHeader(h)
	return nil
}
