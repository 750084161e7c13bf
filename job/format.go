package job

import (
	"cmp"
	"path"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
)

// CheckOutput checks the options for the format and the names of outputs and partners.
func (o *Request) CheckOutput() error {
	r, err := o.withFormat()
	if err == nil && o.Many != nil {
		_, err = o.pattern(r)
	}
	if err == nil {
		_, err = o.pairing(r)
	}
	return err
}

// FolderFormat returns the raster.OutputKind.Name of the results if it is certain that each
// consists of many files, or "".
func (o *Request) FolderFormat() string {
	name := o.Output
	if o.Many != nil && o.Many.Index {
		return ""
	} else if o.Many != nil {
		name = o.Many.Name
	}
	r := o.Recipe
	r.Format, _ = raster.FormatFor(o.Format, name)
	return r.OutputKind().Name
}

// resultPath returns the name under which the result of one image is stored. Loose pieces lie
// beside the name that the image would get in a folder job.
func resultPath(o *Request) string {
	if !o.OutputKind().IsLoose() {
		return o.Output
	}
	names, _ := o.pattern(o.Recipe)
	input := storage.Unescape(o.Input, path.Base(storage.Public(o.Input)))
	name, _ := names.Name(input, 1, 0) // the default pattern suits any name
	return storage.Join(o.Output, name)
}

// withFormat returns the checked Recipe with the format of OUTPUT, as chosen or by its name. For many
// images the format stays "" if each output's name decides.
func (o *Request) withFormat() (r recipe.Recipe, err error) {
	one := o.Many == nil
	switch r = o.Recipe; {
	case r.OnlyTable():
	case r.Format != "":
		err = recipe.SettingNamed("format").Parse(&r, r.Format)
	case !one && r.Compression != "" && r.Asked():
		r.Format = "tiff"
	case !one && r.Compression != "":
		return r, optionErrorf("compression", "works only with one format for all outputs; set option format, too")
	case !one && r.Filter != "" && !r.Pyramid:
		return r, optionErrorf("pyramid-filter", "works only with levels; add option pyramid, or set option format")
	case one && o.Output == "-":
		return r, optionErrorf("format", "choose a format, because OUTPUT is stdout")
	}
	if one && err == nil {
		r.Format, err = raster.FormatFor(r.Format, resultPath(o))
	}
	if f := raster.Named(r.Format); f.Folder && o.Output == "-" {
		return r, optionErrorf("format", "%s consists of many files and cannot be written to stdout; name OUTPUT, such as %s",
			f.Title, strings.TrimSuffix("image."+f.Extension(), "."))
	}
	if err = cmp.Or(err, r.Check()); err != nil {
		err = &OptionError{Err: err}
	}
	return r, err
}
