package bmp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

// Compressions of a BMP.
const (
	bmpPlain     = 0
	bmpRLE8      = 1
	bmpRLE4      = 2
	bmpMasks     = 3
	bmpJPEG      = 4
	bmpPNG       = 5
	bmpAlphaMask = 6
)

// runExpansion is the most pixels of a byte in an ordinary file: two bytes stand for up to 255, and
// some parts may be left out.
const runExpansion = 1024

// bmp is the header of a BMP: the file header of 14 bytes, and the one that describes the image.
type bmp struct {
	*source.Header
	data        int64 // offset of the pixels
	bits        int   // of a pixel
	compression uint32
	topDown     bool
	masks       [4]uint32    // red, green, blue and alpha, if a pixel has 16 or 32 bits
	stretches   bool         // the largest value of a mask becomes 255, as in Pillow
	palette     [256][3]byte // otherwise; black after the last colour
}

// Parse reads the header of a file.
func Parse(src *io.SectionReader, o source.Request) (*source.Header, error) {
	b := make([]byte, min(src.Size(), 14+124+4*256))
	if _, err := src.ReadAt(b, 0); err != nil {
		return nil, source.Damaged("bmp", err)
	}
	m := &bmp{Header: new(source.Header)}
	m.Orientation, m.Depth = 1, 8
	if err := m.parse(b); err != nil {
		return nil, err
	}
	if err := m.readColours(src, b[14:][:binary.LittleEndian.Uint32(b[14:])], o); err != nil {
		return nil, err
	}
	if err := m.access(src); err != nil {
		return nil, err
	}
	if m.bits == 16 || m.bits == 32 {
		m.keepRange()
	}
	return m.Header, nil
}

// keepRange makes white stay white where a mask has fewer than 8 bits, and names the loss where it has more.
func (m *bmp) keepRange() {
	widest := 0
	for _, mask := range m.masks {
		n := bits.OnesCount32(mask)
		m.stretches = m.stretches || (n > 0 && n < 8)
		widest = max(widest, n)
	}
	if m.stretches {
		m.Corrections = append(m.Corrections, "white of BMP")
	}
	if widest > 8 {
		m.Notices.Addf("%d bits reduced to 8: Halorun reads no more of a BMP", widest)
	}
}

// parse reads both headers and the palette. A header of 12 bytes is that of OS/2.
func (m *bmp) parse(b []byte) error {
	if len(b) < 26 {
		return source.Damaged("bmp", io.ErrUnexpectedEOF)
	}
	u16, u32 := binary.LittleEndian.Uint16, binary.LittleEndian.Uint32
	size, colours, entry := int64(u32(b[14:])), 0, 4
	m.data = int64(u32(b[10:]))
	if size < 12 || size > int64(len(b)-14) || size > 12 && size < 16 {
		return source.Damaged("bmp", fmt.Errorf("its header has %d bytes", size))
	}
	head := make([]byte, 124) // later versions only add fields
	copy(head, b[14:14+size])
	if size == 12 {
		m.Width, m.Height, m.bits, entry = int(u16(head[4:])), int(u16(head[6:])), int(u16(head[10:])), 3
	} else {
		height := int32(u32(head[8:]))
		m.Width, m.Height, m.topDown = int(int32(u32(head[4:]))), int(height), height < 0
		if m.topDown {
			m.Height = -m.Height
		}
		m.bits, m.compression, colours = int(u16(head[14:])), u32(head[16:]), int(min(u32(head[32:]), 256))
		m.Meta.Resolution = metadata.FromPHYs(u32(head[24:]), u32(head[28:]), 1)
	}
	after := b[14+size:]
	if m.compression == bmpMasks || m.compression == bmpAlphaMask {
		if size == 40 { // the masks come after the header
			copy(head[40:56], after[:min(len(after), map[uint32]int{bmpMasks: 12, bmpAlphaMask: 16}[m.compression])])
		}
		for i := range m.masks {
			m.masks[i] = u32(head[40+4*i:])
		}
	}
	if m.bits <= 8 {
		if colours == 0 {
			colours = 1 << m.bits
		}
		for i := range m.palette[:colours] {
			if len(after) >= entry {
				m.palette[i], after = [3]byte{after[2], after[1], after[0]}, after[entry:]
			}
		}
	}
	return nil
}

