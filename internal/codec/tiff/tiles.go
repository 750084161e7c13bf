package tiff

import (
	"encoding/binary"
	"sync"

	"halorun/internal/codec/jpeg"
	grid "halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// Flavour says where a tiled file has its levels, and what else readers may rely on.
type Flavour int

// The flavours.
const (
	Plain Flavour = iota // levels follow the image in the chain of directories
	OME                  // levels are in SubIFDs, and the description is OME-XML
	COG                  // Plain, with GDAL's promises about the order of the bytes
)

// Tiled describes a file of tiles.
type Tiled struct {
	Output
	Flavour  Flavour
	Side     int  // of a tile
	Pyramid  bool // with levels, until one tile suffices
	Quality  int  // of JPEG
	Fineness *metadata.Fineness
}

// Tiles encodes a tiled image, either as a whole TIFF (pyramid.File) or as a page of a stack
// (PageWriter). The pieces of a chunk are its tiles, one for each plane, and then its mask.
type Tiles struct {
	Tiled
	layout  grid.Layout
	planes  int      // 1, or one for each band
	tile    *Encoder // encodes a tile of one plane as if it were an image of one strip
	mask    *Encoder // encodes a tile of the mask, as bytes of 8 pixels; may be nil
	jpeg    *jpeg.Encoder
	buffers sync.Pool // of *tileBuffer
}

// maxTileBytes also holds for an image that is smaller than a tile, since tiles are padded.
const maxTileBytes = 128 << 20

// NewTiles returns the container, or an error if the image cannot be written in this way.
func NewTiles(o Tiled) (*Tiles, error) {
	t := &Tiles{Tiled: o, planes: 1}
	t.buffers.New = func() any { return new(tileBuffer) }
	whole := o.Output
	whole.Compression, whole.Level, whole.Masked, whole.AlphaAsMask = None, 0, "", false
	if err := whole.Check(); err != nil {
		return nil, err
	}
	tile := Output{Width: o.Side, Height: o.Side, Channels: o.Channels, Type: o.Type, Alpha: o.Alpha, Palette: o.Palette, NotRGB: o.NotRGB,
		Leading: o.Leading, White: o.White,
		Compression: o.Compression, Level: o.Level, Predictor: o.predictor(), Bilevel: o.Bilevel}
	switch {
	case o.BandPages, o.Flavour == OME && o.colours() != 1 && !(o.colours() == 3 && !o.NotRGB && metadata.AreRGB(o.Meta.Written(o.Channels).FileChannels(o.Channels))):
		// Programs for microscopes expect a directory for each channel.
		t.planes, tile.Channels, tile.Alpha = o.Channels, 1, false
	case t.AlphaAsMask:
		tile.Channels, tile.Alpha = o.colours(), false
	}
	if o.Flavour == OME && o.Predictor == 0 && tile.Predictor == 3 { // Bio-Formats refuses it
		tile.Predictor = 1
	}
	switch {
	case o.Side < 16 || o.Side%16 != 0:
		return nil, option.Errorf("block", " %d: the tiles of a TIFF must be a multiple of 16, such as 256 or 512", o.Side)
	case o.Side > maxTileBytes/tile.pixelBytes()/o.Side:
		return nil, option.Errorf("block", " %d: a tile of this image would have more than %d MiB; choose a smaller one", o.Side, maxTileBytes>>20)
	}
	if err := t.prepare(tile); err != nil {
		return nil, err
	}
	full := grid.Size{Width: o.Width, Height: o.Height}
	t.layout = grid.Layout{Levels: []grid.Size{full}, Chunk: grid.Size{Width: o.Side, Height: o.Side}, Padded: true, Pieces: t.planes}
	if o.Pyramid {
		t.layout.Levels = grid.Down.Levels(full, o.Side)
	}
	if o.HasMask() {
		t.mask = newStripEncoder(Output{Width: o.Side / 8, Height: o.Side, Channels: 1, Compression: Deflate, Predictor: 1})
		t.layout.Pieces++
	}
	return t, nil
}

// prepare makes the encoders of a tile.
func (t *Tiles) prepare(tile Output) (err error) {
	t.tile = newStripEncoder(tile)
	switch {
	case tile.Compression != JPEG:
		return tile.Check()
	case t.Type != dtype.Uint8:
		err = notice.Errorf("%s samples; use deflate or zstd, or convert them with option depth=8 or option scale=auto", t.Type)
	case t.Palette != nil:
		err = notice.Errorf("the indexes of a palette; use deflate or zstd, or get the colours with option depth=8")
	case tile.Alpha:
		err = notice.Errorf("alpha; use deflate or zstd, or add option background=white")
	case tile.Channels != 1 && tile.Channels != 3:
		err = notice.Errorf("%d bands; use deflate or zstd, or choose 1 or 3 with option bands", tile.Channels)
	default:
		t.jpeg, err = jpeg.NewEncoder(jpeg.Options{Width: t.Side, Height: t.Side, Channels: tile.Channels, Quality: t.Quality, Fineness: t.Fineness})
		return err
	}
	return option.Errorf("compression", " jpeg cannot hold %v", err)
}

// Layout implements pyramid.Container.
func (t *Tiles) Layout() grid.Layout { return t.layout }

func (*Tiles) mayNeedBig() bool { return false }

// Encode implements pyramid.Container.
func (t *Tiles) Encode(dst []byte, sizes []uint32, _ grid.Chunk, rows [][]byte) (_ []byte, err error) {
	for piece := range sizes {
		start := len(dst)
		if dst, err = t.appendRows(dst, start, piece, 0, t.Side, rows); err != nil {
			return dst, err
		}
		sizes[piece] = uint32(len(dst) - start)
	}
	return dst, nil
}

// BandRows implements pyramid.Banded.
func (t *Tiles) BandRows() int {
	if t.jpeg == nil || t.layout.Pieces > 1 {
		return 0
	}
	return jpeg.MostSegmentRows
}

// EncodeBand implements pyramid.Banded.
func (t *Tiles) EncodeBand(chunk []byte, height, y int, rows [][]byte) ([]byte, error) {
	end := y + len(rows)
	if end == height {
		end = t.Side
	}
	return t.appendRows(chunk, 0, 0, y, end, rows)
}

// appendRows appends the rows from y to end-1 of a tile, which begins at dst[start]. Only JPEG can take some of them.
func (t *Tiles) appendRows(dst []byte, start, piece, y, end int, rows [][]byte) (_ []byte, err error) {
	b := t.buffers.Get().(*tileBuffer)
	defer t.buffers.Put(b)
	le := binary.LittleEndian
	if t.Flavour == COG && y == 0 {
		dst = le.AppendUint32(dst, 0)
	}
	switch {
	case piece == t.planes:
		dst, err = t.mask.encodeStrip(dst, t.maskOf(b, rows))
	case t.jpeg != nil:
		dst, err = t.jpeg.AppendAbbreviated(dst, y, t.padded(b, rows, piece, end-y))
	default:
		dst, err = t.tile.encodeStrip(dst, t.padded(b, rows, piece, end-y))
	}
	if t.Flavour == COG && end == t.Side && err == nil {
		le.PutUint32(dst[start:], uint32(len(dst)-start-frameBytes))
		dst = append(dst, dst[len(dst)-frameBytes:]...)
	}
	return dst, err
}

// frameBytes is the size of what stands before a tile of a COG, its length, and after it, a copy of its end.
const frameBytes = 4

// tileBuffer holds a tile that must be built before it is encoded: a padded tile, some of the
// bands, or a mask.
type tileBuffer struct {
	bytes []byte
	rows  [][]byte
}

func (b *tileBuffer) shaped(height, rowBytes int) [][]byte {
	b.bytes, b.rows = sized(b.bytes, height*rowBytes), rowbuf.Resized(b.rows, height)
	for y := range b.rows {
		b.rows[y] = b.bytes[y*rowBytes:][:rowBytes]
	}
	return b.rows
}

// padded returns height whole rows of the tile of a plane.
func (t *Tiles) padded(b *tileBuffer, rows [][]byte, plane, height int) [][]byte {
	pixel, width := t.tile.out.pixelBytes(), len(rows[0])/t.pixelBytes()
	if pixel == t.pixelBytes() && width == t.Side && len(rows) == height {
		return rows
	}
	across, down := width, len(rows)
	if t.jpeg != nil {
		// An edge would ring within its MCU of 16 pixels, and decoders blend chroma from 2 pixels away.
		across, down = min((across+2+15)&^15, t.Side), min((down+2+15)&^15, height)
	}
	tile := b.shaped(height, t.Side*pixel)
	for y, row := range rows {
		to := tile[y]
		rowbuf.Pick(to[:width*pixel], row[plane*pixel:], pixel, t.pixelBytes())
		for i := width * pixel; i < across*pixel; i++ {
			to[i] = to[i-pixel]
		}
		clear(to[across*pixel:])
	}
	for _, to := range tile[len(rows):down] {
		copy(to, tile[len(rows)-1])
	}
	clear(b.bytes[down*t.Side*pixel:])
	return tile
}

// maskOf returns the whole tile of a block's mask.
func (t *Tiles) maskOf(b *tileBuffer, rows [][]byte) [][]byte {
	tile, block := b.shaped(t.Side, t.Side/8), t.Output
	clear(b.bytes)
	block.Width = len(rows[0]) / t.pixelBytes()
	for y, row := range rows {
		block.appendMask(tile[y][:0], row)
	}
	return tile
}
