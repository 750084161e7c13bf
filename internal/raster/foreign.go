package raster

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

const (
	byGDAL       = "'gdal_translate' makes a TIFF of it"
	byBioFormats = "'bfconvert' of Bio-Formats makes a TIFF of it"
	byMagick     = "ImageMagick's 'convert' makes a PNG of it"
)

// These name the reader for a format. Each is a clause of its own, which a server leaves out.
const (
	viaGDAL      = "option reader=gdal opens it; "
	viaOpenSlide = "option reader=openslide opens a slide; "
	viaBioio     = "option reader=bioio opens it; "
	viaDICOM     = "option reader=dicom opens it; "
	viaVideo     = "option reader=video opens it; "
	viaLibrary   = "option reader=@FILE opens it with a library in Python; "
	byVips       = "'vips copy' makes a TIFF of it"
)

// A DICOM file has this mark after 128 bytes that are free for other uses.
const dicomAt, dicomMark = 128, "DICM"

// foreign lists well-known formats that Halorun does not read. Their beginnings are patterns of package path.
var foreign = []struct {
	kind   string
	remedy notice.Text
	begins []string
}{
	{"DICOM", viaDICOM + "'dcm2niix' makes a NIfTI of it", []string{strings.Repeat("?", dicomAt) + dicomMark, "\b\x00[\x00\x05\b\x16]\x00[\x04\nCU][\x00SLI]"}},
	{"JPEG XL", viaGDAL + "'djxl' or " + byMagick, []string{"????JXL ", "\u00ff\n"}},
	{"HTJ2K", viaGDAL + byGDAL, []string{"????jP  ????????ftypjph "}},
	{"Motion JPEG 2000 or JPM", viaLibrary + byMagick, []string{"????jP  "}},
	{"FITS", viaGDAL + "'vips copy' or " + byGDAL, []string{"SIMPLE  ="}},
	{"NITF", viaGDAL + byGDAL, []string{"NITF0"}},
	{"ERDAS Imagine", viaGDAL + byGDAL, []string{"EHFA_HEADER_TAG"}},
	{"ENVI header", "option reader=gdal opens the data file beside it; 'gdal_translate' makes a TIFF of that file", []string{"ENVI[\r\n ]"}},
	{"CZI", viaBioio + byBioFormats, []string{"ZISRAWFILE"}},
	{"ND2", viaBioio + byBioFormats, []string{"\u00da\u00ce\u00be\n"}},
	{"LIF", viaBioio + byBioFormats, []string{"p\x00\x00\x00????\\*"}},
	{"NetCDF", viaGDAL + byGDAL, []string{"CDF[\x01\x02\x05]"}},
	{"HDF5 or NetCDF-4", "option reader=@FILE opens it with h5py, as in docs/data/readers.md; " + viaGDAL + byGDAL, []string{"\u0089HDF\r\n"}},
	{"HDF4", viaGDAL + byGDAL, []string{"\x0e\x03\x13\x01"}},
	{"GRIB", viaGDAL + byGDAL, []string{"GRIB"}},
	{"Hamamatsu VMS or VMU", viaOpenSlide + byVips, []string{"\\[Virtual Microscope Specimen", "\\[Uncompressed Virtual Microscope"}},
	{"video", viaVideo + "'ffmpeg' makes images of it", []string{
		"????ftyp", "????moov", "????mdat", "????wide", "\x1aE\u00df\u00a3", "RIFF????AVI ", "\x00\x00\x01[\u00ba\u00b3]", "FLV\x01", "0&\u00b2u", "YUV4MPEG2",
		"\x06\x0e+4\x02\x05", strings.Repeat("G"+strings.Repeat("?", 187), 2) + "G", "????" + strings.Repeat("G"+strings.Repeat("?", 191), 2) + "G",
		"\x00\x00\x00\x01[\x06\t'@Gg]", "DKIF", "--*[Tt]ype: image_jpeg",
	}},
	{"NRRD", viaLibrary + byBioFormats, []string{"NRRD000"}},
	{"OpenEXR", viaLibrary + byMagick, []string{"v?1\x01"}},
	{"Photoshop", viaLibrary + byMagick, []string{"8BPS"}},
	{"PDF", "'pdftoppm' makes images of it; with option reader=gdal, GDAL renders one page", []string{"%PDF"}},
	{"SVG", "'rsvg-convert' makes a PNG of it", []string{"<svg"}},
}

