package jpeg

// Markers (T.81, table B.1), without the byte 0xff.
const (
	markerSOF0  = 0xc0 // baseline; most markers up to 0xcf begin other types of frames
	markerSOF2  = 0xc2 // progressive
	markerSOF9  = 0xc9 // extended sequential, arithmetic-coded
	markerSOF10 = 0xca // progressive, arithmetic-coded
	markerDHT   = 0xc4
	markerJPG   = 0xc8
	markerDAC   = 0xcc
	markerRST0  = 0xd0
	markerSOI   = 0xd8
	markerEOI   = 0xd9
	markerSOS   = 0xda
	markerDQT   = 0xdb
	markerDRI   = 0xdd
	markerAPP0  = 0xe0
	markerAPP1  = 0xe1
	markerAPP2  = 0xe2
	markerAPP13 = 0xed
	markerAPP14 = 0xee
	markerCOM   = 0xfe
	markerTEM   = 0x01
)

// isFrame reports whether a marker begins a frame header, SOF0 to SOF15.
func isFrame(marker byte) bool {
	return marker >= markerSOF0 && marker <= markerSOF0+15 && marker != markerDHT && marker != markerJPG && marker != markerDAC
}

// isApplication reports whether a marker begins an application segment, APP0 to APP15.
func isApplication(marker byte) bool { return marker&0xf0 == markerAPP0 }

// isRestart reports whether a marker is a restart marker.
func isRestart(marker byte) bool { return marker&^7 == markerRST0 }

// hasNoBody reports whether a marker has neither a length nor a body.
func hasNoBody(marker byte) bool {
	return marker >= markerRST0 && marker <= markerSOI || marker == markerTEM
}

// order maps the index of a coefficient in the file to its index in the block, row by row.
var order = [64]uint8{
	0, 1, 8, 16, 9, 2, 3, 10,
	17, 24, 32, 25, 18, 11, 4, 5,
	12, 19, 26, 33, 40, 48, 41, 34,
	27, 20, 13, 6, 7, 14, 21, 28,
	35, 42, 49, 56, 57, 50, 43, 36,
	29, 22, 15, 23, 30, 37, 44, 51,
	58, 59, 52, 45, 38, 31, 39, 46,
	53, 60, 61, 54, 47, 55, 62, 63,
}

// zigzag is order with 256 entries. In damaged files, an index may exceed the block; it then refers
// to the last coefficient, as in libjpeg.
var zigzag = func() (z [256]uint8) {
	for k := range z {
		z[k] = order[min(k, 63)]
	}
	return z
}()
