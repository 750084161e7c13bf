package main

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/files"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/job"
	"halorun/job/listing"
	"halorun/ranks"
	"halorun/ranks/folder"
)

func parseAllowance(text string) (a job.Allowance, err error) {
	if percent, ok := strings.CutSuffix(text, "%"); ok {
		if a.Percent, err = strconv.ParseFloat(percent, 64); err != nil || !(a.Percent >= 0 && a.Percent <= 100) {
			err = wrongFlag("allow-failures", " %q: use a percentage from 0%% to 100%%", text)
		}
		return a, err
	}
	if a.Number, err = strconv.Atoi(text); err != nil || a.Number < 0 {
		err = wrongFlag("allow-failures", " %q: use a number of images, such as 3, or a percentage, such as 1%%", text)
	}
	return a, err
}

// manyImages reports whether INPUT means many images: a folder other than a Zarr, a list, or a
// pattern such as *.jpg, unless a file has that name.
func (o *runOptions) manyImages(c *cli.Context) (bool, error) {
	if strings.HasPrefix(o.Input, "@") || o.Groups != nil {
		return true, nil
	}
	return rulesOf(o.Input).isMany(c.Context, o, !c.Bool("print-job"))
}

// parseGroups sets o.Groups if INPUT has named parts, and names nothing if its braces are taken
// literally.
func (o *runOptions) parseGroups(c *cli.Context) {
	if o.index || strings.HasPrefix(o.Input, "@") || storage.IsWeb(o.Input) {
		return
	}
	groups := listing.ParseGrouping(o.Input, o.Read.Along)
	if groups != nil && (c.Bool("print-job") || !listing.FindsAny(c.Context, o.Store, o.Input)) {
		o.Groups, o.Read.Along = groups, groups.Along
	}
}

// parseFolder decides whether the job has one image or many, and parses the flags for many. It sets
// o.Stacked if --stack or the reader joins the files of INPUT into one image. It sets o.Many if INPUT means many
// images, or if the pages of one file become separate outputs.
func (o *runOptions) parseFolder(c *cli.Context) error {
	// For one image, --update does nothing but replace a folder.
	replaces := c.Bool("update") && !fromVariable(c, "update") && o.FolderFormat() != ""
	o.Overwrite = o.Overwrite || replaces

	given, some := o.flagForMany(c, replaces)
	all := c.String("page") == recipe.AllPages
	pages := all || o.Read.LastPage > 0
	many, err := o.manyImages(c)
	if err != nil {
		return err
	}
	many = many || o.Input == "" && some // --print-job may lack INPUT
	o.ImagesLog, o.Split = c.String("pictures-log"), c.Int64("split-pixels")

	if (o.Read.Along != "" && (o.Groups == nil || o.Groups.Names == nil)) || (many && o.readerJoins()) {
		o.Stacked = &job.Many{File: !many}
		if pages && !o.namesStack() && !c.Bool("print-job") {
			if !isFileOrMissing(o.Output) {
				return usage("OUTPUT %s is a folder, but option stack writes one file; remove that folder, or name another TIFF, GIF or WebP", o.Output)
			}
			return wrongFlag("page", " %s with option stack needs one TIFF, OME-Zarr, .npy, GIF or WebP as OUTPUT, not %s",
				c.String("page"), o.Output)
		}
		return cmp.Or(o.parseList(c, o.Stacked), o.parseOne(c, all, given))
	}
	hasParts := o.CutsPolygons() && !files.IsStream(o.Input)
	if !many && !hasParts && (!pages || o.namesStack() || !all && o.namesImage()) {
		return o.parseOne(c, all, given)
	}

	m := &job.Many{
		Pages: pages, File: !many, Name: c.String("output-name"), Update: c.Bool("update"), FailFast: c.Bool("fail-fast"),
		Index: o.index,
	}
	if o.index && c.Bool("quiet") { // an index has no failed.tsv
		m.Skipped = func(line string) { o.reporter.notices.Error(line) }
	}
	o.Many = m
	if o.CutsPolygons() { // it has the absolute name that the chain's crop has
		o.Checkpoint.Flags["patches"] = []string{o.Patches.String()}
	}
	if m.Allowed, err = parseAllowance(c.String("allow-failures")); err != nil {
		return err
	}
	if o.Memory > 0 && o.Memory < ranks.ProgramBytes+folder.MinMemory {
		return wrongFlag("memory", ": for a folder or list of images, a rank needs at least %d MiB",
			(ranks.ProgramBytes+folder.MinMemory)>>20)
	}
	return o.parseList(c, m)
}

// flagForMany returns a flag for many images that does not come from a variable, for the error if INPUT
// is a single image. some says that any such flag is set. replaces says that --update suits one image.
func (o *runOptions) flagForMany(c *cli.Context, replaces bool) (given string, some bool) {
	has := cmdline.Typed(c)
	takesList := o.Read.Along != "" || strings.HasPrefix(o.Input, "@") // even if its files are one image
	for _, name := range namesWith(option.ForMany) {
		if has(name) && (name != "null" || !takesList) {
			some = true
			if !fromVariable(c, name) && !(name == "update" && replaces) {
				given = name
			}
		}
	}
	return given, some
}

// readerJoins reports whether the images that the reader finds in INPUT are the series of one result.
func (o *runOptions) readerJoins() bool {
	if !o.Read.Reader.GroupsFiles() || o.Groups != nil || o.index || strings.HasSuffix(o.Output, "/") {
		return false
	}
	if o.OnlyTable() { // it can have the rows of many images
		return o.Read.Series > 0
	}
	return o.namesStack() || o.namesImage()
}

