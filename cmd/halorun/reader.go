package main

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/pythonenv"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/cloud"
	"halorun/internal/worker"
	"halorun/job"
	"halorun/kernels"
)

// pythonOf returns the interpreter that runs code.
func pythonOf(c *cli.Context) string {
	if pythonenv.NamesNeeds(c.String("python-env")) {
		return "python3" // of the environment
	}
	return basePython(c)
}

// basePython returns --python. The interpreter of --python-env comes before one that a variable names
// for all jobs.
func basePython(c *cli.Context) string {
	if c.String("python-env") != "" && fromVariable(c, "python") && !fromVariable(c, "python-env") {
		return "python3"
	}
	return absProgram(c.String("python"))
}

// openReaderEnv unpacks --python-env for a command that runs a reader, but no job.
func openReaderEnv(c *cli.Context) (release func(), err error) {
	o := job.Request{Log: newCommandLog(c.Bool("quiet"), false), BasePython: basePython(c)}
	if name, _ := splitReader(c); name != "" {
		o.Read.Reader, _ = worker.NewReader(name) // readerOf reports the error
	} else if pythonenv.NamesNeeds(c.String("python-env")) {
		for _, input := range c.Args().Slice() {
			stores := storesOf(c)
			input, _ = stores.Admit(input) // opening it reports the error
			if name, _ := suitedReader(c, stores.Store, input); name != "" {
				o.Read.Reader, o.Packages = new(worker.Reader), append(o.Packages, worker.Needs(name)...)
			}
		}
	}
	if o.Read.Reader != nil {
		o.PythonEnv = c.String("python-env")
	}
	_, release, err = o.OpenPythonEnv(c.Context)
	return release, asUsageError(err)
}

// suitedReader returns the built-in reader for a file in a format that Halorun refuses, and the name of that
// format. A resumed job has recorded its reader, and a shared record must not lead to one.
func suitedReader(c *cli.Context, store anywhere.Store, input string) (name, kind string) {
	if !slices.Contains(flagNames(c), "reader") || c.IsSet("resume-job") || c.Bool("print-job") || c.String("geometry") != "" {
		return "", ""
	}
	// The name of an object in a bucket decides whether it is worth a request.
	inBucket := store.IsRemote(input) && !storage.IsWeb(input) && filepath.Ext(input) != "" && raster.ByExtension(input).Name == ""
	if st, err := os.Stat(input); !inBucket && (err != nil || !st.Mode().IsRegular() || isOwnStream(input)) {
		return "", ""
	}
	f, err := storage.Open(c.Context, store, input)
	if err != nil {
		return "", "" // the job reports it
	}
	defer f.Close()

	_, err = raster.Recognise(f, raster.Options{})
	if foreign, ok := errors.AsType[*raster.FormatError](err); ok {
		return foreign.Reader(), foreign.Kind
	}
	return "", ""
}

// needsWarpForWeb reports whether the job writes a web map, for which GDAL must reproject its input, or one of the first
// files of a folder or a pattern.
func needsWarpForWeb(c *cli.Context, store anywhere.Store, input string) bool {
	if !strings.EqualFold(c.String("format"), "xyz") || c.IsSet("resume-job") || c.Bool("print-job") || isOwnStream(input) {
		return false
	}
	const most = 20
	matches, _ := filepath.Glob(input)
	inside, _ := filepath.Glob(filepath.Join(input, "*"))
	names := slices.Concat([]string{input}, matches, inside)
	return slices.ContainsFunc(names[:min(len(names), most)], func(name string) bool {
		if files.IsStream(name) {
			return false
		}
		f, err := storage.Open(c.Context, store, name)
		if err != nil {
			return false // the job reports it
		}
		defer f.Close()
		in, err := raster.Open(f, name, raster.Options{Page: 1, MaxPixels: math.MaxInt64})
		if err != nil {
			return false
		}
		defer in.Close()
		return raster.NeedsWarpForWeb(in.Info().Image)
	})
}

// readerOf returns the Python reader for an input, or nil if it needs none.
//
// Libraries such as GDAL have their own names for datasets, which contain the name of a file, as in
// NETCDF:"a.nc":t2m. readerOf replaces such an *input by the file, and keeps the rest of the name
// in the reader's Form.
func readerOf(c *cli.Context, store anywhere.Store, input *string) (*worker.Reader, error) {
	name, limit := splitReader(c)
	kind := ""
	if c.String("reader") == "" {
		if name, kind = suitedReader(c, store, *input); name == "" {
			if !needsWarpForWeb(c, store, *input) {
				return nil, nil
			}
			name, kind = "gdal", "a map that is not north-up in Web Mercator"
		}
	}
	r, err := worker.NewReader(name)
	timeout, unparsed := time.ParseDuration(limit)
	switch {
	case unparsed != nil || timeout < 0:
		return nil, wrongFlag("reader", " %.200q: timeout= must be a number of seconds, or a duration such as 5m", c.String("reader"))
	case err != nil:
		return nil, wrongFlag("reader", " %.200q: %v", name, err)
	case c.String("geometry") != "":
		return nil, wrongFlag("reader", " does not work with option geometry; leave one out")
	case *input == "-":
		return nil, wrongFlag("reader", " needs a file that it can open by its name, not stdin; save it to a file")
	}
	r.Python, r.Calls, r.Form = pythonOf(c), c.Int("threads"), c.String("reader-form")
	r.Timeout, r.Chosen = timeout, kind
	r.Salvage = name == "video" && c.Bool("salvage")
	r.Store, r.Scratch = store, c.String("scratch-dir")
	r.Dir, _ = platform.Abs(".") // without one, the reader starts where its rank does
	if r.Form == "" {
		*input, r.Form = splitOwnName(*input)
	}
	return r, nil
}

