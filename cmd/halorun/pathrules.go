package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/job"
	"halorun/job/listing"
	"halorun/launcher/observe/progress"
	"halorun/ranks/sink"
)

// pathRules are the rules for the files of this machine.
type pathRules struct{}

func (pathRules) isMany(_ context.Context, o *runOptions, _ bool) (bool, error) {
	st, err := os.Stat(local.Root(o.Input))
	return err == nil && st.IsDir() || err != nil && listing.IsGlob(o.Input), nil
}

func (pathRules) checkInput(name string, isList bool) error {
	st, err := os.Stat(name)
	switch {
	case err != nil && (isList || !listing.IsGlob(name)):
		return &raster.InputError{Name: name, Err: err}
	case err == nil && isList && st.IsDir():
		return &raster.InputError{Name: name, Err: errors.New("this is a folder, not a list of images")}
	}
	return nil
}

func (pathRules) checkMatches(o *runOptions) error {
	if _, err := os.Stat(o.Input); err == nil || o.Groups != nil || o.Many == nil || o.Many.List != "" || !listing.IsGlob(o.Input) {
		return nil
	}
	matches := 0
	left, err := listing.Search{}.Glob(context.Background(), o.Input, "", func(string, string) error {
		matches++
		return nil
	}, func(string, error) error { return nil })
	if err == nil && matches == 0 && len(left.Lines()) == 0 {
		return &raster.InputError{Name: o.Input, Err: errors.New("no files match")}
	}
	return nil
}

func (pathRules) checkSingle(string) error { return nil }
func (pathRules) listDir(string) string    { return "" }

func (pathRules) mayExist(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func (pathRules) checkPages(input string) error {
	switch st, err := os.Stat(local.Root(input)); {
	case err != nil:
		return &raster.InputError{Name: input, Err: err}
	case !st.Mode().IsRegular():
		return wrongFlag("page", " all: INPUT %s is not a regular file", input)
	}
	return nil
}

func (pathRules) checkOutput(o *runOptions) error {
	if o.Parent != nil || o.Tables != nil { // the job makes the folder of labels or tables
		return nil
	}
	if o.FolderFormat() != "" { // the job checks what exists there
		if _, err := os.Stat(storage.Dir(storage.Clean(o.Output))); errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
			return usage("OUTPUT %s: its folder is missing", o.Output)
		}
		return nil
	}
	if o.Output != "-" {
		if st, err := os.Stat(o.Output); err == nil && st.IsDir() || strings.HasSuffix(o.Output, "/") {
			if err := rulesOf(o.Input).checkSingle(o.Input); err != nil {
				return err
			}
			if strings.EqualFold(filepath.Ext(o.Input), ".csv") {
				return usage("INPUT %s is no image; for the images that it lists, write @%[1]s", o.Input)
			}
			file := storage.Join(o.Output, filepath.Base(o.Input))
			if _, err := raster.FormatOf(file); err != nil || file == storage.Clean(o.Input) {
				file = storage.Join(o.Output, "image.png")
			}
			return usage("OUTPUT %s is a folder, but INPUT is one image; name a file, such as %s", o.Output, file)
		}
		return checkFolder("OUTPUT", o.Output)
	}
	if progress.IsTerminal(os.Stdout) {
		return usage("OUTPUT is stdout, which is a terminal: redirect it to a file or a program")
	}
	if isClosed() {
		return usage("OUTPUT is stdout, which is %v", errClosed)
	}
	return nil
}

func (pathRules) checkOutputFolder(o *runOptions) error {
	st, err := os.Stat(o.Output)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(storage.Dir(storage.Clean(o.Output))); errors.Is(err, fs.ErrNotExist) {
			return usage("OUTPUT %s: its folder is missing%s", o.Output, when(strings.ContainsAny(o.Output, "{%*"),
				"; OUTPUT takes no pattern: name only the folder, and use --format or --output-name '{stem}.png'"))
		}
		return nil
	case err != nil:
		return &sink.Error{Name: o.Output, Err: err}
	case !st.IsDir():
		return usage("OUTPUT %s is a file; for many images, name a folder", o.Output)
	}
	if locate(o.Input, nil).same(locate(o.Output, nil)) {
		return errSameFolder(o.Output)
	}
	return nil
}

func (pathRules) checkExisting(_ context.Context, o *runOptions) error {
	if files.IsRedirected(o.Output) {
		return nil
	}
	if st, err := os.Stat(o.Output); err == nil && st.Mode().IsRegular() && o.Many == nil && o.FolderFormat() != "" {
		return outputExists("OUTPUT %s exists; replace it with --overwrite or --update", o.Output)
	} else if err == nil && st.Mode().IsRegular() {
		return outputExists("OUTPUT %s exists; replace it with --overwrite, or name an operation; if the shell has expanded a pattern, quote the pattern", o.Output)
	} else if err != nil && isOperation(o.Output) {
		return usage("OUTPUT is missing: give INPUT OUTPUT %s", o.Output)
	}
	return nil
}

func (pathRules) checkIndex(name string) error { return checkFolder("INDEX", name) }

func (pathRules) checkTable(c *cli.Context, o *runOptions) error {
	inOutputFolder := (o.Many != nil || o.OutputKind().IsLoose()) && isInside(o.Table, o.Output)
	if _, err := os.Stat(storage.Dir(o.Table)); err != nil && (o.Tables != nil || inOutputFolder) {
		return nil // the job creates the folder
	}
	_ = c.Set("table", o.Table) // with its fields filled in
	return o.checkWritten(c, []string{"table"}, append([]string{"log-db", "metrics-file"}, logPathFlags...))
}

func (pathRules) isHarmless(table, _ string) bool {
	_, err := os.Lstat(table)
	return listing.TableFields(table, nil) < 0 && errors.Is(err, fs.ErrNotExist)
}

func (pathRules) checkpointRoot(dir string, admit func(string) (string, error)) (string, error) {
	dir, err := admit(dir)
	if err != nil {
		return "", wrongFlag("checkpoint-dir", ": %v", err)
	}
	return platform.Abs(dir)
}

func (pathRules) restrictRecord(*job.Checkpoint) {}

func errSameFolder(name string) error {
	return usage("OUTPUT %s is the same folder as INPUT; name another folder, which may be inside it, or write beside the originals "+
		"as in --exclude '*.webp' --output-name '{name}.webp' %s %s", name, readable.Quote(strings.TrimRight(name, "/")+"/**/*"), readable.Quote(name))
}