// access decides how the pixels are read.
func (m *bmp) access(src *io.SectionReader) error {
	coded := m.compression == bmpRLE8 && m.bits == 8 || m.compression == bmpRLE4 && m.bits == 4
	masked := (m.compression == bmpMasks || m.compression == bmpAlphaMask) && (m.bits == 16 || m.bits == 32)
	switch {
	case m.compression == bmpJPEG || m.compression == bmpPNG:
		return errors.New("unsupported BMP that contains a JPEG or PNG; save the image as one of them")
	case m.compression != bmpPlain && !coded && !masked:
		return fmt.Errorf("unsupported BMP with compression %d and %d bits a pixel; save it again, uncompressed", m.compression, m.bits)
	case m.compression == bmpPlain && m.bits == 16:
		m.masks = [4]uint32{0x7c00, 0x3e0, 0x1f}
	case m.compression == bmpPlain && m.bits == 32:
		m.masks = [4]uint32{0xff0000, 0xff00, 0xff} // the fourth byte means nothing
	case m.bits != 1 && m.bits != 4 && m.bits != 8 && m.bits != 24 && !masked:
		return source.Damaged("bmp", fmt.Errorf("its header says %d bits a pixel", m.bits))
	}
	m.describe()
	if m.Width < 1 || m.Height < 1 {
		return nil // the caller reports this
	}
	if coded {
		m.Header.Compression, m.Stored.Bits = "RLE", 8
		m.Expansion = runExpansion
		m.Deliver = func(*samples.Step) (source.Source, error) {
			d := m.Decoder(source.Chunks{WholeRows: true}, (&runLengths{bmp: m, src: src}).read)
			d.Cost.Memory = source.Need{Full: src.Size(), Least: src.Size()}
			return d.Converted(), nil
		}
		return nil
	}
	rowBytes := (int64(m.Width)*int64(m.bits) + 7) / 8
	stride := (rowBytes + 3) &^ 3
	if rest := src.Size() - m.data; rest < rowBytes || (rest-rowBytes)/stride < int64(m.Height-1) {
		return source.Damaged("bmp", fmt.Errorf("the file is too short: %d×%d pixels need %d bytes per row, and the file has %d bytes", m.Width, m.Height, stride, src.Size()))
	}
	offset := func(y int) int64 {
		if !m.topDown {
			y = m.Height - 1 - y
		}
		return m.data + int64(y)*stride
	}
	m.SetPlace(int(rowBytes), offset)
	if m.bits > 8 {
		m.Deliver = func(s *samples.Step) (source.Source, error) {
			return m.Uncompressed(&source.Rows{Bytes: int(rowBytes), Offset: offset, Convert: m.conversion(s)}), nil
		}
	}
	return nil
}

// describe sets the layout of the samples.
func (m *bmp) describe() {
	m.Stored = samples.Bytes(3, false)
	if m.bits > 8 {
		if m.bits != 24 && m.masks[3] != 0 {
			m.Stored = samples.Bytes(4, true)
		}
		return
	}
	m.Samples = source.Samples{Type: fmt.Sprint("uint", m.bits), Bands: 1, Palette: true}
	m.Stored = samples.Layout{Bits: m.bits, Bands: 1, Colours: 1, GreyPalette: true}
	for _, c := range m.palette[:1<<m.bits] {
		m.Stored.Palette = append(m.Stored.Palette, metadata.Opaque(c))
		m.Stored.GreyPalette = m.Stored.GreyPalette && c[0] == c[1] && c[0] == c[2]
	}
}

// conversion returns the function and sizes that convert the pixels of a file without a palette.
func (m *bmp) conversion(s *samples.Step) *source.Conversion {
	size, n, out := m.bits/8, m.Stored.Bands, s.PixelBytes()
	c := &source.Conversion{Pixels: 1, Bytes: size, PixelBytes: out, Apply: m.unpack}
	if s.Copies() {
		return c
	}
	c.Apply = func(dst, src []byte) {
		var part [4 << 10]byte
		for len(dst) > 0 {
			pixels := min(len(part)/n, len(dst)/out)
			m.unpack(part[:pixels*n], src)
			s.Row(dst[:pixels*out], [][]byte{part[:]}, 0, nil)
			dst, src = dst[pixels*out:], src[pixels*size:]
		}
	}
	return c
}

// unpack fills dst with red, green, blue and perhaps alpha.
func (m *bmp) unpack(dst, src []byte) {
	if m.bits == 24 {
		for ; len(dst) >= 3 && len(src) >= 3; dst, src = dst[3:], src[3:] {
			dst[0], dst[1], dst[2] = src[2], src[1], src[0]
		}
		return
	}
	for n, size := m.Stored.Bands, m.bits/8; len(dst) >= n; dst, src = dst[n:], src[size:] {
		v := uint32(binary.LittleEndian.Uint16(src))
		if size == 4 {
			v = binary.LittleEndian.Uint32(src)
		}
		dst[0], dst[1], dst[2] = m.sample(v, m.masks[0]), m.sample(v, m.masks[1]), m.sample(v, m.masks[2])
		if n == 4 {
			dst[3] = m.sample(v, m.masks[3])
		}
	}
}

// sample returns the bits of a mask in a pixel as a byte.
func (m *bmp) sample(pixel, mask uint32) byte {
	if m.stretches && mask != 0 {
		return byte(uint64(pixel&mask) * 255 / uint64(mask))
	}
	return byte(masked(pixel, mask))
}

// masked returns the bits of a mask as a sample of 8 bits. Like OpenCV, it leaves missing bits 0.
func masked(v, mask uint32) uint32 {
	if mask == 0 {
		return 0
	}
	v &= mask
	if top := 32 - bits.LeadingZeros32(mask); top > 8 {
		return v >> (top - 8) & 255
	} else {
		return v << (8 - top) & 255
	}
}
