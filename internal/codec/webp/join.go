package webp

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"os"

	"halorun/internal/codec/metadata"
)

// What a header says that the file has.
const (
	hasXMP     = 1 << 2
	hasEXIF    = 1 << 3
	hasAlpha   = 1 << 4
	hasProfile = 1 << 5
)

// Join copies a still WebP without metadata to a file or stream, and adds metadata.
func Join(to io.Writer, from *os.File, meta metadata.Metadata) error {
	m := &Image{src: from}
	st, err := from.Stat()
	if err != nil {
		return err
	}
	still, _, _, err := m.chunks(st.Size())
	if err != nil {
		return err
	}
	if r := meta.Resolution; r != nil && len(meta.EXIF) == 0 {
		meta.EXIF = r.EXIF()
	}
	flags := byte(0)
	for flag, part := range map[byte][]byte{hasProfile: meta.ICC, hasEXIF: meta.EXIF, hasXMP: meta.XMP} {
		if len(part) > 0 {
			flags |= flag
		}
	}
	w := bufio.NewWriterSize(to, 64<<10)
	if flags == 0 {
		_, err := io.Copy(w, io.NewSectionReader(from, 0, math.MaxInt64))
		if err != nil {
			return err
		}
		return w.Flush()
	}
	if still.transparent {
		flags |= hasAlpha
	}
	head := make([]byte, extendedBytes)
	head[0] = flags
	for i := range 3 {
		head[4+i], head[7+i] = byte((still.width-1)>>(8*i)), byte((still.height-1)>>(8*i))
	}
	type part struct {
		kind string
		size int64
		data io.Reader
	}
	in := func(c chunk) part { return part{c.kind, c.size, io.NewSectionReader(from, c.at, c.size)} }
	bytesOf := func(kind string, b []byte) part { return part{kind, int64(len(b)), bytes.NewReader(b)} }
	size, parts := int64(4), []part{}
	for _, p := range []part{bytesOf(chunkExtended, head), bytesOf(chunkProfile, meta.ICC), in(still.opacity), in(still.pixels), bytesOf(chunkEXIF, meta.EXIF), bytesOf(chunkXMP, meta.XMP)} {
		if p.size > 0 {
			parts = append(parts, p)
			size += 8 + p.size + p.size&1
		}
	}
	write := func(kind string, size int64) {
		_, _ = w.WriteString(kind) // Flush returns the first error
		_, _ = w.Write(binary.LittleEndian.AppendUint32(nil, uint32(size)))
	}
	write("RIFF", size)
	_, _ = w.WriteString("WEBP")
	for _, p := range parts {
		write(p.kind, p.size)
		if _, err := io.Copy(w, p.data); err != nil {
			return err
		}
		if p.size%2 == 1 {
			_ = w.WriteByte(0)
		}
	}
	return w.Flush()
}
