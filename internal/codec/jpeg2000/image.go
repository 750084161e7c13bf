// Package jpeg2000 decodes JPEG 2000 Part 1 (ITU-T T.800): JP2 files and raw codestreams. It decodes any area at any
// of the wavelet's resolutions, and only the code-blocks under it.
package jpeg2000

import (
	"bytes"
	"image"
	"io"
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

// Image is an open picture. Its methods are safe for concurrent use.
type Image struct {
	// Channels counts the samples of a pixel, after the palette is applied: colours first, then alpha, then others.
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

	ICC, XMP []byte
	GeoTIFF  []byte // the small TIFF file of GeoJP2
	GML      []byte // the root instance of GMLJP2
	// PerMetreX and PerMetreY are the resolution in pixels, or 0.
	PerMetreX, PerMetreY float64

	tolerance tolerance
}

// Grid cuts a level into areas that share few code-blocks, as chunkrows.Grid does. Left and Top say how far the first
// area reaches out of the picture.
type Grid struct{ Width, Height, Left, Top int }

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
func Open(r io.ReaderAt, size int64) (*Image, error) { return nil, errShort }

// OpenTile is Open for a tile of a TIFF. It is cheap: it does not copy data, and all pictures share the memory of
// Read. The caller says whether the components are YCbCr, which Read then converts to RGB as OpenSlide does.
func OpenTile(data []byte, ycbcr bool) (*Image, error) { return nil, errShort }

// SampleBytes returns 1 for up to 8 bits, and otherwise 2. Samples are little-endian.
func (m *Image) SampleBytes() int { return (m.Bits + 7) / 8 }

// Levels returns the number of resolutions. Level 0 is the full one, and each further level halves it.
func (m *Image) Levels() int { return 1 }

// Size returns the width and height of a level.
func (m *Image) Size(level int) (width, height int) { return 0, 0 }

// Grid returns the areas in which a level is best read.
func (m *Image) Grid(level int) Grid { return Grid{} }

// Work returns about how much memory one call of Read takes, whatever its area.
func (m *Image) Work(level int) int64 { return 0 }

// Kept returns about how much memory all calls of Read share, for tables and for code-blocks between areas.
func (m *Image) Kept(level int) int64 { return 0 }

// Read decodes the area of a level whose top left pixel is at x and y into rows of equal length, with interleaved
// channels. Subsampled components repeat their samples.
func (m *Image) Read(level, x, y int, dst [][]byte) error { return errShort }

// Ranges calls add with the bytes of the file that Read needs for an area. It may have to read headers for that, so it
// belongs in storage.Prefetch.Later. It leaves errors to Read.
func (m *Image) Ranges(level int, area image.Rectangle, add func(at, n int64)) {}

// DecodedBlocks returns how many code-blocks have been decoded so far.
func (m *Image) DecodedBlocks() int64 { return 0 }
