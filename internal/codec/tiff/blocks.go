package tiff

import (
	"errors"
	"fmt"
	"math"
)

// blocks are the strips or tiles of an image. A cell is the set of blocks that cover the same
// pixels: one block, or one per plane.
type blocks struct {
	width, height int // of the image
	blockW        int // in pixels
	blockH        int
	across, down  int      // number of cells
	listed        [2]int64 // cells across and down in the tables, which may include padding
	planes        int      // 1 if the samples of a pixel are stored together
	tiled         bool
	rowBytes      int64 // of one row of a block
	offsets       *table
	sizes         *table   // nil if the file does not say how long its blocks are
	packed        bool     // the size of a block does not follow from its pixels
	size          int64    // of the file
	only          [2]int64 // offset and size of the only block, if other tags than usual say them
	sparse        bool     // a length of 0 marks a block as not stored
	leftOut       int64    // number of such blocks
	lengths       bool     // at least one block has a length
	volume        volume
}

// maxSide is the most pixels per side.
const maxSide = math.MaxInt32

// maxRowBytes is the most bytes in a row of a block: 2^24 pixels of 16 bytes.
const maxRowBytes = 1 << 28

// cells returns the number of cells.
func (b *blocks) cells() int64 { return int64(b.across) * int64(b.down) }

// rows returns how many rows of the image a row of cells covers.
func (b *blocks) rows(row int) int { return min(b.blockH, b.height-row*b.blockH) }

// columns returns how many pixels of a row of the image a column of cells covers.
func (b *blocks) columns(column int) int { return min(b.blockW, b.width-column*b.blockW) }

// stored returns how many rows the blocks in a row of cells have. Tiles are always complete, but
// the last strip ends with the image.
func (b *blocks) stored(row int) int {
	if b.tiled {
		return b.blockH
	}
	return b.rows(row)
}

func checkSize(width, height int) error {
	if width < 1 || height < 1 {
		return fmt.Errorf("its header says %d×%d pixels", width, height)
	}
	if max(width, height) > maxSide {
		return fmt.Errorf("its header says %d×%d pixels; the maximum per side is %d", width, height, maxSide)
	}
	return nil
}

// blockSize returns the size of the strips or tiles of an image.
func (d *directory) blockSize(width, height int) (int, int) {
	switch {
	case d.tiled():
		return int(min(d.number(tagTileWidth, 0), maxSide)), int(min(d.number(tagTileHeight, 0), maxSide))
	case d.has(tagNDPI) && d.entries[tagStripOffsets].count == 1:
		return width, height
	}
	return width, int(min(d.number(tagRowsPerStrip, math.MaxUint32), uint64(height)))
}

// layOut reads how the image is divided into blocks. bits is the size of a pixel in a block.
func (d level) layOut(planes, bits int) (*blocks, error) {
	if err := checkSize(d.stored[0], d.stored[1]); err != nil {
		return nil, err
	}
	width, height := d.shown[0], d.shown[1]
	b := &blocks{width: width, height: height, planes: planes, size: d.size, tiled: d.tiled(), volume: volume{layers: 1, deep: 1}}
	b.blockW, b.blockH = d.blockSize(width, height)
	// Old programs store the places of tiles in the tags of strips.
	offsets, sizes := uint16(tagStripOffsets), uint16(tagStripByteCounts)
	if d.has(tagTileOffsets) {
		offsets = tagTileOffsets
	}
	if d.has(tagTileByteCounts) {
		sizes = tagTileByteCounts
	}
	if d.err != nil {
		return nil, d.err
	}
	if b.blockW < 1 || b.blockH < 1 {
		return nil, fmt.Errorf("its strips or tiles have %d×%d pixels", b.blockW, b.blockH)
	}
	b.across, b.down = (width-1)/b.blockW+1, (height-1)/b.blockH+1
	b.listed = [2]int64{int64((d.stored[0]-1)/b.blockW + 1), int64((d.stored[1]-1)/b.blockH + 1)}
	b.rowBytes = (int64(b.blockW)*int64(bits) + 7) / 8
	var err error
	if b.offsets, err = d.table(offsets); err != nil {
		return nil, err
	}
	if b.sizes, err = d.table(sizes); err != nil {
		return nil, err
	}
	return b, nil
}

// bytes returns the decoded size of all blocks together. ok is false if that is 2^62 or more.
func (b *blocks) bytes() (int64, bool) {
	rows := int64(b.height)
	if b.tiled {
		rows = int64(b.down) * int64(b.blockH)
	}
	n, ok := product(rows*int64(b.across), b.rowBytes) // cannot overflow: rows·across is below 2^62
	if !ok {
		return 0, false
	}
	return product(n, int64(b.planes))
}

// sharedExpansion is the most pixel bytes per byte of an uncompressed file. Equal strips or tiles
// may be stored once.
const sharedExpansion = 4096

