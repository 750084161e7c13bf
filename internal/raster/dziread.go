package raster

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"halorun/internal/codec/deepzoom"
	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/samples"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

var deepZoomDecoding = Decoding{
	Code:      Code{Codec: "halorun/deepzoom", Doc: "JPEG or PNG tiles with any overlap; levels (--input-level)"},
	recognise: isDeepZoom, parse: parseDeepZoom, describe: describeDeepZoom, scope: deepZoomScope, explains: true,
}

func isDeepZoom(begin []byte) bool {
	text := bytes.TrimLeft(begin, "\ufeff \t\r\n")
	return hasPrefix(text, "<") && (bytes.Contains(text, []byte("schemas.microsoft.com/deepzoom")) ||
		bytes.Contains(text, []byte("<Image")) && bytes.Contains(text, []byte("TileSize")))
}

// deepZoom reads one level. Its first tile decides the bands of the picture.
type deepZoom struct {
	*deepzoom.Image
	options Options
	folder  string
	level   int
	first   Info
	step    *samples.Step
	decoded atomic.Int64
}

func openDeepZoom(src *io.SectionReader) (*deepZoom, error) {
	m, err := deepzoom.Parse(io.NewSectionReader(src, 0, src.Size()))
	if err != nil {
		return nil, err
	}
	z := &deepZoom{Image: m, options: linksOf(src)}
	z.folder, err = tileFolder(z.options.file)
	return z, err
}

// tileFolder returns "NAME_files/" for NAME.dzi.
func tileFolder(dzi storage.File) (string, error) {
	info, err := dzi.Stat()
	name := storage.Unescape(info.Name, path.Base(info.Name))
	return strings.TrimSuffix(name, path.Ext(name)) + "_files/", err
}

func deepZoomScope(_ *io.SectionReader, o Options) (*Scope, error) {
	folder, err := tileFolder(o.file)
	return &Scope{Folders: []string{folder}, Takes: func(name string, _ bool) bool { return !strings.HasPrefix(name, ".") }}, err
}

// readFirst chooses the level.
func (z *deepZoom) readFirst(level int) error {
	z.level = level
	b := pyramid.Chunk{Level: level}
	h, err := z.parseTile(b, new(tileBuffers))
	if err == nil {
		z.first = h.Info
	}
	return z.inTile(b, err)
}

func parseDeepZoom(src *io.SectionReader, o Options) (*header, error) {
	z, err := openDeepZoom(src)
	if err != nil {
		return nil, err
	}
	h := &header{orientation: 1, decoded: z.decoded.Load}
	for _, l := range z.Levels {
		h.levels = append(h.levels, [2]int{l.Width, l.Height})
	}
	level, err := o.level(h.levels, h.orientation)
	if err == nil {
		err = z.readFirst(level)
	}
	if err != nil {
		return nil, err
	}
	h.Info = Info{Image: metadata.Image{Width: h.levels[level][0], Height: h.levels[level][1]}, Fineness: z.first.Fineness}
	h.Meta.ICC, h.downsample = z.first.Meta.ICC, [2]float64{math.Ldexp(1, level), math.Ldexp(1, level)}
	if o.Level == AutoLevel {
		h.Full = h.levels[0]
	}
	h.stored = samples.Bytes(z.first.Channels, z.first.Alpha)
	h.stored.Type, h.stored.Bits, h.stored.Manner = z.first.Type, 8*z.first.Type.Bytes(), samples.Libpng
	h.deliver = func(s *samples.Step) error {
		z.step = s
		side := z.Chunk.Width + 2*z.Overlap
		b := &chunks{read: z.read, work: tileWork(min(side, h.Width), min(side, h.Height)), packed: true}
		if o.prefetches("") {
			b.prefetch = z.prefetch
		}
		b.Width, b.Height = min(z.Chunk.Width, h.Width), min(z.Chunk.Height, h.Height)
		h.setChunks(b)
		return need{memory: b.work}.check(budget{memory: o.mostForChunk()}, b.Width, b.Height)
	}
	return h, nil
}

