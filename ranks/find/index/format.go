// Package index reads and writes the file in which images are searched.
//
//	version    the line "halorun index 1"
//	header     a line of JSON
//	model      vocabulary, weights and topics
//	names      sorted paths relative to the folder; each ends with a zero byte
//	codes      200 bytes for each image; every query scans them
//	checksum   CRC-32C of all bytes so far, little-endian; Open reads up to here
//	records    1,999 bytes for each image, read on demand
//
// A record has 1,979 bytes of keypoints and a miniature, a Stamp, and a CRC-32C that starts from the image's number.
// The header has these fields:
//
//	features, model          names of the methods; an index with other names or another version is refused
//	vocabulary               the first 8 bytes of the model's SHA-256
//	learned, images        the number of images when the model was learned, and now
//	folder, relative         the folder of the images: absolute, and from the folder of the index; empty if the images
//	                         share no folder, or if it is in another store than the index
//	model_bytes, name_bytes  the sizes of these parts
//	skipped                  the number of unreadable files that were left out, if any
//	bands, scale             the values of these flags, if given
//
// A file is never changed, only replaced, so an open Index stays valid. Its bytes do not depend on the order of the
// images or on the number of threads.
package index

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"unsafe"

	"halorun/kernels/features"
	"halorun/ranks/find"
)

const (
	magic   = "halorun index "
	version = "1"

	maxHeader   = 64 << 10 // bytes
	stampBytes  = 16
	recordBytes = features.DetailBytes + stampBytes + crc32.Size
)

// Stamp changes when an image must be described again.
type Stamp [stampBytes]byte

// header is the second line of the file.
type header struct {
	Features   string `json:"features"`
	Model      string `json:"model"`
	Vocabulary string `json:"vocabulary"`
	Learned    int    `json:"learned"`
	Images     int64  `json:"pictures"`
	Folder     string `json:"folder"`
	Relative   string `json:"relative"` // Folder, from the folder of the index; "" if there is no way
	ModelBytes int64  `json:"model_bytes"`
	NameBytes  int64  `json:"name_bytes"`
	Skipped    int    `json:"skipped,omitempty"`
	Grounds    bool   `json:"grounds"` // images have the ground that recipe.Reduced.Opaque chooses
	Samples
}

// bodyBytes returns the size of all between the header and the first record.
func (h *header) bodyBytes() int64 {
	return h.ModelBytes + h.NameBytes + h.Images*find.CodeBytes + crc32.Size
}

// describes reports whether exactly size bytes must follow the header.
func (h *header) describes(size int64) bool {
	return min(h.ModelBytes, h.NameBytes, h.Images) >= 0 && max(h.ModelBytes, h.NameBytes) <= size && h.Images <= size/recordBytes &&
		h.bodyBytes()+h.Images*recordBytes == size
}

func vocabularyOf(model []byte) string {
	sum := sha256.Sum256(model)
	return hex.EncodeToString(sum[:8])
}

// checksum continues the CRC-32C sum with b.
func checksum(sum uint32, b []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b)
}

// isSealed reports whether b ends with the checksum of its other bytes.
func isSealed(sum uint32, b []byte) bool {
	end := len(b) - crc32.Size
	return checksum(sum, b[:end]) == binary.LittleEndian.Uint32(b[end:])
}

// seal replaces the end of b by the checksum of its other bytes.
func seal(sum uint32, b []byte) {
	end := len(b) - crc32.Size
	binary.LittleEndian.PutUint32(b[end:], checksum(sum, b[:end]))
}

// signed returns the same memory as codes. Those of a million images are too many to copy.
func signed(b []byte) []int8 {
	return unsafe.Slice((*int8)(unsafe.Pointer(unsafe.SliceData(b))), len(b))
}
