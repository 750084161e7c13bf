// Package jpeg reads and writes JPEG files (ITU-T T.81, JFIF 1.02, Adobe's technical note 5116).
//
//	file → markers → entropy decoding → coefficients → inverse DCT → planes
//	     → upsampling → colour → rows
//
// The samples are the same as those of libjpeg-turbo with default options, and therefore of
// OpenCV's imread: accurate integer DCT, triangular interpolation of chroma, 16-bit fixed-point
// colours, and smoothing between the blocks of a progressive file that lacks its last scans. The
// package reads baseline, extended sequential and progressive files with 8 bits per sample, in
// grey, YCbCr, RGB, CMYK and YCCK, Huffman-coded or arithmetic-coded. It does not read lossless and
// hierarchical files.
//
// A sequential file takes memory only for some rows. For a progressive file, or one whose
// components are in separate scans, the coefficients of the whole image are stored: in memory, or
// in a scratch file, which is always read and written from top to bottom.
//
// An entry point is a bit position and the DC values at some MCU. With a table of them, any rows or
// areas of a sequential file take only their share of the time. Several processes find that table
// together (walk.go). Restart markers are entry points that need no decoding. Two or three goroutines
// do better by sharing one decoder (Image.Share).
//
// Image.Shrink reads an image at 1/2, 1/4 or 1/8 of its size, with the same samples as djpeg -scale.
// The inverse DCT then returns fewer samples. Where only the mean of a block is needed, decoding
// skips all other coefficients: damage to them stays unnoticed in progressive files.
//
// Damaged files are read as by libjpeg-turbo, unless Tolerate was called: missing blocks are grey, or
// stay as coarse as the scans before have left them. Image.Damage says afterwards how bad it is.
//
// Abbreviated streams, as in TIFF files, are read with their separate tables.
//
// The package writes baseline files, with the same bytes as libjpeg's cjpeg -baseline -restart 1.
// Each row of blocks is a segment between restart markers. Any process can encode a segment.
//
// An MCU (minimum coded unit) is the 8 × 8 blocks of a scan's components that cover the same
// pixels. In the code, band numbers a row of MCUs; only a band of coefficients is the range that a
// progressive scan codes. A plane holds the decoded samples of one component.
package jpeg
