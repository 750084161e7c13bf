package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/internal/storage/cloud"
	"halorun/job"
	"halorun/kernels"
	"halorun/kernels/formula"
)

// mostPartners is far more than a formula needs. Each partner keeps a file open in each rank.
const mostPartners = 64

// parsePartners parses the flags that name other inputs, after parseRecipe.
func (o *runOptions) parsePartners(c *cli.Context) error {
	values := c.StringSlice("with")
	if len(values) > mostPartners {
		return wrongFlag("with", " is given %d times; the limit is %d; make the files the bands of one input with --stack c", len(values), mostPartners)
	}
	if c.IsSet("with-filter") && len(values) == 0 && o.Read.Along+o.Read.Grid+o.Read.Reslice == "" && !c.Bool("print-job") {
		if !fromVariable(c, "with-filter") { // a variable is for all jobs
			return wrongFlag("with-filter", " works only with --with, --stack, --grid or --reslice")
		}
		o.Read.WithFilter = ""
	}
	if c.Command.Name == "measure" && o.Read.Reslice == "" && fromVariable(c, "with-filter") {
		o.Read.WithFilter = "" // it is meant for the jobs of run
	}
	if o.Read.WarpError > 0 && !o.Read.Reader.Warps() && !c.Bool("print-job") {
		if !fromVariable(c, "warp-error") {
			return wrongFlag("warp-error", " needs GDAL, which does the warping; add --reader gdal")
		}
		o.Read.WarpError = 0
	}
	for _, value := range values {
		name, given, _ := strings.Cut(value, "=")
		if given == "" || strings.ContainsAny(name, ":/") {
			return wrongFlag("with", " %.200q: use NAME=FILE, such as nir=B08.tif", secret.HideName(value))
		}
		if err := o.checkPartnerName(name); err != nil {
			return err
		}
		if err := o.addPartner("--with "+name+"=", name, given); err != nil {
			return blame("with", err)
		}
	}
	if err := cmp.Or(o.parseWithNodata(c), o.parseGrid(c), o.parseCutline(c)); err != nil {
		return err
	}
	switch mask := c.String("mask"); {
	case mask == "" && cmdline.Typed(c)("mask"):
		return wrongFlag("mask", " must not be empty")
	case mask == "", fromVariable(c, "mask") && !kernels.RunsCode(o.Ops) && !o.Cuts(): // a variable is for all jobs
		return nil
	default:
		return blame("mask", o.addPartner("--mask ", raster.MaskName, mask))
	}
}

func (o *runOptions) parseWithNodata(c *cli.Context) (err error) {
	for _, value := range c.StringSlice("with-nodata") {
		name, text, _ := strings.Cut(value, "=")
		i := slices.IndexFunc(o.Read.With, func(w raster.With) bool { return strings.EqualFold(w.Name, name) })
		if i < 0 {
			return wrongFlag("with-nodata", " %.80q: use NAME=V with a name of --with, such as nir=0", value)
		}
		if o.Read.With[i].Nodata, err = raster.ParseNodata(text); err != nil {
			return wrongFlag("with-nodata", " %.80q: V must be a number, nan, file, alpha or none", value)
		}
	}
	return nil
}

func (o *runOptions) parseGrid(c *cli.Context) error {
	if err := o.Read.CheckGrid(); err != nil {
		return usageError{err}
	}
	if o.Read.Reslice == raster.GridOfFile {
		return blame("reslice", o.addPartner("--reslice ", raster.ResliceName, c.String("reslice")))
	}
	if o.Read.Grid != raster.GridOfFile {
		return nil
	}
	return blame("grid", o.addPartner("--grid ", raster.GridName, c.String("grid")))
}

// parseCutline makes the file of crop:polygons a partner. The operation gets its absolute name, so
// that the job resumes in any folder.
func (o *runOptions) parseCutline(c *cli.Context) error {
	if o.CutsPolygons() && !c.Bool("print-job") {
		if err := o.addPatchesCrop(); err != nil {
			return err
		}
	}
	files := o.chain.Polygons()
	if files == nil {
		return nil
	}
	if len(files) > 1 {
		return usage("crop:polygons is given %d times; a job takes it once", len(files))
	}
	if err := o.addPartner("crop:polygons=@", raster.CutlineName, files[0]); err != nil {
		return err
	}

	with := o.Read.With[len(o.Read.With)-1]
	if c.Bool("print-job") {
		with.File = with.Shown
	}
	if o.CutsPolygons() && !c.Bool("print-job") {
		o.Patches.File = with.OwnName()
	}
	for i := range o.chain {
		if o.chain[i:i+1].Polygons() != nil {
			o.Ops[i] = strings.Replace(o.Ops[i], "@"+files[0], "@"+with.OwnName(), 1)
		}
	}
	return o.checkOps()
}

