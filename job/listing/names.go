package listing

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"halorun/internal/raster"
	"halorun/ranks/folder"
)

// Pattern makes the names of outputs:
//
//	{stem}  the input's name without its extension
//	{ext}   the extension of the output's format; the input's own one if the format is the same
//	{name}  the input's whole name
//	{dir}   the input's subfolder; without {dir}, the output still goes to this subfolder
//	{n}     the image's position in the list, from 1; {n:4} pads it with zeros to four digits
//	{page}  the page of the input, from 1; {page:4} pads it with zeros
//
// {description} is the name of the image's series, or else its stem. A Grouping's field of that name wins.
//
// {{ and }} stand for braces. With a Grouping, its Names are fields, too, unless they are among
// these. The stem of a group is their values, joined by _, and it has no subfolder. If a reader finds
// several images in a group, the stem of each ends with its name.
type Pattern struct {
	Tiling raster.Tiling // of the outputs
	Keys   bool          // the outputs are at an address, where the folders of inputs stay as they are, even .. and empty ones
	// ByReader says that a reader opens the inputs. The stem of a.nii.gz is then a.nii, unless the outputs are NIfTI.
	ByReader bool
	Loose    bool // the outputs are cut into plain files, so those of OME-TIFF and Zarr are TIFFs

	Masks  bool // the outputs are masks
	InZarr bool // the inputs are parts of a Zarr, such as its labels

	groups *Grouping
	parts  []part
	dir    bool   // there is a {dir}
	named  bool   // there is a {stem} or {name}
	counts bool   // there is an {n}
	format string // of all outputs; if empty, the extension of each output decides

	describes   bool // there is a {description} that no Grouping fills
	description string
	polygon     string // follows the stem of each name
}

// part is either literal text or a field.
type part struct {
	text, field string
	width       int
}

// DefaultPattern keeps the names of inputs. DefaultPagePattern is the default for all pages of
// inputs.
const (
	DefaultPattern     = "{stem}.{ext}"
	DefaultPagePattern = "{stem}-{page}.{ext}"
)

// ParsePattern parses a pattern. format is a format of package raster, or empty. groups may be nil.
func ParsePattern(text, format string, groups *Grouping) (*Pattern, error) {
	if strings.HasPrefix(text, "/") {
		return nil, fmt.Errorf("%q: output names must be relative to OUTPUT", text)
	}
	more := groups.names()
	isPart := slices.Contains(more, descriptionField)
	if !isPart {
		more = append(slices.Clip(more), descriptionField)
	}
	p, err := parseFields(cmp.Or(text, DefaultPattern), more)
	if err != nil {
		return nil, err
	}
	p.format, p.groups = format, groups
	p.describes = !isPart && slices.Contains(p.parts, part{field: descriptionField})
	example := "a/b.png"
	if groups != nil {
		example, p.named = groups.filled(nil, ""), false // a longer name would lose the values
	}
	_, err = p.Name(example, 1, 1)
	return p, err
}

// TablePattern returns the pattern of a job whose only result is a table. All images have that as their output.
func TablePattern(name string) *Pattern {
	return &Pattern{parts: []part{{text: name}}, format: raster.NoImage}
}

// ownFields are those of all patterns.
var ownFields = []string{"stem", "ext", "name", "dir", "n", "page"}

// parseFields parses a pattern for any names, which may have more fields.
func parseFields(text string, more []string) (*Pattern, error) {
	p := new(Pattern)
	bad := func(reason string) error { return fmt.Errorf("%q: %s", text, reason) }
	if !utf8.ValidString(text) || strings.ContainsAny(text, "\x00\n") {
		return nil, bad("invalid file name")
	}
	for rest := text; rest != ""; {
		i := strings.IndexAny(rest, "{}")
		if i < 0 {
			i = len(rest)
		}
		if i > 0 {
			p.parts = append(p.parts, part{text: rest[:i]})
		}
		rest = rest[i:]
		switch {
		case rest == "":
		case strings.HasPrefix(rest, "{{"), strings.HasPrefix(rest, "}}"):
			p.parts = append(p.parts, part{text: rest[:1]})
			rest = rest[2:]
		case rest[0] == '}':
			return nil, bad("} without {")
		default:
			end := strings.IndexByte(rest, '}')
			if end < 0 {
				return nil, bad("{ without }")
			}
			field, width, padded := strings.Cut(rest[1:end], ":")
			f := part{field: field}
			if all := slices.Concat(more, ownFields); !slices.Contains(all, field) {
				return nil, bad(fmt.Sprintf("unknown field {%s}; use {%s} or {page}", field, strings.Join(all[:len(all)-1], "}, {")))
			}
			if padded && slices.Contains(ownFields, field) {
				var err error
				if f.width, err = strconv.Atoi(width); err != nil || f.width < 1 || f.width > 18 || field != "n" && field != "page" {
					return nil, bad("only {n} and {page} can have a width, from 1 to 18 digits, such as {n:4}")
				}
			}
			p.dir = p.dir || field == "dir"
			p.counts = p.counts || field == "n"
			p.named = p.named || field == "stem" || field == "name"
			p.parts = append(p.parts, f)
			rest = rest[end+1:]
		}
	}
	return p, nil
}

// IsOrderFree reports whether names of outputs follow from those of inputs, and not from their order.
func (p *Pattern) IsOrderFree() bool { return p.named && !p.counts }

// joinsPages reports whether all pages of an input get one name, whose format can hold them.
func (p *Pattern) joinsPages(in string) bool {
	first, _ := p.Name(in, 1, 1) // the Lister reports errors
	second, _ := p.Name(in, 2, 2)
	format, _ := raster.FormatFor(p.format, first)
	return first == second && !p.describes && !p.Loose && raster.Named(format).HoldsPages()
}

