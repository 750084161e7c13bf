package zarr

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

// Output describes an image or stack to be written.
type Output struct {
	pyramid.Size
	pyramid.Samples // of one plane
	// Axes makes it a stack if Z or T has a size, or if there are more channels than a plane has.
	Axes        metadata.Axes
	Geo         []metadata.Tag   // georeferencing, and the units and scales of bands; may be nil
	Mask        bool             // alpha stands for a mask
	RGB         bool             // the first three of more bands are red, green and blue
	Labels      bool             // the samples number objects
	Legend      string           // of the labels, as for LegendKeyword; may be ""
	Parent      *metadata.Parent // nil unless these labels lie in an image
	Zarr2       bool             // OME-Zarr 0.4, which has no shards
	Block       int              // the side of a chunk; 0 for the default
	BlockZ      int              // the planes of a chunk, if Z has several; 0 for chunks and levels of single planes
	Z           metadata.Axis    // of the stack that the image is a plane of
	Compression string           // none, blosc, zstd, gzip, or zlib if Zarr2
	Level       int
}

// Describe sets Axes, Geo and Legend.
func (o *Output) Describe(m metadata.Metadata) {
	o.Axes, o.Geo = *cmp.Or(m.Axes, new(metadata.Axes)), m.Geo
	o.Legend, _ = metadata.CutLegend(m.Texts)
}

// shardBytes is the least size of the shards of all channels together, before compression. Larger ones would
// make fewer files, but a rank holds several in memory.
const shardBytes = 8 << 20

// chunkVoxels limits chunks of the default size, so that deeper ones are narrower.
const chunkVoxels = 512 * 512

// Writer is the pyramid.Folder for an Output.
type Writer struct {
	Output
	layout pyramid.Layout
	fill   []byte // the sample that absent chunks consist of
	dense  bool   // all chunks are written, since GDAL would take a fill value for nodata
}

// NewWriter returns the Writer for o.
func NewWriter(o Output) *Writer {
	thick := max(1, min(o.BlockZ, o.Z.Size))
	if o.Block == 0 {
		for o.Block = 512; o.Block > 64 && (o.Block*o.Block*o.PixelBytes() > 2*shardBytes || thick*o.Block*o.Block > chunkVoxels); {
			o.Block /= 2
		}
	}
	o.Axes.Channels = append(slices.Clip(o.Axes.Channels), make([]metadata.Channel, max(0, o.Channels-len(o.Axes.Channels)))...)
	w := &Writer{Output: o, fill: make([]byte, o.Type.Bytes())}
	w.layout = pyramid.Layout{Levels: pyramid.Down.Levels(o.Size, o.Block), Chunk: pyramid.Size{Width: o.Block, Height: o.Block}, Pieces: o.Channels}
	if o.Parent != nil {
		w.layout.Levels = levelsAmong(o.Parent, o.Size)
	}
	if o.BlockZ > 0 && o.Z.Size > 1 {
		w.layout.Thick = thick
		w.layout.Levels, w.layout.Depths = o.volumeLevels()
	}
	if !o.Zarr2 {
		w.layout.Inner = (shardBytes-1)/(thick*o.Block*o.Block*o.PixelBytes()) + 1
		w.layout.Chunk.Width *= w.layout.Inner
	}
	if v, ok := o.Nodata.In(o.Type); ok {
		o.Type.Set(w.fill, 0, v)
	} else {
		w.dense = o.Zarr2 && (o.Geo != nil || o.Axes.T.Coordinates != nil)
	}
	return w
}

// Layout implements pyramid.Container. A block is a shard, or a chunk if there are no shards.
func (w *Writer) Layout() pyramid.Layout { return w.layout }

// chunks returns the size of a level's chunks, and how many a block has. Chunks are padded, so they are no
// larger than the level.
func (w *Writer) chunks(level int) (size pyramid.Size, perBlock int) {
	l := w.layout.Levels[level]
	return pyramid.Size{Width: min(w.Block, l.Width), Height: min(w.Block, l.Height)}, (min(w.layout.Chunk.Width, l.Width)-1)/w.Block + 1
}

// Encode implements pyramid.Container. Chunks that have only the fill value are left out.
func (w *Writer) Encode(dst []byte, sizes []uint32, b pyramid.Chunk, rows [][]byte) ([]byte, error) {
	c, err := w.chunkWriter()
	if err != nil {
		return nil, err
	}
	defer c.release()
	c.constant = c.constant[:0]
	size, perBlock := w.chunks(b.Level)
	le, planes := binary.LittleEndian, slices.Collect(slices.Chunk(rows, len(rows)/w.layout.Slab(b.Level, b.Slab).Len()))
	for channel := range sizes {
		start := len(dst)
		c.index = c.index[:0]
		for i := range perBlock {
			if !c.take(w, planes, w.layout.Slab(b.Level, 0).Len(), size, i*size.Width, channel) {
				c.index = le.AppendUint64(le.AppendUint64(c.index, math.MaxUint64), math.MaxUint64)
				continue
			}
			at := len(dst)
			if dst, err = c.compressOnce(dst, w, size); err != nil {
				return nil, err
			}
			c.index = le.AppendUint64(le.AppendUint64(c.index, uint64(at-start)), uint64(len(dst)-at))
		}
		if !w.Zarr2 && len(dst) > start {
			dst = le.AppendUint32(append(dst, c.index...), crc32.Checksum(c.index, crc32.MakeTable(crc32.Castagnoli)))
		}
		sizes[channel] = uint32(len(dst) - start)
	}
	return dst, nil
}

// Name implements pyramid.Folder.
func (w *Writer) Name(b pyramid.Chunk, piece int) string {
	return w.folder(b.Level, 0, piece, 0) + "/" + strconv.Itoa(b.Row) + "/" + strconv.Itoa(b.Column)
}

// folder returns the name of the folder with the files of one channel of one plane, or of one slab.
func (w *Writer) folder(level, t, c, z int) string {
	name := strconv.Itoa(level)
	if !w.Zarr2 {
		name += "/c"
	}
	for i, axis := range "tcz" {
		if w.has(axis) {
			name += "/" + strconv.Itoa([...]int{t, c, z}[i])
		}
	}
	return name
}

// has reports whether the arrays have the axis t, c or z.
func (w *Writer) has(axis rune) bool {
	size := [...]int{w.Axes.T.Size, len(w.Axes.Channels), w.Axes.Z.Size}[strings.IndexRune("tcz", axis)]
	return size > 1 || w.Parent != nil && strings.ContainsRune(w.Parent.Axes, axis)
}
