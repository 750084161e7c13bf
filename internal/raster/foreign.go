package raster

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"halorun/internal/codec/tiff"
)

const (
	byGDAL       = "'gdal_translate' makes a TIFF of it"
	byBioFormats = "'bfconvert' of Bio-Formats makes a TIFF of it"
	byMagick     = "ImageMagick's 'convert' makes a PNG of it"
)

// A DICOM file has this mark after 128 bytes that are free for other uses.
const dicomAt, dicomMark = 128, "DICM"

// foreign lists well-known formats that Halorun does not read. Their beginnings are patterns of package path.
var foreign = []struct {
	kind, advice string
	begins       []string
}{
	{"DICOM", "'dcmj2pnm' or " + byMagick, []string{strings.Repeat("?", dicomAt) + dicomMark, "\b\x00[\x00\x05\b\x16]\x00[\x04\nCU][\x00SLI]"}},
	{"JPEG XL", "'djxl' or " + byMagick, []string{"????JXL ", "\u00ff\n"}},
	{"HTJ2K", byGDAL, []string{"????jP  ????????ftypjph "}},
	{"Motion JPEG 2000 or JPM", byMagick, []string{"????jP  "}},
	{"FITS", "'vips copy' or " + byGDAL, []string{"SIMPLE  ="}},
	{"NITF", byGDAL, []string{"NITF0"}},
	{"ERDAS Imagine", byGDAL, []string{"EHFA_HEADER_TAG"}},
	{"CZI", byBioFormats, []string{"ZISRAWFILE"}},
	{"ND2", byBioFormats, []string{"\u00da\u00ce\u00be\n"}},
	{"NRRD", byBioFormats, []string{"NRRD000"}},
	{"OpenEXR", byMagick, []string{"v?1\x01"}},
	{"Photoshop", byMagick, []string{"8BPS"}},
	{"PDF", "'pdftoppm' makes pictures of it", []string{"%PDF"}},
	{"SVG", "'rsvg-convert' makes a PNG of it", []string{"<svg"}},
}

// FormatError says that a file is in no format that Halorun reads.
type FormatError struct {
	Kind string // such as DICOM; "" if unknown
	// Links means that the format is known, but that this file's references must not be followed.
	Links bool
	what  string
}

func (e *FormatError) Error() string {
	if e.Links {
		return fmt.Sprintf("unsupported format (%s): %v", e.Kind, errNoLinks)
	}
	return fmt.Sprintf("unsupported format (%s); supported: %s, and raw pictures with option geometry", e.what, Titles("and", recognisable))
}

// unsupported returns the error for a file that begins so.
func unsupported(begin []byte) *FormatError {
	runes := make([]rune, len(begin)) // a character for each byte, because * and ? stand for characters
	for i, b := range begin {
		runes[i] = rune(b)
	}
	text := strings.ReplaceAll(string(runes), "/", "_") // which * does not stand for
	for _, f := range foreign {
		for _, pattern := range f.begins {
			if matches, _ := path.Match(pattern+"*", text); matches {
				return &FormatError{Kind: f.kind, what: f.kind + "; " + f.advice}
			}
		}
	}
	return &FormatError{what: fmt.Sprintf("the file begins with %q", begin[:min(8, len(begin))])}
}

// unlessPolygons replaces a *FormatError if the file has the name of polygons. Their first bytes may be those of any JSON,
// XML or database.
func unlessPolygons(name string, err error) error {
	polygons := []string{".fgb", ".geojson", ".gml", ".gpkg", ".kml", ".shp"}
	if !errors.As(err, new(*FormatError)) || !slices.Contains(polygons, strings.ToLower(path.Ext(name))) {
		return err
	}
	return fmt.Errorf("polygons are not supported; draw them into a picture first, as with: gdal_rasterize -a FIELD -ot UInt32 -tr XRES YRES %s zones.tif",
		target{name: name}.forGDAL())
}

// disguisedDICOM reports whether a DICOM file only begins like a TIFF. Some files are valid as both.
func disguisedDICOM(begin []byte, src *io.SectionReader) bool {
	if !isTIFF(begin) || !hasPrefix(begin[min(dicomAt, len(begin)):], dicomMark) {
		return false
	}
	_, err := tiff.Describe(src, src.Size())
	return err != nil
}
