package listing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/casefold"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
)

// Find is called with each image's path and its name, which is relative to a base folder and uses
// slashes.
type Find func(path, name string) error

// Search says which files are images.
type Search struct {
	// With a Reader, all files count, except those that usually lie beside images. It may be nil.
	Reader *worker.Reader
	// Format is that of the outputs, or "". NIfTI files count only if it is NIfTI.
	Format string
	// FollowLinks makes symbolic links to folders count as folders.
	FollowLinks bool
	Exclude     Exclusions
}

// Walk calls find for each image in dir and its subfolders, sorted by name. Images are regular
// files, or symbolic links to them, that have the extension or content of an image, and Zarr folders. Walk omits
// hidden, temporary and backup files, hidden folders, links that it does not follow, and the folder
// skip. It calls unreadable for each subfolder that it cannot read, and goes on if that returns nil.
// It returns the files that it leaves out because of their format.
func (s Search) Walk(ctx context.Context, dir, skip string, find Find, unreadable func(path string, err error) error) (left Omitted, err error) {
	w := &walker{skips: sameFolderAs(skip), find: find, unreadable: unreadable, left: Omitted{search: s, links: s.folderLinks(skip)}}
	err = w.walk(ctx, dir, "")
	return w.left, err
}

type walker struct {
	skips      func(string, fs.FileInfo) bool
	find       Find
	unreadable func(path string, err error) error
	left       Omitted
}

// walk visits the entries of dir, whose name relative to the first folder is below.
func (w *walker) walk(ctx context.Context, dir, below string) error {
	entries, err := os.ReadDir(dir)
	switch {
	case ctx.Err() != nil, err != nil && below == "":
		return cmp.Or(context.Cause(ctx), err)
	case err != nil && slices.Contains(systemFolders, filepath.Base(dir)):
		return nil
	case err != nil:
		return w.unreadable(dir, err)
	}

	for _, e := range entries {
		path, name := dir+string(filepath.Separator)+e.Name(), below+e.Name()
		switch target := targetType(path, e); {
		case isTemporary(e.Name()):
			w.left.noteUpdates(path, name)
		case w.left.search.Exclude.Has(path, name):
		case e.IsDir(), target.IsDir() && w.left.links.follows(path):
			if st, missing := os.Stat(path); missing == nil && w.skips(path, st) {
				break
			}
			if local.ZarrRoot(path) != "" {
				err = w.find(path, name)
			} else {
				err = w.walk(ctx, path, name+"/")
			}
		case target.IsRegular() && w.left.takesFile(ctx, path):
			err = w.find(path, name)
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx) // otherwise files may have been left out
}

// systemFolders lists folders that file systems and operating systems reserve for themselves.
var systemFolders = []string{"lost+found", "System Volume Information", "$RECYCLE.BIN"}

func (f *Omitted) takesFile(ctx context.Context, path string) bool {
	return f.takes(path, exists, func() (string, error) { return content(ctx, path) })
}

// takes reports whether a file is an image to compute, and counts it if not. content returns its format.
func (f *Omitted) takes(path string, exists func(string) bool, content func() (string, error)) bool {
	reader := f.search.Reader
	switch {
	case strings.HasSuffix(path, "~"):
		return false
	case isImageName(path), reader.GroupsFiles(): // such a reader chooses by content
		return true
	case isBackup(path):
		f.backups.add("." + extension(path))
		return false
	case raster.IsCameraRawName(path) && reader == nil, isVideoName(path) && (reader == nil || reader.Name != "video"):
		f.add(path)
		return false
	case isSidecar(path, exists):
		f.sidecars.add("." + extension(path))
		return false
	case reader != nil:
		ext := cmp.Or(extension(strings.TrimSuffix(path, ".gz")), extension(path))
		inSlide := exists(filepath.Dir(path) + ".mrxs") // its folder has the tiles
		return !inSlide && !slices.Contains(notImages, ext) && !slices.Contains([]string{"aux", "hdr", "py", "pyc"}, ext)
	case raster.ByExtension(path).Scan:
		return f.takesScan(raster.ByExtension(path).Name)
	}
	f.HasArrays = f.HasArrays || strings.HasSuffix(path, ".npy")
	format, err := content()
	other, _ := errors.AsType[*raster.FormatError](err)
	switch {
	case err == nil && raster.Named(format).Scan:
		return f.takesScan(format)
	case err == nil:
		return !raster.Named(format).Data // arrays are often no images
	case errors.As(err, new(*raster.CameraRawError)):
		f.formats.add("camera raw")
	case other != nil && other.Links && raster.ByExtension(path).Title == other.Kind:
		f.linking = true
		f.formats.add(fmt.Sprintf(".%s (%s)", extension(path), other.Kind))
	case other == nil || other.Kind == "":
		f.add(path)
	case slices.Contains(unsupportedExtensions, extension(path)):
		f.formats.add(fmt.Sprintf(".%s (%s)", extension(path), other.Kind))
	default: // DICOM files often have numbers in place of an extension
		f.formats.add(other.Kind)
	}
	return false
}

// takesScan reports whether NIfTI files are inputs, and counts one if not.
func (f *Omitted) takesScan(format string) bool {
	takes := raster.Named(f.search.Format).Scan
	if !takes {
		f.nifti.add("." + format)
	}
	return takes
}

// isSidecar reports whether a file has GDAL's mask or overviews of another file. Both are TIFFs.
func isSidecar(path string, exists func(string) bool) bool {
	ext := extension(path)
	return (ext == "msk" || ext == "ovr") && exists(strings.TrimSuffix(path, filepath.Ext(path)))
}

// isTemporary reports whether a name is that of a hidden, backup or incomplete file.
func isTemporary(name string) bool {
	if strings.HasPrefix(name, ".") || strings.HasSuffix(name, "~") {
		return true
	}
	switch strings.ToLower(filepath.Ext(name)) {
	case ".tmp", ".temp", ".part", ".partial", ".crdownload", ".swp":
		return true
	}
	return false
}

// isImageName reports whether a name has the extension of an image that package raster reads.
// Files with nothing but samples, such as .npy, are often no images.
func isImageName(name string) bool {
	f := raster.ByExtension(name)
	return f.Name != "" && !f.Data && !f.Scan && !f.Ambiguous && !f.Links()
}

// isBackup reports whether a name is that of an image, followed by what programs add to the names of
// the copies that they make before they change a file.
func isBackup(name string) bool {
	for _, suffix := range []string{"_original", ".bak", ".backup", ".old", ".orig"} { // exiftool adds _original
		if original, ok := strings.CutSuffix(name, suffix); ok && (isImageName(original) || raster.IsCameraRawName(original)) {
			return true
		}
	}
	return false
}

// extension returns the extension of a name in lower case, without its dot.
func extension(name string) string {
	return strings.ToLower(strings.TrimPrefix(filepath.Ext(name), "."))
}

// content returns the format of a file, as raster.Recognise does.
func content(ctx context.Context, path string) (string, error) {
	f, err := local.Open(ctx, path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return raster.Recognise(f, raster.Options{})
}

// sameFolderAs returns a function that recognises a folder, which may be missing.
func sameFolderAs(folder string) func(path string, st fs.FileInfo) bool {
	own, missing := os.Stat(folder)
	folder, _ = platform.Abs(folder)
	return func(path string, st fs.FileInfo) bool {
		path, _ = platform.Abs(path)
		return missing == nil && (os.SameFile(st, own) || casefold.Same(path, folder))
	}
}
