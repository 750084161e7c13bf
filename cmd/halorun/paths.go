package main

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"halorun/internal/casefold"
	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/raster/formats"
	"halorun/internal/table"
	"halorun/kernels"
)

// logPathFlags lists the flags that name a report or log.
var logPathFlags = []string{"report", "log-file", "pictures-log"}

// checkLogPaths returns an error if the path of a report or log is wrong. It is a reportError unless the report can be written.
func (o *runOptions) checkLogPaths(c *cli.Context) error {
	if o.report == "-" && isStdout(o.Output) {
		return reportError{wrongFlag("report", " - and OUTPUT %s both write to stdout; name a file for one of them", o.Output)}
	}
	err := o.checkWritten(c, logPathFlags, []string{"log-db"})
	if err != nil && o.checkWritten(c, logPathFlags[:1], append([]string{"log-db"}, logPathFlags[1:]...)) != nil {
		return reportError{err}
	}
	return err
}

// isStdout reports whether an OUTPUT is stdout, also by a name such as /dev/stdout.
func isStdout(output string) bool {
	info, err := os.Stdout.Stat()
	return output == "-" || err == nil && output != os.DevNull && locate(output, nil).same(location{info: info})
}

// checkMetricsPath returns an error if the path of --metrics-file is wrong. It is checked alone, so
// that the file can show a job that failed because of another path.
func (o *runOptions) checkMetricsPath(c *cli.Context) error {
	name := c.String("metrics-file")
	if name == "" {
		return nil
	}
	if err := o.checkWritten(c, []string{"metrics-file"}, append([]string{"log-db"}, logPathFlags...)); err != nil {
		return err
	}
	if name == "-" || !locate(name, nil).regular() {
		return wrongFlag("metrics-file", " %s is not a regular file; name a file such as nightly.prom", name)
	}
	return nil
}

// checkWritten returns an error if the file of one of the flags would overwrite a file that the job
// reads or writes, the file of one of otherFlags, or one of another format.
func (o *runOptions) checkWritten(c *cli.Context, flags, otherFlags []string) error {
	type file struct {
		what string
		location
	}
	taken := []file{
		{"INPUT", locate(o.Input, os.Stdin)}, {"INPUT's list", locate(strings.TrimPrefix(o.Input, "@"), os.Stdin)}, {"OUTPUT", locate(o.Output, os.Stdout)},
	}
	for _, flag := range append([]string{"hostfile", "job"}, otherFlags...) {
		if c.String(flag) != "" {
			taken = append(taken, file{"--" + flag, locate(c.String(flag), os.Stdin)})
		}
	}
	for _, op := range o.Ops {
		if _, kernel, ok := strings.Cut(op, "kernel=@"); ok {
			kernel, _, _ = strings.Cut(kernel, ",")
			taken = append(taken, file{"the kernel", locate(kernel, nil)})
		}
	}
	reader, _ := splitReader(c)
	reader, own := strings.CutPrefix(reader, "@")
	if own {
		taken = append(taken, file{"the reader", locate(reader, nil)})
	}
	if kernels.RunsCode(o.Ops) {
		for _, code := range o.Chain().UserCode() { // checkOps comes later
			taken = append(taken, file{"the Python file", locate(code.Path, nil)})
		}
	}
	for _, flag := range flags {
		name := c.String(flag)
		if name == "" {
			continue
		}
		if flag == "report" && name == "-" {
			taken = append(taken, file{"--report", locate(name, os.Stdout)})
			continue
		}
		if err := cmp.Or(localFlag(c, flag), checkFolder("--"+flag, name)); err != nil {
			return blame(flag, err)
		}
		this := file{"--" + flag, locate(name, nil)}
		if !this.regular() {
			continue
		}
		for _, other := range taken {
			if this.same(other.location) {
				return wrongFlag(flag, " %s is the same file as %s", name, other.what)
			}
		}
		if files.IsRedirected(name) { // it replaces nothing
			continue
		}
		target, _ := files.Target(name)
		for _, input := range append([]raster.With{{File: o.Input}}, o.Read.With...) {
			if isInside(name, input.File) && formats.BelongsToZarr(filepath.Base(target), false) {
				return wrongFlag(flag, " %s may be a chunk or the metadata of %s; name a file beside it", name, input.File)
			}
		}
		format := table.FormatCSV
		if flag == "table" {
			format, _ = table.FormatOf(name)
		}
		if err := checkReplaceable("--"+flag, name, format); err != nil {
			return blame(flag, err)
		}
		if !isEmptyOrHas(name, ownMarks[flag]) {
			return wrongFlag(flag, " %s is a file of another kind and will not be overwritten; name another file", name)
		}
		taken = append(taken, this)
	}
	return nil
}

