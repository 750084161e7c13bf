package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"halorun/internal/storage"
	"halorun/job"
)

// rules are the checks of an argument that depend on where its file lies: pathRules for this
// machine, addressRules for stores, and urlRules for the web. rulesOf chooses among them. All
// checks come before anything is read or written.
type rules interface {
	// isMany reports whether INPUT means many images. It asks a store only if it may.
	isMany(ctx context.Context, o *runOptions, mayAsk bool) (bool, error)
	// checkInput returns an error if INPUT or its list is missing, unless only the job can find that out.
	checkInput(name string, isList bool) error
	// checkMatches returns an error if INPUT is a pattern that matches no file.
	checkMatches(o *runOptions) error
	// checkSingle returns an error if an INPUT that was taken for one image looks like many.
	checkSingle(input string) error
	// listDir returns the default of --list-dir, or "" for the working directory.
	listDir(list string) string
	// checkPages checks a single INPUT for --page all.
	checkPages(input string) error
	// mayExist reports whether an image may exist. It asks no store, and so needs no credentials.
	mayExist(name string) bool

	// checkOutput checks the OUTPUT of one image.
	checkOutput(o *runOptions) error
	// checkOutputFolder checks the OUTPUT of many images.
	checkOutputFolder(o *runOptions) error
	// checkExisting returns an error of outputExists if OUTPUT exists.
	checkExisting(ctx context.Context, o *runOptions) error
	// checkIndex checks the name of an index that will be written.
	checkIndex(name string) error
	// checkTable checks the value of --table.
	checkTable(c *cli.Context, o *runOptions) error
	// isHarmless reports whether a resumed job may write this table, although other users could
	// have put its name into the job's record. A local table must not exist yet. A table in a store
	// must lie beside or inside output.
	isHarmless(table, output string) bool
	// checkpointRoot returns the value of --checkpoint-dir as an absolute name without a slash at its end.
	checkpointRoot(dir string, admit func(string) (string, error)) (string, error)
	// restrictRecord drops what the record of a job must not have in --checkpoint-dir.
	restrictRecord(o *job.Checkpoint)
}

func rulesOf(name string) rules {
	switch {
	case storage.IsWeb(name):
		return urlRules{}
	case storage.IsAddress(name):
		return addressRules{}
	}
	return pathRules{}
}
