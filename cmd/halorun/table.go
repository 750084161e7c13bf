package main

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/kernels"
)

// checkTable returns an error if --table is wrong.
func (o *runOptions) checkTable(c *cli.Context) error {
	if o.Table == "" {
		return nil
	}
	chain, _ := kernels.Parse(o.Ops) // checkOps has passed
	switch _, labels := chain.BeforeLabels(); {
	case !labels:
		return usageError{recipe.ErrNoLabels}
	case !utf8.ValidString(o.Table):
		return usage("file names must be valid UTF-8: rename %q", o.Table)
	case o.Table == "-" || strings.HasSuffix(o.Table, "/") || !locate(o.Table, nil).regular():
		return usage("--table %s is not a regular file; name a file such as objects.csv", o.Table)
	case o.Table == o.Input || o.Table == strings.TrimSuffix(o.Output, "/"):
		return usage("--table %s is also INPUT or OUTPUT; name another file", o.Table)
	case (o.Many == nil || o.Many.Stack) && (isInside(o.Table, o.Output) || isInside(o.Table, o.Input)):
		return usage("--table %s is inside INPUT or OUTPUT; name a file beside it", o.Table)
	case storage.IsAddress(o.Table):
		if _, key := storage.Split(o.Table); key == "" || storage.IsWeb(o.Table) {
			return usage("--table %s cannot be written; name a file, or an object such as s3://BUCKET/objects.csv", o.Table)
		}
		return nil
	}
	if _, err := os.Stat(path.Dir(o.Table)); err != nil && o.Many != nil && isInside(o.Table, o.Output) {
		return nil // the job creates the folder
	}
	return o.checkWritten(c, []string{"table"}, append([]string{"log-db", "metrics-file"}, logPathFlags...))
}

// isInside reports whether a name begins with that of a folder.
func isInside(name, folder string) bool {
	name, _ = storage.Abs(name)
	folder, err := storage.Abs(folder)
	return err == nil && strings.HasPrefix(name, strings.TrimSuffix(folder, "/")+"/")
}

// checkStoredTable returns an error unless a record that other users can write may name this table: it must be
// a new CSV file, or one in a store beside OUTPUT.
func checkStoredTable(id, output string, table []string) error {
	for _, name := range table {
		_, err := os.Lstat(name)
		harmless := errors.Is(err, fs.ErrNotExist)
		if storage.IsAddress(name) {
			harmless = path.Dir(name) == path.Dir(strings.TrimSuffix(output, "/")) || isInside(name, output)
		}
		if name != "" && !(harmless && strings.EqualFold(path.Ext(name), ".csv")) {
			return usage("job %s writes the table %q, but other users can change its record; confirm or change that name with --table FILE", id, name)
		}
	}
	return nil
}
