package metadata

import (
	"bytes"
	"encoding/xml"
	"slices"
	"strings"
)

// WithoutPlace returns the metadata without the place where the picture was taken.
func (m Metadata) WithoutPlace() (_ Metadata, notices []string) {
	if e, err := openEXIF(bytes.Clone(m.EXIF)); err == nil {
		e.removePlace()
		m.EXIF = e.b
	}
	if !wellFormed(m.XMP) {
		m.XMP, notices = nil, []string{"XMP dropped: it is damaged, so the place cannot be removed from it"}
	}
	standard := matchProperties(m.XMP, locations) // never nil: the prefix exif needs no declaration
	m.XMP = without(m.XMP, func(n xml.Name) bool { return standard(n) || n.Space != "xmlns" && namesPlace(n.Local) })
	m.IPTC = iptcWithoutPlace(m.IPTC)
	m.Texts = slices.DeleteFunc(slices.Clone(m.Texts), func(t Text) bool { return namesPlace(t.Keyword) })
	if len(m.Texts) == 0 {
		m.Texts = nil
	}
	return m, notices
}

// namesPlace reports whether a property or keyword is about the place. Makers of drones and of photo
// managers have their own; DJI writes "Longtitude".
func namesPlace(name string) bool {
	name = strings.ToLower(name)
	has := func(part string) bool { return strings.Contains(name, part) }
	return slices.ContainsFunc([]string{"gps", "latitude", "longitude", "longtitude", "altitude", "lrftarget"}, has) ||
		slices.Contains([]string{"location", "shotlocation", "city", "country"}, name)
}

// removePlace removes the directory of GPS data, and its entry.
func (e *exif) removePlace() {
	first := e.first()
	fields, next, ok := e.directory(first)
	i := slices.IndexFunc(fields, func(f field) bool { return f.tag == tagGPSIFD })
	if !ok || i < 0 {
		return
	}
	var gone []extent
	gps := e.number(fields[i], 0)
	if values, _, ok := e.directory(gps); ok {
		gone = e.extents(gps, values)
	}
	end := uint64(len(e.b))
	if next > 0 {
		end = next + 4
	} else {
		end = min(end, first+2+uint64(len(fields))*fieldBytes)
	}
	at := fields[i].at
	copy(e.b[at:end], e.b[at+fieldBytes:end])
	clear(e.b[end-fieldBytes : end])
	e.order.PutUint16(e.b[first:], uint16(len(fields)-1))
	e.b = e.without(gone, e.used(first))
}

// iptcPlaces are the datasets of record 2 that name places: codes and names of the content's location,
// city, part of a city, province, and country.
var iptcPlaces = []byte{26, 27, 90, 92, 95, 100, 101}

// iptcWithoutPlace leaves out datasets, and the damaged rest in which places cannot be found.
func iptcWithoutPlace(b []byte) (kept []byte) {
	for n := datasetBytes(b); n > 0; n = datasetBytes(b) {
		if b[1] != 2 || !slices.Contains(iptcPlaces, b[2]) {
			kept = append(kept, b[:n]...)
		}
		b = b[n:]
	}
	return kept
}
