package tiff

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Output describes an image to be written. Rows have Width·Channels samples, little-endian.
type Output struct {
	Width, Height int
	Channels      int // with alpha
	Type          dtype.Type
	Alpha         bool // the last sample of each pixel is unassociated alpha
	NotRGB        bool // three or four bands are not colours, unless JPEG needs that
	// Leading is metadata.Red if the first of four or more bands are RGB, and metadata.Cyan if they are CMYK.
	Leading     metadata.Role
	White       int  // the value of the tag MaxSampleValue; 0 for none
	BandPages   bool // each band has a directory; only Tiles and Strips do that
	Compression Compression
	// Level is the level of deflate (1 to 9) or zstd (1 to 22, of which the library distinguishes
	// four). 0 means the default.
	Level int
	// Predictor is for LZW, deflate and zstd. 1 is none, 2 stores differences between neighbours, and 3
	// differences between their bytes, for floating point. 0 chooses the one that suits the samples.
	Predictor int
	// Bilevel has the samples that Group4 stores as 0 and as 1. Any other sample is an error.
	Bilevel [2]byte
	// Big writes a BigTIFF even if a TIFF would be enough. Files that may reach 4 GiB are always
	// BigTIFFs.
	Big     bool
	Palette metadata.Palette // for one band of uint8 or uint16; may be nil
	// Masked is the value of the pixels that a mask marks as missing, or "". Only an Encoder writes it.
	Masked dtype.Nodata
	// AlphaAsMask writes a mask instead of alpha. It hides the pixels that are fully transparent.
	AlphaAsMask bool
	Meta        metadata.Metadata
}

// Compression is a compression that can be written.
type Compression string

// The compressions that can be written.
const (
	None     Compression = "none"
	LZW      Compression = "lzw"
	Deflate  Compression = "deflate"
	Zstd     Compression = "zstd"
	PackBits Compression = "packbits"
	Group4   Compression = "group4" // with 1 bit
	JPEG     Compression = "jpeg"   // only in tiles
)

var compressionNumbers = map[Compression]uint16{
	"": compressNone, None: compressNone, LZW: compressLZW, Deflate: compressDeflate, Zstd: compressZstd, PackBits: compressPackBits,
	JPEG: compressJPEG, Group4: compressFax4,
}

// Check returns an error if the image cannot be written.
func (o Output) Check() error {
	number, ok := compressionNumbers[o.Compression]
	most := map[Compression]int{Deflate: 9, Zstd: 22}[o.Compression]
	switch {
	case !ok || o.Compression == JPEG:
		return fmt.Errorf("unsupported TIFF compression %q; supported: none, lzw, deflate, zstd, packbits and group4", o.Compression)
	case o.Width < 1 || o.Height < 1 || o.colours() < 1 || o.Channels > math.MaxUint16:
		return fmt.Errorf("cannot write an image of %d×%d pixels and %d channels; both sides must be at least 1, and the channels from 1 to 65535", o.Width, o.Height, o.Channels)
	case o.Width > maxRowBytes/o.pixelBytes() || o.Height > maxSide:
		return fmt.Errorf("cannot write a TIFF of %d×%d pixels; the maximum is %d bytes per row, and %d rows", o.Width, o.Height, maxRowBytes, maxSide)
	case o.Level < 0 || o.Level > most:
		return fmt.Errorf("unsupported level %d of TIFF compression %s; supported: 0 to %d", o.Level, o.Compression, most)
	case o.Compression == Group4 && o.Width > MaxGroup4Width:
		return notice.Errorf("a strip of group4 has at most %d pixels per row; add option block=512", MaxGroup4Width)
	case o.Predictor == 3 && !o.Type.IsFloat():
		return fmt.Errorf("TIFF predictor 3 is for floating point, and the result is %s; use predictor=2", o.Type)
	case (number != compressNone || o.HasMask()) && o.segments() > maxSegments:
		return fmt.Errorf("cannot write a TIFF of %d×%d pixels with compression: it would have too many strips; use compression none", o.Width, o.Height)
	}
	return nil
}

