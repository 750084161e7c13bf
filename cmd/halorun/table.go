package main

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"halorun/internal/casefold"
	"halorun/internal/files"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/table"
	"halorun/job"
	"halorun/kernels"
)

// checkTable returns an error if --table is wrong.
func (o *runOptions) checkTable(c *cli.Context) error {
	if o.Table == "" {
		return nil
	}
	if err := job.ParseTable(&o.Request, &o.Table); err != nil {
		return blame("table", err)
	}
	switch {
	case !slices.ContainsFunc(o.chain, kernels.Call.FindsObjects) && !o.Cuts() && !o.CutsPolygons():
		return usageError{recipe.ErrNoLabels}
	case o.CutsPolygons() && strings.Contains(strings.ReplaceAll(o.Table, "{n:", "{n}"), "{n}"):
		return wrongFlag("table", ": {n} does not work with polygons for --patches; use {stem}")
	case !utf8.ValidString(o.Table):
		return usage("file names must be valid UTF-8: rename %q", o.Table)
	case o.Table == "-" || strings.HasSuffix(o.Table, "/") || !locate(o.Table, nil).regular():
		return wrongFlag("table", " %s is not a regular file; name a file such as objects.csv", o.Table)
	case o.Table == o.Input || o.Table == strings.TrimSuffix(o.Output, "/"):
		return wrongFlag("table", " %s is also INPUT or OUTPUT; name another file", o.Table)
	case o.Many == nil && ((isInside(o.Table, o.Output) && !o.OutputKind().IsLoose()) || isInside(o.Table, o.Input)):
		return wrongFlag("table", " %s is inside INPUT or OUTPUT; name a file beside it", o.Table)
	}
	return cmp.Or(o.checkBesidePartners(o.Table), rulesOf(o.Table).checkTable(c, o))
}

// checkBesidePartners returns an error if a table would replace a file of a partner that is a folder, such as a Zarr.
func (o *runOptions) checkBesidePartners(table string) error {
	for _, p := range o.Read.With {
		if o.Many == nil && isInside(table, p.File) {
			return usage("the table %s is inside the input %s; name a file beside it", table, p.File)
		}
	}
	return nil
}

// parseOnlyTable makes OUTPUT a table if the command or the chain says so. It drops what variables say about images.
func (o *runOptions) parseOnlyTable(c *cli.Context) error {
	if o.onlyTable == "" {
		return nil
	}
	given := func(name string) bool { return forThisJob(c, name) && !strings.EqualFold(c.String(name), recipe.Auto) }
	if o.Table != "" && given("table") {
		return wrongFlag("table", " does not work with %s, which makes OUTPUT the table; leave it out", o.onlyTable)
	}
	for _, name := range namesWith(option.ForImages) {
		if given(name) {
			return wrongFlag(name, " is for images, but %s makes OUTPUT a table, whose name chooses its format; leave it out", o.onlyTable)
		}
	}
	o.Format, o.Table = raster.NoImage, ""
	o.Quality, o.Subsampling, o.Compression, o.Tiling, o.NoLevels = 0, "", "", raster.Tiling{}, false
	o.Patches = raster.Patches{}
	return nil
}

// checkTableOutput returns an error if OUTPUT cannot be the file of a table.
func (o *runOptions) checkTableOutput() error {
	if err := job.ParseTable(&o.Request, &o.Output); err != nil {
		return usageError{err}
	}
	_, key := storage.Split(o.Output)
	switch {
	case o.Output == "-" || strings.HasSuffix(o.Output, "/") || !locate(o.Output, nil).regular() || storage.IsAddress(o.Output) && key == "":
		return usage("%s writes one table, but %s is not a regular file; name a file such as table.csv", o.onlyTable, o.Output)
	case raster.ByExtension(o.Output).Name != "" || isImage(o.Output):
		return usage("%s writes a table, but %s is an image or has the name of one; name a .csv, .parquet or .geojson file", o.onlyTable, o.Output)
	case o.Many == nil && isInside(o.Output, o.Input):
		return usage("the table %s is inside INPUT; name a file beside it", o.Output)
	case locate(strings.TrimPrefix(o.Input, "@"), os.Stdin).same(locate(o.Output, nil)):
		return usage("the table %s is the same file as INPUT %s", o.Output, o.Input)
	}
	for _, code := range o.chain.UserCode() {
		if locate(code.Path, nil).same(locate(o.Output, nil)) {
			return usage("the table %s is the same file as the Python file", o.Output)
		}
	}
	format, _ := table.FormatOf(o.Output)
	if err := checkReplaceable("the table", o.Output, format); err != nil {
		return err
	}
	return cmp.Or(o.checkBesidePartners(o.Output), rulesOf(o.Output).checkOutput(o), asUsageError(o.CheckOutput()))
}

// isInside reports whether a name lies in a folder, as it is written or after its symbolic links are followed.
func isInside(name, folder string) bool {
	within := func(resolve func(string) (string, error)) bool {
		name, _ := resolve(name)
		folder, err := resolve(folder)
		return err == nil && casefold.IsBelow(name, folder)
	}
	return within(storage.Abs) || !storage.IsAddress(name) && !storage.IsAddress(folder) && within(files.Target)
}

// checkStoredTable returns an error unless a record that other users can write may name this table: it must be
// a new file with the extension of a table, or one in a store beside OUTPUT.
func checkStoredTable(id, output string, names []string) error {
	for _, name := range names {
		if _, named := table.FormatOf(name); name != "" && !(named && rulesOf(name).isHarmless(name, output)) {
			return usage("job %s writes the table %q, but other users can change its record; confirm or change that name with --table FILE", id, name)
		}
	}
	return nil
}
