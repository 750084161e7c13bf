package job

import (
	"cmp"

	"halorun/ranks"
	"halorun/ranks/raster"
)

// CheckOutput checks the options for the format and the names of outputs.
func (o *Options) CheckOutput() error {
	r, err := o.withFormat()
	if err == nil && o.Many != nil {
		_, err = o.Many.pattern(r.Format)
	}
	return err
}

// withFormat returns the checked Recipe with the format of OUTPUT, as chosen or by its name. For many
// pictures the format stays "" if each output's name decides.
func (o *Options) withFormat() (r ranks.Recipe, err error) {
	switch r = o.Recipe; {
	case r.Format != "":
		err = ranks.SettingNamed("format").Parse(&r, r.Format)
	case o.Many != nil && o.Many.Stack:
		r.Format = "tiff"
	case o.Many != nil && r.Compression != "":
		return r, mistake("compression", "works only with one format for all outputs; set option format, too")
	case o.Many != nil:
	case o.Output == "-":
		return r, mistake("format", "choose a format, because OUTPUT is stdout")
	default:
		r.Format, err = raster.FormatOf(o.Output)
	}
	if err = cmp.Or(err, r.Check()); err != nil {
		err = &OptionError{Err: err}
	}
	return r, err
}
