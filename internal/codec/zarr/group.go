package zarr

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"halorun/internal/files"
)

// maxVariables limits the arrays of a group that are read if it has no consolidated metadata.
const maxVariables = 1024

// variables returns the shape and the attributes of the arrays in a group, by their paths.
func (s Store) variables(n *node) (map[string]*node, error) {
	if n.Format == 2 {
		if _, err := s.Open.load(path.Join(n.folder, ".zmetadata"), &n.Consolidated); err != nil {
			return nil, err
		}
	}
	all := map[string]*node{}
	for name, o := range n.Consolidated.Metadata {
		v, folder := new(node), strings.TrimSuffix(name, "/.zarray")
		if o.get("shape", &v.Shape) {
			v.Attributes, all[folder] = n.Consolidated.Metadata[folder+"/.zattrs"], v
			o.get("attributes", &v.Attributes)
		}
	}
	if len(all) > 0 || s.List == nil {
		return all, nil
	}
	for name, err := range s.List(n.folder) {
		folder := path.Dir(name)
		if files.IsFault(err) {
			return nil, err
		}
		if err != nil || len(all) == maxVariables { // the user can still name an array
			break
		} else if name != nodeFile(folder, n.Format) || folder == "." || strings.Contains(folder, "/") {
			continue
		}
		v, err := s.Open.node(path.Join(n.folder, folder), n.Format, true)
		if err != nil {
			return nil, err
		} else if v != nil {
			all[folder] = v
		}
	}
	return all, nil
}

// images returns the one array of a group that can be an image, as GDAL and xarray write them, or the arrays that
// GDAL has made of bands. A pyramid of GeoZarr stands for its full level, and an array for itself.
func (s Store) images(n *node) ([]*node, error) {
	if levels, full := n.layout(); len(levels) > 0 {
		folder, err := n.childPath(cmp.Or(levels[full].texts("asset")...))
		if err != nil {
			return nil, err
		}
		level, err := s.Open.node(folder, n.Format, true)
		if err != nil {
			return nil, err
		}
		n = cmp.Or(level, &node{Format: n.Format, folder: folder}) // a group of Zarr 2 needs no attributes
	}
	if n.isArray() {
		return []*node{n}, nil
	}
	all, err := s.variables(n)
	if err != nil {
		return nil, err
	}
	var helpers []string
	for _, v := range all {
		helpers = append(helpers, strings.Fields(strings.Join(v.Attributes.texts("coordinates", "bounds"), " "))...)
	}
	for _, name := range helpers {
		delete(all, name)
	}
	maps.DeleteFunc(all, func(_ string, v *node) bool { return len(v.Shape) < 2 })
	names := slices.Sorted(maps.Keys(all))
	if len(names) == 0 {
		return nil, errors.New("the Zarr is a group without OME's multiscales, not one image; add the folder of an array to the path")
	}
	several := severalError(fmt.Sprintf("a group of %d arrays", len(names)), path.Join(n.folder, names[0]))
	arrays := make([]*node, len(names))
	for i := 0; len(names) > 1 && i < len(names); i++ {
		if names[i] = bandFolder(i); all[names[i]] == nil || len(names) > maxVariables {
			return nil, several
		}
	}
	err = s.Each(len(names), func(i int) (err error) {
		arrays[i], err = n.arrayAt(names[i], s.Open, true)
		return err
	})
	if err == nil && slices.ContainsFunc(arrays, func(a *node) bool { return !a.storedAs(arrays[0]) }) {
		err = several
	}
	return arrays, err
}

// bandFolder returns the name that GDAL gives to the array of a band.
func bandFolder(band int) string { return fmt.Sprint("Band", band+1) }

// storedAs reports whether two arrays differ in nothing but their attributes and fill values.
func (n *node) storedAs(other *node) bool {
	a, b := *n, *other
	for _, one := range []*node{&a, &b} {
		one.Attributes, one.Fill, one.folder, one.file, one.fields = nil, nil, "", "", nil
	}
	return reflect.DeepEqual(a, b)
}

// asBands makes an array the first of several, which lie along a new first axis.
func (a *array) asBands(bands []*node) (err error) {
	a.fills = make([][]byte, len(bands))
	for i, n := range bands {
		if a.fills[i], err = a.encode(n.Fill); err != nil {
			return inFile(n.file, err)
		}
	}
	a.strides = slices.Insert(a.strides, 0, a.chunkBytes())
	a.shape, a.chunk = slices.Concat([]int{len(bands)}, a.shape), slices.Concat([]int{1}, a.chunk)
	if s := a.shards; s != nil {
		s.chunks, s.strides = slices.Insert(s.chunks, 0, 1), slices.Insert(s.strides, 0, 0)
	}
	a.folder = path.Join(a.folder, "..")
	if a.folder == "." {
		a.folder = ""
	}
	return nil
}

func (a *array) fillOf(band int) []byte {
	if a.fills != nil {
		return a.fills[band]
	}
	return a.fill
}
