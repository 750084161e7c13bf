package zarr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"slices"
	"sync"
)

// chunkFiles finds the chunks of an array. It is safe for concurrent use.
type chunkFiles struct {
	*array
	open Opener
	flat *flat // replaces open, if it is not nil
	// otherSeparator is tried for missing files, if it is not "".
	otherSeparator string
	indexes        cache[string]

	searched sync.Once
	found    Found
}

// chunkFiles returns the chunks of the array of n. Before Zarr 2 could name its separator, OME-Zarr 0.2 and others
// put chunks into nested folders.
func (n *node) chunkFiles(open Opener, leastAxes int) (*chunkFiles, error) {
	a, err := n.array(leastAxes)
	files := &chunkFiles{array: a, open: open}
	if n.Format == 2 && n.Separator == "" {
		files.otherSeparator = "/"
	}
	return files, err
}

// indexCacheBytes is the most memory for the indexes of shards, unless one is larger.
const indexCacheBytes = 4 << 20

func (s *sharding) indexBytes() int {
	n, _ := product(s.chunks, maxShardChunks)
	return n*indexEntryBytes + s.checksums*crc32.Size
}

// chunkFile is a file of one chunk, or a shard.
type chunkFile struct {
	File         // zero if the file is missing
	wanted, name string
	index        []byte
}

// openFiles are the files that one goroutine has used last.
type openFiles []chunkFile

// maxOpenFiles is enough for the shards of the usual numbers of channels.
const maxOpenFiles = 8

// keep closes all but the last n files.
func (o *openFiles) keep(n int) {
	n = max(0, len(*o)-n)
	for _, f := range (*o)[:n] {
		if f.Closer != nil {
			_ = f.Close() // nothing was written
		}
	}
	*o = slices.Delete(*o, 0, n)
}

// find returns the stored bytes of a chunk, or nil if it is missing. They can be read until the next call.
func (c *chunkFiles) find(chunk []int, open *openFiles) (f chunkFile, stored *io.SectionReader, err error) {
	if c.flat != nil {
		return f, c.flat.find(c.array, chunk), nil
	}
	name, entry := c.locate(chunk, c.separator)
	i := slices.IndexFunc(*open, func(f chunkFile) bool { return f.wanted == name })
	if i >= 0 {
		f = (*open)[i]
	} else {
		open.keep(maxOpenFiles - 1)
		f, err = c.openFile(name, chunk)
		*open = append(*open, f)
	}
	if err != nil || f.index == nil {
		return f, f.SectionReader, err
	}
	order := binary.ByteOrder(binary.LittleEndian)
	if c.shards.big {
		order = binary.BigEndian
	}
	switch at, n, size := order.Uint64(f.index[entry:]), order.Uint64(f.index[entry+8:]), uint64(f.Size()); {
	case at == math.MaxUint64 && n == math.MaxUint64:
		return f, nil, nil
	case at > size || n > size-at:
		return f, nil, fmt.Errorf("chunk %d lies beyond its %d bytes", entry/indexEntryBytes, size)
	default:
		return f, io.NewSectionReader(f.SectionReader, int64(at), int64(n)), nil
	}
}

func (c *chunkFiles) openFile(name string, chunk []int) (f chunkFile, err error) {
	f.wanted, f.name = name, name
	file, err := c.open.file(name)
	if errors.Is(err, fs.ErrNotExist) && c.otherSeparator != "" {
		f.name, _ = c.locate(chunk, c.otherSeparator)
		file, err = c.open.file(f.name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	} else if err != nil {
		return f, err
	}
	f.File = file
	if c.shards != nil {
		f.index, err = c.index(f)
	}
	return f, err
}

func (c *chunkFiles) index(f chunkFile) (index []byte, err error) {
	if index := c.indexes.get(f.name); index != nil {
		return index, nil
	}
	at := f.Size() - int64(c.shards.indexBytes())
	if at < 0 {
		return nil, io.ErrUnexpectedEOF
	} else if c.shards.indexBefore {
		at = 0
	}
	index = make([]byte, c.shards.indexBytes())
	if err := readAt(f, index, at); err != nil {
		return nil, err
	}
	if index, err = verified(index, c.shards.checksums); err != nil {
		return nil, errors.New("the checksum (crc32c) of its index is wrong")
	}
	c.indexes.put(f.name, index, math.MaxInt, indexCacheBytes)
	return index, nil
}
