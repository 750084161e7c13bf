package webp

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"

	"halorun/internal/metadata"
)

// What a header says that the file has.
const (
	hasFrames  = 1 << 1
	hasXMP     = 1 << 2
	hasEXIF    = 1 << 3
	hasAlpha   = 1 << 4
	hasProfile = 1 << 5
)

// Join copies a still WebP without metadata to a file or stream, and adds metadata. With delays, it makes an animation of
// several such files, which have one size.
func Join(to io.Writer, stills []*io.SectionReader, a metadata.Animation, meta metadata.Metadata) error {
	if r := meta.Resolution; r != nil && len(meta.EXIF) == 0 {
		meta.EXIF = r.EXIF()
	}
	flags := byte(0)
	for flag, part := range map[byte][]byte{hasProfile: meta.ICC, hasEXIF: meta.EXIF, hasXMP: meta.XMP} {
		if len(part) > 0 {
			flags |= flag
		}
	}
	var frames content
	if a.Delays != nil {
		flags |= hasFrames
		transparentGround := make([]byte, 4)
		frames = chunkOf(chunkAnimation, bytesOf(binary.LittleEndian.AppendUint16(transparentGround, uint16(min(a.Plays, math.MaxUint16)))))
	}
	if flags == 0 {
		return content{stills[0]}.write(to)
	}

	var size []byte
	for i, from := range stills {
		still, _, _, err := (&Image{src: from}).chunks(from.Size())
		if err != nil {
			return err
		}
		if still.transparent {
			flags |= hasAlpha
		}
		size = appendU24(appendU24(nil, still.width-1), still.height-1)
		copied := func(c chunk) content { return chunkOf(c.kind, content{io.NewSectionReader(from, c.at, c.size)}) }
		pixels := append(copied(still.opacity), copied(still.pixels)...)
		if a.Delays != nil {
			const replaces = 2
			corner := make([]byte, 6)
			head := append(appendU24(append(corner, size...), a.Delays[i]), replaces)
			pixels = chunkOf(chunkFrame, bytesOf(head), pixels)
		}
		frames = append(frames, pixels...)
	}

	file := chunkOf("RIFF", bytesOf([]byte("WEBP")), chunkOf(chunkExtended, bytesOf(append([]byte{flags, 0, 0, 0}, size...))),
		chunkOf(chunkProfile, bytesOf(meta.ICC)), frames, chunkOf(chunkEXIF, bytesOf(meta.EXIF)), chunkOf(chunkXMP, bytesOf(meta.XMP)))
	if file.size() > math.MaxUint32 {
		return errors.New("a WebP has at most 4 GiB; choose fewer or smaller frames")
	}
	return file.write(to)
}

func appendU24(b []byte, v int) []byte {
	v = min(v, 1<<24-1)
	return append(b, byte(v), byte(v>>8), byte(v>>16))
}

// content is bytes of a file, in parts that are read only when they are written.
type content []*io.SectionReader

func bytesOf(b []byte) content {
	return content{io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))}
}

func (c content) size() (n int64) {
	for _, part := range c {
		n += part.Size()
	}
	return n
}

func (c content) write(to io.Writer) error {
	w := bufio.NewWriterSize(to, 64<<10)
	for _, part := range c {
		if _, err := io.Copy(w, part); err != nil {
			return err
		}
	}
	return w.Flush()
}

// chunkOf returns a chunk with its header and its padding, or nothing if it has no data.
func chunkOf(kind string, parts ...content) content {
	data := slices.Concat(parts...)
	n := data.size()
	if n == 0 {
		return nil
	}
	return slices.Concat(bytesOf(binary.LittleEndian.AppendUint32([]byte(kind), uint32(n))), data, bytesOf(make([]byte, n&1)))
}
