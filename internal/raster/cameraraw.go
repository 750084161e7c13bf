package raster

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"halorun/internal/codec/tiff"
)

// cameraRaw lists the extensions of cameras' raw files. Many are TIFFs whose pages are only previews.
var cameraRaw = []string{
	"3fr", "arw", "cr2", "cr3", "crw", "dcr", "dng", "erf", "gpr", "iiq", "kdc", "mef", "mos", "mrw", "nef", "nrw", "orf", "pef", "raf", "rw2", "rwl",
	"sr2", "srf", "srw", "x3f",
}

// IsCameraRawName reports whether a name has the extension of a camera's raw file.
func IsCameraRawName(name string) bool { return slices.Contains(cameraRaw, extension(name)) }

// CameraRawError says that a file has a camera's raw data, which must be developed first.
type CameraRawError struct {
	Kind string // such as NEF; "" if unknown
}

func (e *CameraRawError) Error() string {
	kind := ""
	if e.Kind != "" {
		kind = " (" + e.Kind + ")"
	}
	return fmt.Sprintf("a camera's raw file%s is not supported; convert it to a TIFF or JPEG first, with darktable-cli, RawTherapee or 'dcraw -T'", kind)
}

// checkCameraRaw returns a *CameraRawError for a camera's raw file. begin has its first bytes.
func checkCameraRaw(begin []byte, src *io.SectionReader, name string, o Options) error {
	kind := ""
	if IsCameraRawName(name) {
		kind = strings.ToUpper(extension(name))
	}
	at := func(offset int, text string) bool { return len(begin) > offset && hasPrefix(begin[offset:], text) }
	for _, m := range []struct {
		offset      int
		magic, kind string
	}{
		{4, "ftypcrx", "CR3"}, {6, "HEAPCCDR", "CRW"}, {0, "FUJIFILMCCD-RAW", "RAF"},
		{0, "IIU\x00", "RW2"}, {0, "IIRO", "ORF"}, {0, "IIRS", "ORF"}, {0, "MMOR", "ORF"}, {0, "\x00MRM", "MRW"}, {0, "FOVb", "X3F"},
		// Ordinary TIFFs have their first samples at byte 8, so short marks would match some images.
		{8, "CR\x02\x00", "CR2"}, {8, "IIIICwaR", "IIQ"}, {8, "MMMMRaw", "IIQ"},
	} {
		if at(m.offset, m.magic) {
			if kind == "" {
				kind = m.kind
			}
			return &CameraRawError{kind}
		}
	}
	if isTIFF(begin) && (kind != "" && o.Bands == nil || tiff.IsCameraRaw(src, src.Size(), o.Bands != nil)) {
		return &CameraRawError{kind}
	}
	return nil
}
