package tiff

import (
	"encoding/binary"
	"image"
	"math"
	"slices"
	"strconv"

	"halorun/internal/samples"
)

// maxUnstored is the largest decoded size of a block that may be left out. Without a limit, a few
// bytes could stand for an image of any size.
const maxUnstored = 1 << 28

// background returns the samples of a pixel in a block that is not stored, or nil if this kind of
// file must store all blocks. nodata is the text of GDAL's value.
func (p *pyramid) background(d *directory, l layout, nodata string) []uint64 {
	page := p.levels[0]
	all := func(v uint64) []uint64 { return slices.Repeat([]uint64{v}, l.samples) }
	colour := l.photometric == colourRGB || l.photometric == colourYCbCr
	var pixel []uint64
	switch {
	case slices.Contains(p.masks, d):
		return all(0)
	case page.geo() || page.common.cog():
		pixel = all(l.sample(nodata))
	case !page.tiled() || l.format != sampleUnsigned:
		return nil
	case p.scanner == qptiff && !colour: // fluorescence
		pixel = all(0)
	case colour && (len(p.levels) > 1 || microscopic(page.resolution())), p.scanner != "" && (colour || l.photometric == blackIsZero):
		pixel = all(math.MaxUint64)
	default:
		return nil
	}
	if l.photometric == colourYCbCr && l.compression != compressJPEG { // JPEG decodes to RGB
		pixel[1], pixel[2] = 128, 128
	}
	return pixel
}

// sample returns the bits of the sample that is nearest to a number, or 0 for any other text.
func (l layout) sample(text string) uint64 {
	v, _ := strconv.ParseFloat(text, 64)
	// These functions return the nearest value that fits, and 0 for NaN.
	digits := strconv.FormatFloat(math.Round(v), 'f', 0, 64)
	signed, _ := strconv.ParseInt(digits, 10, l.bits)
	unsigned, _ := strconv.ParseUint(digits, 10, l.bits)
	switch {
	case l.format == sampleUnsigned:
		return unsigned
	case l.format == sampleSigned:
		return uint64(signed)
	case l.bits == 16:
		half, _ := samples.NearestHalf(v)
		return uint64(half)
	case l.bits == 32:
		return uint64(math.Float32bits(float32(v)))
	}
	return math.Float64bits(v)
}

// newBlank returns 8 decoded pixels of each plane, which fill whole bytes.
func (m *Image) newBlank(background []uint64) (planes [][]byte) {
	bits := m.Depth
	for samples := range slices.Chunk(background, len(background)/m.blocks.planes) {
		plane := make([]byte, len(samples)*bits)
		for i := range 8 * len(plane) {
			plane[i/8] |= byte(samples[i/bits%len(samples)]>>(bits-1-i%bits)&1) << (7 - i%8)
		}
		if bits%8 == 0 && m.file.order == binary.LittleEndian {
			reverseNumbers(plane, bits/8)
		}
		planes = append(planes, plane)
	}
	return planes
}

// unstored reports whether the file has left out a block. Errors are left to the code that reads it.
func (b *blocks) unstored(row, column, plane int) bool {
	if b.leftOut == 0 {
		return false
	}
	_, n, err := b.place(b.block(row, column, plane))
	return n == 0 && err == nil
}

// emptyCell reports whether the file has left out all blocks of a cell that are read.
func (m *Image) emptyCell(row, column int) bool {
	return !slices.ContainsFunc(m.planes, func(plane int) bool { return !m.blocks.unstored(row, column, plane) })
}

// fillEmpty delivers a part of an empty cell.
func (m *Image) fillEmpty(p cellPart, s *unpackScratch) {
	s.raw = sized(s.raw, len(m.planes)*int(m.blocks.rowBytes))
	planes := m.rowOf(0, s)
	for _, plane := range m.planes {
		samples.Repeat(planes[plane], m.blank[plane])
	}
	for y, row := range p.dst {
		if y == 0 || p.mask != nil {
			m.deliver(p, y, planes)
		} else {
			copy(row[p.at:], p.dst[0][p.at:][:p.width*m.Channels])
		}
	}
}

// fillUnstored fills decoded rows of a block if it is not stored, and reports whether it did.
func (m *Image) fillUnstored(dst []byte, row, column, plane int) bool {
	if !m.blocks.unstored(row, column, plane) {
		return false
	}
	for r := range slices.Chunk(dst, int(m.blocks.rowBytes)) {
		samples.Repeat(r, m.blank[plane])
	}
	return true
}

// Sparse reports whether the file leaves out blocks, so that its size says little about its pixels.
func (m *Image) Sparse() bool { return m.blocks.leftOut > 0 }

// Occupied returns areas outside of which all pixels are the same, if the file leaves out blocks.
func (m *Image) Occupied() (areas []image.Rectangle, known bool) {
	b, known := m.blocks, m.Sparse()
	if known && m.mask != nil {
		areas, known = m.mask.Occupied()
	}
	for row := 0; known && row < b.down; row++ {
		for column := 0; column < b.across; column++ {
			first := column
			for column < b.across && !m.emptyCell(row, column) {
				column++
			}
			if column > first {
				areas = append(areas, image.Rect(first*b.blockW, row*b.blockH, column*b.blockW, (row+1)*b.blockH))
			}
		}
	}
	return areas, known
}
