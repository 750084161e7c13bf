package zarr

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// LabelsFolder is the group of an OME-Zarr that has its labels.
const LabelsFolder = "labels"

const labelKey = "image-label"

// legendKey is the attribute with the checksum of a legend that a Writer has copied. A legend
// without that checksum was added or changed by the user.
const legendKey = "copied_label_properties"

func checksum(legend string) string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(legend))) }

// legendOf returns the text for LegendKeyword from OME's attributes, or "".
func legendOf(ome object) string {
	var label object
	ome.get(labelKey, &label)
	maps.DeleteFunc(label, func(key string, _ json.RawMessage) bool { return key != "colors" && key != "properties" })
	if len(label) == 0 {
		return ""
	}
	text, _ := json.Marshal(label) // it was JSON before
	return string(text)
}

// Parent returns nil unless the Zarr is one image of OME-Zarr.
func (s Store) Parent() (*metadata.Parent, error) {
	n, err := openRoot(s.Root, s.Open)
	if err != nil || n.isArray() || !n.isImage() {
		return nil, err
	}
	m, err := s.first(n)
	if err != nil {
		return nil, err
	}
	first := m.Levels[0]
	a := m.axes(0, 0)
	a.X.Size, a.Y.Size = first.Width, first.Height
	return &metadata.Parent{
		Zarr2: n.Format == 2, Axes: m.letters(len(first.files.shape)), Levels: m.listedLevels,
		X: a.X, Y: a.Y, Z: a.Z, T: a.T,
	}, nil
}

// levelsAmong returns as many levels as the parent has.
func levelsAmong(p *metadata.Parent, full pyramid.Size) []pyramid.Size {
	all := pyramid.Down.Levels(full, 1)
	return all[:min(len(all), max(1, p.Levels))]
}

// labelAxis returns the axis of labels with size pixels. If own has no step, it gets the step and
// origin with which the labels cover the parent's axis.
func labelAxis(own, parent metadata.Axis, size int) metadata.Axis {
	if own.Step == 0 && parent.Size > 0 && (parent.Step > 0 || parent.Size != size) {
		step := cmp.Or(parent.Step, 1)
		own.Step, own.Unit = float64(step*(float64(parent.Size)/float64(size))), parent.Unit
		own.Origin = parent.Origin + (own.Step-step)/2
	}
	return own
}

// LabelFolders returns the paths of the labels that the image lists, which are images of their own.
func (m *Image) LabelFolders() (names []string) {
	if m.group == nil {
		return nil
	}
	folder := path.Join(m.group.folder, LabelsFolder)
	if group, _ := m.Levels[0].files.open.optionalGroup(folder, m.group.Format); group != nil { // the image does without it
		group.ome().get(LabelsFolder, &names)
	}
	for i, name := range names {
		names[i] = folder + "/" + name
	}
	return names
}

// LabelsNotices names the result of LabelFolders, unless it is empty.
func LabelsNotices(names []string) notice.List {
	const most = 8
	var shown []string
	for _, name := range names[:min(len(names), most)] {
		shown = append(shown, fmt.Sprintf("%.80q", name))
	}
	if len(names) > most {
		shown = append(shown, fmt.Sprintf("and %d more", len(names)-most))
	}
	if shown == nil {
		return nil
	}
	return notice.List{notice.Labels.Of("labels left out: %s", strings.Join(shown, ", ")).Advise("to convert one, add its folder to the path")}
}

// MarksLabels reports whether the file with the attributes of a group says that it is an image of labels.
func MarksLabels(text []byte) bool {
	var o object
	_ = json.Unmarshal(text, &o) // a damaged file says nothing
	return o.innerOrSelf("attributes").innerOrSelf("ome")[labelKey] != nil
}

// LabelsFiles returns the name of the file in LabelsFolder that has the list, and any other file of that group.
func LabelsFiles(p *metadata.Parent) (list string, others []pyramid.Entry) {
	if p.Zarr2 {
		return ".zattrs", []pyramid.Entry{jsonFile(".zgroup", jsonObject{"zarr_format": 2})}
	}
	return "zarr.json", nil
}

// Listed adds a name to the file that lists the labels, and returns the new content, or nil if the
// name is listed already. old is the present content, or nil for a missing file.
func Listed(p *metadata.Parent, old []byte, name string) ([]byte, error) {
	keys := []string{LabelsFolder}
	if !p.Zarr2 {
		keys = []string{"attributes", "ome", LabelsFolder}
	}
	if old == nil && !p.Zarr2 {
		old = []byte(`{"zarr_format": 3, "node_type": "group"}`)
	}
	var names []string
	text, err := withJSONValue(old, keys, func(list json.RawMessage) (any, error) {
		err := json.Unmarshal(orElse(list, "[]"), &names)
		return append(names, name), err
	})
	if err != nil || slices.Contains(names, name) {
		return nil, err
	}
	if !p.Zarr2 {
		return withJSONValue(text, []string{"attributes", "ome", "version"}, func(v json.RawMessage) (any, error) { return orElse(v, `"0.5"`), nil })
	}
	return text, nil
}

func orElse(value json.RawMessage, missing string) json.RawMessage {
	if len(value) == 0 || string(value) == "null" {
		return json.RawMessage(missing)
	}
	return value
}

// withJSONValue returns a JSON object with another value at the end of a path of keys.
func withJSONValue(text []byte, keys []string, change func(old json.RawMessage) (any, error)) (_ json.RawMessage, err error) {
	var old object
	if err := json.Unmarshal(orElse(text, "{}"), &old); err != nil {
		return nil, err
	}
	all := jsonObject{}
	for key, value := range old {
		all[key] = value
	}
	if len(keys) == 1 {
		all[keys[0]], err = change(old[keys[0]])
	} else {
		all[keys[0]], err = withJSONValue(old[keys[0]], keys[1:], change)
	}
	return jsonFile("", all).Content, err
}

// ConsolidatedFile returns the name of the file in which a group may have copies of the metadata below it.
func ConsolidatedFile(p *metadata.Parent) string {
	if p.Zarr2 {
		return ".zmetadata"
	}
	return "zarr.json"
}

// IsConsolidated reports whether the content of ConsolidatedFile has copies of other metadata.
func IsConsolidated(text []byte) bool {
	var o object
	_ = json.Unmarshal(quoteNonFinite(text), &o) // a damaged file hides nothing
	return o.get("zarr_consolidated_format", new(any)) || o.get("consolidated_metadata", new(object))
}
