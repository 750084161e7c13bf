package zarr

import (
	"bytes"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"

	"halorun/internal/codec/blosc"
	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/zstdblock"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
)

// bloscLevel is the level of zstd for the chunks that Blosc does not shuffle.
const bloscLevel = 3

// chunkWriter holds what one goroutine needs to encode chunks.
type chunkWriter struct {
	pool    *sync.Pool
	samples []byte // of one chunk
	index   []byte // of one shard
	zstd    *zstdblock.Encoder
	blosc   blosc.Encoder
	deflate interface {
		io.WriteCloser
		Reset(io.Writer)
	}
	deflated bytes.Buffer

	constant, encoded []byte // the sample and the bytes of the shard's latest constant chunk
}

// chunkWriters has a pool for each compression and level. All Writers share them, since a job may have
// many Writers.
var chunkWriters sync.Map

func (w *Writer) chunkWriter() (c *chunkWriter, err error) {
	type method struct {
		name  string
		level int
	}
	found, ok := chunkWriters.Load(method{w.Compression, w.Level})
	if !ok {
		found, _ = chunkWriters.LoadOrStore(method{w.Compression, w.Level}, new(sync.Pool))
	}
	pool := found.(*sync.Pool)
	if c, ok := pool.Get().(*chunkWriter); ok {
		return c, nil
	}
	c = &chunkWriter{pool: pool}
	switch w.Compression {
	case "blosc":
		c.zstd = zstdblock.NewEncoder(bloscLevel)
	case "zstd":
		c.zstd = zstdblock.NewEncoder(w.Level)
	case "gzip":
		c.deflate, err = gzip.NewWriterLevel(nil, w.Level)
	case "zlib":
		c.deflate, err = zlib.NewWriterLevel(nil, w.Level)
	}
	return c, err
}

func (c *chunkWriter) release() {
	c.deflated = bytes.Buffer{}
	c.pool.Put(c)
}

// take copies a channel of the chunk that begins at column x of some planes, and pads it with the fill value. It
// reports whether the chunk has any other sample.
func (c *chunkWriter) take(w *Writer, planes [][][]byte, depth int, size pyramid.Size, x, channel int) bool {
	n, pixel := len(w.fill), w.PixelBytes()
	width := min(size.Width, len(planes[0][0])/pixel-x)
	if width <= 0 {
		return false
	}
	stride := size.Width * n
	c.samples = rowbuf.Resized(c.samples, depth*size.Height*stride)
	if width < size.Width || len(planes[0]) < size.Height || len(planes) < depth {
		samples.Repeat(c.samples, w.fill)
	}
	for z, rows := range planes {
		for y, row := range rows {
			rowbuf.Pick(c.samples[(z*size.Height+y)*stride:][:width*n], row[x*pixel+channel*n:(x+width)*pixel], n, pixel)
		}
	}
	return w.dense || !bytes.HasPrefix(c.samples, w.fill) || !bytes.HasPrefix(c.samples, c.samples[n:])
}

// compressOnce appends the compressed chunk. If all its samples have the value of the previous
// constant chunk, as in empty space and masks, it reuses that chunk's bytes.
func (c *chunkWriter) compressOnce(dst []byte, w *Writer, size pyramid.Size) (_ []byte, err error) {
	sample := c.samples[:len(w.fill)]
	if !bytes.HasPrefix(c.samples, c.samples[len(sample):]) {
		return c.compress(dst, w, size)
	}
	if !bytes.Equal(sample, c.constant) {
		c.constant = append(c.constant[:0], sample...)
		c.encoded, err = c.compress(c.encoded[:0], w, size)
	}
	return append(dst, c.encoded...), err
}

// compress appends the chunk that was taken.
func (c *chunkWriter) compress(dst []byte, w *Writer, size pyramid.Size) ([]byte, error) {
	plain := func(dst, src []byte) ([]byte, error) {
		if w.Labels && w.Type.Bytes() == 4 {
			return c.zstd.AppendLabels(dst, src, size.Width, size.Height)
		}
		return c.zstd.Append(dst, src, w.Type.Bytes())
	}
	switch {
	case w.Compression == "blosc":
		return c.blosc.Append(dst, c.samples, w.Type.Bytes(), size.Width, c.zstd, plain)
	case c.zstd != nil:
		return plain(dst, c.samples)
	case c.deflate == nil:
		return append(dst, c.samples...), nil
	}
	c.deflated = *bytes.NewBuffer(dst)
	c.deflate.Reset(&c.deflated)
	_, err := c.deflate.Write(c.samples)
	if err == nil {
		err = c.deflate.Close()
	}
	return c.deflated.Bytes(), err
}
