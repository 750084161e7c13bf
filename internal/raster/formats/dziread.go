package formats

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
	"halorun/internal/codec/pyramid"
	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
	"halorun/internal/storage"
)

var deepZoomDecoding = raster.Decoding{
	Codec: "halorun/deepzoom", Doc: "JPEG or PNG tiles with any overlap; levels (--input-level)",
	Recognise: isDeepZoom, Parse: parseDeepZoom, Describe: describeDeepZoom, Explains: true,
	Refers: raster.Linking{Scope: deepZoomScope},
}

func isDeepZoom(begin []byte) bool {
	text := bytes.TrimLeft(begin, "\ufeff \t\r\n")
	return hasPrefix(text, "<") && (bytes.Contains(text, []byte("schemas.microsoft.com/deepzoom")) ||
		bytes.Contains(text, []byte("<Image")) && bytes.Contains(text, []byte("TileSize")))
}

// deepZoom reads one level. Its first tile decides the bands of the image.
type deepZoom struct {
	*deepzoom.Image
	file      source.File
	folder    string
	level     int
	first     raster.Info
	step      *samples.Step
	tolerated jpeg.Damage
	decoded   atomic.Int64
	damage    jpeg.WorstDamage
}

func openDeepZoom(src *io.SectionReader) (*deepZoom, error) {
	m, err := deepzoom.Parse(io.NewSectionReader(src, 0, src.Size()))
	if err != nil {
		return nil, err
	}
	z := &deepZoom{Image: m, file: raster.LinksOf(src).File}
	z.folder, err = tileFolder(z.file)
	return z, err
}

// tileFolder returns "NAME_files/" for NAME.dzi.
func tileFolder(dzi source.File) (string, error) {
	info, err := dzi.Stat()
	name := storage.Unescape(info.Name, path.Base(info.Name))
	return strings.TrimSuffix(name, path.Ext(name)) + "_files/", err
}

func deepZoomScope(_ *io.SectionReader, o raster.Options) (*raster.Scope, error) {
	folder, err := tileFolder(o.File)
	return &raster.Scope{Folders: []string{folder}, Takes: func(name string, _ bool) bool { return !strings.HasPrefix(name, ".") }}, err
}

// readFirst chooses the level.
func (z *deepZoom) readFirst(level int) error {
	z.level = level
	b := pyramid.Chunk{Level: level}
	s, err := z.openTile(b, new(tileBuffers))
	if err == nil {
		z.first = s.Describe().Info
	}
	return z.inTile(b, err)
}

func parseDeepZoom(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	z, err := openDeepZoom(src)
	if err != nil {
		return nil, err
	}
	h := &source.Header{Orientation: 1}
	for _, l := range z.Levels {
		h.Levels = append(h.Levels, [2]int{l.Width, l.Height})
	}
	level, err := o.LevelAmong(h.Levels, h.Orientation)
	if err == nil {
		err = z.readFirst(level)
	}
	if err != nil {
		return nil, err
	}
	h.Info = raster.Info{Width: h.Levels[level][0], Height: h.Levels[level][1], Fineness: z.first.Fineness}
	h.Meta.ICC, h.Downsample = z.first.Meta.ICC, [2]float64{math.Ldexp(1, level), math.Ldexp(1, level)}
	if o.Level == source.AutoLevel {
		h.Full = h.Levels[0]
	}
	h.Stored = samples.Bytes(z.first.Channels, z.first.Alpha)
	h.Stored.Type, h.Stored.Bits = z.first.Type, 8*z.first.Type.Bytes()
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		z.step, z.tolerated = s, o.Tolerated()
		side := z.Chunk.Width + 2*z.Overlap
		c := source.Chunks{Work: tileWork(min(side, h.Width), min(side, h.Height)), Packed: true}
		c.Width, c.Height = min(z.Chunk.Width, h.Width), min(z.Chunk.Height, h.Height)
		d := h.Decoder(c, z.read)
		d.Decoded, d.Damage = z.decoded.Load, z.damage.Load
		if z.file.Prefetches("") {
			d.Locate = z.prefetch
		}
		return d, source.Need{Full: c.Work}.Check(source.Budget{Memory: o.MostForChunk()}, c.Width, c.Height)
	}
	return h, nil
}

