package metadata

import (
	"slices"
	"strings"

	"halorun/internal/metadata/xmp"
	"halorun/internal/notice"
)

// Tags of GDAL: XML about the samples, and the value of missing ones.
const (
	tagGDALMetadata = 42112
	tagGDALNoData   = 42113
)

// Changed returns the metadata of an image whose samples have changed: without GDAL's value for
// missing samples.
func (m Metadata) Changed() (changed Metadata, notices notice.List) {
	m.Geo, m.Derivation.Revalued = slices.Clone(m.Geo), true
	keeps := m.KeepsNoData()
	m.Geo = slices.DeleteFunc(m.Geo, func(t Tag) bool {
		if t.Number != tagGDALNoData || keeps {
			return false
		}
		notices.AddDropped("GDAL's value for missing samples dropped: %s does not hold for the new samples", strings.TrimRight(string(t.Data), "\x00"))
		return true
	})
	if len(m.Geo) == 0 {
		m.Geo = nil
	}
	return m, notices
}

// standalone returns the metadata of an image without the others of its file: a gain map or a film.
func (m Metadata) standalone() Metadata {
	if len(m.XMP) > 0 {
		for _, name := range xmp.Companions(m.XMP) {
			m.Rest.Saw("%s", name)
		}
		m.XMP = xmp.WithoutCompanions(m.XMP)
	}
	return m
}
