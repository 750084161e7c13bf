package cascade

import "encoding/binary"

// Sizes returns the sizes of the pieces of a chunk row's encoded chunks.
func (c *Cascade) Sizes(b ChunkRow) (sizes []uint32, err error) {
	p := c.Of(b.Plane)
	if p.isEmpty(b) {
		chunks, err := c.emptyChunks(b)
		for _, chunk := range chunks {
			sizes = append(sizes, chunk.sizes...)
		}
		return sizes, err
	}
	sizes = make([]uint32, p.chunks(b).Len()*p.Pieces)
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
	if c.IsEmpty(b) {
		return c.emptyPages(b)
	}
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

// Files passes the files of a chunk row in the Folder to put.
func (c *Cascade) Files(b ChunkRow, put func(name string, content []byte) error) error {
	sizes, err := c.Sizes(b)
	if err != nil {
		return err
	}
	i := 0
	return c.Bytes(b, func(page []byte) (err error) {
		for ; len(page) > 0 && err == nil; i++ {
			if n := sizes[i]; n > 0 {
				err = put(c.FileName(b, i), page[:n])
				page = page[n:]
			}
		}
		return err
	})
}

// FileName returns the name of a chunk row's piece i in the Folder.
func (c *Cascade) FileName(b ChunkRow, i int) string {
	p := c.Of(b.Plane)
	return c.Folder.Name(p.chunk(b, i/p.Pieces), i%p.Pieces)
}