func describeDeepZoom(src *io.SectionReader, d *raster.Description) error {
	z, err := openDeepZoom(src)
	if err == nil {
		err = z.readFirst(0)
	}
	if err != nil {
		return err
	}
	for _, l := range z.Levels {
		d.Levels = append(d.Levels, raster.Level{Width: l.Width, Height: l.Height, Tiled: true, BlockWidth: z.Chunk.Width, BlockHeight: z.Chunk.Height, Compression: z.first.Format})
	}
	d.Samples = source.Samples{Type: z.first.Type.String(), Bands: z.first.Channels, Alpha: z.first.Alpha}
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
		return fmt.Errorf("cannot %s %s%s: %w", system.Op, z.folder, z.Tile(b), system.Err)
	}
	return fmt.Errorf("%s%s: %w", z.folder, z.Tile(b), err)
}

// openTile loads a tile into t.file, and reads its header. Viewers ignore the orientation of tiles, and so does this.
func (z *deepZoom) openTile(b pyramid.Chunk, t *tileBuffers) (source.Source, error) {
	in, err := z.file.Link(z.folder + z.Tile(b))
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
	f := raster.File{Format: raster.Named("jpeg"), Content: io.NewSectionReader(bytes.NewReader(t.file), 0, info.Size)}
	if !f.Reads.Recognise(t.file) {
		f.Format = raster.Named("png")
	}
	if !f.Reads.Recognise(t.file) {
		return nil, errors.New("the tile is neither a JPEG nor a PNG")
	}
	s, err := f.Open(raster.Options{MaxPixels: math.MaxInt64, Alpha: raster.AlphaKeep, Depth: raster.DepthKeep, Salvage: true}) // readTile judges it
	if err != nil {
		return nil, err
	}
	if h := s.Describe(); h.Width != width || h.Height != height {
		return nil, fmt.Errorf("the tile has %d×%d pixels, but the .dzi says %d×%d", h.Width, h.Height, width, height)
	}
	return s, nil
}

func (z *deepZoom) tiles() chunkrows.Grid {
	return chunkrows.Grid{Width: z.Chunk.Width, Height: z.Chunk.Width}
}

func (z *deepZoom) tileAt(p image.Point) pyramid.Chunk {
	return pyramid.Chunk{Level: z.level, Row: p.Y / z.Chunk.Width, Column: p.X / z.Chunk.Width}
}

// prefetch implements Decoder.Locate.
func (z *deepZoom) prefetch(area image.Rectangle, v *storage.Prefetch) {
	for part := range z.tiles().Parts(area) {
		b := z.tileAt(part.Min)
		width, height := z.Columns(b.Level, b.Column).Len(), z.Rows(b.Level, b.Row).Len()
		z.file.Expect(storage.Expected{Name: z.folder + z.Tile(b), Most: tileFileBytes(width, height), Raw: int64(width * height * z.first.PixelBytes())}, v)
	}
}

// read implements Decoder.Decode.
func (z *deepZoom) read(box source.Box) error {
	t := tilePool.Get().(*tileBuffers)
	defer tilePool.Put(t)
	return box.Assemble(z.tiles(), func(part source.Box) error {
		b := z.tileAt(part.Min)
		return z.inTile(b, z.readTile(b, t, part))
	})
}

// readTile fills a box within a tile.
func (z *deepZoom) readTile(b pyramid.Chunk, t *tileBuffers, to source.Box) error {
	s, err := z.openTile(b, t)
	if err != nil {
		return err
	}
	defer s.Close()
	h, rows := s.Describe(), to.Rows()
	own, side := z.Levels[b.Level], z.Chunk.Width
	z.decoded.Add(int64(min(side, own.Width-b.Column*side)) * int64(min(side, own.Height-b.Row*side)))
	t.row = rowbuf.Resized(t.row, h.Width*h.PixelBytes())
	left, top := to.Min.X-z.Columns(b.Level, b.Column).Lo, to.Min.Y-z.Rows(b.Level, b.Row).Lo
	decoded, stored := source.BoxAt(0, 0, h.PixelBytes(), [][]byte{t.row}), [][]byte{t.row}
	for i := -top; i < h.Height-top; i++ { // a checksum may follow the last row
		decoded.Min.Y, decoded.Max.Y = top+i, top+i+1
		if err := s.Read(decoded); err != nil {
			return err
		} else if i < 0 || i >= len(rows) {
			continue
		}
		if h.Channels != z.first.Channels || h.Type != z.first.Type {
			if stored[0], err = z.widen(h.Info, t); err != nil {
				return err
			}
		}
		z.step.Row(rows[i], stored, left, nil)
	}
	damage := s.Tally().Damage.Extent()
	if damage > z.tolerated {
		return damage.Refusal(errors.New("damaged jpeg: data is missing or wrong"))
	}
	z.damage.Note(damage)
	return nil
}

// widen gives t.row the bands of the first tile. Programs that optimise PNGs drop the colour or alpha of some tiles.
func (z *deepZoom) widen(from raster.Info, t *tileBuffers) ([]byte, error) {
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
