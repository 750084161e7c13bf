package listing

import (
	"context"
	"errors"
	"path"
	"path/filepath"
	"slices"
	"unicode/utf8"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/worker"
	"halorun/ranks/folder"
)

// GroupByReader lets the Reader sort files into images, and counts the other files in left. The path of an image is its
// name in the folder of its files. So it stays the same if files are added or removed.
func (c *Catalog) GroupByReader(ctx context.Context, files []Found, left *Omitted) (groups []*Group, _ error) {
	var paths []string
	for _, f := range files {
		if !utf8.ValidString(f.Path) {
			return nil, &Clash{In: f.Path, Why: "this reader needs names in UTF-8; rename the file"}
		}
		paths = append(paths, f.Path)
	}
	paths, err := Absolute(paths)
	if err != nil || paths == nil {
		return nil, err
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(paths)))
	images, err := c.Reader.GroupFiles(ctx, sorted, c.headers(ctx, sorted))
	if err != nil {
		return nil, err
	}

	names := make(map[string]string)
	for i, f := range files {
		names[paths[i]] = f.Name
	}
	for _, image := range images {
		own, first := storage.Join(image.Dir, image.Name), image.Files[0]
		beside, _ := filepath.Rel(filepath.Dir(first), own) // both are absolute
		name := path.Join(path.Dir(names[first]), beside)
		if !filepath.IsLocal(name) { // a list has named files outside its folder
			name = image.Name
		}
		groups = append(groups, &Group{Found: Found{own, name}, Images: worker.NewImages(image)})
	}
	for _, image := range images {
		for _, file := range image.Files {
			delete(names, file)
		}
	}
	left.unused = len(names)
	return groups, nil
}

// readerEntry describes a group that the Reader has found.
func (c *Catalog) readerEntry(ctx context.Context, path string, images *worker.Images) (e folder.Entry, err error) {
	e = folder.Entry{In: path, Store: c.Store, Images: images}
	if reason := images.All[0].Error; reason != "" {
		return e, &raster.InputError{Err: errors.New(reason)}
	}
	if e.Links, err = links.Survey(ctx, listedStore{c.Store, c}, images.Root(), images.Files()...); err != nil {
		return e, &raster.InputError{Err: err}
	}
	e.Size, e.ModTime = e.Links.Bytes, e.Links.ModTime
	return e, nil
}