// ownMarks has a text near the beginning of each kind of file that a flag replaces.
var ownMarks = map[string]string{"report": `"exit_status":`, "pictures-log": `"state":`, "metrics-file": "# HELP halorun_"}

// isEmptyOrHas reports whether a file is missing or empty, or has a text near its beginning.
func isEmptyOrHas(path, text string) bool {
	f, _, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		return true // writing reports all else
	}
	defer f.Close()
	begin, _ := io.ReadAll(io.LimitReader(f, 16<<10))
	return len(begin) == 0 || strings.Contains(string(begin), text)
}

// checkReplaceable returns an error if a table, report or log would destroy a file of another
// format.
func checkReplaceable(what, path string, format table.Format) error {
	f, _, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		return nil // it is new, or a stream
	}
	defer f.Close()
	if files.IsRedirected(path) {
		return nil
	}
	if isImage(path) {
		return usage("%s %s is an image and will not be overwritten; name another file", what, path)
	}
	if err := format.CheckReplaceable(f); err != nil {
		return usage("%s %s: %v", what, path, err)
	}
	return nil
}

// checkInput returns an error if INPUT does not exist, so that this is reported before other
// mistakes.
func (o *runOptions) checkInput() error {
	name, isList := strings.CutPrefix(o.Input, "@")
	if name == "-" || name == "" || o.Groups != nil {
		return nil
	}
	return rulesOf(name).checkInput(name, isList)
}

// checkPaths returns an error for other wrong paths, before anything is read or written.
func (o *runOptions) checkPaths() error {
	if locate(o.Input, os.Stdin).same(locate(o.Output, os.Stdout)) {
		return usage("OUTPUT %s is the same file as INPUT %s", o.Output, o.Input)
	}
	return rulesOf(o.Output).checkOutput(o)
}

// location is the file that a name refers to.
type location struct {
	info fs.FileInfo // nil if the file does not exist yet
	path string      // the name after symbolic links, if it has one
}

// locate returns the file that a name refers to. If stream is not nil, - refers to it.
func locate(name string, stream *os.File) location {
	if name == "-" && stream != nil {
		info, err := stream.Stat()
		if err != nil || !info.Mode().IsRegular() {
			return location{}
		}
		return location{info: info}
	}
	info, _ := os.Stat(name)
	path, _ := files.Target(name)
	return location{info, path}
}

func (p location) regular() bool { return p.info == nil || p.info.Mode().IsRegular() }

func (p location) same(q location) bool {
	if (p.info == nil) != (q.info == nil) {
		return false
	}
	return os.SameFile(p.info, q.info) || (p.path != "" && casefold.Same(p.path, q.path))
}

// checkFolder returns an error if path is a folder, or if the folder for it is missing.
func checkFolder(what, path string) error {
	if st, err := os.Stat(path); err == nil {
		if st.IsDir() {
			return usage("%s %s is a folder; name a file in it", what, path)
		}
		return nil
	}
	target, err := files.Target(path)
	if err == nil {
		_, err = os.Stat(filepath.Dir(target))
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return usage("%s %s: its folder is missing", what, path)
	}
	return nil // opening the file reports all other errors
}
