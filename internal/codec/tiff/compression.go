package tiff

import "fmt"

// Compression schemes.
const (
	compressNone       = 1
	compressFaxRuns    = 2 // CCITT RLE, also called modified Huffman
	compressFax3       = 3 // CCITT T.4
	compressFax4       = 4 // CCITT T.6
	compressLZW        = 5
	compressOldJPEG    = 6
	compressJPEG       = 7
	compressDeflate    = 8
	compressFaxWords   = 32771 // as compressFaxRuns, but each row begins at an even byte
	compressPackBits   = 32773
	compressLogLuv     = 34676
	compressLogLuv24   = 34677
	compressLZMA       = 34925
	compressOldDeflate = 32946 // used before deflate had an official number
	compressLERC       = 34887
	compressZstd       = 50000
	compressWebP       = 50001
)

// The compressions of JPEG 2000.
const (
	nameJPEG2000        = "JPEG 2000"
	compressAperioYCbCr = 33003
	compressLossy2000   = 33004 // of libvips and Bio-Formats
	compressAperioRGB   = 33005
)

// schemes describes the compressions.
var schemes = map[uint64]struct {
	name      string
	expansion int64 // the most bytes that one byte can decode to; 0: unsupported
	predicted bool  // libtiff ignores the predictor of the other compressions
}{
	compressNone:        {"none", 1, false},
	compressFaxRuns:     {"CCITT RLE", faxExpansion, false},
	compressFaxWords:    {"CCITT RLE", faxExpansion, false},
	compressFax3:        {"CCITT T.4", faxExpansion, false},
	compressFax4:        {"CCITT T.6", faxExpansion, false},
	compressLZW:         {"LZW", 4096, true},
	compressOldJPEG:     {"old JPEG", 512 * 4, false},
	compressJPEG:        {"JPEG", 512 * 4, false}, // one bit per block of 64 samples, which 2×2 subsampling enlarges
	compressDeflate:     {"deflate", 1032, true},
	compressOldDeflate:  {"deflate", 1032, true},
	compressPackBits:    {"PackBits", 64, false},
	compressLogLuv:      {"SGI LogLuv", 64, false},
	compressLZMA:        {"LZMA", 1 << 14, true},
	compressLERC:        {"LERC", 1 << 20, false}, // a constant tile has no data
	compressZstd:        {"zstd", 32768, true},    // 4 bytes can encode a block of 128 KiB
	compressWebP:        {"WebP", 1 << 20, false}, // an image of one colour has almost no data
	34712:               {nameJPEG2000, 1 << 20, false},
	compressAperioYCbCr: {nameJPEG2000, 1 << 20, false},
	compressLossy2000:   {nameJPEG2000, 1 << 20, false},
	compressAperioRGB:   {nameJPEG2000, 1 << 20, false},
	50002:               {name: "JPEG XL"},
}

// isJPEG reports whether strips and tiles are JPEG streams, or parts of them.
func isJPEG(compression uint64) bool {
	return compression == compressJPEG || compression == compressOldJPEG
}

// faxExpansion is the largest number of bytes that one byte of a fax may decode to. A byte can hold 8
// rows that equal the one above them, which may have 65,536 pixels.
const faxExpansion = 8 * 8192

// isFax reports whether a compression stores only black and white.
func isFax(compression uint64) bool { return schemes[compression].expansion == faxExpansion }

func compressionName(c uint64) string {
	if name := schemes[c].name; name != "" {
		return fmt.Sprintf("%d (%s)", c, name)
	}
	return fmt.Sprint(c)
}
