package png

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"math/bits"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/samples"
)

// Colour types.
const (
	grey      = 0
	rgb       = 2
	palette   = 3
	greyAlpha = 4
	rgbAlpha  = 6
)

// deflateExpansion is the largest number of bytes that one byte of deflate data can decode to.
const deflateExpansion = 1032

// Image is a parsed PNG. Its image data has not been read.
type Image struct {
	Width, Height int
	Stored        samples.Layout
	Channels      int // bytes of a pixel, after Deliver
	Depth         int // bits per sample in the file
	Meta          metadata.Metadata
	Orientation   int         // as in EXIF, 1 to 8
	Notices       notice.List // for the user: what was changed or dropped

	src        io.ReaderAt
	size       int64 // of src
	colour     byte
	interlaced bool
	data       int64 // offset of the first IDAT chunk
	step       *samples.Step
}

// Parse parses the chunks of a file of the given size.
func Parse(src io.ReaderAt, size int64) (*Image, error) {
	w := &walker{src: src, size: size}
	begin, err := w.peek(min(size, int64(len(signature))))
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(begin, []byte(signature)) {
		return nil, errors.New("not a PNG")
	}
	w.at = int64(len(signature))
	m := &Image{src: src, size: size, Orientation: 1}
	if err := m.parseHeader(w); err != nil {
		return nil, err
	}
	collected := collector{w: w}
	if err := m.parseChunks(w, &collected); err != nil {
		return nil, err
	}
	m.Meta, m.Orientation = collected.meta, collected.meta.Orientation()
	m.Notices.Add(collected.notices...)
	return m, nil
}

// parseChunks parses the chunks after the header, up to IEND.
func (m *Image) parseChunks(w *walker, collected *collector) error {
	colours, packed, apart := 0, int64(0), false
	transparent, ignored := false, false // by tRNS
	frames := 1                          // the main image may or may not be a part of an animation
	for {
		c, err := w.next()
		if err != nil {
			return err
		}
		switch c.kind {
		case "IHDR":
			return Damage("it has a second IHDR")
		case "PLTE":
			if m.colour != palette {
				continue // suggested colours for limited displays
			}
			if m.data > 0 || colours > 0 {
				return Damage("it has a second PLTE, or its PLTE comes after the image data")
			}
			if colours, err = m.parsePalette(w, c); err != nil {
				return err
			}
		case "tRNS":
			if transparent {
				continue
			}
			if transparent, err = m.readTransparency(w, c); err != nil {
				return err
			}
			ignored = !transparent && m.Stored.Alpha == 0
		case "IDAT":
			if m.data == 0 {
				m.data = c.at - 8
			}
			if !apart { // libpng ignores IDAT chunks after other chunks
				packed += c.n
			}
			continue
		case "fcTL":
			if m.data > 0 {
				frames++
			}
		case "IEND":
			m.Notices.Add(metadata.UnreadFrames(frames)...)
			if ignored {
				m.Notices.Add(metadata.NoAlpha())
			}
			return m.parseEnd(w, c, colours, packed)
		default:
			if c.critical() {
				return damagef("unsupported critical chunk %s at byte %d; convert the image with another program", c.kind, c.at-8)
			}
			if err := collected.collect(c); err != nil {
				return err
			}
		}
		apart = m.data > 0
	}
}

func (m *Image) parseHeader(w *walker) error {
	c, err := w.next()
	if err != nil {
		return err
	}
	if c.kind != "IHDR" || c.n != 13 {
		return Damage("its first chunk is not IHDR")
	}
	b, err := w.read(c)
	if err != nil {
		return err
	}
	width, height := binary.BigEndian.Uint32(b), binary.BigEndian.Uint32(b[4:])
	if min(width, height) == 0 || max(width, height) > math.MaxInt32 {
		return damagef("its header says %d×%d pixels", width, height)
	}
	m.Width, m.Height, m.Depth, m.colour, m.interlaced = int(width), int(height), int(b[8]), b[9], b[12] == 1
	depths := map[byte][]int{grey: {1, 2, 4, 8, 16}, rgb: {8, 16}, palette: {1, 2, 4, 8}, greyAlpha: {8, 16}, rgbAlpha: {8, 16}}
	valid := false
	for _, d := range depths[m.colour] {
		valid = valid || d == m.Depth
	}
	switch {
	case !valid:
		return damagef("invalid combination of %d bits per sample and colour type %d", m.Depth, m.colour)
	case b[10] != 0:
		return damagef("unknown compression method %d; only 0 is defined", b[10])
	case b[11] != 0:
		return damagef("unknown filter method %d; only 0 is defined", b[11])
	case b[12] > 1:
		return damagef("unknown interlace method %d; only 0 and 1 are defined", b[12])
	}
	m.describe()
	return nil
}