// Name returns the output's name relative to the output folder. in is the input's name relative to
// the input folder, n its position in the list. Both names use slashes.
func (p *Pattern) Name(in string, n, page int) (string, error) {
	dir, name := path.Split(in)
	if p.Keys && p.groups == nil && dir != "" && utf8.ValidString(dir) && !fs.ValidPath(dir+"x") {
		out, err := p.Name(keptFolder+"/"+name, n, page)
		return strings.ReplaceAll(out, keptFolder, strings.TrimSuffix(dir, "/")), err
	}
	values := p.fieldsOf(in, n, page)
	values.ext = p.ext(values.ext)
	return p.fill(values)
}

// fieldsOf returns the values for the arguments of Name, with the extension of the input.
func (p *Pattern) fieldsOf(in string, n, page int) fields {
	v := fields{n: n, page: page}
	v.dir, v.name = path.Split(in)
	if p.groups == nil {
		v.stem, v.ext = p.split(v.name)
		return v
	}

	group, series := p.groups.cutSeries(in)
	v.texts = p.groups.parts.match(group)
	v.named = p.groups.parts.values(v.texts)
	_, ext := raster.SplitName(v.name, true)
	v.dir, v.stem, v.ext = "", strings.Join(p.groups.Values(in), "_"), strings.TrimPrefix(ext, ".")
	v.stem += strings.ReplaceAll(strings.TrimSuffix(series, ext), "/", "_")
	v.name = v.stem + ext
	return v
}

// fill is Name with the given values.
func (p *Pattern) fill(values fields) (string, error) {
	var b strings.Builder
	if !p.dir {
		b.WriteString(values.dir)
	}
	for _, f := range p.parts {
		if p.describes && f.field == descriptionField {
			b.WriteString(cmp.Or(p.description, values.stem))
		} else {
			b.WriteString(values.of(f))
		}
	}
	if raster.Named(p.format).IsBare() {
		return p.clean(strings.TrimSuffix(b.String(), "."))
	}
	if p.polygon == "" {
		return p.clean(b.String())
	}
	stem, ext := raster.SplitName(b.String(), true)
	return p.clean(stem + "_" + p.polygon + ext)
}

// fields has the values of the fields for one image.
type fields struct {
	dir, name, stem, ext string // dir is "" or ends with a slash
	n, page              int
	texts                []string // of the parts of INPUT
	named                map[string]string
}

// of returns what a part stands for.
func (v fields) of(f part) string {
	switch f.field {
	case "stem":
		return v.stem
	case "name":
		return v.name
	case "ext":
		return v.ext
	case "dir":
		return strings.TrimSuffix(v.dir, "/")
	case starField:
		return v.texts[f.width]
	case "n":
		return fmt.Sprintf("%0*d", f.width, v.n)
	case "page":
		return fmt.Sprintf("%0*d", f.width, v.page)
	case "":
		return f.text
	}
	return v.named[f.field]
}

// keptFolder stands for the folders of a key while the rest of a name is cleaned.
const keptFolder = "\uFFFF"

// clean returns a name from a pattern without superfluous slashes, or an error if it does not name
// a file in the output folder.
func (p *Pattern) clean(text string) (string, error) {
	out := path.Clean(strings.TrimLeft(text, "/")) // {dir}/ may be empty
	switch {
	case !p.dir && strings.HasPrefix(text, "/"):
		return "", fmt.Errorf("%q is outside OUTPUT", text)
	case strings.HasSuffix(text, "/"), out == ".", out == "":
		return "", fmt.Errorf("%q is not a file name", text)
	case out == "..", strings.HasPrefix(out, "../"), strings.Contains("/"+text+"/", "/../"):
		return "", fmt.Errorf("%q is outside OUTPUT", text)
	case strings.HasPrefix(out, folder.TempPrefix):
		return "", fmt.Errorf("%q is reserved for temporary files", out)
	}
	if p.format == "" {
		if _, err := raster.FormatOf(out); err != nil {
			return "", err
		}
	}
	return out, nil
}

// split returns the stem of an input's name, and its extension without the dot.
func (p *Pattern) split(name string) (stem, ext string) {
	format := ""                                                          // each input decides
	if end := p.parts[len(p.parts)-1].text; p.format != "" || end != "" { // wording the error for each name is slow
		format, _ = raster.FormatFor(p.format, end)
	}
	stem, ext = raster.SplitName(name, p.Loose || p.Tiling.Asked() || raster.Output{Format: format}.InChunks())
	if p.ByReader && raster.ByExtension(name).Scan && !raster.Named(format).Scan {
		ext = path.Ext(name)
		stem = strings.TrimSuffix(name, ext)
	}
	if stem == "" {
		return name, ""
	}
	return stem, strings.TrimPrefix(ext, ".")
}

// ext returns the output's extension for an input with the extension in.
func (p *Pattern) ext(in string) string {
	if p.InZarr && in == "" {
		in = "tif"
	}
	if p.Loose {
		in = strings.NewReplacer("ome.", "", "zarr", "tif", "nii.gz", "tif", "nii", "tif").Replace(in)
	}
	format := cmp.Or(p.format, p.Tiling.DefaultFormat(in, p.Masks))
	if own, _ := raster.FormatOf("x." + in); (own == format && own != "jpeg") || raster.Named(format).Fits(in) { // .jfif becomes .jpg
		return in
	}
	return raster.Named(format).Extension()
}

// Counts reports whether the names have {n}.
func (p *Pattern) Counts() bool { return p.counts }

// NumbersMove says why {n} does not suit a folder that grows.
const NumbersMove = "{n} gives a new file the number of an old one unless it sorts last; use {stem} instead of {n} in option output-name"
