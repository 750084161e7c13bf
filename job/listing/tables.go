package listing

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/storage"
)

// Tables names a table for each image. Its fields are those of a Pattern, but {ext} is the extension of the input.
type Tables struct {
	Root  string // the folder before the first field, as an absolute path or an address
	names *Pattern
}

// TableFields returns where the first part of a path with a field begins, or -1. Other braces are part of a
// plain name, except for a misspelled field in the last part.
func TableFields(name string, groups *Grouping) int {
	known := strings.Join(slices.Concat(ownFields, groups.names()), "|")
	at := regexp.MustCompile(`[^/]*\{((` + known + `)[:}]|[a-z]+\}[^/]*$)`).FindStringIndex(name)
	if at == nil {
		return -1
	}
	return at[0]
}

// ParseTables parses a name that has TableFields. {stem} does not depend on the format of outputs.
func ParseTables(name string, groups *Grouping) (*Tables, error) {
	at := TableFields(name, groups)
	names, err := parseFields(name[at:], groups.names())
	if err != nil {
		return nil, err
	}
	if strings.HasSuffix(name, "}") {
		return nil, fmt.Errorf("%q: end the name with .csv, .parquet or .geojson", name)
	}
	names.format, names.groups = raster.NoImage, groups
	root, err := storage.AbsFolder(cmp.Or(name[:at], "."))
	return &Tables{root, names}, err
}

// Path returns the table of an image. The arguments are those of Pattern.Name.
func (t *Tables) Path(in string, n, page int) (string, error) {
	name, err := t.names.fill(t.names.fieldsOf(in, n, max(1, page)))
	return storage.Join(t.Root, name), err
}