// addPatchesCrop ends the chain with a crop by the polygons of --patches. The chain of a job that
// resumes has it already.
func (o *runOptions) addPatchesCrop() error {
	switch files := o.chain.Polygons(); {
	case files == nil:
		o.Ops = append(slices.Clip(o.Ops), "crop:polygons=@"+o.Patches.File)
		return o.checkOps()
	case files[0] != o.Patches.File || o.chain[len(o.chain)-1:].Polygons() == nil:
		return wrongFlag("patches", " with polygons does not work with another crop:polygons; crop in a job of its own")
	}
	return nil
}

// withFile returns the value of a flag after a change to its FILE, if it has one like that of --with.
func withFile(flag, value string, change func(file string) string) string {
	grid, _ := raster.ParseGrid(value)
	voxels, _ := raster.ParseReslice(value)
	switch patches, _ := raster.ParsePatches(value); {
	case flag == "patches" && patches.File != "" && change(patches.File) != patches.File:
		patches.File = change(patches.File)
		return patches.String()
	case flag == "mask", flag == "grid" && grid == raster.GridOfFile, flag == "reslice" && voxels == raster.GridOfFile:
		return change(value)
	}
	return value
}

// addPartner takes the secrets out of an address. Messages begin with flag.
func (o *runOptions) addPartner(flag, name, given string) error {
	if isOwnStream(given) {
		return usage("%s%s: only INPUT can be stdin or another open file; name a file", flag, given)
	}
	form, property := "", ""
	parts := regexp.MustCompile(`(?i)^(.*?([^/]*)\.(?:geo)?json):(.+)$`).FindStringSubmatch(given)
	// GDAL names the layer of such a file after it.
	if parts != nil && strings.HasPrefix(flag, "--with") && !isPresent(given) && (o.Read.Reader == nil || parts[3] != parts[2]) {
		given, property = parts[1], parts[3]
	} else if o.Read.Reader != nil {
		given, form = splitOwnName(given)
	}
	file, err := o.Admit(given)
	if err != nil {
		return usage("%s%v", flag, err)
	}
	o.InputQuery = o.InputQuery || cloud.HasSecret(given, file)
	o.Read.With = append(o.Read.With, raster.With{Name: name, File: absolutePattern(file), Shown: file, Form: form, Property: property})
	return nil
}

// isOwnStream reports whether a name stands for an open file, which is another one in each process.
func isOwnStream(name string) bool {
	_, isDescriptor := platform.DescriptorIn(name)
	return name == "-" || isDescriptor
}

// pythonKeywords cannot be the names of parameters.
const pythonKeywords = "False None True and as assert async await break class continue def del elif else except finally for from " +
	"global if import in is lambda nonlocal not or pass raise return try while with yield"

// checkPartnerName returns an error unless a further partner can have the name.
func (o *runOptions) checkPartnerName(name string) error {
	python := slices.ContainsFunc(o.chain.UserCode(), func(u kernels.UserCode) bool { return u.Op == "python" })
	var why string
	switch lower := strings.ToLower(name); {
	case !regexp.MustCompile(`^[A-Za-z_]\w{0,63}$`).MatchString(name):
		why = "a name has up to 64 of the letters a to z, digits and _, and does not begin with a digit"
	case regexp.MustCompile(`^b\d+$`).MatchString(lower):
		why = "it is the name of a band of INPUT"
	case lower == "info":
		why = "it is the name of a parameter of Python functions"
	case formula.IsWord(name):
		why = "it is a word of calc"
	case python && slices.Contains(strings.Fields(pythonKeywords), name):
		why = "it is a keyword of Python"
	case slices.ContainsFunc(o.Read.With, func(w raster.With) bool { return strings.EqualFold(w.Name, name) }):
		why = "an earlier --with has this name, in upper or lower case"
	default:
		return nil
	}
	return wrongFlag("with", ": invalid name %.80q: %s; choose another name", name, why)
}

// absolutePattern makes the FILE of --with valid in any folder. Braces in the working directory,
// or in the target of a link, are not placeholders.
func absolutePattern(file string) string {
	// No name has a zero byte, so it can mark the placeholders.
	path, err := storage.Abs(strings.NewReplacer("{{", "{", "}}", "}", "{", "\x00(", "}", "\x00)").Replace(file))
	if err != nil {
		return file
	}
	return strings.NewReplacer("{", "{{", "}", "}}", "\x00(", "{", "\x00)", "}").Replace(path)
}

// absolutePartners makes the FILE in each NAME=FILE of --with valid in any working directory.
func absolutePartners(values []string) (all []string) {
	for _, value := range values {
		name, file, _ := strings.Cut(value, "=")
		all = append(all, name+"="+absolutePattern(file))
	}
	return all
}

// partnersText returns the partners for a line of --dry-run.
func partnersText(all []job.PartnerReport) string {
	var texts []string
	for _, p := range all {
		texts = append(texts, p.Name+"="+p.Path)
	}
	return oneLine(strings.Join(texts, ", "))
}

// maskText returns a mask for a line of --dry-run.
func maskText(m *job.MaskReport) string {
	if all := m.Blocks.Computed + m.Blocks.Skipped; all > 0 {
		return fmt.Sprintf("%s: %d of %s", oneLine(m.Path), m.Blocks.Computed, readable.Count(int(all), "block"))
	}
	return oneLine(m.Path)
}
