package job

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/files"
	"halorun/internal/readable"
	"halorun/kernels"
	"halorun/kernels/features"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/find/index"
	"halorun/ranks/folder"
	"halorun/ranks/raster"
)

// indexing is a job with Many.Index. Ranks write the features of each picture to a work folder, and the
// launcher makes the index from them.
type indexing struct {
	*manyRun
	work    *jobs.Work
	content index.Content
	update  *indexUpdate // nil unless an existing index is updated
	over    bool         // resuming the job would be useless, even if it fails
}

// newIndexing directs the outputs of the job to the work folder.
func (f *manyRun) newIndexing() (*indexing, error) {
	target, err := files.Target(f.Output)
	if err != nil {
		return nil, &ranks.OutputError{Name: f.Output, Err: err}
	}
	j := ranks.FeatureJob(f.Read)
	f.recipe, f.into = j.Recipe, filepath.Join(filepath.Dir(target), folder.TempName(hashedName(filepath.Base(target))[:8]))
	if f.chain, err = kernels.Parse(j.Ops); err == nil {
		f.names, err = folder.ParsePattern("{name}", j.Format)
	}
	return &indexing{manyRun: f, content: index.Content{Samples: index.Samples{Bands: f.Read.Bands, Scale: f.Read.Scale}}}, err
}

// hashedName returns a short file name that stands for a path.
func hashedName(path string) string {
	sum := sha256.Sum256([]byte(path))
	return hex.EncodeToString(sum[:16])
}

// lock keeps other jobs from writing the index, until unlock is called.
func (x *indexing) lock() (err error) {
	x.work, err = jobs.OpenWork(x.into)
	switch {
	case errors.Is(err, jobs.ErrRuns):
		return mistake("", "another job is writing %s; wait until it ends", x.Output)
	case err != nil:
		return &ranks.OutputError{Name: x.Output, Err: err}
	case x.work.LacksLocks:
		x.warnNoLocks()
	}
	return nil
}

// unlock removes the work folder, unless this job or an earlier one can be resumed with it.
func (x *indexing) unlock() {
	if x.over || x.work.Fresh && !x.report.Resumable {
		x.work.Remove()
	} else {
		x.work.Close()
	}
}

// prepare opens the index that is to be updated. It also waits for all of a list on stdin, because the
// number of pictures decides which are described.
func (x *indexing) prepare(ctx context.Context) error {
	if err := x.checkReplaceable(); err != nil {
		return err
	}
	if x.Many.Update {
		if old, err := index.Open(x.Output); err == nil {
			x.update = &indexUpdate{indexing: x, old: old, closed: make(map[string]bool)}
			if err := x.update.adoptSamples(); err != nil {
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

func (x *indexing) closeOld() {
	if x.update != nil {
		x.update.old.Close()
	}
}

// checkReplaceable returns an error if OUTPUT is any other file than an index.
func (x *indexing) checkReplaceable() error {
	switch is, err := index.Is(x.Output); {
	case is, errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return &ranks.OutputError{Name: x.Output, Err: err}
	}
	return mistake("", "%s exists and is not an index, so it will not be overwritten; name another file", x.Output)
}

// survey finds the folder of all pictures, and gives them absolute paths and the names of their
// features.
func (x *indexing) survey(ctx context.Context, all []foundPicture) (err error) {
	dir := ""
	for i, p := range all {
		if p.path, err = filepath.Abs(p.path); err != nil {
			return err
		}
		if i == 0 {
			if dir = filepath.Dir(p.path); x.Many.List == "" {
				dir = filepath.Clean(strings.TrimSuffix(p.path, p.name))
			}
		}
		for !isBelow(p.path, dir) {
			dir = filepath.Dir(dir)
		}
		all[i] = foundPicture{p.path, hashedName(p.path)}
	}
	if x.content.Folder = dir; x.update != nil && len(all) > 0 {
		return x.update.match(ctx, all)
	}
	return nil
}

// isBelow reports whether path lies within dir. Both are absolute and clean.
func isBelow(path, dir string) bool { return dir == "/" || strings.HasPrefix(path, dir+"/") }

// settings returns the job's Settings, with those that an update takes from the old index.
func (x *indexing) settings() map[string]string {
	all := x.Settings()
	maps.Copy(all, sampleSettings(x.content.Samples))
	return all
}

func sampleSettings(s index.Samples) map[string]string {
	return ranks.Recipe{Read: s.Fill(raster.Options{})}.Settings()
}

// stamp returns a checksum of all that decides whether a picture is computed again: see
// folder.Record.Counts and isCurrent.
func (x *indexing) stamp(r *folder.Record) index.Stamp {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %x %v %q", r.Size, r.ModTime, r.Sample, r.Revisions, x.settings()))
	return index.Stamp(sum[:])
}

// collect takes the record of a picture that has ended.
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

// complete writes the index after all pictures have ended, and returns the job's error.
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
	if err := x.checkReplaceable(); err != nil { // the job may have taken hours
		return err
	}
	if err := x.write(ctx); err != nil {
		return &ranks.OutputError{Name: x.Output, Err: err}
	}
	x.over = true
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

// write replaces the index, atomically and durably.
func (x *indexing) write(ctx context.Context) error {
	temp := filepath.Join(x.into, "index")
	_ = os.Remove(temp) // of a job that was killed
	pending, err := files.NewPendingAt(x.Output, temp)
	if err != nil {
		return err
	}
	defer pending.Abort()
	f, err := os.OpenFile(pending.Path(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if err = x.content.Write(ctx, f, x.Output); err == nil {
		err = f.Sync()
	}
	if err := cmp.Or(err, f.Close()); err != nil {
		return err
	}
	if err := x.commit(ctx); err != nil {
		return err
	}
	if err := pending.Commit(); err != nil {
		return err
	}
	return pending.Sync()
}
