package tiff

import "io"

// Tags and photometric interpretations of TIFF/EP and DNG, in which cameras store their raw data.
const (
	tagSubIFDs    = 330
	tagDNGVersion = 50706

	colourFilters = 32803 // a mosaic of red, green and blue samples
	linearRaw     = 34892
)

// maxRawDirectories is how many directories IsCameraRaw visits. Cameras write fewer than ten.
const maxRawDirectories = 16

// IsCameraRaw reports whether a file has a camera's raw data. All its other images are previews.
// If bands are chosen, samples of the first directory can be read although they are raw.
func IsCameraRaw(src io.ReaderAt, size int64, bands bool) bool {
	f, err := openFile(src, size)
	if err != nil {
		return false
	}
	raw, first, visited := false, true, 0
	visit := func(at uint64) *directory {
		visited++
		d, err := f.directoryAt(at)
		if err != nil || visited > maxRawDirectories {
			return nil
		}
		colour := d.number(tagPhotometric, blackIsZero)
		raw = raw || d.has(tagDNGVersion) || colour == colourFilters || colour == linearRaw
		return d
	}
	// An error after the raw data does not matter, and one before them is reported by Parse.
	_ = f.walk(func(at uint64, _ bool) bool {
		d := visit(at)
		if d == nil {
			return false
		}
		if colour := d.number(tagPhotometric, blackIsZero); first && bands && (colour == colourFilters || colour == linearRaw) {
			raw = false
			return false
		}
		first = false
		for _, sub := range d.list(tagSubIFDs, maxRawDirectories) {
			visit(sub)
		}
		return !raw
	})
	return raw
}
