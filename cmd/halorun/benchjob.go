package main

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/bench/scaling"
	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/cmdline/jobfile"
	"halorun/internal/files"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/storage"
)

// benchScaling gives its job to the parser of halorun convert or measure, and then measures it.
func benchScaling(c *cli.Context) error {
	file, err := jobToMeasure(c)
	if err != nil {
		return err
	}
	file.Flags = slices.DeleteFunc(file.Flags, func(v jobfile.Value) bool { return is(v.Flag.Name, option.Unmeasured) })

	command := c.App.Command(file.Command())
	command.Action = func(jobLine *cli.Context) error {
		if err := passFlags(c, jobLine); err != nil {
			return err
		}
		applies := func(flag string) bool { return c.IsSet("job") && !is(flag, option.Unmeasured) }
		origins, err := cmdline.Environment(jobLine, os.Getenv, applies)
		if err != nil {
			return usageError{err}
		}
		maps.Copy(originsOf(jobLine), origins)

		o := new(runOptions)
		if err := o.takeJob(jobLine, file); err != nil {
			return err
		}
		return onCluster(func(jobLine *cli.Context) error { return measureScaling(c, jobLine, o) })(jobLine)
	}
	return c.App.RunContext(c.Context, []string{"halorun", command.Name})
}

// passFlags copies the job's flags from c to jobLine.
func passFlags(c, jobLine *cli.Context) error {
	for _, f := range scalingFlags() {
		name := f.Name
		if !c.IsSet(name) {
			continue
		}
		values := []string{fmt.Sprint(c.Value(name))}
		if _, repeats := f.Value.([]string); repeats {
			values = c.StringSlice(name)
		}
		for _, value := range values {
			if jobLine.Set(name, value) != nil && !fromVariable(c, name) {
				return wrongFlag(name, " does not work with a job of halorun %s; leave it out", jobLine.Command.Name)
			}
		}
	}
	return jobLine.Set("quiet", fmt.Sprint(c.Bool("quiet")))
}

// jobToMeasure returns the file of --job, or else a job for the arguments.
func jobToMeasure(c *cli.Context) (*jobfile.File, error) {
	switch hasFile := c.String("job") != ""; {
	case hasFile && c.Args().Present():
		return nil, wrongFlag("job", " names INPUT and the operations; leave out %q", c.Args().First())
	case hasFile && c.Bool("weak"):
		return nil, wrongFlag("weak", " makes larger images, but option job runs a job as it is; name INPUT and operations instead")
	case hasFile:
		file, err := readJobFile(c)
		if err == nil && (file.Input == "" || file.Output == "") {
			err = wrongFlag("job", " %s lacks input or output; write it with --print-job", c.String("job"))
		}
		return file, err
	case c.Args().First() == "":
		return nil, usage("INPUT is missing: halorun bench scaling [flags] INPUT [OP...], or --job FILE")
	}

	// The outputs have the format of --format, or else that of INPUT.
	input, extension := c.Args().First(), "ppm"
	name := strings.TrimRight(storage.Public(input), "/")
	if c.IsSet("format") {
		extension = cmp.Or(cmp.Or(raster.Named(c.String("format")).Extensions...), c.String("format"))
	} else if _, err := raster.FormatOf(name); err == nil {
		extension = path.Ext(name)[1:]
	} else if c.Bool("tiled") {
		extension = "tif"
	}
	return &jobfile.File{Input: input, Output: storage.Join(c.String("out"), ".output."+extension), Ops: c.Args().Tail()}, nil
}

// parseToMeasure parses and checks the job of a measurement.
func (o *runOptions) parseToMeasure(c *cli.Context, p *scaling.Plan) error {
	if files.IsStream(o.Output) {
		return usage("OUTPUT %s is a stream, whose bytes cannot be compared; name a file in the job", o.Output)
	}
	if err := createFolder(p.Out); err != nil {
		return err
	}
	if p.Synthetic != nil {
		o.Input = os.DevNull // the image is painted later
	}
	_ = c.Set("overwrite", "true") // the jobs write beside OUTPUT
	o.parse(c, nil)
	if o.mistake != nil {
		return o.mistake
	}
	if err := o.checkResultsFolder(p.Out); err != nil {
		return err
	}
	if p.Weak && o.Many != nil {
		return wrongFlag("weak", " stacks one image, but INPUT %s means many; name a single one", o.Input)
	}

	if p.Synthetic == nil {
		p.Input = o.Input // without secrets
	}
	for i, arg := range p.Command {
		p.Command[i] = storage.Public(arg)
	}
	p.Threads = o.Threads
	o.InProcess, o.ChoseRanks = false, true
	o.Log = slog.New(logTo(os.Stderr, logText, slog.LevelError)) // each run would repeat the notices
	o.Checkpoint.Flags = nil
	return nil
}

// checkResultsFolder returns an error if the results of a measurement would replace a file of its
// job.
func (o *runOptions) checkResultsFolder(out string) error {
	used := []string{strings.TrimPrefix(o.Input, "@"), o.Output, o.Table, o.labels}
	for _, partner := range o.Read.With {
		used = append(used, partner.File)
	}
	for _, result := range scaling.Names() {
		for _, name := range used {
			if name != "" && locate(storage.Join(out, result), nil).same(locate(name, nil)) {
				return usage("%s of the job would be overwritten by the results; choose another --out", name)
			}
		}
	}
	return nil
}