// check compares the sizes in the header with the size of the file, where one byte can decode to at
// most expansion bytes.
func (b *blocks) check(expansion int64) error {
	total, ok := b.bytes()
	tooLarge := fmt.Errorf("its header says %d×%d pixels, which do not fit into its %d bytes; if the file is sparse, fill it with gdal_translate", b.width, b.height, b.size)
	expansion = max(expansion, sharedExpansion)
	if !ok || !b.sparse && total/expansion > b.size {
		return tooLarge
	}
	if b.rowBytes > maxRowBytes {
		return fmt.Errorf("a row of its strips or tiles has %d bytes; the maximum is %d", b.rowBytes, maxRowBytes)
	}
	count, ok := product(b.listed[0]*b.listed[1], int64(b.planes))
	if !ok || b.offsets == nil || b.offsets.count < count {
		have := int64(0)
		if b.offsets != nil {
			have = b.offsets.count
		}
		return fmt.Errorf("it has %d offsets for %d strips or tiles", have, count)
	}
	for i := int64(0); b.sizes != nil && i < b.sizes.count && !b.lengths; i++ {
		n, err := b.sizes.get(i)
		b.lengths = n > 0
		if err != nil {
			return err
		}
	}
	if err := b.checkPlaces(b.cells()*int64(b.planes), total); err != nil {
		return err
	}
	if (total-b.leftOut*min(b.rowBytes*int64(b.blockH), maxUnstored))/expansion > b.size {
		return tooLarge
	}
	return nil
}

// checkPlaces checks that all blocks lie inside the file. Blocks may share bytes, but reading all
// of them must not take much longer than the file or its pixels justify.
func (b *blocks) checkPlaces(count, pixelBytes int64) error {
	const perBlock = 1 << 10 // for the tables of a compressed block
	most := b.size + 8*min(pixelBytes, 1<<57) + count*perBlock
	total := int64(0)
	for i := range count {
		at, n, err := b.place(i)
		switch {
		case err != nil:
			return err
		case n == 0:
			b.leftOut++
		case n > b.size-at:
			return fmt.Errorf("%w: strip or tile %d of %d lies beyond its %d bytes", errShort, i, count, b.size)
		}
		total += n
		if total > most {
			return errors.New("its strips or tiles overlap, and are far larger than their pixels")
		}
	}
	return nil
}

// place returns the offset and size of a block. check has made sure that the block lies inside the
// file. The size of a block that is not stored is 0.
func (b *blocks) place(i int64) (at, n int64, err error) {
	if b.only[1] > 0 {
		return b.only[0], b.only[1], nil
	}
	plane, row, column := i/b.cells(), i%b.cells()/int64(b.across), i%int64(b.across)
	layer := plane*b.volume.layers + b.volume.chosen/b.volume.deep
	i = (layer*b.listed[1]+row)*b.listed[0] + column
	from, err := b.offsets.get(i)
	size, listed := uint64(0), b.sizes != nil && i < b.sizes.count
	if listed && err == nil {
		size, err = b.sizes.get(i)
	}
	empty := listed && size == 0 && (from == 0 || b.lengths) // some programs give all blocks the length 0
	switch {
	case err != nil:
		return 0, 0, err
	case empty && b.sparse:
		return 0, 0, nil
	case from == 0 || empty && b.beginsAt(i+1, from): // the header or the next block is there
		return 0, 0, fmt.Errorf("strip or tile %d of %d is missing; if the file is sparse, fill it with gdal_translate", i, b.offsets.count)
	case from > math.MaxInt64:
		return 0, 0, fmt.Errorf("%w: strip or tile %d begins at byte %d", errShort, i, from)
	case !b.packed:
		from = min(from+uint64(b.volume.chosen%b.volume.deep*b.volume.step), math.MaxInt64)
		return int64(from), int64(b.stored(int(row))) * b.rowBytes, nil
	case size == 0:
		return b.upToNext(i, int64(from))
	}
	return int64(from), int64(min(size, math.MaxInt64)), nil
}

// beginsAt reports whether entry i of the table of offsets exists and has this offset.
func (b *blocks) beginsAt(i int64, offset uint64) bool {
	if i >= b.offsets.count {
		return false
	}
	at, err := b.offsets.get(i)
	return err == nil && at == offset
}

// upToNext returns the place of a block of unknown size. It ends at the latest where the next block
// begins, or where the file ends.
func (b *blocks) upToNext(i, from int64) (at, n int64, err error) {
	end := b.size
	if i+1 < b.offsets.count {
		next, err := b.offsets.get(i + 1)
		if err != nil {
			return 0, 0, err
		}
		if next > uint64(from) && next < uint64(end) {
			end = int64(next)
		}
	}
	return from, max(end-from, 1), nil
}

// block returns the index of the block of a cell in a plane.
func (b *blocks) block(row, column, plane int) int64 {
	return (int64(plane)*int64(b.down)+int64(row))*int64(b.across) + int64(column)
}
