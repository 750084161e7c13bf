package metadata

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmltext"
)

// Items has the values of an image's free items by their names. A free item is a GDAL item that no
// typed field holds, such as an orbit or a wavelength.
type Items map[string]string

// Names in Items for the day in a TIFF's tag or in EXIF, and for the name of a map's only band.
const (
	dateItem = "DateTime"
	NameItem = "DESCRIPTION"
)

// FileNameItem holds a band's description if the name of its file replaces that.
const FileNameItem = "FILE_DESCRIPTION"

const tagDateTime = 306

var (
	notFree = lazy.Regexp(`^[^>]*( role=|name="(STATISTICS_|LAYER_TYPE|NODATA_VALUES|OVR_RESAMPLING_ALG|AREA_OR_POINT|COORDINATE_UNITS)|domain="(HALORUN|IMAGE_STRUCTURE)")`)
	// RangeItem matches the names of items that a sum outdates, although it keeps the unit.
	RangeItem = lazy.Regexp(`(?i)((valid|actual)_(range|min|max)|_FillValue|missing_value|nbits)$`)
)

func (m Metadata) freeItems() (free []*xmltext.Node) {
	for _, item := range slices.DeleteFunc(m.allGDALItems(), notFree().Match) {
		if n := xmltext.Parse(item); n != nil {
			free = append(free, n)
		}
	}
	return free
}

// nameOfItems returns what a notice calls the free items, or "" if there are none.
func (m Metadata) nameOfItems() string {
	free := m.freeItems()
	if free == nil {
		return ""
	}
	return fmt.Sprintf("metadata items (such as %.40q)", free[0].Attr("name"))
}

// Items returns the free items, with the day. Each band's value is a line.
func (m Metadata) Items() Items {
	all := Items{}
	for _, n := range m.freeItems() {
		all[n.Attr("name")] += n.Content() + "\n"
	}
	if e, err := exif.Open(m.EXIF); err == nil {
		if day, _, ok := bytes.Cut(e.Value(tagDateTime), []byte(" ")); ok {
			all[dateItem] = string(day)
		}
	}
	return all
}

// HasFree reports whether there is any item other than the day.
func (all Items) HasFree() bool { return len(all) > 1 || (len(all) == 1 && all[dateItem] == "") }

// AddDiffering adds the items in which a and b differ, also those that only one has.
func (all Items) AddDiffering(a, b Items) {
	for _, own := range []Items{a, b} {
		for name := range own {
			if a[name] != b[name] {
				all[name] = name
			}
		}
	}
}

// CompareWith sets Varying from the last plane of a stack, unless it is known. An item that only
// the first plane has holds for all planes.
func (m *Image) CompareWith(last Image) {
	if m.Meta.Varying != nil {
		return
	}
	own, other := m.Meta.Items(), last.Meta.Items()
	if m.IsMap() && len(m.FileBands) == 1 && m.At.C == last.At.C {
		if a, b := m.FileBand(0).Name, last.FileBand(0).Name; a != "" && b != "" {
			own[NameItem], other[NameItem] = a+"\n", b+"\n"
		}
	}
	m.Meta.Varying = own.ContradictedBy(other)
}

// ContradictedBy returns the items that other has, too, but with other values.
func (all Items) ContradictedBy(other Items) Items {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(name, value string) bool {
		// Texts commute if one is empty, or if both repeat the same values for any number of bands.
		return value+other[name] == other[name]+value
	})
	return all
}

// Names lists the names for a notice.
func (all Items) Names() string { return strings.Join(slices.Sorted(maps.Keys(all)), ", ") }

// WithoutItems returns the metadata without the items of some names.
func (m Metadata) WithoutItems(gone Items) Metadata {
	if e, err := exif.Open(bytes.Clone(m.EXIF)); err == nil && gone[dateItem] != "" {
		const unknown, tagOriginal, tagDigitised = "    :  :     :  :  ", 36867, 36868
		copy(e.Value(exif.TagExifIFD, tagOriginal), unknown)
		copy(e.Value(exif.TagExifIFD, tagDigitised), unknown)
		entries := e.Entries()
		delete(entries, tagDateTime)
		if m.EXIF = nil; len(entries) > 0 {
			m.EXIF = e.WithFirst(entries)
		}
	}
	return m.withGDALItems(slices.DeleteFunc(m.allGDALItems(), func(item []byte) bool {
		n := xmltext.Parse(item)
		return n != nil && gone[n.Attr("name")] != ""
	}))
}