// namesOfENVI lists the usual extensions of ENVI's data files, which have nothing but samples.
var namesOfENVI = []string{"", ".bil", ".bin", ".bip", ".bsq", ".dat", ".envi", ".img"}

// FormatError says that a file is in no format that Halorun reads.
type FormatError struct {
	Kind string // such as DICOM; "" if unknown
	// Links means that the format is known, but that this file's references must not be followed.
	Links bool
	what  notice.Text
}

// Reader returns the built-in reader that opens the file, or "" if there is none, or a choice.
func (e *FormatError) Reader() string {
	for name, via := range map[string]string{"gdal": viaGDAL, "openslide": viaOpenSlide, "bioio": viaBioio, "dicom": viaDICOM, "video": viaVideo} {
		if strings.HasPrefix(string(e.what), e.Kind+"; "+via) {
			return name
		}
	}
	return ""
}

func (e *FormatError) Error() string { return e.Words().String() }

func (e *FormatError) Words() notice.Text {
	if e.Links {
		return notice.Textf("unsupported format (%s): %v", e.Kind, source.ErrNoLinks)
	}
	return notice.Textf("unsupported format (%s); supported: %s, and raw images with option geometry", e.what, Titles("and", recognisable))
}

// Unsupported returns the *FormatError for a file that begins so.
func Unsupported(name string, begin []byte) error {
	if err := foreignByName(name, begin); err != nil {
		return err
	}
	// Latin-1 has a character for each byte, and * and ? stand for characters.
	text := strings.ReplaceAll(metadata.Latin1(begin), "/", "_") // which * does not stand for
	for _, f := range foreign {
		for _, pattern := range f.begins {
			if matches, _ := path.Match(pattern+"*", text); matches {
				return &FormatError{Kind: f.kind, what: notice.Textf("%s; %s", f.kind, f.remedy)}
			}
		}
	}
	what := fmt.Sprintf("the file begins with %q", begin[:min(8, len(begin))])
	if hasPrefix(begin, "\x1f\x8b") || hasPrefix(begin, "PK\x03\x04") { // without a Kind, since few archives hold images
		what = "gzip or zip; unpack it first"
	}
	if strings.EqualFold(path.Ext(name), ".csv") {
		what += "; a list of images needs @ before its name"
	}
	if slices.Contains(namesOfENVI, strings.ToLower(path.Ext(name))) {
		what += "; with a .hdr beside it, it may be ENVI; " + viaGDAL + byGDAL
	}
	return &FormatError{what: notice.Quote(what)}
}

// foreignByName returns an error for formats that only their names tell, and otherwise nil.
func foreignByName(name string, begin []byte) error {
	switch ext := strings.ToLower(path.Ext(name)); {
	case ext == ".mrxs", ext == ".svslide" && hasPrefix(begin, "SQLite"):
		return &FormatError{Kind: "slide", what: "slide; " + viaOpenSlide + byVips}
	case (ext == ".gpkg" || ext == ".mbtiles") && hasPrefix(begin, "SQLite"):
		return &FormatError{Kind: "SQLite", what: "SQLite; " + viaGDAL + byGDAL}
	}
	return nil
}

// IsDICOM reports whether a file that begins so has the mark of DICOM.
func IsDICOM(begin []byte) bool { return hasPrefix(begin[min(dicomAt, len(begin)):], dicomMark) }