func (m *Image) parsePalette(w *walker, c chunk) (colours int, err error) {
	if c.n == 0 || c.n%3 != 0 || c.n > 3*256 {
		return 0, damagef("its palette has %d bytes; it must have 3 for each of 1 to 256 colours", c.n)
	}
	b, err := w.read(c)
	if err != nil {
		return 0, err
	}
	for i := range len(b) / 3 {
		m.Stored.Palette = append(m.Stored.Palette, metadata.Opaque([3]byte(b[3*i:])))
	}
	return len(b) / 3, nil
}

// parseEnd reads IEND and checks that the file holds a complete image.
func (m *Image) parseEnd(w *walker, c chunk, colours int, packed int64) error {
	if c.n == 0 { // it must be empty; libpng ignores any data
		if _, err := w.read(c); err != nil {
			return err
		}
	}
	switch {
	case m.data == 0:
		return Damage("it has no image data")
	case m.colour == palette && colours == 0:
		return Damage("it has no palette")
	case !m.plausible(packed):
		return damagef("its header says %d×%d pixels, which do not fit into its %d bytes of image data", m.Width, m.Height, packed)
	}
	return nil
}

// samples returns the number of samples per pixel in the file.
func (m *Image) samples() int {
	switch m.colour {
	case rgb:
		return 3
	case greyAlpha:
		return 2
	case rgbAlpha:
		return 4
	}
	return 1
}

// rowBytes returns the length of a row of width pixels in the file, without the byte for the
// filter. It is below 2^35.
func (m *Image) rowBytes(width int) int { return (width*m.samples()*m.Depth + 7) / 8 }

// pixelBytes returns the distance in bytes between the samples that filters compare.
func (m *Image) pixelBytes() int { return max(1, m.samples()*m.Depth/8) }

// plausible reports whether the image fits into packed bytes of image data.
func (m *Image) plausible(packed int64) bool {
	over, n := uint64(0), uint64(0)
	for _, p := range m.passes() {
		hi, lo := bits.Mul64(uint64(1+m.rowBytes(p.width)), uint64(p.height))
		var carry uint64
		n, carry = bits.Add64(n, lo, 0)
		over += hi + carry
	}
	n, carry := bits.Add64(n, deflateExpansion-1, 0)
	return over+carry == 0 && n/deflateExpansion <= uint64(packed)
}

// pass is a part of the image that is stored separately: every stepX-th column from x on, and
// every stepY-th row from y on.
type pass struct {
	width, height int
	x, y          int
	stepX, stepY  int
}

// passes returns the passes of the image: a single one, or the passes of Adam7 that have pixels.
func (m *Image) passes() []pass {
	if !m.interlaced {
		return []pass{{m.Width, m.Height, 0, 0, 1, 1}}
	}
	var all []pass
	for _, p := range [7]pass{{x: 0, y: 0, stepX: 8, stepY: 8}, {x: 4, y: 0, stepX: 8, stepY: 8}, {x: 0, y: 4, stepX: 4, stepY: 8},
		{x: 2, y: 0, stepX: 4, stepY: 4}, {x: 0, y: 2, stepX: 2, stepY: 4}, {x: 1, y: 0, stepX: 2, stepY: 2}, {x: 0, y: 1, stepX: 1, stepY: 2}} {
		p.width, p.height = (m.Width-p.x+p.stepX-1)/p.stepX, (m.Height-p.y+p.stepY-1)/p.stepY
		if p.width > 0 && p.height > 0 {
			all = append(all, p)
		}
	}
	return all
}
