package raster

import "halorun/internal/storage"

// ShapeOf returns what the extension of a name says about where the root file of its image lies.
func ShapeOf(name string) storage.Shape {
	switch f := ByExtension(name); {
	case f.Name == "":
		return storage.AnyShape
	case f.Folder && f.kind.folder.Files == "":
		return storage.RootInside
	}
	return storage.OwnRoot
}

// Layouts returns FolderOf of all formats that have many files.
func Layouts() []*storage.Folder { return []*storage.Folder{FolderOf("ome-zarr"), FolderOf("dzi")} }
