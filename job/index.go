package job

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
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
	"halorun/job/listing"
	"halorun/kernels/features"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks/find/index"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// indexJob is a job with Many.Index. Ranks write the features of each image to a work folder, and the launcher makes
// the index from them.
type indexJob struct {
	*batch
	file    *indexFile
	content index.Content
	update  *indexUpdate // nil unless an existing index is updated
}

// begin implements prepared.
func (x *indexJob) begin(ctx context.Context) (context.Context, error) {
	if err := x.file.lock(ctx); err != nil {
		return ctx, err
	}
	j, err := x.prepare(ctx)
	if err != nil {
		return ctx, err
	}
	if err := x.openRecord(ctx, j, nil, func(*jobRecord) error { return x.Existing }); err != nil {
		return ctx, err
	}

	if ctx, err = x.start(ctx, x, x.file.dir.Path); err != nil {
		return ctx, err
	}
	return ctx, x.list(ctx, x)
}

// compute implements prepared.
func (x *indexJob) compute(ctx context.Context) error { return x.summarize(ctx, x.runRanks(ctx)) }

// end implements prepared.
func (x *indexJob) end(ctx context.Context, err error) error {
	x.close(ctx, x.file.worthResuming(err))
	if x.update != nil {
		x.update.old.Close()
	}
	if x.file.work != nil {
		x.file.unlock(x.report.Resumable)
	}
	return err
}

// plan implements prepared.
func (x *indexJob) plan(ctx context.Context) (*Plan, error) {
	if _, err := x.prepare(ctx); err != nil {
		return nil, err
	}
	p, err := x.planImages(ctx, x)
	for i := 0; err == nil && i < len(p.Many.Outputs); i++ {
		p.Many.Outputs[i].Output = x.file.name()
	}
	return p, err
}

// newIndexJob makes the features the outputs of the images.
func (r *run) newIndexJob() (*indexJob, error) {
	output, err := storage.AbsFolder(r.Output)
	if err != nil {
		return nil, err
	}
	file := &indexFile{committer: r.committer, scratch: r.Scratch, fsync: r.Fsync, place: r.placeOf(r.Output)}
	if err := file.place.chooseWorkFolder(file, output); err != nil {
		return nil, err
	}
	// The checksums of outputs choose the sample for the model.
	c := &conversion{recipe: recipe.ForFeatures(r.Read), into: file.dir.Path, features: true, checksums: true}
	c.chain = c.recipe.Chain()
	if c.names, err = listing.ParsePattern("{name}", c.recipe.Format, nil); err != nil {
		return nil, err
	}
	samples := index.Samples{Bands: r.Read.Bands, BandNames: r.Read.BandNames, Scale: r.Read.Scale}
	return &indexJob{batch: r.newBatch(output, c), file: file, content: index.Content{Samples: samples}}, nil
}

// prepare opens the index that is to be updated, and returns the job's description. It also waits for all of a list on
// stdin, because the number of images decides which are described.
func (x *indexJob) prepare(ctx context.Context) (*jobs.Job, error) {
	if err := x.checkReplaceable(ctx); err != nil {
		return nil, err
	}
	if x.Many.Update {
		if err := x.openOld(ctx); err != nil {
			return nil, err
		}
	}
	if err := x.inputs.awaitStdin(ctx); err != nil {
		return nil, err
	}
	j, err := x.identify(x.settings(), x.file.key)
	if err != nil {
		return nil, err
	}
	j.Index = true
	return j, nil
}

// openOld sets x.update if OUTPUT exists.
func (x *indexJob) openOld(ctx context.Context) error {
	old, err := index.OpenIn(ctx, x.Store, x.Output)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	x.update = &indexUpdate{
		conversion: x.conversion, content: &x.content, stamp: x.stamp, catalog: x.inputs.catalog,
		read: x.Read, fromList: x.Many.List != "", output: x.Output, log: x.Log,
		ctx: ctx, old: old, unreadableFolders: make(map[string]bool),
	}
	if err := x.update.adoptSamples(); err != nil {
		return err
	}
	return old.Download(x.Scratch)
}

// checkReplaceable returns an error if OUTPUT is any other file than an index.
func (x *indexJob) checkReplaceable(ctx context.Context) error {
	switch is, err := index.Is(ctx, x.Store, x.Output); {
	case is, errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return &sink.Error{Name: x.Output, Err: err}
	}
	return optionErrorf("", "%s exists and is not an index, so it will not be overwritten; name another file", x.Output)
}

// each implements selector.
func (x *indexJob) each(ctx context.Context, l *listPass, found listing.Find, unreadable onUnreadable) error {
	l.keepNames()
	all, err := l.allFiles(ctx, unreadable)
	if err != nil {
		return err
	}
	if err := x.resolvePaths(ctx, all); err != nil {
		return err
	}
	l.claim(all)
	return l.visitWithPrefetch(ctx, all, found)
}