// colours returns the number of channels without alpha.
func (o Output) colours() int {
	if o.Alpha {
		return o.Channels - 1
	}
	return o.Channels
}

func (o Output) pixelBytes() int { return o.Channels * o.Type.Bytes() }

// bits returns the size of a sample in the file.
func (o Output) bits() int {
	if o.Compression == Group4 {
		return 1
	}
	return 8 * o.Type.Bytes()
}

// photometric returns what the first samples of a pixel mean, and how many these are. Four bands are RGB and
// one more, because OpenCV would otherwise read them as grey.
func (o Output) photometric() (meaning, samples int) {
	switch {
	case o.Palette != nil:
		return colourMap, 1
	case o.Bilevel[0] > 0:
		return whiteIsZero, 1
	case o.colours() == 3 && o.Compression == JPEG:
		return colourYCbCr, 3
	case o.Leading == metadata.Cyan && o.colours() > 3:
		return colourInks, 4
	case o.Leading == metadata.Red && o.colours() > 3, !o.NotRGB && (o.colours() == 3 || o.colours() == 4 && !o.Alpha):
		return colourRGB, 3
	}
	return blackIsZero, 1
}

// colourMap returns the values of that tag: all reds, all greens and all blues.
func (o Output) colourMap() []int {
	n := 1 << o.bits()
	values := make([]int, 3*n)
	for i, c := range o.Palette[:min(n, len(o.Palette))] {
		values[i], values[n+i], values[2*n+i] = int(c.R), int(c.G), int(c.B)
	}
	return values
}

// maxSegments limits the tables of strips to 256 MiB.
const maxSegments = 1 << 24

// pageBytes is the alignment of uncompressed rows, the size of a memory page.
const pageBytes = 4096

// openStripBytes is about the size of a strip of an uncompressed TIFF.
const openStripBytes = 64 << 10

// openStrips is the most strips of an uncompressed TIFF. Higher images have larger strips.
const openStrips = 1 << 20

// header returns the part of the file before the pixels: the header, the directory and its values.
// It is padded to a multiple of align bytes. offsetsAt and sizesAt are the places of the tables of
// strips, which the caller must fill.
func (o Output) header(perStrip, strips int, big bool, align int) (b []byte, offsetsAt, sizesAt int) {
	n := o.directory(big)
	n.put(tagRowsPerStrip, typeLong, perStrip)
	b, offsetsAt, sizesAt = n.appendWithTables(begin(big), strips, big)
	return pad(b, (len(b)+align-1)/align*align), offsetsAt, sizesAt
}

// directory returns the tags that do not depend on strips or tiles.
func (o Output) directory(big bool) *node {
	n := tagsOf(o.Meta, big)
	put := n.put
	photometric, colours := o.photometric()
	put(tagWidth, typeLong, o.Width)
	put(tagHeight, typeLong, o.Height)
	put(tagBits, typeShort, slices.Repeat([]int{o.bits()}, o.Channels)...)
	put(tagCompression, typeShort, int(compressionNumbers[o.Compression]))
	put(tagPhotometric, typeShort, photometric)
	put(tagOrientation, typeShort, 1)
	put(tagSamples, typeShort, o.Channels)
	put(tagPlanar, typeShort, 1)
	if extra := make([]int, o.Channels-colours); len(extra) > 0 {
		if o.Alpha {
			extra[len(extra)-1] = 2
		}
		put(tagExtraSamples, typeShort, extra...)
	}
	if o.Type.IsFloat() {
		put(tagSampleFormat, typeShort, slices.Repeat([]int{sampleFloat}, o.Channels)...)
	} else if o.Type.IsSigned() {
		put(tagSampleFormat, typeShort, slices.Repeat([]int{sampleSigned}, o.Channels)...)
	}
	if o.White > 0 {
		put(tagMaxSample, typeShort, slices.Repeat([]int{o.White}, o.Channels)...)
	}
	if o.Palette != nil {
		put(tagColorMap, typeShort, o.colourMap()...)
	}
	if o.predictor() > 1 {
		put(tagPredictor, typeShort, o.predictor())
	}
	return n
}

