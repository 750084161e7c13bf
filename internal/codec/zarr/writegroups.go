package zarr

import (
	"encoding/json"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

const layoutKey = "bioformats2raw.layout"

// plainPath reports whether a path from another file names something inside the folder.
func plainPath(name string) bool { return name != "." && fs.ValidPath(name) }

// parentGroupFiles returns the files of the groups around the series, the root last.
func (w *StackWriter) parentGroupFiles(images []*Writer) []pyramid.Entry {
	switch {
	case w.Groups != nil:
		return w.plate()
	case len(images) == 1:
		return nil
	}
	var paths []string
	var listed []metadata.ListedImage
	for i, m := range images {
		paths = append(paths, strings.TrimSuffix(w.images[i].folder, "/"))
		listed = append(listed, metadata.ListedImage{Name: w.Series[i].Name, Width: m.Width, Height: m.Height, Type: m.Type, Axes: m.Axes})
	}
	files := images[0].groupFiles("OME/", jsonObject{"series": paths}, jsonObject{})
	if text := metadata.ListImages(listed); text != nil {
		files = append(files, pyramid.Entry{Name: "OME/METADATA.ome.xml", Content: text})
	}
	return append(files, images[0].groupFiles("", jsonObject{layoutKey: 3}, jsonObject{})...)
}

// plate returns the files of the wells, the rows and the plate.
func (w *StackWriter) plate() (files []pyramid.Entry) {
	first, groups := w.images[0].Writer, make(map[string]jsonObject) // by folder
	for _, series := range w.Series {
		for parent := path.Dir(series.Path); parent != "."; parent = path.Dir(parent) {
			groups[parent+"/"] = jsonObject{}
		}
	}
	groups[""] = jsonObject{}
	for _, g := range w.Groups {
		folder := strings.TrimPrefix(g.Path+"/", "/")
		if groups[folder] == nil && plainPath(g.Path) { // a well without fields
			groups[folder] = jsonObject{}
		}
		for _, key := range []string{"plate", "well"} {
			var content map[string]json.RawMessage
			if json.Unmarshal(g.Attributes[key], &content) != nil || content == nil || groups[folder] == nil {
				continue
			}
			delete(content, "version") // 0.5 has one for the whole group
			if first.Zarr2 {
				content["version"] = json.RawMessage(`"0.4"`)
			}
			groups[folder][key] = content
		}
	}
	for _, folder := range slices.Backward(slices.Sorted(maps.Keys(groups))) {
		files = append(files, first.groupFiles(folder, groups[folder], jsonObject{})...)
	}
	return files
}

// groupFiles returns the files of a group, whose folder has a slash or is "". It adds the attributes that OME
// defines to the others.
func (w *Writer) groupFiles(folder string, ome, attributes jsonObject) []pyramid.Entry {
	if w.Zarr2 {
		maps.Copy(attributes, ome)
		return []pyramid.Entry{jsonFile(folder+".zgroup", jsonObject{"zarr_format": 2}), jsonFile(folder+".zattrs", attributes)}
	}
	if len(ome) > 0 {
		ome["version"], attributes["ome"] = "0.5", ome
	}
	return []pyramid.Entry{jsonFile(folder+"zarr.json", jsonObject{"zarr_format": 3, "node_type": "group", "attributes": attributes})}
}
