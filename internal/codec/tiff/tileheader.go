package tiff

import (
	"fmt"
	"math"
	"slices"

	grid "halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

// Header implements pyramid.File. Every flavour has the order of a COG: all directories, their tables, and the
// levels from the smallest on. So a viewer finds its first image at the start of the file.
func (t *Tiles) Header(pieces [][]uint32) ([]byte, error) {
	h := t.headerFor(t.Meta, t.Big)
	h.pieces, h.starts = pieces, make([]int64, len(pieces))
	if h.place() > math.MaxUint32 && !h.big {
		h.big = true
		h.place()
	}
	return append(h.front(), h.rear...), nil
}

// headerFor returns a tileHeader without pieces.
func (t *Tiles) headerFor(m metadata.Metadata, big bool) *tileHeader {
	h := &tileHeader{Tiles: t, meta: m, big: big}
	if t.Flavour == OME {
		h.description, h.meta.Resolution = m.OMEXML(t.omeForm()), m.OMEResolution()
	} else if len(t.layout.Levels) > 1 {
		h.description, h.meta.Resolution = m.BeforeOverviews(t.omeForm())
	}
	return h
}

func (t *Tiles) omeForm() metadata.OMEForm {
	return metadata.OMEForm{Width: t.Width, Height: t.Height, Bands: t.tile.out.Channels * t.planes, Type: t.Type, Alpha: t.Alpha, BandPages: t.planes > 1}
}

func (t *Tiles) directories(m metadata.Metadata, big bool) [][]*node {
	h, all := t.headerFor(m, big), make([][]*node, t.layout.Pieces)
	for piece := range all {
		for level := range t.layout.Levels {
			all[piece] = append(all[piece], h.directory(level, piece))
		}
	}
	return all
}

func (t *Tiles) tables(pieces []uint32, at int64, big bool) [][]metadata.Tag {
	return t.tileTables(pieces, at, big, big)
}

// tileTables returns the tags TileOffsets and TileByteCounts for each directory of a level. pieces
// has the sizes of its encoded tiles, which begin at offset at. big gives the offsets 64 bits, and
// bigSizes the sizes.
func (t *Tiles) tileTables(pieces []uint32, at int64, big, bigSizes bool) [][]metadata.Tag {
	all, frame := make([][]metadata.Tag, t.layout.Pieces), int64(0)
	if t.Flavour == COG {
		frame = frameBytes
	}
	tiles := len(pieces) / len(all)
	for piece := range all {
		all[piece] = []metadata.Tag{emptyTable(tagTileOffsets, tiles, big), emptyTable(tagTileByteCounts, tiles, bigSizes)}
	}
	for i, n := range pieces {
		tags := all[i%len(all)]
		putTable(tags[0].Data, big, i/len(all), at+frame)
		putTable(tags[1].Data, bigSizes, i/len(all), int64(n)-2*frame)
		at += int64(n)
	}
	return all
}

// tileHeader makes the header of Tiles. Its size does not depend on the offsets in it, so a first version
// gives the offsets for the second.
type tileHeader struct {
	*Tiles
	pieces      [][]uint32
	meta        metadata.Metadata
	description []byte // replaces that of meta, unless nil
	big         bool

	starts []int64 // of the levels
	rearAt int64
	rear   []byte // the tables
}

// place sets the offsets, and returns the size of the file.
func (h *tileHeader) place() int64 {
	h.rearAt = int64(len(h.front()))
	at := h.rearAt + int64(len(h.rear))
	for level, pieces := range slices.Backward(h.pieces) {
		h.starts[level] = at
		at += grid.Sum(pieces)
	}
	return at
}

// front returns the TIFF header and all directories. It also fills h.rear with the tables of tile
// offsets and sizes, which follow the directories at h.rearAt.
func (h *tileHeader) front() []byte {
	h.rear = h.rear[:0]
	all := make([][]*node, h.layout.Pieces) // by piece and level
	for level := range h.pieces {
		for piece, tables := range h.tablesOf(level) {
			n := h.directory(level, piece)
			n.tags = append(n.tags, tables...)
			all[piece] = append(all[piece], n)
		}
	}
	var chain, overviews []*node
	for _, levels := range all {
		chain = append(chain, levels[0])
		if h.Flavour == OME {
			levels[0].below = levels[1:]
		} else {
			overviews = append(overviews, levels[1:]...)
		}
	}
	_, _, link, _ := sizes(h.big)
	b := append(begin(h.big), h.ghost()...)
	b = pad(b, len(b)+len(b)%2)
	for _, n := range append(chain, overviews...) {
		putTable(b[link:], h.big, 0, int64(len(b)))
		link = len(b) + n.linkAt(h.big)
		b = n.append(b, h.big, nil)
	}
	return pad(b, aligned(len(b)))
}

// ghost returns the text with which GDAL announces the order of a COG.
func (t *Tiles) ghost() string {
	if t.Flavour != COG {
		return ""
	}
	// The space leaves room for YES, which GDAL writes when it changes the file.
	text := "LAYOUT=IFDS_BEFORE_DATA\nBLOCK_ORDER=ROW_MAJOR\nBLOCK_LEADER=SIZE_AS_UINT4\nBLOCK_TRAILER=LAST_4_BYTES_REPEATED\nKNOWN_INCOMPATIBLE_EDITION=NO\n "
	if t.mask != nil {
		text += "MASK_INTERLEAVED_WITH_IMAGERY=YES\n"
	}
	return fmt.Sprintf("GDAL_STRUCTURAL_METADATA_SIZE=%06d bytes\n%s", len(text), text)
}

// tablesOf returns the tags with the offsets and sizes of a level's tiles, for each piece.
func (h *tileHeader) tablesOf(level int) [][]metadata.Tag {
	all := h.tileTables(h.pieces[level], h.starts[level], h.big, false)
	_, _, _, inline := sizes(h.big)
	for _, tags := range all {
		for i, t := range tags {
			if len(t.Data) > inline { // the entry holds the table's offset instead
				tags[i].Data = make([]byte, inline)
				putTable(tags[i].Data, h.big, 0, h.rearAt+int64(len(h.rear)))
				h.rear = pad(append(h.rear, t.Data...), aligned(len(h.rear)+len(t.Data)))
			}
		}
	}
	return all
}

// directory returns the directory of a plane or of the mask, without its tables.
func (h *tileHeader) directory(level, piece int) (n *node) {
	size, kind := h.layout.Levels[level], min(level, subfileReduced)
	if piece == h.planes {
		n = maskDirectory(size.Width, size.Height, kind, compressDeflate)
	} else {
		image := h.tile.out
		image.Width, image.Height, image.Meta = size.Width, size.Height, h.metaOf(level, piece)
		n = image.directory(h.big)
		if level > 0 {
			n.put(tagNewSubfileType, typeLong, kind)
		}
		if level+piece == 0 {
			n.describe(h.description)
		} else if h.Flavour != OME {
			n.describe(metadata.OfLevel(h.description, [2]int{h.Width, h.Height}, [2]int{size.Width, size.Height}))
		}
		h.putJPEG(n)
	}
	n.put(tagTileWidth, typeLong, h.Side)
	n.put(tagTileHeight, typeLong, h.Side)
	return n
}

// metaOf returns the metadata of a directory. The first one has all of it.
func (h *tileHeader) metaOf(level, plane int) metadata.Metadata {
	m := h.meta
	if h.planes > 1 {
		m.ICC = nil // it is for RGB
	}
	if level+plane == 0 {
		return m
	}
	rest := ofFurtherBand(m, plane)
	rest.Geo = slices.DeleteFunc(rest.Geo, func(t metadata.Tag) bool { return level > 0 && t.Number != tagGDALNoData })
	if r, size := m.Resolution, h.layout.Levels[level]; r != nil {
		part := ratio([2]int{size.Width, size.Height}, [2]int{h.Width, h.Height})
		rest.Resolution = &metadata.Resolution{X: r.X * part[0], Y: r.Y * part[1], Unit: r.Unit}
	}
	return rest
}

// ofFurtherBand returns the metadata for the directory of a band, from 0.
func ofFurtherBand(m metadata.Metadata, band int) metadata.Metadata {
	geo := m.OfBand(band).Geo
	return metadata.Metadata{Geo: geo, Resolution: m.Resolution}
}

// putJPEG adds the tags that JPEG tiles need. It does nothing for other compressions.
func (t *Tiles) putJPEG(n *node) {
	if t.jpeg == nil {
		return
	}
	tables := t.jpeg.Tables()
	n.tags = append(n.tags, metadata.Tag{Number: tagJPEGTables, Type: typeOpaque, Count: uint64(len(tables)), Data: tables})
	if t.tile.out.Channels == 3 {
		across, down := t.jpeg.Subsampling()
		n.put(tagYCbCrSubsampling, typeShort, across, down)
		n.put(tagReferenceBlackWhite, typeRational, 0, 1, 255, 1, 128, 1, 255, 1, 128, 1, 255, 1)
	}
}
