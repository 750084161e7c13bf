// Package jpeg2000 decodes JPEG 2000 Part 1 (ITU-T T.800): JP2 files and raw codestreams. It decodes any area at any
// of the wavelet's resolutions, and only the code-blocks under it.
//
// Terms of the standard, whose sections and marker names (SOT, PLT, …) the comments cite:
//   - The reference grid is the coordinate system of all components. It is cut into tiles, and each
//     tile is stored in one or more tile-parts.
//   - The wavelet turns a component of a tile into resolutions, which consist of subbands.
//     Resolution 0 is the smallest, whereas level 0 is the full size.
//   - A code-block is a rectangle of a subband that is coded by itself. A precinct groups the
//     code-blocks of a rectangle of one resolution.
//   - A layer is a step in quality. A packet holds one layer of one precinct, and the progression
//     is the order of the packets.
//   - The optional markers TLM and PLT list the lengths of tile-parts and of packets. PPM and PPT
//     hold the headers of packets apart from their data.
//
// The tables of a tile are this package's record of its precincts, packets and code-blocks.
package jpeg2000

import (
	"bytes"
	"image"
	"io"
	"sync"
	"sync/atomic"

	"halorun/internal/codec/jpeg"
	"halorun/internal/lru"
	"halorun/internal/metadata"
)

// Space is the colour space of the pixels that Read gives.
type Space int

const (
	// Unknown is the space of raw codestreams and of files that name none that we know.
	Unknown Space = iota
	// Grey has one colour channel.
	Grey
	// RGB has three. Read converts YCbCr to it.
	RGB
	// CMYK has four.
	CMYK
)

// Image is an open image. Its methods are safe for concurrent use.
type Image struct {
	// Channels counts the samples of a pixel, after the palette is applied: the colours, then the others as stored.
	Channels int
	// Bits is the depth of the deepest channel, 1 to 16. Samples keep their stored values; only alpha of fewer bits
	// is scaled to this depth. Signed samples are in two's complement of SampleBytes.
	Bits   int
	Signed bool
	Space  Space
	// Alpha is the index of the channel of opacity, or 0 if there is none.
	Alpha         int
	Premultiplied bool
	Paletted      bool // Read applies the palette

	Order       []int // the position of each channel among the stored ones, from 0
	Codestreams int   // in the boxes of the file; only the first is read

	Rest     metadata.Rest // the boxes and comments that are not read
	ICC, XMP []byte
	GeoTIFF  []byte // the small TIFF file of GeoJP2
	GML      []byte // the root instance of GMLJP2
	GDAL     []byte // the XML with GDAL's metadata
	// PerMetreX and PerMetreY are the resolution in pixels, or 0.
	PerMetreX, PerMetreY float64

	src  source
	size int64
	frame
	defaults parameters
	unit     image.Point // of the reference grid in a pixel: more than 1 if all components are subsampled
	levels   int
	channels []channel
	uses     [][]int // the channels of each component
	toRGB    func(row []byte, pixelBytes, bits, sampleBytes int)

	body    span // from the first tile-part on
	tlm     pieces
	ppm     []byte
	finding sync.Mutex
	found   *directory

	tileTables int64 // estimate of the bytes for one tile
	tileCache  lru.Cache[int, *tile]
	blockCache lru.Cache[blockName, any]
	decoded    atomic.Int64 // code-blocks so far, for tests
	tolerance  tolerance
}

const (
	boxSignature    = "\x00\x00\x00\x0cjP  \r\n\x87\n"
	streamSignature = "\xff\x4f\xff\x51"
)

// Detect reports whether a file that starts with these 12 bytes is a JP2 file or a raw codestream.
func Detect(head []byte) bool {
	return bytes.HasPrefix(head, []byte(boxSignature)) || bytes.HasPrefix(head, []byte(streamSignature))
}

// Open reads the headers of a JP2 file or a raw codestream. Other parts of the standard give an *UnsupportedError,
// here or in Read.
func Open(r io.ReaderAt, size int64) (*Image, error) {
	m, err := open(source{r: r}, size)
	if err == nil && m.Space == Unknown && m.hasHalvedChroma() { // OpenJPEG guesses the same
		m.Space, m.toRGB = RGB, fromSYCC
	}
	return m, err
}

