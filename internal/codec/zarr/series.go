package zarr

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"halorun/internal/metadata"
)

// The attributes of groups that have several images.
const plate, well, bioformats = "plate", "well", "bioformats2raw.layout"

// maxSeries limits what metadata may list. The largest plates have 3,456 wells.
const maxSeries = 1 << 18

// Contents lists the images of a Zarr.
type Contents struct {
	Format  int
	Folders []string         // of each image; "" stands for what Store.First reads
	Groups  []metadata.Group // nil unless the images are fields of a plate or well

	root *node // saves requests, if it is not nil
}

// String says which of several images the first one is.
func (c Contents) String() string {
	switch {
	case c.Groups == nil:
		return fmt.Sprintf("series 0 of %d", len(c.Folders))
	case c.Groups[0].Attributes[well] != nil:
		return fmt.Sprintf("field %.80s of the %d in a well", c.Folders[0], len(c.Folders))
	}
	return fmt.Sprintf("field %.80s of the %d in a plate", c.Folders[0], len(c.Folders))
}

// isImage reports whether a node is an array or an OME-Zarr. GeoZarr's multiscales are an object, and OME's a list.
func (n *node) isImage() bool {
	return n.isArray() || n.ome()["multiscales"] != nil && !n.Attributes.get("multiscales", new(object))
}

// parts returns the attribute by which a group has several images, or "", and the paths of its wells or fields.
func (n *node) parts() (kind string, paths []string) {
	var listed struct{ Wells, Images []struct{ Path string } }
	var parts []struct{ Path string }
	switch ome := n.ome(); {
	case n.isImage():
	case ome.get(plate, &listed) && len(listed.Wells) > 0:
		kind, parts = plate, listed.Wells
	case ome.get(well, &listed) && len(listed.Images) > 0:
		kind, parts = well, listed.Images
	case ome[bioformats] != nil:
		kind = bioformats
	}
	for _, part := range parts {
		paths = append(paths, part.Path)
	}
	return kind, paths
}

// Contents returns the series of bioformats2raw's layout, the fields of a plate or well, or the one image.
func (s Store) Contents() (c Contents, err error) {
	n, err := openRoot(s.Root, s.Open)
	if err != nil {
		return c, err
	}
	c.Format, c.root = n.Format, n
	switch kind, paths := n.parts(); kind {
	case plate:
		err = s.listPlate(&c, n, paths)
	case well:
		c.Groups = []metadata.Group{n.group(well)}
		c.Folders, err = n.allBelow(paths)
	case bioformats:
		c.Folders, err = s.listSeries(n)
		if slices.Equal(c.Folders, []string{"0"}) {
			c.Folders[0] = ""
		}
	default:
		c.Folders = []string{""}
	}
	return c, err
}

var errManySeries = unsupportedf("Zarr of more than %d images; add the folder of a part to the path", maxSeries)

func (n *node) group(kind string) metadata.Group {
	return metadata.Group{Path: n.folder, Attributes: map[string]json.RawMessage{kind: n.ome()[kind]}}
}

// allBelow returns the folders of the parts of a group. No part may be the group, another part, or
// lie within another part.
func (n *node) allBelow(paths []string) (folders []string, err error) {
	if len(paths) > maxSeries {
		return nil, errManySeries
	}
	listed := make(map[string]int)
	for _, name := range paths {
		folder, err := n.childPath(name)
		if err != nil {
			return nil, err
		}
		folders = append(folders, folder)
		listed[folder]++
	}
	const deepest = 8
	for i, folder := range folders {
		times, depth := 0, 0
		for ; folder != cmp.Or(n.folder, ".") && depth <= deepest; folder = path.Dir(folder) {
			times, depth = times+listed[folder], depth+1
		}
		if times != 1 || depth > deepest {
			return nil, inFile(n.file, fmt.Errorf("the path %.80q is not that of a folder of its own", paths[i]))
		}
	}
	return folders, nil
}

