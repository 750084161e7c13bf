package metadata

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"math"
	"slices"
	"strings"

	"halorun/internal/metadata/xmltext"
)

// This file serves images that are made of several files. Place means georeferencing here.

// ComparePlace reports whether two images of width × height pixels have the same georeferencing,
// within a hundredth of a pixel. If not, own and others describe m and other for an error message.
func (m Image) ComparePlace(other Image, width, height int) (own, others string, same bool) {
	const tolerance = 0.01
	a, b := cmp.Or(m.Georeferencing(), new(Georeferencing)), cmp.Or(other.Georeferencing(), new(Georeferencing))
	differs := func(tag uint16) bool { return !bytes.Equal(m.Meta.geoTag(tag).Data, other.Meta.geoTag(tag).Data) }
	switch {
	case a.CRS != b.CRS:
		return "the CRS " + cmp.Or(a.CRS, "none"), cmp.Or(b.CRS, "none"), false
	case a.CRS == "user-defined" && (differs(tagGeoKeys) || differs(tagGeoDoubles)):
		return "one user-defined CRS", "another", false
	case a.ControlPoints+b.ControlPoints > 0 && differs(tagTiepoints):
		return "its own control points", "the same", false
	}
	s, t := a.Transform, b.Transform
	same = len(s) == len(t)
	for i := 0; same && i < len(s); i += 3 { // x, then y
		shift := math.Abs(s[i]-t[i]) + math.Abs(s[i+1]-t[i+1])*float64(width) + math.Abs(s[i+2]-t[i+2])*float64(height)
		same = shift <= tolerance*math.Hypot(t[i+1], t[i+2])
	}
	return fmt.Sprintf("the geotransform %.12g", s), fmt.Sprintf("%.12g", t), same
}

// withPlace returns the metadata with the place in the given tags of another image.
func (m Metadata) withPlace(tags []Tag) Metadata {
	m.Geo = slices.DeleteFunc(slices.Clone(m.Geo), isGeoTIFF)
	for _, t := range tags {
		if isGeoTIFF(t) {
			m.Geo = append(m.Geo, t)
		}
	}
	slices.SortFunc(m.Geo, ByNumber)
	return m
}

// BandItems returns GDAL's items for a file that becomes a band, with ? as its number. Of the items
// about the whole file, it has those in which the files differ. A description becomes a free
// item, unless it is a part of the file's name, which names the band.
func (m Metadata) BandItems(file string, differing Items) string {
	var all strings.Builder
	for _, item := range m.allGDALItems() {
		n := xmltext.Parse(item)
		if n != nil && n.Count("sample", -1) == 0 && slices.Contains([]string{"scale", "offset", "unittype"}, n.Attr("role")) {
			all.WriteString(bandItem(n.Attr("role"), html.UnescapeString(n.Content())))
		} else if n != nil && n.Attr("role") == "description" && !strings.Contains(file, n.Content()) {
			fmt.Fprintf(&all, `<Item name="%s" sample="?">%s</Item>`, FileNameItem, n.Content())
		}
	}
	for _, n := range m.freeItems() {
		if n.Attr("sample") != "" {
			all.Write(xmltext.Edited(n.Source, n.Set("sample", "?")))
		} else if differing[n.Attr("name")] != "" {
			all.WriteString(strings.Replace(string(n.Source), "<Item", `<Item sample="?"`, 1))
		}
	}
	return all.String()
}

func bandItem(role, value string) string {
	return fmt.Sprintf(`  <Item name="%s" sample="?" role="%s">%s</Item>`+"\n", strings.ToUpper(role), role, html.EscapeString(value))
}

// WithBands returns the metadata of an image that has one file per band. m is the metadata of the
// first file. names and items have the name and the BandItems of each band.
func (m Metadata) WithBands(names, items []string, differing Items, isMap bool) Metadata {
	m = m.WithoutItems(differing)
	if differing[dateItem] != "" {
		m.Rest.Saw("the dates")
	}
	text := ""
	for _, n := range m.freeItems() {
		if n.Attr("sample") == "" {
			text += string(n.Source)
		}
	}
	m = m.withGDALItems(nil)
	m.Derivation = Stored(len(names))
	for i, name := range names {
		own := items[i]
		if isMap {
			own += bandItem("description", html.EscapeString(name)) // GDAL escapes twice
		} else {
			m.Derivation.Channels = append(m.Derivation.Channels, Channel{Name: name, Apart: true})
		}
		text += strings.ReplaceAll(own, `sample="?"`, fmt.Sprintf(`sample="%d"`, i))
	}
	if text != "" {
		m.Geo = append(m.Geo, textTag(tagGDALMetadata, "<GDALMetadata>\n"+text+"</GDALMetadata>\n"))
		slices.SortFunc(m.Geo, ByNumber)
	}
	return m
}
