package cascade

import (
	"encoding/binary"
	"slices"

	"halorun/internal/codec/pyramid"
)

// Sizes returns those of the pieces of a chunk row's encoded chunks.
func (c *Cascade) Sizes(b ChunkRow) (sizes []uint32, err error) {
	sizes = make([]uint32, c.Across(b.Level)*c.Pieces)
	for table, err := range c.Pages(b.Chunks()) {
		if err == nil {
			_, err = binary.Decode(table, binary.LittleEndian, sizes)
		}
		return sizes, err
	}
	return nil, ErrGone
}

// Encoded yields a chunk row's encoded chunks, several at a time.
func (c *Cascade) Encoded(b ChunkRow) Pages {
	return func(yield func([]byte, error) bool) {
		table := true
		for page, err := range c.Pages(b.Chunks()) {
			if (err != nil || !table) && !yield(page, err) {
				return
			}
			table = false
		}
	}
}

// Bytes passes a chunk row's encoded chunks to write.
func (c *Cascade) Bytes(b ChunkRow, write func([]byte) error) error {
	for page, err := range c.Encoded(b) {
		if err == nil {
			err = write(page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Files passes the files of a chunk row in a pyramid.Folder to put.
func (c *Cascade) Files(b ChunkRow, put func(name string, content []byte) error) error {
	sizes, err := c.Sizes(b)
	if err != nil {
		return err
	}
	folder, i := c.Container.(pyramid.Folder), 0
	return c.Bytes(b, func(page []byte) (err error) {
		for ; len(page) > 0 && err == nil; i++ {
			if n := sizes[i]; n > 0 {
				err = put(folder.Name(pyramid.Chunk{Level: b.Level, Row: b.Row, Column: i / c.Pieces}, i%c.Pieces), page[:n])
				page = page[n:]
			}
		}
		return err
	})
}

// Sum returns the size of a chunk row with the given pieces.
func Sum(sizes []uint32) (sum int64) {
	for _, n := range sizes {
		sum += int64(n)
	}
	return sum
}

// InFileOrder returns the chunk rows in the order in which they follow the header of a pyramid.File.
func (p Pyramid) InFileOrder() []ChunkRow {
	return slices.SortedStableFunc(p.All(), func(a, b ChunkRow) int { return b.Level - a.Level })
}

// Header returns that of a pyramid.File. The chunk rows follow it InFileOrder, without gaps.
func (p Pyramid) Header(sizesOf func(ChunkRow) ([]uint32, error)) ([]byte, error) {
	sizes := make([][]uint32, len(p.Levels))
	for b := range p.All() {
		pieces, err := sizesOf(b)
		if err != nil {
			return nil, err
		}
		sizes[b.Level] = append(sizes[b.Level], pieces...)
	}
	return p.Container.(pyramid.File).Header(sizes)
}
