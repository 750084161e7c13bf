package formats

import (
	"io"
	"io/fs"
	"iter"
	"path"
	"strings"

	"halorun/internal/codec/zarr"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// zarrScope has only metadata and chunks, so that a log or a draft within the folder does not change the image.
// An array also has the variables of its group that say where it lies.
func zarrScope(src *io.SectionReader, _ raster.Options) (*raster.Scope, error) {
	scope := new(raster.Scope)
	return scope, addZarr(scope, src, "")
}

// listedZarrs implements Linking.Listed.
func listedZarrs(s *raster.Scope, _ raster.Options) func(*io.SectionReader, string) error {
	return func(root *io.SectionReader, name string) error {
		return addZarr(s, root, strings.TrimSuffix(name, path.Base(name)))
	}
}

// addZarr adds the Zarr with a root file. Its folder is "" or ends with a slash.
func addZarr(s *raster.Scope, root *io.SectionReader, folder string) error {
	r, err := zarrStore(root, raster.Options{}).References()
	if s.Takes == nil {
		s.Takes, s.ForeignFolder = BelongsToZarr, zarr.LabelsFolder
	}
	if !r.OME { // an array may have that name
		s.ForeignFolder = ""
	}
	add := func(to, links []string) []string {
		for _, link := range links {
			if _, err := storage.Resolve(raster.LinksOf(root).File.Name(), link); err == nil {
				to = append(to, folder+link)
			}
		}
		return to
	}
	s.Folders, s.Names = add(append(s.Folders, folder), r.Folders), add(s.Names, r.Files)
	s.Around = add(s.Around, r.Groups)
	return err
}

// BelongsToZarr reports whether a file or folder in a Zarr may, by its name, be or hold chunks or metadata.
func BelongsToZarr(name string, folder bool) bool {
	switch {
	case folder:
		return !strings.HasPrefix(name, ".")
	case name == "zarr.json", name == ".zarray", name == ".zattrs", name == ".zgroup", name == ".zmetadata", name == "METADATA.ome.xml":
		return true
	}
	return strings.Trim(name, "c.0123456789") == ""
}

// describesArray chooses the metadata of arrays, and leaves out the folders of chunks.
func describesArray(name string, folder bool) bool {
	if folder {
		return BelongsToZarr(name, true) && name != "c"
	}
	return name == "zarr.json" || name == ".zarray"
}

// listZarr yields the names of the chunks and metadata below a folder.
func listZarr(root source.File) zarr.Lister {
	return func(folder string) iter.Seq2[string, error] {
		return storage.LinksIn(root.Context, root.Object, folder, BelongsToZarr)
	}
}

// listChunks yields the files below an array's folder, to find out which chunks are stored. A file
// that is accepted but never listed is a broken link. The sequence then ends with an error, so that
// the chunk is not taken for empty space and reading reports it.
func listChunks(root source.File, folder string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		unlisted := 0
		takes := func(name string, folder bool) bool {
			taken := BelongsToZarr(name, false) || strings.HasPrefix(name, "Band")
			if taken && !folder {
				unlisted++
			}
			return taken
		}
		for name, err := range storage.LinksIn(root.Context, root.Object, folder, takes) {
			unlisted--
			if !yield(name, err) || err != nil {
				return
			}
		}
		if unlisted != 0 {
			yield("", fs.ErrNotExist)
		}
	}
}
