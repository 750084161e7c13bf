package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/cmdline/jobfile"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/ranks"
)

// keys returns the flags that may be keys of a job file.
func keys(c *cli.Command) []cmdline.Flag {
	return slices.DeleteFunc(cmdline.Flags(c), func(f cmdline.Flag) bool { return f.Name == "job" || f.Name == "print-job" })
}

// allKeys returns the flags that a job file of any command may have.
func allKeys() []cmdline.Flag {
	return keys(&cli.Command{Flags: cmdline.Declare(jobFlags())})
}

// readJob takes the job from the command line and from the job file, if there is one.
func (o *runOptions) readJob(c *cli.Context) error {
	file, err := readJobFile(c)
	return cmp.Or(err, o.takeJob(c, cmp.Or(file, new(jobfile.File))))
}

// readJobFile returns the file of --job, or nil.
func readJobFile(c *cli.Context) (*jobfile.File, error) {
	name := c.String("job")
	if name == "" {
		return nil, nil
	}
	if c.IsSet("resume-job") { // Halorun never records --job, and the file could name code
		return nil, usage("the record of job %s names a job file, so it was edited; repeat its 'halorun convert' command with --resume", c.String("resume-job"))
	}
	if err := localFlag(c, "job"); err != nil {
		return nil, err
	}
	file, err := jobfile.Read(name, os.Stdin, allKeys())
	if err != nil {
		return nil, blame("job", err)
	}
	return file, nil
}

// takeArgs takes the arguments of the command line, and those that it lacks from a job file.
func (o *runOptions) takeArgs(c *cli.Context, file *jobfile.File) error {
	args, measures := c.Args().Slice(), c.Command.Name == "measure"
	names, fromFile := []*string{&o.Input, &o.Output}, []string{file.Input, file.Output}
	if measures {
		names, fromFile = slices.Insert(names, 1, &o.labels), slices.Insert(fromFile, 1, file.Labels)
	}
	for i, name := range names {
		*name = fromFile[i]
		if i < len(args) {
			*name = args[i]
		} else if i == len(args) && *name != "" {
			args = append(args, *name)
		}
	}
	o.args = min(len(args), len(names))

	switch {
	case measures && len(file.Ops) > 0:
		return usage("%s: halorun measure has no operations; use 'halorun convert --job'", file.Where("ops"))
	case measures:
		return checkMeasureArgs(args, c.Bool("print-job"))
	case file.Labels != "":
		return usage("%s: this job measures labels; use 'halorun measure --job'", file.Where("labels"))
	case len(args) > 2:
		o.Ops = args[2:]
	default:
		o.Ops = file.Ops
	}
	return nil
}

// takeJob fills in what the command line and the variables lack from a job file, which may be
// empty.
func (o *runOptions) takeJob(c *cli.Context, file *jobfile.File) error {
	if err := o.takeArgs(c, file); err != nil || file.Name == "" {
		return err
	}

	typed, origins, known := cmdline.Typed(c), originsOf(c), flagNames(c)
	for _, v := range file.Flags {
		if !slices.Contains(known, v.Flag.Name) {
			return usage("%s: halorun %s has no flag %s; remove this key", file.Where(v.Flag.Name), c.Command.Name, v.Flag.Name)
		}
		if err := origins.Set(c, v.Flag, typed, file.Where(v.Flag.Name), v.Values); err != nil {
			return usageError{err}
		}
	}
	if c.NArg() < 3 { // after the flags, which say where a mistake is reported
		if err := file.CheckOps(); err != nil {
			return blame("job", err)
		}
	}
	fd, isDescriptor := platform.DescriptorIn(o.Input)
	readsStdin := o.Input == "-" || o.Input == "@-" || (isDescriptor && fd == "0")
	if c.String("job") == "-" && readsStdin {
		return wrongFlag("job", " -: stdin holds the job file and cannot be INPUT %s, too; use a file for one of them", o.Input)
	}
	return nil
}