func describeDeepZoom(src *io.SectionReader, d *Description) error {
	z, err := openDeepZoom(src)
	if err == nil {
		err = z.readFirst(0)
	}
	if err != nil {
		return err
	}
	for _, l := range z.Levels {
		d.Levels = append(d.Levels, Level{Width: l.Width, Height: l.Height, Tiled: true, BlockWidth: z.Chunk.Width, BlockHeight: z.Chunk.Height, Compression: z.first.Format})
	}
	d.Samples = Samples{Type: z.first.Type.String(), Bands: z.first.Channels, Alpha: z.first.Alpha}
	return nil
}

// tileFileBytes returns the most bytes of a tile's file: 8 for each pixel, and its metadata.
func tileFileBytes(width, height int) int64 { return 9*int64(width)*int64(height) + 4<<20 }

// tileWork returns about how much memory a tile takes, with the coefficients of a progressive JPEG.
func tileWork(width, height int) int64 { return 12*int64(width)*int64(height) + 256<<10 }

// tileBuffers are those of one goroutine.
type tileBuffers struct{ file, row, widened []byte }

var tilePool = sync.Pool{New: func() any { return new(tileBuffers) }}

// inTile names a tile in an error. Errors of the file system are not wrapped, since InputError would take them
// to be about the .dzi.
func (z *deepZoom) inTile(b pyramid.Chunk, err error) error {
	var system *fs.PathError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("damaged Deep Zoom: the tile %s%s is missing", z.folder, z.Tile(b))
	case errors.As(err, &system):
		return fmt.Errorf("cannot %s %s%s: %v", system.Op, z.folder, z.Tile(b), system.Err)
	}
	return fmt.Errorf("%s%s: %w", z.folder, z.Tile(b), err)
}

// parseTile loads a tile into t.file, and reads its header. Viewers ignore the orientation of tiles, and so does this.
func (z *deepZoom) parseTile(b pyramid.Chunk, t *tileBuffers) (*header, error) {
	in, err := z.options.link(z.folder + z.Tile(b))
	if err != nil {
		return nil, err
	}
	defer in.Close()
	width, height := z.Columns(b.Level, b.Column).Len(), z.Rows(b.Level, b.Row).Len()
	info, err := in.Stat()
	if err != nil {
		return nil, err
	} else if info.Size > tileFileBytes(width, height) {
		return nil, fmt.Errorf("%d bytes are too many for a tile of %d×%d pixels", info.Size, width, height)
	}
	t.file = rowbuf.Resized(t.file, int(info.Size))
	if n, err := in.ReadAt(t.file, 0); n < len(t.file) {
		return nil, err
	}
	f := file{Format: Named("jpeg"), src: io.NewSectionReader(bytes.NewReader(t.file), 0, info.Size)}
	if !f.Reads.recognise(t.file) {
		f.Format = Named("png")
	}
	if !f.Reads.recognise(t.file) {
		return nil, errors.New("the tile is neither a JPEG nor a PNG")
	}
	h, err := f.parse(Options{MaxPixels: math.MaxInt64, Alpha: AlphaKeep, Depth: DepthKeep})
	if err == nil && (h.Width != width || h.Height != height) {
		err = fmt.Errorf("the tile has %d×%d pixels, but the .dzi says %d×%d", h.Width, h.Height, width, height)
	}
	return h, err
}

// prefetch implements chunks.prefetch.
func (z *deepZoom) prefetch(area image.Rectangle, v *storage.Prefetch) {
	side := z.Chunk.Width
	for tile := range cellsOf(area, image.Pt(side, side)) {
		b := pyramid.Chunk{Level: z.level, Row: tile.Min.Y / side, Column: tile.Min.X / side}
		width, height := z.Columns(b.Level, b.Column).Len(), z.Rows(b.Level, b.Row).Len()
		z.options.expect(storage.Expected{Name: z.folder + z.Tile(b), Most: tileFileBytes(width, height), Raw: int64(width * height * z.first.PixelBytes())}, v)
	}
}

