package cascade

import (
	"cmp"
	"encoding/binary"
	"slices"

	"halorun/internal/codec/pyramid"
)

// Sizes returns those of the pieces of a band's encoded blocks.
func (c *Cascade) Sizes(b Band) (sizes []uint32, err error) {
	sizes = make([]uint32, c.Across(b.Level)*c.Pieces)
	for table, err := range c.Pages(b.Blocks()) {
		if err == nil {
			_, err = binary.Decode(table, binary.LittleEndian, sizes)
		}
		return sizes, err
	}
	return nil, ErrGone
}

// Bytes passes a band's encoded blocks to write, several at a time.
func (c *Cascade) Bytes(b Band, write func([]byte) error) error {
	table := true
	for page, err := range c.Pages(b.Blocks()) {
		if err == nil && !table {
			err = write(page)
		}
		if table = false; err != nil {
			return err
		}
	}
	return nil
}

// Files passes the files of a band in a pyramid.Folder to put.
func (c *Cascade) Files(b Band, put func(name string, content []byte) error) error {
	sizes, err := c.Sizes(b)
	if err != nil {
		return err
	}
	folder, i := c.Container.(pyramid.Folder), 0
	return c.Bytes(b, func(page []byte) (err error) {
		for ; len(page) > 0 && err == nil; i++ {
			if n := sizes[i]; n > 0 {
				err = put(folder.Name(pyramid.Block{Level: b.Level, Row: b.Row, Column: i / c.Pieces}, i%c.Pieces), page[:n])
				page = page[n:]
			}
		}
		return err
	})
}

// Placed is the place of a band in a pyramid.File.
type Placed struct {
	Band
	At, Size int64
}

// Place returns the header of a pyramid.File, and the bands in the order in which they follow it.
func (p Pyramid) Place(sizesOf func(Band) ([]uint32, error)) (header []byte, bands []Placed, err error) {
	sizes, ends := make([][]uint32, len(p.Levels)), make([]int64, len(p.Levels))
	for b := range p.All() {
		pieces, err := sizesOf(b)
		if err != nil {
			return nil, nil, err
		}
		at := ends[b.Level]
		for _, n := range pieces {
			ends[b.Level] += int64(n)
		}
		sizes[b.Level], bands = append(sizes[b.Level], pieces...), append(bands, Placed{b, at, ends[b.Level] - at})
	}
	header, starts, err := p.Container.(pyramid.File).Header(sizes)
	if err != nil {
		return nil, nil, err
	}
	for i, b := range bands {
		bands[i].At += starts[b.Level]
	}
	slices.SortStableFunc(bands, func(a, b Placed) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Size, b.Size)) })
	return header, bands, nil
}
