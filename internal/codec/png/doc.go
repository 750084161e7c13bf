// Package png reads and writes PNG files row by row (ISO/IEC 15948; W3C, third edition).
//
//	Parse ──► Image ──Stream──► chunks ──► inflate │ unfilter ──► rows of 8-bit samples
//	                             (a goroutine that runs ahead)
//
//	rows ──► Encoder, of segments: filter ──► deflate ──► IDAT chunks ──► Writer
//
// The even rows of an interlaced image are spread over the first passes. They are stored in
// memory or in a scratch file before the first row is delivered. The last pass has the odd rows,
// which are delivered directly.
//
// All colour types and depths are read as OpenCV 4.6 reads them. Grey has one channel, and
// everything else three. Alpha is dropped, not multiplied with the colours, unless ParseWith is
// told to keep it or to put the image in front of a colour. Samples of 16 bits lose their lower 8
// bits, and grey samples of fewer than 8 bits are stretched. Checksums of IHDR, PLTE, IDAT, IEND
// and the image data must be correct. Ancillary chunks with wrong checksums are ignored.
//
// Like libpng, this package ignores some harmless faults: image data after the last row, if its
// checksums are correct; IDAT chunks that are separated from the others, if the others hold all
// rows; palette indices that are too large, which become black; data in IEND; and anything after
// IEND.
package png
