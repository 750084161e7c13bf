package metadata

import (
	"bytes"
	"slices"
	"strings"

	"halorun/internal/metadata/xmltext"
)

// GDAL marks a band of classes with this item. It also shows the texts of a PNG as items.
const layerType, thematic = "LAYER_TYPE", "thematic"

func isLabelMark(item []byte) bool {
	if !bytes.Contains(item, []byte(layerType)) {
		return false
	}
	n := xmltext.Parse(item)
	return n != nil && n.Attr("name") == layerType && strings.EqualFold(strings.TrimSpace(n.Content()), thematic)
}

var labelText = Text{layerType, thematic}

// MarksLabels reports whether the metadata says that the samples are labels.
func (m Metadata) MarksLabels() bool {
	mayMark := bytes.Contains(m.geoTag(tagGDALMetadata).Data, []byte(layerType)) // spares the slower search
	return slices.Contains(m.Texts, labelText) || mayMark && slices.ContainsFunc(m.allGDALItems(), isLabelMark)
}

// WithoutLabelMark returns metadata for which MarksLabels is false.
func (m Metadata) WithoutLabelMark() Metadata {
	if !m.MarksLabels() {
		return m
	}
	m.Texts = slices.DeleteFunc(slices.Clone(m.Texts), func(t Text) bool { return t == labelText })
	return m.withGDALItems(slices.DeleteFunc(m.allGDALItems(), isLabelMark))
}

// WithLabelMark returns metadata for which MarksLabels is true, and reports whether a format can hold that.
func (m Metadata) WithLabelMark(can Capacity) (_ Metadata, ok bool) {
	switch {
	case can.Geo > 0:
		mark := `<Item name="` + layerType + `" sample="0">` + thematic + "</Item>"
		return m.withGDALItems(append(m.allGDALItems(), []byte(mark))), true
	case can.Texts == AllTexts:
		m.Texts = append(slices.Clip(m.Texts), labelText)
		return m, true
	}
	return m, can.Axes
}

// LegendKeyword names the Text that holds the legend: OME's colours and properties of
// labels, as JSON.
const LegendKeyword = "colours and properties of labels"

// CutLegend returns the text for LegendKeyword or "", and the other texts. An OME-Zarr has no others.
func CutLegend(texts []Text) (legend string, others []Text) {
	if len(texts) > 0 && texts[0].Keyword == LegendKeyword {
		return texts[0].Text, nil
	}
	return "", texts
}

// Parent describes the OME-Zarr among whose labels an image is written. Viewers want both to have the same axes
// and number of levels.
type Parent struct {
	Zarr2      bool
	Axes       string // of tczyx
	Levels     int
	X, Y, Z, T Axis // each with its size
}
