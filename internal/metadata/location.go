package metadata

import (
	"bytes"
	"encoding/xml"
	"slices"
	"strings"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmltext"
	"halorun/internal/notice"
)

// withoutPlace returns the metadata without the place where the image was taken, and without the
// parts that cannot be searched for it. The notice names the parts that held more than the place.
func (m Metadata) withoutPlace() (_ Metadata, notices notice.List) {
	var f placeFilter
	m.outdateRest()
	m.EXIF, m.XMP, m.IPTC = f.exif(m.EXIF), f.markup(m.XMP, "XMP"), f.iptc(m.IPTC)
	m.Texts, m.Geo = f.texts(m.Texts), f.geo(m.Geo)
	if len(f.lost) > 0 {
		notices.AddDropped("%s dropped: the place may be stored there", notice.Enumerate(f.lost))
	}
	return m, notices
}

// placeFilter has a method for each container of metadata. The method returns what may stay.
type placeFilter struct {
	lost []string // for the notice
}

func (f *placeFilter) lose(what string) {
	if !slices.Contains(f.lost, what) {
		f.lost = append(f.lost, what)
	}
}

// drops reports whether a text must be left out, and notes the loss.
func (f *placeFilter) drops(text []byte) bool {
	switch {
	case hasCoordinates(text):
		f.lose("text with coordinates")
	case isEncoded(text):
		f.lose("embedded data")
	default:
		return false
	}
	return true
}

// text filters a comment or description, which may be XML.
func (f *placeFilter) text(text []byte) []byte {
	if bytes.HasPrefix(xmltext.SkipSpace(text), []byte("<")) && xmltext.WellFormed(text) {
		return f.markup(text, "XML")
	}
	if f.drops(text) {
		return nil
	}
	return text
}

func (f *placeFilter) texts(texts []Text) (kept []Text) {
	for _, t := range texts {
		if strings.HasPrefix(t.Keyword, "Raw profile") { // of a kind that the PNG reader does not know
			f.lose("embedded data")
		} else if !namesPlace(t.Keyword) && !f.drops([]byte(t.Keyword)) {
			if text := f.text([]byte(t.Text)); text != nil {
				kept = append(kept, Text{t.Keyword, string(text)})
			}
		}
	}
	return kept
}

// references undoes the escapes of XML that occur in coordinates and in Base64.
var references = strings.NewReplacer("&#xA;", "\n", "&#xa;", "\n", "&#10;", "\n", "&#xD;", "\r", "&#13;", "\r",
	"&quot;", `"`, "&#34;", `"`, "&apos;", "'", "&#39;", "'", "&lt;", "<", "&gt;", ">", "&#176;", "°", "&#xB0;", "°", "&amp;", "&")

// markup filters XML. Names count in any namespace, because makers of drones and of photo managers
// have their own.
func (f *placeFilter) markup(text []byte, what string) []byte {
	if !xmltext.WellFormed(text) {
		f.lose("damaged " + what)
		return nil
	}
	return xmltext.Without(text, func(n xml.Name, value []byte) bool {
		if n.Space == "xmlns" || n.Local == "xmlns" {
			return false
		}
		return namesPlace(n.Local) || placePrefixes[n.Space] || f.drops([]byte(references.Replace(string(value))))
	})
}

// geo keeps only GDAL's tags. GDAL copies the EXIF of a photograph into its XML.
func (f *placeFilter) geo(tags []Tag) (kept []Tag) {
	for _, t := range tags {
		if isGeoTIFF(t) {
			f.lose("GeoTIFF tags")
			continue
		}
		if t.Data = f.text(t.Data); len(t.Data) > 0 && exif.TypeSize(t.Type) == 1 {
			t.Count = uint64(len(t.Data))
			kept = append(kept, t)
		}
	}
	return kept
}

// iptcPlaces are the datasets of record 2 that name places: codes and names of the content's location,
// city, part of a city, province, and country.
var iptcPlaces = []byte{26, 27, 90, 92, 95, 100, 101}

// iptc also leaves out a damaged rest, in which places cannot be found.
func (f *placeFilter) iptc(b []byte) (kept []byte) {
	for n := datasetBytes(b); n > 0; n = datasetBytes(b) {
		record, number, value := b[1], b[2], b[5:n]
		if b[3] >= 0x80 { // the length has more bytes
			value = value[b[4]:]
		}
		switch {
		case record == 2 && slices.Contains(iptcPlaces, number):
		case record > 2 || record == 2 && number >= 200 && number <= 202: // objects and previews
			f.lose("embedded data")
		case !f.drops(value):
			kept = append(kept, b[:n]...)
		}
		b = b[n:]
	}
	return kept
}
