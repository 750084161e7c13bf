// Package raster opens image files as sources, and writes them row by row. It knows no single format.
//
//	Open ──► format ──► source ──► views ──► Reader: Info, ReadRows in any order
//	Output, NewWriter ──► Writer: Begin, WriteRows, Finish
//
// Each format is one Format value, which package formats registers. Files are objects of package storage. Package source
// has the contract for reading, and package view the views. Options chooses the views, and open.go lists them in their
// order. With Options.Planes, a Reader may also have a Stack, which reads all planes.
//
// A plane is one two-dimensional part of an image, and a stack is several planes. A chunk is a
// piece that a file stores as a unit, such as a tile. A layer is a set of planes that share their
// chunks. A partner is another input, which is read on the pixel grid of INPUT.
//
// A series is one of the images of a file, with its planes along z, channels and time. A page is a
// plane as the file or the user counts it. A form is a set of planes that agree in size, samples
// and storage, so that the same stages compute them. A list is a stack whose planes lie in files
// that the user names. The root of an image is the file that Open gets, such as a zarr.json. A map
// is a georeferenced image. "The reader" is Python code that opens files (Options.Reader).
//
// A correction is the name of a fix that changed the results for some images. Finished work whose
// record lacks a correction of its image is done again; see recipe.Revisions.
//
// Rows are of Info.Type, interleaved and little-endian. With the zero Options, they are grey or RGB of 8 bits.
// Options.Policy says what else is kept.
//
// Any number of processes read and write the rows of an uncompressed format at their place in the file, in any order.
// Strips and tiles are decoded in any order, through a Cache. Other compressed formats are decoded from top to bottom.
// All are written in segments: any process can encode a segment, and one process writes them in order.
//
// Decoding takes at most Options.Memory. Interlaced PNGs, progressive JPEGs and images that must
// be rotated may need more; the excess goes into a scratch file, in large pieces.
//
// Formats say which bytes they will need, as with madvise. They do not know where the file lies.
//
// A header is checked against the size of its file before memory is allocated: a small file cannot
// claim a huge image.
package raster
