package raster

import (
	"io"
	"os"
)

// The revisions of the code that reads and writes each format. Finished work of an older revision
// is not reused. Raise a revision with every change that reads other samples from the same file, or
// writes other bytes for the same picture. Do not raise it otherwise.
var (
	readRevisions = map[string]int{
		"avif": 0, "bmp": 0, "gif": 0, "heic": 1, "jpeg": 0, "npy": 0, "pfm": 0, "pam": 0, "png": 0, "pnm": 0, "raw": 0, "tiff": 0, "webp": 0,
	}
	writeRevisions = map[string]int{
		"bmp": 0, "gif": 0, "gray": 0, "jpeg": 0, "npy": 0, "pam": 0, "pgm": 0, "png": 0, "pnm": 0, "ppm": 0, "raw": 0, "rgb": 0, "tiff": 1, "webp": 0,
	}
)

// ReadRevision returns the revision of the code that reads a format, as named in Info.Format.
func ReadRevision(format string) int { return readRevisions[format] }

// WriteRevision returns the revision of the code that writes a format, as named in Output.Format.
func WriteRevision(format string) int { return writeRevisions[format] }

// FormatIn returns the format in which Open would read a file, as in Info.Format, or "" if the
// format is unsupported.
func FormatIn(f *os.File, o Options) string {
	if o.Geometry != nil {
		return "raw"
	}
	begin := make([]byte, 16)
	n, err := f.ReadAt(begin, 0)
	if err != nil && err != io.EOF {
		return ""
	}
	return detectFormat(begin[:n])
}