// read implements chunks.read.
func (z *deepZoom) read(x, y int, dst [][]byte) error {
	t := tilePool.Get().(*tileBuffers)
	defer tilePool.Put(t)
	side, size := z.Chunk.Width, z.step.PixelBytes()
	for len(dst) > 0 {
		rows := dst[:min(len(dst), side-y%side)]
		for left, end, width := x, x+len(dst[0])/size, 0; left < end; left += width {
			width = min(end-left, side-left%side)
			b := pyramid.Chunk{Level: z.level, Row: y / side, Column: left / side}
			if err := z.readTile(b, t, left, y, rows, (left-x)*size, width*size); err != nil {
				return z.inTile(b, err)
			}
		}
		y, dst = y+len(rows), dst[len(rows):]
	}
	return nil
}

// readTile fills n bytes of each row, from byte at on, with the pixels of a tile from x and y on.
func (z *deepZoom) readTile(b pyramid.Chunk, t *tileBuffers, x, y int, rows [][]byte, at, n int) error {
	h, err := z.parseTile(b, t)
	if err != nil {
		return err
	}
	s, err := h.stream(Options{}.budget())
	if err != nil {
		return err
	}
	defer s.Close()
	own, side := z.Levels[b.Level], z.Chunk.Width
	z.decoded.Add(int64(min(side, own.Width-b.Column*side)) * int64(min(side, own.Height-b.Row*side)))
	t.row = rowbuf.Resized(t.row, h.Width*h.PixelBytes())
	left, top, decoded, stored := x-z.Columns(b.Level, b.Column).Lo, y-z.Rows(b.Level, b.Row).Lo, [][]byte{t.row}, [][]byte{t.row}
	for i := -top; i < h.Height-top; i++ { // a checksum may follow the last row
		if err := s.ReadRows(decoded); err != nil {
			return err
		} else if i < 0 || i >= len(rows) {
			continue
		}
		if h.Channels != z.first.Channels || h.Type != z.first.Type {
			if stored[0], err = z.widen(h.Info, t); err != nil {
				return err
			}
		}
		z.step.Row(rows[i][at:][:n], stored, left, nil)
	}
	if h.damage != nil && h.damage().extent() > jpeg.Untidy {
		return errors.New("damaged jpeg: data is missing or wrong")
	}
	return nil
}

// widen gives t.row the bands of the first tile. Programs that optimise PNGs drop the colour or alpha of some tiles.
func (z *deepZoom) widen(from Info, t *tileBuffers) ([]byte, error) {
	to, size := z.first, from.Type.Bytes()
	t.widened = rowbuf.Resized(t.widened, from.Width*to.PixelBytes())
	same, out := from.Type == to.Type, t.widened[:0]
	for pixel := range slices.Chunk(t.row, from.PixelBytes()) {
		const opaque = "\xff\xff"
		colours, alpha := pixel, []byte(opaque[:size])
		if from.Alpha {
			colours, alpha = pixel[:len(pixel)-size], pixel[len(pixel)-size:]
		}
		switch {
		case to.Channels < 3:
			out, same = append(out, colours[:size]...), same && bytes.HasPrefix(colours, colours[size:])
		case len(colours) == size:
			out = append(append(append(out, colours...), colours...), colours...)
		default:
			out = append(out, colours...)
		}
		if to.Alpha {
			out = append(out, alpha...)
		} else {
			same = same && string(alpha) == opaque[:size]
		}
	}
	if !same {
		return nil, fmt.Errorf("the tile has %d bands of %v, but the first tile has %d of %v; write all tiles with the same bands", from.Channels, from.Type, to.Channels, to.Type)
	}
	return out, nil
}
