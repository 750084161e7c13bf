package raster

import "halorun/internal/storage"

// ShapeOf returns what the extension of a name says about where the root file of its image lies.
func ShapeOf(name string) storage.Shape { return ByExtension(name).shape() }

func (f *Format) shape() storage.Shape {
	switch {
	case f.Name == "":
		return storage.AnyShape
	case f.Folder && f.Kind.Folder.Files == "":
		return storage.RootInside
	}
	return storage.OwnRoot
}

// Layouts returns FolderOf of all formats that have many files.
func Layouts() (all []*storage.Folder) {
	for _, f := range Formats() {
		if f.IsBare() || (f.Folder && f.Reads.Parse != nil) { // one for all versions of a format
			all = append(all, FolderOf(f.Name))
		}
	}
	return all
}