// readerOfImage is readerOf for commands that open one image without a job. If the reader groups the files of a folder,
// a pattern or a list, *input becomes their root file.
func readerOfImage(c *cli.Context, stores *cloud.Access, input *string) (*worker.Reader, error) {
	public, _ := stores.Admit(*input) // opening it reports the error
	r, err := readerOf(c, stores.Store, input)
	many := !isFileOrMissing(*input) || storage.IsPrefix(public) || namesMany(public, os.ErrNotExist)
	if !r.GroupsFiles() || c.String("stack") != "" || !many {
		return r, err
	}
	o, err := listingOptions(c, *input, stores, raster.Options{Reader: r})
	if err == nil {
		*input, err = job.ImagesAsSeries(c.Context, o.Request)
	}
	return r, err
}

// splitReader returns the name in --reader, and its timeout= with a unit.
func splitReader(c *cli.Context) (name, timeout string) {
	parts := regexp.MustCompile(`^(.*)[:,]timeout=([^/]*)$`).FindStringSubmatch(c.String("reader"))
	switch {
	case parts == nil:
		return c.String("reader"), "0"
	case strings.Trim(parts[2], "0123456789.") == "":
		return parts[1], parts[2] + "s"
	}
	return parts[1], parts[2]
}

func isPresent(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// splitOwnName returns the file in a name such as NETCDF:"a.nc":t2m or /vsizip/a.zip/b.tif. form is
// the name with worker.FileMark in place of the file. Names under /vsicurl, /vsis3 and /vsiaz
// become addresses, and any other name stays unchanged; form is then "".
func splitOwnName(name string) (file, form string) {
	if address, ok := strings.CutPrefix(name, "/vsicurl/"); ok {
		return address, ""
	}
	for _, store := range []string{"s3", "az"} {
		if key, ok := strings.CutPrefix(name, "/vsi"+store+"/"); ok {
			return store + "://" + key, ""
		}
	}
	if isPresent(name) || storage.IsAddress(name) || !regexp.MustCompile(`^(/vsi|\w+:)|:[^:]*$`).MatchString(name) {
		return name, ""
	}
	// The longest part that is a file wins. Within quotes, it may also be a pattern.
	for _, before := range regexp.MustCompile(`^/vsi\w+/|://|[:"{]|^`).FindAllStringIndex(name, -1) {
		start := before[1]
		for end := start + len(file) + 1; end <= len(name); end++ {
			if end < len(name) && !strings.Contains(`:"}/?`, name[end:end+1]) {
				continue
			}
			part := name[start:end]
			quoted := strings.HasSuffix(name[:start], `"`) && strings.HasPrefix(name[end:], `"`) && !strings.Contains(part, `"`)
			st, err := os.Stat(part)
			if err == nil && !st.IsDir() || quoted && (err == nil || file == "") {
				file, form = part, name[:start]+worker.FileMark+name[end:]
			}
		}
	}
	if file == "" {
		return name, ""
	}
	return file, form
}

// parseReader parses --reader, before the partners.
func (o *runOptions) parseReader(c *cli.Context) (err error) {
	input := o.Input
	o.VideoPython = pythonOf(c)
	o.Read.Reader, err = readerOf(c, o.Store, &input)
	switch {
	case o.Read.Reader == nil:
		return err
	case o.InputQuery:
		return wrongFlag("reader", " does not work with a URL that has a query; download the file first")
	case c.Bool("print-job"):
		return nil
	case input != o.Input && storage.IsAddress(input):
		return usage("INPUT %s: name it as %s", o.Input, input)
	}
	o.Input = input
	return nil
}

// recordReader lets the job resume in any directory, and with the library's own name for INPUT.
func (o *runOptions) recordReader() {
	r := o.Read.Reader
	if r == nil || o.Checkpoint.Flags == nil {
		return
	}
	o.Checkpoint.Flags["reader"] = []string{r.Name}
	if r.Timeout > 0 {
		o.Checkpoint.Flags["reader"][0] += ":timeout=" + r.Timeout.String()
	}
	if r.Form != "" {
		o.Checkpoint.Flags["reader-form"] = []string{r.Form}
	}
	for i, with := range o.Read.Partners() {
		recorded := o.Checkpoint.Flags["with"]
		if with.Form != "" && i < len(recorded) {
			recorded[i] = with.Name + "=" + with.OwnName()
		}
	}
	for flag, with := range map[string]*raster.With{"mask": o.Read.MaskFile(), "grid": o.Read.GridFile(), "reslice": o.Read.ResliceFile()} {
		if with != nil && with.Form != "" {
			o.Checkpoint.Flags[flag] = []string{with.OwnName()}
		}
	}
}

// runsCode reports whether the job runs code of the user or of a reader.
func (o *runOptions) runsCode() bool { return kernels.RunsCode(o.Ops) || o.Read.Reader != nil }