// checkPrinted returns an error for mistakes that no other machine and no additional flag can
// remove.
func (o *runOptions) checkPrinted() error {
	if o.Memory > 0 && o.Memory <= ranks.ProgramBytes {
		return wrongFlag("memory", ": a process needs more than %d MiB", ranks.ProgramBytes>>20)
	}
	if o.Input != "" && o.Input != "-" && platform.Clean(o.Input) == platform.Clean(o.Output) {
		return usage("OUTPUT %s is the same file as INPUT %s", o.Output, o.Input)
	}
	if o.Many != nil {
		if err := o.checkNoStreams(); err != nil {
			return err
		}
		if o.Input != "" || o.Format != "" {
			return asUsageError(o.CheckOutput())
		}
		return nil
	}
	if _, err := raster.FormatOf(o.Output); o.Format != "" || err == nil || o.isSingleImage() {
		return asUsageError(o.CheckOutput())
	}
	// The format is unknown, so accept the compressions of all formats.
	for _, f := range raster.Formats() {
		if err := (&raster.Output{Format: f.Name}).SetCompression(o.Compression); err == nil || o.Compression == "" {
			return nil
		}
	}
	syntax, _ := raster.Compressions()
	return wrongFlag("compression", " %q: use one of %s", o.Compression, syntax)
}

// isSingleImage reports whether INPUT is a single image on this machine and OUTPUT is named.
// OUTPUT is then a single image, too.
func (o *runOptions) isSingleImage() bool {
	st, err := os.Stat(o.Input)
	return err == nil && st.Mode().IsRegular() && o.Output != "" && o.Output != "-"
}

// printJob prints a job file for this command line.
func (o *runOptions) printJob(c *cli.Context) error {
	if o.mistake != nil {
		return o.mistake
	}
	if o.InputQuery || storage.Public(o.labels) != o.labels {
		o.Log.Warn("the job file lacks the query and password of INPUT, LABELS or --with, which may be secret; add them if the URL needs them")
	}
	f := &jobfile.File{Input: o.Input, Labels: storage.Public(o.labels), Output: o.Output, Ops: o.Ops}
	for _, key := range keys(c.Command) {
		// Flags for many images may come from variables. They do not apply to a single image.
		if !c.IsSet(key.Name) || o.Many == nil && is(key.Name, option.ForMany) {
			continue
		}
		if v := (jobfile.Value{Flag: key, Values: valuesOf(c, key.Name)}); !isSecret(key.Name, v.Values) {
			f.Flags = append(f.Flags, v)
		}
	}
	var text bytes.Buffer // separates errors in the job from errors in writing
	if err := f.Write(&text); err != nil {
		return usageError{err}
	}
	_, err := c.App.Writer.Write(text.Bytes())
	return err
}

// valuesOf returns the values of a flag as text to be stored. -x keeps only the names of credentials, and
// so takes their values from the environment next time. The URLs of --with and --mask lose their secrets.
func valuesOf(c *cli.Context, flag string) []string {
	switch value := c.Value(flag).(type) {
	case cli.StringSlice:
		values := slices.Clone(value.Value())
		for i, v := range values {
			if flag == "x" && (secret.IsCredential(v) || secret.IsSigned(v)) {
				values[i], _, _ = strings.Cut(v, "=")
			} else if name, file, ok := strings.Cut(v, "="); ok && flag == "with" {
				values[i] = name + "=" + storage.Public(file)
			}
		}
		return values
	case string:
		return []string{withFile(flag, value, storage.Public)}
	default:
		return []string{fmt.Sprint(value)}
	}
}

func schemaCommand() *cli.Command {
	return &cli.Command{
		Name: "schema", Usage: "print the JSON schema of job files (run --job)",
		Action: withoutArguments("schema", func(c *cli.Context) error {
			b, err := jobfile.Schema(allKeys())
			if err != nil {
				return err
			}
			_, err = c.App.Writer.Write(b)
			return err
		}),
	}
}