// resolvePaths sets content.Folder to a folder that contains all images. In all, it makes each path
// absolute, and replaces each name by that of the image's file of features.
func (x *indexJob) resolvePaths(ctx context.Context, all []listing.Found) (err error) {
	dir := ""
	for i, p := range all {
		if p.Path, err = storage.AbsFolder(p.Path); err != nil {
			return err
		}
		if i == 0 {
			dir = storage.Dir(p.Path)
			if x.Many.List == "" {
				dir, _ = storage.AbsFolder(strings.TrimSuffix(p.Path, p.Name)) // it is absolute
			}
		}
		for !storage.IsBelow(p.Path, dir) {
			dir = storage.Above(dir)
		}
		all[i] = listing.Found{Path: p.Path, Name: hashedName(p.Path)}
	}
	x.content.Folder = dir
	if x.update != nil && len(all) > 0 {
		return x.update.match(ctx, all)
	}
	return nil
}

// take implements selector.
func (x *indexJob) take(ctx context.Context, q *queue, e *folder.Entry, _ string) error {
	if r := x.finished(ctx, q.listPass, e); r != nil {
		x.tally.resume(r)
	} else {
		e.Replace = true
		q.add(e)
	}
	return nil
}

// wants implements selector.
func (x *indexJob) wants(ctx context.Context, l *listPass, e *folder.Entry) bool {
	return x.finished(ctx, l, e) == nil
}

// finished returns the record of an image whose features are in the old index or in the work folder, or nil.
func (x *indexJob) finished(ctx context.Context, l *listPass, e *folder.Entry) *folder.Record {
	if x.update != nil {
		if r := x.update.current(ctx, e); r != nil {
			return r
		}
	}
	return l.finished(ctx, e, func(*folder.Record) bool { return false })
}

// settings returns the job's Settings, with those that an update takes from the old index.
func (x *indexJob) settings() map[string]string {
	all := x.Settings()
	maps.Copy(all, sampleSettings(x.content.Samples))
	return all
}

func sampleSettings(s index.Samples) map[string]string {
	return recipe.Recipe{Read: s.Fill(raster.Options{})}.Settings()
}

// stamp returns a checksum of all that decides whether an image is computed again: see
// folder.Record.Counts and isCurrent.
func (x *indexJob) stamp(r *folder.Record) index.Stamp {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %x %v %q", r.Size, r.ModTime, r.Sample, r.Revisions, x.settings()))
	if r.Tag != "" { // the revisions depend on the header, which would cost a request for each object
		sum = sha256.Sum256(fmt.Appendf(nil, "%d %q %s %q", r.Size, r.Tag, version.Release, x.settings()))
	}
	return index.Stamp(sum[:])
}

// collect implements collector.
func (x *indexJob) collect(r *folder.Record) (output string) {
	if x.update != nil {
		x.update.note(r)
	}
	if r.State == folder.Failed || r.Out == "" {
		return x.file.name()
	}
	name := r.Out
	x.content.Images = append(x.content.Images, index.Image{
		Path: r.In, Stamp: x.stamp(r), Hash: r.Written,
		Features: func() (*features.Features, error) {
			b, err := os.ReadFile(filepath.Join(x.into, name))
			if err != nil {
				return nil, err
			}
			return features.Decode(b)
		},
	})
	return x.file.name()
}

// commit implements prepared. It makes the index from the features.
func (x *indexJob) commit(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	failed, all := len(x.tally.failures), x.tally.count()
	if failed == all {
		x.file.over = x.file.work.Fresh
		return x.inputError(fmt.Errorf("no image could be read; %s was not written", x.Output))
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
	err := x.file.place.write(ctx, x.file, x.drafts, unchanged, func(f *os.File) error { return x.content.Write(ctx, f, x.Output) })
	if errors.Is(err, remote.ErrCondition) {
		return optionErrorf("", "another job has written %s meanwhile; update it again", x.Output)
	} else if err != nil {
		return &sink.Error{Name: x.Output, Err: err}
	}

	x.Log.Info(messages.OneLine(fmt.Sprintf("%s has %s%s", x.Output, readable.Count(len(x.content.Images), "image"), changes)))
	if !x.Many.Allowed.covers(failed, all) {
		return fmt.Errorf("%d of %d images failed, such as %s; %s has the others", failed, all, x.tally.failures[0].in, x.Output)
	} else if failed > 0 {
		x.Log.Warn(fmt.Sprintf("skipped %d of %d images, which could not be read", failed, all))
		if x.Many.Skipped != nil {
			for _, f := range x.tally.failures {
				x.Many.Skipped(f.line())
			}
		}
	}
	x.committer.killAt("renamed")
	return nil
}
