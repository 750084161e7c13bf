// Package tiff reads and writes TIFF and BigTIFF files.
//
//	Parse ──► Image: Place    locates uncompressed rows in the file
//	                 ReadArea reads any area; decodes the strips and tiles under it
//
//	Describe ──► what the headers say, also about images that Parse refuses
//
//	Output ──► Layout     a header for uncompressed rows, which any process may write
//	           NewEncoder Encode: encodes a segment (a strip) anywhere
//	                      NewWriter: writes the segments in order
//	Tiled  ──► NewTiles   encodes tiles anywhere, and makes the header from their sizes
//	Framer                completes a stack of Tiles or Strips, with its directories at the end
//
// The package reads both byte orders; strips and tiles; samples stored together or in planes; the
// compressions none, LZW, deflate, zstd, PackBits, LZMA, LERC, WebP, JPEG, old JPEG, LogLuv, fax;
// and the horizontal and floating-point predictors. Colours are grey, RGB, palettes, CMYK, YCbCr
// and CIE Lab.
//
// Image.Stored describes the decoded samples. Package samples converts them, by the step that
// Image.Deliver gets.
//
// Package jpeg decodes JPEG. The samples equal those of libtiff with libjpeg: chroma is
// interpolated within each strip or tile.
//
// A header is checked against the size of its file before memory is allocated. Large tables are
// read in windows. Small strips and tiles are decoded completely, and large ones row by row, so
// memory does not grow with the sizes in the header.
//
// Sources: OME-TIFF 2016-06; GDAL's COG driver;
// TIFF 6.0 (Adobe, 1992); TIFF Technical Notes 1 to 3; the BigTIFF design (libtiff, 2007);
// ITU-T T.4 and T.6 (fax); LERC Byte Stream Specification (Esri); GeoTIFF 1.1 (OGC 19-008r4); Exif
// 2.32 (CIPA DC-008); OpenSlide's notes on the formats of slide scanners.
//
// Terms:
//   - A directory is an IFD. The chain is the linked list of directories that begins in the header.
//   - A page is a directory of the chain that is neither a mask nor a reduced copy. Its levels are
//     the page itself and its reduced copies. Slices are images of a stack that share one
//     directory.
//   - A block is a strip or tile. A cell is the blocks that cover the same pixels: one, or one per
//     band if the bands are stored in separate planes. In a stack, plane means a 2D image instead.
//   - When writing, a chunk is the pixels that are encoded at once. It becomes one or more pieces,
//     such as a tile and its mask. Both terms come from package pyramid, imported as grid.
//   - A description is the text of the tag ImageDescription. A slide is a scanned microscope slide.
package tiff
