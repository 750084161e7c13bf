package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/cmdline/jobfile"
	"halorun/internal/raster"
	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/ranks"
)

// jobFileFlags returns the flags for files that describe a job.
func jobFileFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "job", Usage: "read the job from `FILE` (YAML or JSON; - is stdin); the command line wins"},
		&cli.BoolFlag{Name: "print-job", Usage: "only print this command line as a file for --job"},
	}
}

// keys returns the flags that may be keys of a job file.
func keys(c *cli.Command) []cmdline.Flag {
	return slices.DeleteFunc(cmdline.Flags(c), func(f cmdline.Flag) bool { return f.Name == "job" || f.Name == "print-job" })
}

// readJob fills in what the command line lacks from the job file, if there is one. Environment
// variables take precedence over the file.
func (o *runOptions) readJob(c *cli.Context) error {
	o.Input, o.Output = c.Args().Get(0), c.Args().Get(1)
	if c.Command.Name == "measure" {
		o.Output, o.args = c.Args().Get(2), 2
		return checkMeasureArgs(c.Args().Slice())
	}
	if c.NArg() > 2 {
		o.Ops = c.Args().Slice()[2:]
	}
	o.args = min(c.NArg(), 3)
	name := c.String("job")
	if name == "" {
		return nil
	}
	if c.IsSet("resume-job") { // Halorun never records --job, and the file could name code
		return usage("the record of job %s names a job file, so it was edited; repeat its 'halorun run' command with --resume", c.String("resume-job"))
	}
	if err := localFlag(c, "job"); err != nil {
		return err
	}
	file, err := jobfile.Read(name, os.Stdin, keys(c.Command))
	if err != nil {
		return usageError{err}
	}
	if c.NArg() < 1 {
		o.Input = file.Input
	}
	if c.NArg() < 2 {
		o.Output = file.Output
	}
	if c.NArg() < 3 {
		o.Ops = file.Ops
	}
	o.args = 3
	for i, given := range []bool{o.Input != "", o.Output != "", len(o.Ops) > 0} {
		if !given {
			o.args = min(o.args, i)
		}
	}
	typed, origins := cmdline.Typed(c), originsOf(c)
	for _, v := range file.Flags {
		if err := origins.Set(c, v.Flag, typed, file.Where(v.Flag.Name), v.Values); err != nil {
			return usageError{err}
		}
	}
	if c.NArg() < 3 { // after the flags, which say where a mistake is reported
		if err := file.CheckOps(); err != nil {
			return usageError{err}
		}
	}
	if name == "-" && slices.Contains([]string{"-", "@-", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"}, o.Input) {
		return usage("--job -: stdin holds the job file and cannot be INPUT %s, too; use a file for one of them", o.Input)
	}
	return nil
}

// checkPrinted returns an error for mistakes that no other machine and no additional flag can
// remove.
func (o *runOptions) checkPrinted() error {
	if o.Memory > 0 && o.Memory <= ranks.ProgramBytes {
		return usage("--memory: a process needs more than %d MiB", ranks.ProgramBytes>>20)
	}
	if o.Input != "" && o.Input != "-" && filepath.Clean(o.Input) == filepath.Clean(o.Output) {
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
	syntax, _, _ := compressions()
	return usage("--compression %q: use one of %s", o.Compression, syntax)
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
	if o.InputQuery {
		o.Log.Warn("the job file lacks the query and password of INPUT or --with, which may be secret; add them if the URL needs them")
	}
	f := &jobfile.File{Input: o.Input, Output: o.Output, Ops: o.Ops}
	for _, key := range keys(c.Command) {
		// Flags for many images may come from variables. They do not apply to a single image.
		if !c.IsSet(key.Name) || o.Many == nil && isBatchFlag(key.Name) {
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
		if namesFile(flag, value) {
			value = storage.Public(value)
		}
		return []string{value}
	default:
		return []string{fmt.Sprint(value)}
	}
}

func schemaCommand() *cli.Command {
	return &cli.Command{
		Name: "schema", Usage: "print the JSON schema of job files (run --job)",
		Action: withoutArguments("schema", func(c *cli.Context) error {
			b, err := jobfile.Schema(keys(runCommand()))
			if err != nil {
				return err
			}
			_, err = c.App.Writer.Write(b)
			return err
		}),
	}
}