func (s Store) listPlate(c *Contents, n *node, paths []string) error {
	folders, err := n.allBelow(paths)
	if err != nil {
		return err
	}
	wells, fields := make([]metadata.Group, len(folders)), make([][]string, len(folders))
	var count atomic.Int64
	err = s.Each(len(folders), func(i int) error {
		found, err := s.Open.group(folders[i], n.Format)
		if err != nil {
			return err
		}
		kind, paths := found.parts()
		if kind != well && !isEmptyWell(found) {
			return inFile(found.file, errors.New("it does not describe a well"))
		}
		if count.Add(int64(len(paths))) > maxSeries {
			return errManySeries
		}
		wells[i] = found.group(well)
		fields[i], err = found.allBelow(paths)
		return err
	})
	if err != nil {
		return err
	}
	c.Groups = []metadata.Group{n.group(plate)}
	rows := map[string]bool{".": true}
	for i, one := range wells {
		if row := path.Dir(one.Path); !rows[row] {
			rows[row], c.Groups = true, append(c.Groups, metadata.Group{Path: row})
		}
		c.Groups, c.Folders = append(c.Groups, one), append(c.Folders, fields[i]...)
	}
	if c.Folders == nil {
		return errors.New("the Zarr is a plate whose wells have no images")
	}
	return nil
}

func isEmptyWell(n *node) bool {
	var listed struct{ Images []any }
	return n.ome().get(well, &listed) && len(listed.Images) == 0
}

// listSeries takes the list in the group OME. Without one, series have consecutive numbers.
func (s Store) listSeries(n *node) (folders []string, err error) {
	listing, _ := s.Open.optionalGroup("OME", n.Format) // the numbers do without it
	if listing != nil && listing.ome().get("series", &folders) && len(folders) > 0 {
		return n.allBelow(folders)
	}
	folders = []string{"0"}
	for batch := 1; len(folders) <= maxSeries; batch = min(2*batch, concurrentFiles) {
		found := make([]*node, batch)
		err := s.Each(batch, func(i int) (err error) {
			found[i], err = s.Open.optionalGroup(strconv.Itoa(len(folders)+i), n.Format)
			if errors.Is(err, fs.ErrPermission) { // some servers hide what is missing
				return nil
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		for _, one := range found {
			if one == nil {
				return folders, nil
			}
			folders = append(folders, one.folder)
		}
	}
	return nil, errManySeries
}

// optionalGroup reads the metadata of a folder that cannot be an array, which saves a request in
// Zarr 2.
func (open Opener) optionalGroup(folder string, format int) (*node, error) {
	if format != 2 {
		return open.node(folder, format, true)
	}
	n := &node{Format: format, folder: folder, file: path.Join(folder, ".zattrs")}
	if found, err := open.load(n.file, &n.Attributes); !found {
		return nil, err
	}
	return n, nil
}

func (open Opener) group(folder string, format int) (*node, error) {
	n, err := open.optionalGroup(folder, format)
	if n == nil && err == nil {
		err = fmt.Errorf("damaged Zarr: the group %.80q is missing", folder)
	}
	return n, err
}

// Image reads the metadata of one of the Contents.
func (s Store) Image(c Contents, i int) (*Image, error) {
	switch isFirst := c.Folders[i] == ""; {
	case isFirst && c.root != nil:
		return s.first(c.root)
	case isFirst:
		return s.First()
	}
	n, err := s.Open.group(c.Folders[i], c.Format)
	if err != nil {
		return nil, err
	}
	if !n.isImage() {
		return nil, inFile(n.file, errors.New("it does not describe an image"))
	}
	return s.first(n)
}

// concurrentFiles is how many files of metadata are requested at a time from a distant Zarr.
const concurrentFiles = 32

// Each calls read for the numbers below n, concurrently if files take requests. It returns the first error.
func (s Store) Each(n int, read func(i int) error) error {
	workers := 1
	if s.Remote != nil {
		workers = concurrentFiles
	}
	var next atomic.Int64
	var all sync.WaitGroup
	errs := make([]error, n)
	for range min(workers, n) {
		all.Go(func() {
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				if errs[i] = read(int(i)); errs[i] != nil {
					next.Store(int64(n))
				}
			}
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}
