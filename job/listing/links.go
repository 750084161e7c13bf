package listing

import (
	"context"
	"errors"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/ranks/folder"
)

// allowsReferences reports whether the name of one of many images allows references to other files: it is that of a
// Zarr folder, or has the extension of its format. So a VRT that is named x.tif leads nowhere.
func allowsReferences(ctx context.Context, s anywhere.Store, path, root string) bool {
	format := raster.ByExtension(path)
	if isZarr(path, root) {
		format = raster.Named("ome-zarr")
	}
	if !format.MayLink() {
		return false
	}
	f, err := storage.Open(ctx, s, root)
	if err != nil {
		return s.IsRemote(root) // the survey reports the error
	}
	defer f.Close()
	f.Object = storage.Linked(f.Object, s, root)
	in := raster.Named(raster.FormatIn(f, raster.Options{}))
	return in.Name == format.Name || !in.Links()
}

// isZarr reports whether the root file of an image lies within the image.
func isZarr(path, root string) bool {
	return root != path && strings.HasPrefix(root, strings.TrimRight(path, "/")+"/")
}

// Open opens an image as a job on many images does.
func Open(ctx context.Context, s anywhere.Store, path string) (storage.File, error) {
	root, err := s.Root(ctx, path, raster.ShapeOf)
	if err != nil {
		return storage.File{}, err
	}
	if allowsReferences(ctx, s, path, root) {
		return s.OpenInput(ctx, path, raster.ShapeOf)
	}
	return storage.Open(ctx, s, path)
}

// mayJoin reports whether the name of an image is that of an OME-TIFF, and its output may need further files.
func (c *Catalog) mayJoin(path string) bool {
	_, ext := raster.SplitName(path, true)
	if c.Reading == nil || !raster.Named("ome-tiff").Fits(strings.TrimPrefix(ext, ".")) {
		return false
	}
	o := c.Reading(path)
	return o.Planes != "" || o.Rearranges() || o.Policy.JoinsChannels
}

// joins reports whether the input is one file of an OME-TIFF in several, and stands for all of
// them.
func (c *Catalog) joins(ctx context.Context, e *folder.Entry) bool {
	if !c.mayJoin(e.In) {
		return false
	}
	f, err := e.Open(ctx)
	if err != nil {
		return false // a thread reports it
	}
	defer f.Close()
	f.Object = storage.Linked(f.Object, e.Store, e.In)
	return raster.JoinsFiles(f, c.Reading(e.In))
}

// joinedFiles returns the paths of all files of a multi-file OME-TIFF, if the entry stands for all
// of them (Entry.Joins). Otherwise it returns nil.
func joinedFiles(e *folder.Entry) map[string]string {
	if !e.Joins {
		return nil
	}
	return inputFiles(e)
}

// survey completes the entry of an image that has many files. A *raster.InputError says why the files cannot be
// listed.
func (c *Catalog) survey(ctx context.Context, e *folder.Entry) (err error) {
	root := e.In
	if e.Tag == "" { // otherwise it is an object, and so not a Zarr
		if root, err = e.Store.Root(ctx, e.In, raster.ShapeOf); err != nil {
			return &raster.InputError{Err: err}
		}
	}
	e.Joins = c.joins(ctx, e)
	behind, err := c.Reader.Behind(ctx, e.In)
	if err != nil {
		return &raster.InputError{Err: err}
	}
	if behind == nil && !e.Joins && !c.Only && !allowsReferences(ctx, e.Store, e.In, root) {
		return nil
	}
	if e.Links, err = links.Survey(ctx, e.Store, root, behind...); err != nil && (c.Reader == nil || behind != nil) {
		return &raster.InputError{Err: err}
	}
	switch {
	case err != nil: // Halorun cannot follow its references, and the reader names no file
		e.Links = nil
	case e.Links != nil:
		e.Size, e.ModTime, e.Tag = e.Links.Bytes, e.Links.ModTime, ""
	case isZarr(e.In, root):
		return &raster.InputError{Err: errors.New("the folder has the files of a Zarr, but they describe no image")}
	}
	return nil
}
