package raster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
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

// CameraRawKind returns the CameraRawError.Kind that the extension of a name stands for, or "".
func CameraRawKind(name string) string {
	if !IsCameraRawName(name) {
		return ""
	}
	return strings.ToUpper(extension(name))
}

// checkCameraRaw returns a *CameraRawError if the first bytes of a file have the mark of a camera's raw file.
func checkCameraRaw(name string, begin []byte) error {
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
			return &CameraRawError{cmp.Or(CameraRawKind(name), m.kind)}
		}
	}
	return nil
}
