package listing

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/readable"
)

// unsupportedExtensions lists the extensions of images in formats of other programs.
var unsupportedExtensions = []string{
	"ai", "avifs", "cin", "dds", "dib", "dpx", "emf", "eps", "exr", "fits", "hdr", "heics", "ico",
	"jhc", "jph", "jpm", "jxl", "jxr", "pcx", "pdf", "psb", "psd", "qoi", "sgi", "svg", "svgz", "tga", "wmf", "xbm", "xcf", "xpm",
	"czi", "dcm", "dicom", "ecw", "fts", "fz", "ima", "lif", "mng", "mrc", "mrxs", "nd2", "nrrd", "ntf", "sid", "vrt",
	"bil", "bip", "bsq", "h5", "hdf", "hdf5", "nc", "nc4",
}

// isVideoName reports whether a name has one of the commonest extensions of videos. These lie beside photographs, so only
// the reader video takes them from a folder.
func isVideoName(name string) bool {
	return slices.Contains([]string{"avi", "mkv", "mov", "mp4"}, extension(name))
}

// Omitted counts the images of a folder that are left out because of their format, backup
// copies, masks and overviews of other images, and files that refer to others.
type Omitted struct {
	HasArrays bool  // there are .npy files, which Lines does not mention
	updated   kinds // subfolders that are not left out, although they hold results
	unused    int   // files that the reader has put into no image

	formats, nifti, backups, sidecars kinds
	linking                           bool // some of formats refer to other files
	links                             folderLinks
	search                            Search
}

// kinds counts files by their kind.
type kinds struct {
	files int
	names []string // sorted, such as .cr2
}

func (k *kinds) add(name string) {
	k.files++
	if i, known := slices.BinarySearch(k.names, name); !known {
		k.names = slices.Insert(k.names, i, name)
	}
}

func (k *kinds) String() string { return strings.Join(k.names, ", ") }

// add counts a file if it is an image, by its extension.
func (f *Omitted) add(name string) {
	if ext := extension(strings.TrimSuffix(name, ".gz")); slices.Contains(unsupportedExtensions, ext) || raster.IsCameraRawName(name) || isVideoName(name) {
		f.formats.add("." + ext)
	}
}

// UpdatesName begins the names of the journals of option update.
const UpdatesName = ".halorun-update-"

// noteUpdates remembers the subfolder of a file if that is such a journal.
func (f *Omitted) noteUpdates(file, name string) {
	folder, base := path.Split(name)
	if folder != "" && strings.HasPrefix(base, UpdatesName) && !f.search.Exclude.Has(file, name) {
		f.updated.add(path.Clean(folder))
	}
}

// Lines tells users which files are left out.
func (f *Omitted) Lines() (lines []string) {
	if n := f.formats.files; n > 0 {
		formats := "its format"
		if n > 1 {
			formats = "their format"
		}
		if len(f.formats.names) > 1 {
			formats += "s"
		}
		text := "%s left out, because Halorun cannot read %s without --reader: %s"
		if f.linking {
			text = "%s left out because of %s: %s; to read a .vrt or .dzi, name it by a pattern or in a list"
		}
		lines = append(lines, fmt.Sprintf(text, readable.Count(n, "file"), formats, &f.formats))
	}
	if n := len(f.links.skipped); n > 0 {
		why := "; to take such links, add --follow-links"
		if f.links.follow {
			why = ": --follow-links follows each link once, and none into a loop or into OUTPUT"
		}
		lines = append(lines, readable.Count(n, "link to a folder or Zarr", "links to folders or Zarrs")+" left out"+why)
	}
	if names := f.updated.names; names != nil {
		flags, escaper := "", strings.NewReplacer("*", `\*`, "?", `\?`, "[", `\[`, `\`, `\\`)
		for _, name := range names[:min(len(names), 8)] {
			flags += " --exclude " + readable.Shell(escaper.Replace(name))
		}
		lines = append(lines, "INPUT includes the results of another job with --update; to leave them out, add"+flags)
	}
	if f.unused > 0 {
		lines = append(lines, readable.Count(f.unused, "file")+" left out, in which the reader finds no image")
	}
	if n := f.nifti.files; n > 0 {
		remedy := "use a pattern that names the extension, such as 'scans/*.nii.gz'"
		if f.search.Format != raster.NoImage {
			remedy = "add --format nii.gz, or " + remedy
		}
		lines = append(lines, fmt.Sprintf("%s left out: %s; to take NIfTI, %s", readable.Count(n, "file"), &f.nifti, remedy))
	}
	if n := f.backups.files; n > 0 {
		lines = append(lines, fmt.Sprintf("%s left out: %s", readable.Count(n, "backup copy", "backup copies"), &f.backups))
	}
	if n := f.sidecars.files; n > 0 {
		lines = append(lines, fmt.Sprintf("%s with masks or overviews left out: %s", readable.Count(n, "file"), &f.sidecars))
	}
	return lines
}
