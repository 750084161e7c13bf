package job

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// sidecars finds the files beside images in which GIS programs keep positions and masks. No job writes
// them, and only JPEG 2000 reads one. The launcher looks for them, because ranks may see only a copy of an image.
type sidecars struct {
	store anywhere.Store
	read  raster.Options
	// folders says for each folder whether it may have sidecars, which spares most images the search.
	// If it is nil, no folder is listed.
	folders map[string]bool
	listed  func(address string) bool // nil: addresses have no sidecars
}

// notices returns a notice for each sidecar of an image. They name only extensions, so that a folder's
// images share them.
func (s sidecars) notices(path string) (notices []string) {
	exists := sourceOf(s.store, path).sidecarLookup(s, path)
	if exists == nil || s.read.Reader != nil { // its library may read them
		return nil
	}
	look := func(what, remedy, base string, extensions ...string) {
		for _, ext := range extensions {
			if slices.ContainsFunc([]string{base + ext, base + strings.ToUpper(ext)}, func(name string) bool { return name != path && exists(name) }) {
				notices = append(notices, fmt.Sprintf("%s (%s) dropped: files beside an image are not read; %s", what, ext, remedy))
			}
		}
	}
	look("mask", "gdalwarp -dstalpha makes alpha of a mask", path, ".msk")
	dropsFacts := s.read.Stripped() == metadata.StripAll
	computesWithFacts := s.read.Unscale || s.read.Nodata == raster.NodataFile || s.read.Nodata == raster.NodataAlpha
	if raster.ByExtension(path).Reads.Refers.Sidecar == "" && (!dropsFacts || computesWithFacts) {
		look("GDAL's metadata", "option reader=gdal reads any CRS, nodata or scale in it", path, ".aux.xml")
	}
	if dropsFacts {
		return notices
	}
	const embed = "convert the image to a GeoTIFF with gdal_translate first"
	stem := strings.TrimSuffix(path, filepath.Ext(path))
	look("world file", embed, stem, raster.WorldExtensions(path)...)
	look("coordinate system", embed+", and name the file with -a_srs", stem, ".prj")
	look("georeferencing", embed, stem, ".tab", ".rpb", "_rpc.txt")
	return notices
}

func (remoteInputs) sidecarLookup(s sidecars, _ string) func(string) bool { return s.listed }

func (diskInputs) sidecarLookup(s sidecars, path string) func(string) bool {
	if !s.folderMayHaveAny(storage.Dir(path)) {
		return nil
	}
	return func(name string) bool {
		st, err := os.Stat(name)
		return err == nil && !st.IsDir()
	}
}

// sidecarEnds has the ends of all names that notices looks for.
var sidecarEnds = []string{".msk", "w", ".wld", ".prj", ".tab", ".rpb", "_rpc.txt", ".aux.xml"}

func (s sidecars) folderMayHaveAny(dir string) bool {
	if s.folders == nil {
		return true
	}
	some, known := s.folders[dir]
	if !known {
		some = mayHaveSidecars(dir)
		s.folders[dir] = some
	}
	return some
}

// mayHaveSidecars reads a folder in portions, since it may have millions of names.
func mayHaveSidecars(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return true
	}
	defer f.Close()

	isSidecar := func(name string) bool {
		name = strings.ToLower(name)
		return slices.ContainsFunc(sidecarEnds, func(end string) bool { return strings.HasSuffix(name, end) })
	}
	for {
		names, err := f.Readdirnames(1000)
		if err != nil || slices.ContainsFunc(names, isSidecar) {
			return err != io.EOF
		}
	}
}

// staleSidecars returns a notice if GDAL would combine a new OUTPUT with files that were made for an earlier one.
func staleSidecars(output string) (notice string) {
	var found []string
	for _, ext := range []string{".ovr", ".msk", ".aux.xml"} {
		if _, err := os.Lstat(output + ext); err == nil {
			found = append(found, output+ext)
		}
	}
	if found == nil {
		return ""
	}
	return fmt.Sprintf("remove %s: GDAL and QGIS would show the overviews, mask or statistics of an earlier %s", strings.Join(found, " and "), output)
}
