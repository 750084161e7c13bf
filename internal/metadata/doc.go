// Package metadata describes an image in a form that does not depend on the file format.
//
//	INPUT ─► codec ─► Image.Read ─► views, operations ─► Image.UpToDate, Described, Carried ─► codec ─► OUTPUT
//
// The typed fields of an [Image] are the only truth. The codec of the input fills a [Metadata] with
// foreign text, and Read parses that. Views and operations change the typed fields, and note what
// they did in the [Derivation]. A writer brings the text up to date from both,
// renders the fields that no text has, and names what its format does not take. The text changes
// earlier where channels become bands, and for nodata and labels. The bytes come from untrusted
// files, so every step checks them.
//
// Terms:
//   - A description is the text of the TIFF tag ImageDescription. Metadata keeps it inside EXIF,
//     whatever the format. OME-TIFF, ImageJ, tifffile and slide scanners state axes and sizes
//     there.
//   - A directory is an IFD of a TIFF or of EXIF data. A page is a full-size image of a file.
//   - A plane is the 2D image at one depth (z), channel (c) and time (t). It may have several
//     bands. A stack is a file of several planes, and a [Series] is a set of planes with common
//     axes.
//   - Stored means as in the input file. A [Derivation], always named k, says how the result
//     differs.
//   - A map is a georeferenced image, and a slide is a scanned microscope slide.
//   - A [Placement] maps points of the result to points of the input. Functions named place… or
//     placed… adapt metadata to a Placement.
//
// The packages exif, xmp and xmltext edit foreign text, so that untouched parts keep their bytes.
package metadata
