package raster

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/internal/storage"
)

// ByExtension returns the format that the name of an input suggests, or the zero Format.
func ByExtension(name string) *Format { return withExtension(extension(name)) }

func withExtension(ext string) *Format {
	return cmp.Or(byExtension[ext], &noFormat)
}

// extension returns the last extension of a name in lower case, without its dot. A slash may follow the name of an
// image that is a folder, because shells add one. A format may have an extension of two parts that ends in .gz.
func extension(name string) string {
	last := func(name string) string { return strings.ToLower(strings.TrimPrefix(filepath.Ext(name), ".")) }
	ext := last(strings.TrimRight(name, "/"))
	if strings.HasSuffix(name, "/") && withExtension(ext).shape() != storage.RootInside {
		return ""
	}
	if ext == "gz" {
		if both := last(name[:len(name)-len(".gz")]) + ".gz"; withExtension(both).Name != "" {
			return both
		}
	}
	return ext
}

// SplitName splits the name of a file before its extension. ".ome" belongs to the extension of a Zarr, and to
// that of a TIFF if the result is written in chunks. Older outputs keep it in their names.
func SplitName(name string, inChunks bool) (stem, ext string) {
	ext = filepath.Ext(name)
	if both := extension(name); strings.Contains(both, ".") {
		ext = name[len(name)-len("."+both):]
	}
	stem = strings.TrimSuffix(name, ext)
	if f := ByExtension(name); strings.EqualFold(filepath.Ext(stem), ".ome") && (f.Folder || inChunks && f.Writes.Container != nil) {
		stem = stem[:len(stem)-len(".ome")]
	}
	return stem, name[len(stem):]
}

// Extension returns the usual extension of the format's files.
func (f *Format) Extension() string {
	if f.IsBare() {
		return ""
	}
	if len(f.Extensions) == 0 {
		return f.Name
	}
	return f.Extensions[0]
}

// Fits reports whether files of the format may have an extension, which is given without its first dot.
func (f *Format) Fits(ext string) bool { return slices.Contains(f.Extensions, strings.ToLower(ext)) }

// Keyword returns the usual value of option format that chooses the format.
func (f *Format) Keyword() string {
	if ext := f.Extension(); ByExtension("x."+ext) == f && !strings.Contains(ext, ".") {
		return ext
	}
	return f.Name
}

// OutputExtensions returns the usual extensions of the formats that can be written.
func OutputExtensions() []string { return ofOutputs((*Format).Extension) }

// OutputKeywords returns the Keyword of each format that can be written.
func OutputKeywords() []string { return ofOutputs((*Format).Keyword) }

func ofOutputs(text func(*Format) string) (all []string) {
	for _, f := range Formats() {
		if text(f) != "" && (len(f.Extensions) > 0 || f.IsBare()) && !slices.Contains(all, text(f)) {
			all = append(all, text(f))
		}
	}
	return all
}

// FormatOf returns the output format for the last extension of a file name, in upper or lower case.
func FormatOf(name string) (string, error) {
	switch f, ext := ByExtension(name), extension(name); {
	case f.Fits(ext), slices.Contains(f.Synonyms, ext):
		return f.Name, nil
	case ext == "":
		return "", notice.Errorf("%s: the name has no extension to choose the format by; add one of .%s, or use option format", name, strings.Join(OutputExtensions(), ", ."))
	case Named(ext).Writes.Video != nil:
		return "", notice.Errorf("%s: to write a video, add option format=%s", name, ext)
	case len(Named(ext).Extensions) > 0:
		return "", notice.Errorf("%s: .%s is not an extension; end the name with .%s and add option format=%[2]s", name, ext, Named(ext).Extension())
	case ext == "csv", ext == "parquet", ext == "geojson":
		return "", notice.Errorf("unsupported output format %q; for a table, add returns=rows to python or exec, or write an image and use option table", ext)
	case ext == "avif":
		return "", fmt.Errorf("unsupported output format %q; write webp, or write png and convert that with libavif's avifenc", ext)
	default:
		return "", fmt.Errorf("unsupported output format %q; supported: %s", ext, readable.List(OutputExtensions(), "and"))
	}
}

// FormatFor returns the format of an output with the given name. chosen is option format, or "".
func FormatFor(chosen, name string) (format string, err error) {
	if format = chosen; format == "" && Named(extension(name)).Writes.Video != nil {
		format = extension(name)
	} else if format == "" {
		format, err = FormatOf(name)
	}
	ome := Named(Named(format).Writes.OME)
	if _, ext := SplitName(name, true); ome.Fits(strings.TrimPrefix(ext, ".")) {
		return ome.Name, nil
	}
	return format, err
}

// NameNotices tells the user if the name of the output promises another kind of file.
func (o Output) NameNotices(name string) notice.List {
	base, own := filepath.Base(name), Named(o.Format)
	switch named := ByExtension(base); {
	case named.Name == "", own.IsBare(), named.Family != "" && named.Family == own.Family:
		return nil
	case named != ByExtension("x."+own.Extension()) && !own.Fits(extension(base)):
		return notice.List{notice.Of("%s is written as %s, although its name says %s", base, own.Title, named.Title).
			Use("format", notice.Textf("end the name with .%s, or change {}", own.Extension()))}
	}
	return o.rules().NameNotices(o, base)
}

// DefaultFormat returns the output format for an input if the user chose none. in is the input's format
// or the extension of its name. The result has chunks if they are Asked for. A mask gets no lossy format.
func (t Tiling) DefaultFormat(in string, isMask bool) string {
	own, _ := FormatOf("x." + in)
	if Named(in).Folder {
		own = in
	}
	if t.Asked() && Named(own).Writes.Container == nil {
		return "tiff"
	}
	own = cmp.Or(own, ByExtension("x."+in).Reads.Becomes)
	if own == "" || (isMask && (own == "jpeg" || own == "webp")) {
		return "png" // which keeps every image without loss
	}
	return own
}
