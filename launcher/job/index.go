package job

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/version"
	"halorun/kernels"
	"halorun/kernels/features"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/find/index"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// indexing is a job with Many.Index. Ranks write the features of each picture to a work folder, and the
// launcher makes the index from them.
type indexing struct {
	*manyRun
	content index.Content
	update  *indexUpdate // nil unless an existing index is updated
}

// newIndexing makes the features the outputs of the job.
func (f *manyRun) newIndexing() (_ *indexing, err error) {
	j := ranks.Job{Recipe: recipe.ForFeatures(f.Read)}
	f.recipe = j.Recipe
	if f.chain, err = kernels.Parse(j.Ops); err == nil {
		f.names, err = folder.ParsePattern("{name}", j.Format)
	}
	return &indexing{manyRun: f, content: index.Content{Samples: index.Samples{Bands: f.Read.Bands, Scale: f.Read.Scale}}}, err
}

// prepare opens the index that is to be updated. It also waits for all of a list on stdin, because the
// number of pictures decides which are described.
func (x *indexing) prepare(ctx context.Context) error {
	if err := x.checkReplaceable(ctx); err != nil {
		return err
	}
	if x.Many.Update {
		if old, err := index.OpenIn(ctx, x.Store, x.Output); err == nil {
			x.update = &indexUpdate{indexing: x, ctx: ctx, old: old, closed: make(map[string]bool)}
			if err := x.update.adoptSamples(); err != nil {
				return err
			}
			if err := old.Download(x.Scratch); err != nil {
				return err
			}
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if x.Many.List != "-" {
		return nil
	}
	list, read := new(bytes.Buffer), make(chan error, 1)
	go func() {
		_, err := io.Copy(list, x.Stdin)
		read <- err
	}()
	select {
	case err := <-read:
		x.stdin = list
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// closeOld closes the index that was to be updated. x may be nil.
func (x *indexing) closeOld() {
	if x != nil && x.update != nil {
		x.update.old.Close()
	}
}

// checkReplaceable returns an error if OUTPUT is any other file than an index.
func (x *indexing) checkReplaceable(ctx context.Context) error {
	switch is, err := index.Is(ctx, x.Store, x.Output); {
	case is, errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return &sink.Error{Name: x.Output, Err: err}
	}
	return mistake("", "%s exists and is not an index, so it will not be overwritten; name another file", x.Output)
}

// survey finds the folder of all pictures, and gives them absolute paths and the names of their
// features.
func (x *indexing) survey(ctx context.Context, all []foundPicture) (err error) {
	dir := ""
	for i, p := range all {
		if p.path, err = absFolder(p.path); err != nil {
			return err
		}
		if i == 0 {
			dir = storage.Dir(p.path)
			if x.Many.List == "" {
				dir, _ = absFolder(strings.TrimSuffix(p.path, p.name)) // it is absolute
			}
		}
		for !storage.IsBelow(p.path, dir) {
			dir = storage.Above(dir)
		}
		all[i] = foundPicture{p.path, hashedName(p.path)}
	}
	x.content.Folder = dir
	if x.update != nil && len(all) > 0 {
		return x.update.match(ctx, all)
	}
	return nil
}

// settings returns the job's Settings, with those that an update takes from the old index.
func (x *indexing) settings() map[string]string {
	all := x.Settings()
	maps.Copy(all, sampleSettings(x.content.Samples))
	return all
}

func sampleSettings(s index.Samples) map[string]string {
	return recipe.Recipe{Read: s.Fill(raster.Options{})}.Settings()
}

// stamp returns a checksum of all that decides whether a picture is computed again: see
// folder.Record.Counts and isCurrent.
func (x *indexing) stamp(r *folder.Record) index.Stamp {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %x %v %q", r.Size, r.ModTime, r.Sample, r.Revisions, x.settings()))
	if r.Tag != "" { // the revisions depend on the header, which would cost a request for each object
		sum = sha256.Sum256(fmt.Appendf(nil, "%d %q %s %q", r.Size, r.Tag, version.Release, x.settings()))
	}
	return index.Stamp(sum[:])
}

func (x *indexing) collect(r *folder.Record) {
	if x.update != nil {
		x.update.note(r)
	}
	if r.State == folder.Failed || r.Out == "" {
		return
	}
	name := r.Out
	x.content.Pictures = append(x.content.Pictures, index.Picture{
		Path: r.In, Stamp: x.stamp(r), Hash: r.Written,
		Features: func() (*features.Features, error) {
			b, err := os.ReadFile(filepath.Join(x.into, name))
			if err != nil {
				return nil, err
			}
			return features.Decode(b)
		},
	})
}

func (x *indexing) complete(ctx context.Context) error {
	failed, all := len(x.failures), x.count()
	if failed == all {
		x.over = x.work.Fresh
		return &raster.InputError{Name: x.Input, Err: fmt.Errorf("no picture could be read; %s was not written", x.Output)}
	}
	x.content.Skipped = failed
	changes := ""
	if x.update != nil {
		changes = ": " + x.update.merge()
	}
	if err := x.checkReplaceable(ctx); err != nil { // the job may have taken hours
		return err
	}
	unchanged := remote.Condition{Absent: x.Many.Update && x.update == nil}
	if x.update != nil {
		unchanged.Tag = x.update.old.Tag
	}
	err := x.write(ctx, "", unchanged, func(f *os.File) error { return x.content.Write(ctx, f, x.Output) })
	if errors.Is(err, remote.ErrCondition) {
		return mistake("", "another job has written %s meanwhile; update it again", x.Output)
	} else if err != nil {
		return &sink.Error{Name: x.Output, Err: err}
	}
	x.Log.Info(messages.OneLine(fmt.Sprintf("%s has %s%s", x.Output, readable.Count(len(x.content.Pictures), "picture"), changes)))
	if !x.Many.Allowed.covers(failed, all) {
		return fmt.Errorf("%d of %d pictures failed, such as %s; %s has the others", failed, all, x.failures[0].in, x.Output)
	} else if failed > 0 {
		x.Log.Warn(fmt.Sprintf("skipped %d of %d pictures, which could not be read", failed, all))
		if x.Many.Skipped != nil {
			for _, f := range x.failures {
				x.Many.Skipped(f.line())
			}
		}
	}
	return nil
}
