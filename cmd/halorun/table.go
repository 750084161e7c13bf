package main

import (
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/table"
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
	case o.Many == nil && (isInside(o.Table, o.Output) || isInside(o.Table, o.Input)):
		return usage("--table %s is inside INPUT or OUTPUT; name a file beside it", o.Table)
	}
	return rulesOf(o.Table).checkTable(c, o)
}

// isInside reports whether a name begins with that of a folder.
func isInside(name, folder string) bool {
	name, _ = storage.Abs(name)
	folder, err := storage.Abs(folder)
	return err == nil && strings.HasPrefix(name, strings.TrimSuffix(folder, "/")+"/")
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