// describe replaces the description, unless the text is nil.
func (n *node) describe(text []byte) {
	if text != nil {
		n.dropDescription()
		n.tags = append(n.tags, metadata.Tag{Number: tagDescription, Type: typeASCII, Count: uint64(len(text) + 1), Data: slices.Concat(text, []byte{0})})
	}
}

func (n *node) dropDescription() {
	n.tags = slices.DeleteFunc(n.tags, func(t metadata.Tag) bool { return t.Number == tagDescription })
}

// put adds a tag of type typeShort, typeLong or typeRational, which takes two values each.
func (n *node) put(number, kind uint16, values ...int) {
	t := metadata.Tag{Number: number, Type: kind, Count: uint64(len(values) * partOfType(kind) / sizeOfType(kind))}
	for _, v := range values {
		if kind == typeShort {
			t.Data = binary.LittleEndian.AppendUint16(t.Data, uint16(v))
		} else {
			t.Data = binary.LittleEndian.AppendUint32(t.Data, uint32(v))
		}
	}
	n.tags = append(n.tags, t)
}

// appendWithTables appends the directory with empty tables of strips, and returns their places.
func (n *node) appendWithTables(b []byte, strips int, big bool) (_ []byte, offsetsAt, sizesAt int) {
	n.tags = append(n.tags, emptyTable(tagStripOffsets, strips, big), emptyTable(tagStripByteCounts, strips, big))
	b = n.append(b, big, func(number uint16, at int) {
		switch number {
		case tagStripOffsets:
			offsetsAt = at
		case tagStripByteCounts:
			sizesAt = at
		}
	})
	return b, offsetsAt, sizesAt
}

// emptyTable returns a table of strips, filled with zeros.
func emptyTable(number uint16, strips int, big bool) metadata.Tag {
	kind := uint16(typeLong)
	if big {
		kind = typeLong8
	}
	return metadata.Tag{Number: number, Type: kind, Count: uint64(strips), Data: make([]byte, sizeOfType(kind)*strips)}
}

// putTable writes value i of a table of strips.
func putTable(b []byte, big bool, i int, v int64) {
	if big {
		binary.LittleEndian.PutUint64(b[8*i:], uint64(v))
	} else {
		binary.LittleEndian.PutUint32(b[4*i:], uint32(v))
	}
}

// plainStripRows returns the rows of a strip of an uncompressed file.
func (o Output) plainStripRows() int {
	return min(max(1, openStripBytes/(o.Width*o.pixelBytes()), (o.Height-1)/openStrips+1), o.Height)
}

// Layout returns the layout of an uncompressed file: a header, followed by Height rows of rowBytes
// bytes each. It ignores Compression.
func (o Output) Layout() (header []byte, rowBytes int) {
	o.Compression = None
	rowBytes = o.Width * o.pixelBytes()
	perStrip := o.plainStripRows()
	strips := (o.Height-1)/perStrip + 1
	data := int64(o.Height) * int64(rowBytes)
	big := o.Big
	b, offsets, sizes := o.header(perStrip, strips, big, pageBytes)
	if !big && data+int64(len(b)) > math.MaxUint32 {
		big = true
		b, offsets, sizes = o.header(perStrip, strips, big, pageBytes)
	}
	strip := int64(perStrip) * int64(rowBytes)
	for i := range strips {
		at := int64(i) * strip
		putTable(b[offsets:], big, i, int64(len(b))+at)
		putTable(b[sizes:], big, i, min(strip, data-at))
	}
	return b, rowBytes
}