// OpenTile opens a tile of a TIFF. It is cheap: it does not copy data, and all images share the
// memory of Read. The caller says whether the components are YCbCr, which Read then converts to RGB
// as OpenSlide does.
func OpenTile(data []byte, ycbcr bool) (*Image, error) {
	m, err := open(source{bytes.NewReader(data), []heldBytes{{0, data}}}, int64(len(data)))
	if err == nil && ycbcr && m.Channels >= 3 && !m.Signed {
		m.Space, m.toRGB = RGB, fromSYCC
		if m.Bits == 8 {
			m.toRGB = fromSlideYCbCr
		}
	}
	return m, err
}

func open(src source, size int64) (*Image, error) {
	m, stream := &Image{src: src, size: size}, span{0, size}
	var boxes headerBoxes
	c := m.src.cursor(stream)
	head := c.take(len(boxSignature))
	if c.err != nil {
		return nil, c.err
	}
	if string(head) == boxSignature {
		var err error
		stream, err = m.parseBoxes(&boxes)
		if stream.at == 0 {
			return nil, err
		}
		if err := m.tolerance.accept(jpeg.Untidy, err); err != nil {
			return nil, err
		}
		m.tolerance.first = err
	}
	if err := m.parseCodestream(stream); err != nil {
		return nil, err
	}
	m.findLevels()
	if err := m.describe(boxes); err != nil {
		return nil, err
	}
	if err := m.estimateTables(); err != nil {
		return nil, err
	}
	return m, nil
}

func (m *Image) findLevels() {
	m.levels = mostLevels + 1
	for i, c := range m.components {
		m.unit = image.Pt(gcd(m.unit.X, c.step.X), gcd(m.unit.Y, c.step.Y))
		m.levels = min(m.levels, m.defaults.components[i].levels+1)
		for m.samplesOf(m.bounds, i, m.levels-1).Empty() {
			m.levels--
		}
	}
	for m.levelBounds(m.levels - 1).Empty() {
		m.levels--
	}
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

func (m *Image) hasHalvedChroma() bool {
	threeColours := len(m.components) == 3 && !m.Paletted && !m.Signed
	return threeColours && m.ratio(0) == image.Pt(1, 1) &&
		m.ratio(1) == m.ratio(2) && m.ratio(1).X == 2 && m.ratio(1).Y <= 2
}

// ratio returns how many pixels show each sample of a component.
func (m *Image) ratio(component int) image.Point { return divide(m.components[component].step, m.unit) }

// SampleBytes returns 1 for up to 8 bits, and otherwise 2. Samples are little-endian.
func (m *Image) SampleBytes() int { return (m.Bits + 7) / 8 }

func (m *Image) pixelBytes() int { return m.Channels * m.SampleBytes() }

// Levels returns the number of resolutions. Level 0 is the full one, and each further level halves it.
func (m *Image) Levels() int { return m.levels }

// levelBounds returns the pixels of a level. They do not start at 0 if the image has an offset.
func (m *Image) levelBounds(level int) image.Rectangle {
	return halved(shrunk(m.bounds, m.unit), level)
}

// Size returns the width and height of a level.
func (m *Image) Size(level int) (width, height int) {
	bounds := m.levelBounds(level)
	return bounds.Dx(), bounds.Dy()
}

// Corner returns where the top left corner of a level lies, in pixels of level 0. A sample of a level is centred on a
// pixel of level 0, whose coordinates are multiples of 2^level, and not on the middle of the pixels that it replaces.
func (m *Image) Corner(level int) [2]float64 {
	first, half := m.levelBounds(level).Min.Mul(1<<level).Sub(m.levelBounds(0).Min), float64(int(1)<<level-1)/2
	return [2]float64{float64(first.X) - half, float64(first.Y) - half}
}

func (m *Image) has(level int, area image.Rectangle) bool {
	return level >= 0 && level < m.levels && area.In(image.Rectangle{Max: m.levelBounds(level).Size()})
}
