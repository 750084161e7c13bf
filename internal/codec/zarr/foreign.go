package zarr

import (
	"encoding/json"
	"maps"
	"path"
	"slices"
)

// ForeignAttribute returns the name of an attribute that Writer would not put into a file of a Zarr, or "". It
// calls read only for files that can have attributes.
func ForeignAttribute(name string, read func() []byte) string {
	type object = map[string]json.RawMessage
	inside := func(text []byte) (o object) {
		_ = json.Unmarshal(text, &o) // a damaged file has no attributes to lose
		return o
	}
	var attributes object
	switch path.Base(name) {
	case "zarr.json":
		attributes = inside(inside(read())["attributes"])
	case ".zattrs":
		attributes = inside(read())
	}
	keys := slices.Concat(slices.Sorted(maps.Keys(attributes)), slices.Sorted(maps.Keys(inside(attributes["ome"]))))
	for _, key := range keys {
		if !slices.Contains([]string{"ome", "version", "multiscales", "omero", "nodata"}, key) {
			return key
		}
	}
	return ""
}
