// Package raster reads and writes picture files row by row.
//
//	Open ──► Reader: Info, ReadRows in any order
//	Output, NewWriter ──► Writer: Begin, WriteRows, Finish
//
// With Options.Planes, a Reader may also have a Stack, which reads all planes of an image (planes.go, layers.go).
//
// Each format is one Format value, which its own file registers. Files are objects of package storage.
//
// A format describes the samples that its files store. One step, the same for all formats (samples.go),
// turns them into rows of Info.Type, interleaved and little-endian. Options.Policy says what it keeps.
// Uncompressed formats are Direct: any number of processes read and write rows at their place in
// the file, in any order. Strips and tiles are decoded in any order, through a Cache. Other compressed
// formats are decoded from top to bottom. All are written in
// segments: any process can encode a segment, and one process writes them in order.
//
// By default, the samples are those that OpenCV 4.6 reads with IMREAD_COLOR, except that grey has one channel.
//
// Decoding takes at most Options.Memory. Interlaced PNGs, progressive JPEGs and pictures that must
// be rotated may need more; the excess goes into a scratch file, in large pieces.
//
// Formats say which bytes they will need, as with madvise. They do not know where the file lies.
//
// A reader in Python is one more source of planes (userreader.go). Its interpreters are those of user code, and outlast
// an image. A library is always asked for the same cells of whole chunks, so its samples cannot depend on the plan. The
// launcher opens INPUT, too, since it checks the job against the header.
//
// A header is checked against the size of its file before memory is allocated: a small file cannot
// claim a huge picture.
package raster
