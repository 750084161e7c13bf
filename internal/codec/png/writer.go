package png

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"github.com/klauspost/compress/zlib"

	"halorun/internal/codec/inflate"
	"halorun/internal/metadata"
)

// Writer writes a file from its segments, which arrive in order.
type Writer struct {
	w   io.Writer
	e   *Encoder
	y   int    // the next row
	sum uint32 // Adler-32 checksum of all uncompressed data
}

// NewWriter returns a writer of the image to w.
func (e *Encoder) NewWriter(w io.Writer) *Writer { return &Writer{w: w, e: e, sum: 1} }

// Begin writes the part of the file before the image data.
func (w *Writer) Begin() error {
	_, err := w.w.Write(w.e.appendHead(nil))
	return err
}

// WriteSegment writes the next segment, as returned by Encode.
func (w *Writer) WriteSegment(segment []byte) error {
	size := max(0, len(segment)-TrailerBytes)
	err := w.Skip(size, segment[size:])
	if err == nil {
		_, err = w.w.Write(segment[:size])
	}
	return err
}

// Skip counts the next segment without writing it. size bytes of it are in the file, and sum is its trailer.
func (w *Writer) Skip(size int, sum []byte) error {
	if size == 0 || w.y >= w.e.o.Height {
		return fmt.Errorf("unexpected PNG segment at row %d", w.y)
	}
	w.sum = inflate.JoinAdler(w.sum, binary.BigEndian.Uint32(sum), int64(binary.BigEndian.Uint64(sum[4:])))
	w.y += w.e.rows
	return nil
}

// Finish writes the part of the file after the image data.
func (w *Writer) Finish() error {
	if w.y < w.e.o.Height {
		return fmt.Errorf("the PNG is incomplete: its rows from %d on are missing", w.y)
	}
	end := binary.BigEndian.AppendUint32([]byte{3, 0}, w.sum) // an empty last block
	_, err := w.w.Write(appendChunk(appendChunk(nil, "IDAT", end), "IEND"))
	return err
}

// appendHead appends the part of the file before the image data.
func (e *Encoder) appendHead(dst []byte) []byte {
	head := binary.BigEndian.AppendUint32(nil, uint32(e.o.Width))
	head = binary.BigEndian.AppendUint32(head, uint32(e.o.Height))
	kind, colours := [...]byte{1: grey, 2: greyAlpha, 3: rgb, 4: rgbAlpha}[e.o.Channels], e.o.colours()
	if e.o.Palette != nil {
		kind, colours = palette, 3
	}
	head = append(head, byte(8*e.o.sampleBytes()), kind, 0, 0, 0)
	dst = appendChunk(append(dst, signature...), "IHDR", head)
	meta := e.o.Meta
	hasProfile := profileChannels(meta.ICC) == colours
	if hasProfile {
		var b bytes.Buffer
		z := zlib.NewWriter(&b)
		_, _ = z.Write(meta.ICC) // a buffer accepts all writes
		_ = z.Close()
		dst = appendChunk(dst, "iCCP", []byte("ICC profile\x00\x00"), b.Bytes())
	}
	for _, c := range meta.Colours {
		if !hasProfile || c.Kind != "sRGB" { // a PNG must not have both
			dst = appendChunk(dst, c.Kind, c.Data)
		}
	}
	if e.o.Palette != nil {
		dst = appendPalette(dst, e.o.Palette)
	}
	if isTIFF(meta.EXIF) {
		dst = appendChunk(dst, "eXIf", meta.EXIF)
	}
	if b := resolutionData(meta.Resolution); b != nil {
		dst = appendChunk(dst, "pHYs", b)
	}
	if len(meta.XMP) > 0 {
		// Uncompressed, without a language and a translated keyword.
		dst = appendChunk(dst, "iTXt", []byte(xmpKeyword+"\x00\x00\x00\x00\x00"), meta.XMP)
	}
	if len(meta.IPTC) > 0 {
		dst = appendText(dst, iptcText(meta.IPTC))
	}
	for _, t := range meta.Texts {
		dst = appendText(dst, t)
	}
	return dst
}

// appendPalette appends 256 colours, so that every index has one, and their alpha.
func appendPalette(dst []byte, p metadata.Palette) []byte {
	colours, alphas := make([]byte, 3*256), []byte{}
	for i, c := range p[:min(len(p), 256)] {
		colours[3*i], colours[3*i+1], colours[3*i+2] = byte(c.R>>8), byte(c.G>>8), byte(c.B>>8)
		alphas = append(alphas, byte(c.A>>8))
	}
	dst = appendChunk(dst, "PLTE", colours)
	for len(alphas) > 0 && alphas[len(alphas)-1] == 255 {
		alphas = alphas[:len(alphas)-1]
	}
	if len(alphas) > 0 {
		dst = appendChunk(dst, "tRNS", alphas)
	}
	return dst
}

// profileChannels returns the number of channels that an ICC profile is for: 1, 3, or 0 for
// anything else.
func profileChannels(icc []byte) int {
	if len(icc) >= 128 {
		switch string(icc[16:20]) {
		case "GRAY":
			return 1
		case "RGB ":
			return 3
		}
	}
	return 0
}

// resolutionData returns the data of a pHYs chunk, or nil if the chunk cannot hold the resolution.
func resolutionData(r *metadata.Resolution) []byte {
	if r == nil {
		return nil
	}
	perUnit, unit := 1.0, byte(1)
	switch r.Unit {
	case metadata.Inch:
		perUnit = 1 / 0.0254
	case metadata.Centimetre:
		perUnit = 100
	default:
		unit = 0
		if r.X != math.Trunc(r.X) || r.Y != math.Trunc(r.Y) {
			perUnit = 1000 // only the ratio matters
		}
	}
	x, y := math.Round(r.X*perUnit), math.Round(r.Y*perUnit)
	if !(min(x, y) >= 1 && max(x, y) <= math.MaxInt32) {
		return nil
	}
	b := binary.BigEndian.AppendUint32(nil, uint32(x))
	return append(binary.BigEndian.AppendUint32(b, uint32(y)), unit)
}
