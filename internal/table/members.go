package table

import (
	"encoding/json"
	"slices"

	"halorun/internal/notice"
)

// Hidden columns travel in lines, but are not among Table.Columns.
const (
	hiddenMark  = "\x03" // differs from the marks in properties.go
	hiddenGroup = 500
)

// The members of a feature that Properties keeps, as hidden columns.
const (
	ID      = "id"
	Nucleus = "nucleusGeometry" // of QuPath's cells
)

// idGroup has the column of IDs, unless it is hidden.
const idGroup = 402

// AddMember gives the present row its ID or its Nucleus.
func (p *Properties) AddMember(name string, t Type, value string) {
	p.add(hiddenMark+name, t, value).Group = hiddenGroup
}

// HasIDs reports whether any row has an ID. p may be nil.
func (p *Properties) HasIDs() bool {
	return slices.ContainsFunc(p.Columns(), func(c Column) bool { return c.Name == hiddenMark+ID })
}

// ForTable returns the same rows for a table that may show their IDs, and that may have outlines.
// Only then does it need nuclei. p may be nil.
func (p *Properties) ForTable(showsIDs, hasOutlines bool) *Properties {
	if p == nil {
		return nil
	}
	own := *p
	own.columns = slices.Clone(p.columns)
	if i, ok := p.places[hiddenMark+ID]; ok && showsIDs {
		own.columns[i].Name, own.columns[i].Group = ID, idGroup
	}
	if i, ok := p.places[hiddenMark+Nucleus]; ok && !hasOutlines {
		own.columns, own.omitted = slices.Delete(own.columns, i, i+1), i+1
	}
	return &own
}

// DroppedNotices names the members of features that the file will lack. Detections must be set,
// if the file is GeoJSON.
func (t *Table) DroppedNotices() (all []notice.Text) {
	hasMaps := slices.ContainsFunc(t.systems, func(crs string) bool { return crs != Pixels })
	detects := t.Detections == Always || t.Detections == UnlessMap && !hasMaps
	if _, ok := t.named[hiddenMark+ID]; ok && !detects {
		all = append(all, "the ids of the features are dropped; option add=id keeps them")
	}

	_, hasNuclei := t.named[hiddenMark+Nucleus]
	_, hasMeasurements := t.named[propertyMark+"measurements"]
	switch {
	case hasNuclei && hasMaps:
		all = append(all, "each nucleusGeometry is dropped, since IMAGE is a map")
	case detects:
	case hasNuclei:
		all = append(all, "each nucleusGeometry is dropped, and measurements become text; option qupath=always keeps both")
	case hasMeasurements && t.systems != nil:
		all = append(all, "the measurements of the features become text; option qupath=always keeps them")
	}
	return all
}

// addMembers adds the members of a feature that follow its geometry.
func (w *featureWriter) addMembers(s *section, detects bool) {
	var id []byte
	if i, ok := w.named[ID]; ok && w.table.Columns[i].Group == idGroup {
		id = w.cells[i].Bytes
	} else if detects {
		id = w.cell(hiddenMark + ID)
	}
	if len(id) > 0 && id[0] == textMark {
		id = appendString(nil, TextOf(id))
	}
	if len(id) > 0 {
		w.b = append(append(w.b, `,"id":`...), id...)
	}

	// A nucleus has the coordinates of its file, which on a map may be in another CRS.
	if nucleus := []byte(TextOf(w.cell(hiddenMark + Nucleus))); detects && s.frame.CRS == Pixels && json.Valid(nucleus) {
		w.b = append(append(w.b, `,"`+Nucleus+`":`...), nucleus...)
	}
}