// listDirAdvice is for a list whose images have all failed.
const listDirAdvice = "if the paths of the list start from another folder, name that with --list-dir"

func (o *runOptions) parseSearch(c *cli.Context) (err error) {
	o.FollowLinks = c.Bool("follow-links")
	if o.Exclude, err = listing.ParseExclusions(c.StringSlice("exclude")); err != nil {
		return wrongFlag("exclude", " %v", err)
	}
	return nil
}

// parseList parses how a list names its images, and how a folder is searched.
func (o *runOptions) parseList(c *cli.Context, m *job.Many) (err error) {
	if err := o.parseSearch(c); err != nil {
		return err
	}
	if !c.Bool("null") {
		m.End = '\n'
	}
	if list, ok := strings.CutPrefix(o.Input, "@"); ok {
		m.List = list
		if list == "" {
			return usage("INPUT @: put the name of a list after the @, or - for stdin")
		}
	}
	if m.Dir, err = o.Admit(c.String("list-dir")); err != nil {
		return wrongFlag("list-dir", ": %v", err)
	}
	if !c.IsSet("list-dir") {
		m.Dir = cmp.Or(rulesOf(m.List).listDir(m.List), m.Dir)
	}
	if m.Dir, err = storage.Abs(m.Dir); err != nil && !c.IsSet("list-dir") {
		m.Dir, _ = unix.Getwd() // the working folder may not be readable, or may be gone
		err = nil
	}
	o.Checkpoint.Flags["list-dir"] = []string{m.Dir}
	return err
}

// parseOne handles the flags for many images if INPUT is one image, which may be a stack. all
// stands for --page all, and given is such a flag that the user has given, or "".
func (o *runOptions) parseOne(c *cli.Context, all bool, given string) error {
	if all {
		o.Read.Planes, o.AlwaysStack = raster.AllPlanes, given != ""
	}
	if given == "" {
		return nil
	}
	o.NeedsPlanes = wrongFlag(given, " works only with a folder or list of images; INPUT %s is a single image", o.Input)
	for _, name := range []string{"output-name", "update", "allow-failures"} {
		switch {
		case !cmdline.Typed(c)(name) || fromVariable(c, name) || name == "update" && o.FolderFormat() != "":
		case all:
			return wrongFlag(name, " works only with a folder as OUTPUT; %s is one file with all pages", o.Output)
		default:
			return wrongFlag(name, " works only with a folder or list of images; INPUT %s is a single image", o.Input)
		}
	}
	return nil
}

// namesStack reports whether OUTPUT is a stream, or has the name of a file that can hold all pages of INPUT.
func (o *runOptions) namesStack() bool {
	byName, _ := raster.FormatFor("", o.Output)
	named, chosen := raster.Named(byName), raster.Named(cmp.Or(o.Format, byName))
	switch {
	case o.OnlyTable():
		return !strings.Contains(o.Output, "{page")
	case o.index || !chosen.HoldsPages():
		return false
	case o.Output == "-":
		return true
	}
	return named.HoldsPages() && chosen.Folder == named.Folder && (chosen.Folder || isFileOrMissing(o.Output))
}

// namesImage reports whether OUTPUT is a stream, or has the name of an image and is not a folder.
func (o *runOptions) namesImage() bool {
	_, err := raster.FormatOf(o.Output)
	return o.Output == "-" || err == nil && isFileOrMissing(o.Output)
}

func isFileOrMissing(path string) bool {
	st, err := os.Stat(path)
	return err != nil || st.Mode().IsRegular()
}

// checkFolders returns an error for wrong paths, before anything is read or written.
func (o *runOptions) checkFolders() error {
	if err := o.checkNoStreams(); err != nil {
		return err
	}
	if o.Many.File {
		st, _ := os.Stat(o.Output) // checkOutputFolder reports errors
		if err := o.checkPages(st); err != nil {
			return err
		}
	}
	return rulesOf(o.Output).checkOutputFolder(o)
}

// checkNoStreams returns an error if INPUT or OUTPUT is a stream where only files or folders work.
func (o *runOptions) checkNoStreams() error {
	switch {
	case o.Output == "-":
		return usage("many images cannot be written to stdout; name a folder as OUTPUT")
	case o.Input == "-":
		return wrongFlag("page", " all cannot write the pages of stdin to a folder; "+
			"name a file as INPUT, or a TIFF, OME-Zarr or .npy as OUTPUT")
	}
	return nil
}

// checkPages returns an error if the paths are wrong for --page all with a single INPUT. out
// describes OUTPUT, or is nil if there is none yet.
func (o *runOptions) checkPages(out fs.FileInfo) error {
	if err := rulesOf(o.Input).checkPages(o.Input); err != nil {
		return err
	}
	_, err := raster.FormatOf(o.Output)
	if out != nil && !out.IsDir() || out == nil && err == nil && !strings.HasSuffix(o.Output, "/") {
		return wrongFlag("page", " %s writes each page to its own file, but OUTPUT %s is a file; name a folder, such as %[3]s/, or a TIFF for all pages, such as %[3]s.tif",
			cmp.Or(o.Read.PagesText(), recipe.AllPages), o.Output, strings.TrimSuffix(o.Output, filepath.Ext(o.Output)))
	}
	return nil
}
