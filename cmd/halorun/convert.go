package main

import (
	"cmp"
	"maps"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/internal/convert"
	"halorun/internal/table"
)

// convertDefaults has the defaults for the help that convert.Flags does not explain.
var convertDefaults = map[string]string{
	"quality":     "auto, which is 85 for a JPEG from another format",
	"subsampling": "as INPUT from JPEG to JPEG, unless --quality is a number; else 420, but 444 in a Deep Zoom from quality 90",
	"depth":       "auto, which keeps all that OUTPUT can hold",
	"compression": "auto; PNG: fast; OME-Zarr of 8 bits: zstd:3, in 0.4 zlib:6; Deep Zoom: jpeg; WebP: lossy",
	"nodata":      "file",
	"page":        "all of a stack, if OUTPUT can hold them; the first of an animation",
	"qupath":      "auto",
}

func convertCommand() *cli.Command {
	c := runCommand()
	c.Name, c.Usage = "convert", "change images or their format, keeping all that OUTPUT can hold"
	c.Description = "INPUT and OUTPUT are files, or - for stdin and stdout. OP is name, name:value or name:key=value,key=value; 'halorun ops' " +
		"lists all operations. They are applied from left to right. Without an OP, the image is only converted to OUTPUT's format. " +
		"The file OUTPUT appears only when it is complete. Flags may stand anywhere.\n\n" +
		"Both may be URLs: az://CONTAINER/PATH or s3://BUCKET/KEY, and INPUT also http:// or https://.\n\n" +
		"INPUT may also be a folder, a quoted pattern such as 'photos/*.jpg', @FILE for a list of names, or @- for a list on stdin. " +
		"OUTPUT is then a folder. Each image appears there when it is complete; OUTPUT/failed.tsv lists the images that failed.\n\n" +
		"Nothing is lost or spoiled unless you ask for it, or a notice says so. " +
		"To the defaults of 'halorun run', convert adds --keep-all, --channels measurements, and auto for --depth, --background, --compression, --quality and --qupath."

	flags := runFlags()
	for i, f := range flags {
		flags[i].Default = cmp.Or(convertDefaults[f.Name], convert.Flags[f.Name], f.Default)
	}
	c.Flags = cmdline.Declare(flags)
	return c
}

// spellOutConvert adds the defaults of halorun convert, where neither the command line nor a variable nor the job
// file has a value. From here on, the job is one of halorun run.
func (o *runOptions) spellOutConvert(c *cli.Context) {
	flags := maps.Clone(convert.Flags)
	if format, _ := table.FormatOf(cmp.Or(c.String("table"), o.Output)); format == table.FormatGeoJSON {
		flags["qupath"] = "auto"
	}
	for flag, value := range flags {
		if !c.IsSet(flag) {
			_ = c.Set(flag, value) // it is valid
		}
	}
	for i, op := range o.Ops {
		numberFollows := i+1 < len(o.Ops) && strings.IndexAny(o.Ops[i+1], "0123456789") == 0
		if !numberFollows { // the error about "resize 800x600" needs the words as they were typed
			o.Ops[i] = convert.Op(op)
		}
	}
}
