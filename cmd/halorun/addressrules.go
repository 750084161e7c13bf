package main

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/web"
	"halorun/job"
	"halorun/job/listing"
	"halorun/ranks/sink"
)

// addressRules are the rules for the objects in stores.
type addressRules struct{}

// isMany asks the store only if the name leaves a doubt.
func (addressRules) isMany(ctx context.Context, o *runOptions, mayAsk bool) (bool, error) {
	_, key := storage.Split(o.Input)
	isPrefix, isGlob := key == "" || strings.HasSuffix(key, "/"), listing.IsGlob(key)
	shape := raster.ShapeOf(strings.TrimSuffix(key, "/"))
	if !isGlob && (shape == storage.RootInside || shape == storage.OwnRoot && !isPrefix) {
		return false, nil
	}
	if !mayAsk {
		return isPrefix || isGlob, nil
	}
	missing := false
	if !isPrefix {
		// Some stores have an empty object for each folder, and some hide a missing key behind a refusal.
		switch info, err := o.Store.Describe(ctx, o.Input); {
		case err == nil && info.Size > 0:
			return false, nil
		case errors.Is(err, fs.ErrNotExist):
			missing = !isGlob
		case errors.As(err, new(*web.Error)):
			return false, &raster.InputError{Name: o.Input, Err: err}
		}
	}
	root, err := o.Store.Root(ctx, o.Input, raster.ShapeOf)
	if errors.As(err, new(*web.Error)) {
		return false, &raster.InputError{Name: o.Input, Err: err}
	}
	if missing && root == o.Input {
		if has, err := o.Store.HasKeys(ctx, o.Input+"/"); !has && err == nil {
			return false, &raster.InputError{Name: o.Input, Err: errors.New("no object or folder has this name")}
		}
	}
	return root == o.Input, nil // the listing reports other errors
}

// These methods do not ask the store, which saves requests. The job reports a missing INPUT.
func (addressRules) checkInput(string, bool) error  { return nil }
func (addressRules) checkMatches(*runOptions) error { return nil }
func (addressRules) checkPages(string) error        { return nil }

func (addressRules) checkSingle(string) error   { return nil }
func (addressRules) mayExist(string) bool       { return true }
func (addressRules) listDir(list string) string { return storage.Dir(list) }

func (addressRules) checkOutput(o *runOptions) error {
	switch _, key := storage.Split(o.Output); {
	case strings.TrimSuffix(o.Input, "/") == strings.TrimSuffix(o.Output, "/"):
		return usage("OUTPUT %s is the same object as INPUT", o.Output)
	case key == "" || strings.HasSuffix(key, "/") && o.FolderFormat() == "":
		return usage("OUTPUT %s is a folder, but INPUT is one image; name an object, such as %s", o.Output, storage.Join(o.Output, "image.tif"))
	}
	return nil
}

func (addressRules) checkOutputFolder(o *runOptions) error {
	if storage.Join(o.Input, "") == storage.Join(o.Output, "") {
		return errSameFolder(o.Output)
	}
	return nil
}

func (addressRules) checkExisting(ctx context.Context, o *runOptions) error {
	if o.Many != nil || strings.HasSuffix(o.Output, "/") {
		return nil
	}
	// A refusal counts as a missing object. Stores refuse credentials that may only write, and S3
	// answers with a refusal for a missing object if the credentials may not list.
	if _, err := o.Store.Describe(ctx, o.Output); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil
	} else if err != nil {
		return cmp.Or[error](context.Cause(ctx), &sink.Error{Name: o.Output, Err: err})
	}
	return outputExists("OUTPUT %s exists; replace it with --overwrite", o.Output)
}

func (addressRules) checkIndex(name string) error {
	if _, key := storage.Split(name); key == "" {
		return usage("INDEX %s is not a file; name one, such as %[1]s/photos.index", name)
	}
	return nil
}

func (addressRules) checkTable(_ *cli.Context, o *runOptions) error {
	if _, key := storage.Split(o.Table); key == "" {
		return unwritableTable(o.Table)
	}
	return nil
}

func unwritableTable(name string) error {
	return wrongFlag("table", " %s cannot be written; name a file, or an object such as s3://BUCKET/objects.csv", name)
}

func (addressRules) isHarmless(table, output string) bool {
	return path.Dir(table) == path.Dir(strings.TrimSuffix(output, "/")) || isInside(table, output)
}

func (addressRules) checkpointRoot(dir string, admit func(string) (string, error)) (string, error) {
	dir, err := admit(dir)
	if err != nil {
		return "", wrongFlag("checkpoint-dir", ": %v", err)
	}
	return strings.TrimRight(dir, "/"), nil
}

func (addressRules) restrictRecord(o *job.Checkpoint) {
	login := o.Flags["login"]
	o.Flags, o.Hosts = flagsForStore(o.Flags), nil
	if len(login) > 0 {
		o.Flags["login"], o.Login = login, login[0] // for messages; resume does not take it
	}
}

// urlRules are the rules for the web, which can be neither listed nor written.
type urlRules struct{ addressRules }

func (urlRules) isMany(context.Context, *runOptions, bool) (bool, error) { return false, nil }
func (urlRules) checkExisting(context.Context, *runOptions) error        { return nil }
func (urlRules) checkTable(_ *cli.Context, o *runOptions) error          { return unwritableTable(o.Table) }

func (urlRules) checkSingle(input string) error {
	if strings.HasSuffix(input, "/") || strings.Contains(input, "*") {
		return usage("INPUT %s: a folder on the web cannot be listed; name its images in a list (@FILE), or use az:// or s3://", input)
	}
	return nil
}

func (urlRules) checkpointRoot(dir string, _ func(string) (string, error)) (string, error) {
	return "", wrongFlag("checkpoint-dir", " %s: a URL cannot be written; use a folder, az://CONTAINER/PATH or s3://BUCKET/KEY", storage.Public(dir))
}
