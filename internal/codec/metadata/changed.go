package metadata

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Tags of GDAL: XML about the samples, and the value of missing ones.
const (
	tagGDALMetadata = 42112
	tagGDALNoData   = 42113
)

// statistics matches what GDAL says about the samples as they were.
var statistics = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)<Item\b[^>]*\bname="STATISTICS_[^>]*>.*?</Item>\s*`)
})

// WithoutStatistics returns the metadata without GDAL's statistics, and with its own copy of Geo.
func (m Metadata) WithoutStatistics() Metadata {
	m.Geo = slices.Clone(m.Geo)
	for i, t := range m.Geo {
		if t.Number == tagGDALMetadata {
			t.Data = statistics().ReplaceAll(t.Data, nil)
			t.Count = uint64(len(t.Data))
			m.Geo[i] = t
		}
	}
	return m
}

// Changed returns the metadata of a picture whose samples have changed: without GDAL's statistics and
// its value for missing samples, and without the range that ImageJ shows.
func (m Metadata) Changed() (changed Metadata, notices []string) {
	m = m.WithoutStatistics()
	m.Geo = slices.DeleteFunc(m.Geo, func(t Tag) bool {
		if t.Number != tagGDALNoData {
			return false
		}
		notices = append(notices, "GDAL's value for missing samples dropped: "+strings.TrimRight(string(t.Data), "\x00")+" does not hold for the new samples")
		return true
	})
	if len(m.Geo) == 0 {
		m.Geo = nil
	}
	return m.withoutImageJ("min", "max"), notices
}

// Alone returns the metadata of a picture without the others of its file: the pages of an ImageJ stack,
// a gain map or a film.
func (m Metadata) Alone() Metadata {
	if len(m.XMP) > 0 {
		m.XMP = without(m.XMP, matchProperties(m.XMP, companions))
	}
	return m.withoutImageJ("images", "channels", "slices", "frames", "hyperstack", "loop")
}

// withoutImageJ leaves out lines of ImageJ's description.
func (m Metadata) withoutImageJ(names ...string) Metadata {
	e, err := openEXIF(bytes.Clone(m.EXIF))
	if err != nil {
		return m
	}
	f, old := e.description()
	if !isImageJ(old) {
		return m
	}
	lines := slices.DeleteFunc(readImageJ(old), func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return slices.Contains(names, name)
	})
	if text := strings.Join(lines, ""); text != string(old) {
		e.setText(f, []byte(text))
		m.EXIF = e.b
	}
	return m
}
