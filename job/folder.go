package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/job/listing"
	"halorun/job/originals"
	"halorun/kernels"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// folderJob gives each image an output of its own, in the folder OUTPUT, or only rows of a table.
type folderJob struct {
	*batch
	table    *folderTable // nil without Request.Table
	sidecars sidecars
	replaces bool // outputs that are folders may be replaced
	// oldPages returns the records of the planes that an old version computed singly, by input.
	oldPages func() map[string][]*folder.Record
	former   formerPages
	// readInParts has by input the files that a Python reader opens for its pages or polygons.
	// They are checked once at the end, since a check for each part would take quadratic time.
	readInParts map[string]*links.Set
}

// begin implements prepared.
func (f *folderJob) begin(ctx context.Context) (_ context.Context, err error) {
	if err := f.checkWrite(ctx); err != nil {
		return ctx, err
	}
	if f.Tables != nil {
		if err := f.Store.MakeFolder(f.Tables.Root, true); err != nil {
			return ctx, f.tableError(err)
		}
	}
	if err := f.openFolderRecord(ctx); err != nil {
		return ctx, err
	}

	if ctx, err = f.start(ctx, f); err != nil {
		return ctx, err
	}
	if err := f.list(ctx, f); err != nil {
		return ctx, err
	}
	return ctx, f.createFolder()
}

// compute implements prepared. The ranks commit each image themselves.
func (f *folderJob) compute(ctx context.Context) error {
	err := f.runRanks(ctx)
	if err == nil {
		err = checkReadInParts(ctx, f.Store, f.readInParts)
	}
	if err == nil && f.ranks != nil {
		err = f.committer.beginCommit(ctx)
	}
	if err = f.summarize(ctx, err); err != nil {
		_, failed := f.listFailed(ctx, err)
		return failed
	}
	if len(f.tally.failures) > 0 && f.queue.needsRanks && f.record != nil { // the images may not be to blame
		return checkDraft(ctx, f.Output, f.temp)
	}
	return nil
}

// checkReadInParts returns an error if files have changed. Users may move finished inputs away, since a
// reader would have failed without them.
func checkReadInParts(ctx context.Context, store storage.Store, sets map[string]*links.Set) error {
	for _, name := range slices.Sorted(maps.Keys(sets)) {
		err := sets[name].Check(ctx, store)
		if errors.Is(err, links.ErrChanged) {
			err = notice.Because(ranks.ErrTwoVersions, "its results may mix old and new data: %v", err)
		}
		if err != nil && !errors.Is(err, storage.ErrUnseen) {
			return &raster.InputError{Name: name, Err: err}
		}
	}
	return nil
}

// commit implements prepared. It writes the list of failed images, the tables and the receipt.
func (f *folderJob) commit(ctx context.Context) error {
	list, err := f.listFailed(ctx, nil)
	if err != nil {
		return err
	}
	if err := f.writeTables(ctx); err != nil {
		return err
	}
	f.logFormerPages(ctx)

	switch failed, all := len(f.tally.failures), f.tally.count(); {
	case failed == 0:
		f.Log.Debug("done", "output", f.Output, "pictures", all)
	case f.Many.Allowed.covers(failed, all):
		f.Log.Warn(fmt.Sprintf("%d of %d images failed, which is within the allowed number; see %s%s", failed, all, list, partialTableNote(f.Table)))
	default:
		missing := failed == all && f.Store.IsMissing(ctx, f.tally.failures[0].in)
		return &ImagesFailed{Failed: failed, All: all, List: list, Table: f.Table, Final: f.tally.final == failed, Missing: missing}
	}
	f.committer.killAt("renamed")
	f.saveReceipt(ctx)
	return nil
}

// end implements prepared.
func (f *folderJob) end(ctx context.Context, err error) error {
	f.close(ctx, err)
	return err
}

// plan implements prepared.
func (f *folderJob) plan(ctx context.Context) (*Plan, error) {
	if _, err := f.identify(f.Settings(), f.into); err != nil {
		return nil, err
	}
	return f.planImages(ctx, f)
}

// newFolderJob checks the Request, and opens only the partners that all images share.
func (r *run) newFolderJob(ctx context.Context) (*folderJob, error) {
	output, err := storage.AbsFolder(r.Output)
	if err != nil {
		return nil, err
	}
	c := &conversion{into: output, checksums: r.Many.Update}
	if len(r.Ops) > 0 {
		if c.chain, err = kernels.Parse(r.Ops); err != nil {
			return nil, &OptionError{Err: err}
		}
	}
	if c.recipe, err = r.withFormat(); err != nil {
		return nil, err
	}
	table, err := r.newFolderTable(output)
	if err != nil {
		return nil, err
	}

	c.recipe.Ops = c.chain.Open()
	if err := r.loadCode(ctx, c.chain); err != nil {
		return nil, &OptionError{Err: err}
	}
	if r.Read.Reader.MayNameFiles() || (r.Read.Reader != nil && r.Many.Pages) { // the listing needs it, and would blame each image for a missing library
		if err := r.Read.Reader.Check(ctx, ""); err != nil {
			return nil, err
		}
	}
	r.report.Ops = c.recipe.Shown()

	// The names of outputs and partners follow from the name of each image.
	if c.names, err = r.pattern(c.recipe); err != nil {
		return nil, err
	}
	if r.OnlyTable() {
		c.names = listing.TablePattern(path.Base(output))
	}
	if here, _ := platform.Abs("."); path.Base(r.Many.List) == failedName && r.Many.Dir == here {
		r.Log.Info(r.Words("outputs get the paths of the images below this folder; for those of the first job, give its INPUT as option list-dir"))
	}
	if r.Many.Update && c.names.Counts() {
		r.Log.Warn(r.Words("with option update, " + listing.NumbersMove))
	}
	if err := c.findEncoder(ctx); err != nil {
		return nil, err
	}
	if c.pairing, err = r.pairing(c.recipe); err != nil {
		return nil, err
	}
	if err := c.pairing.CheckShared(ctx); err != nil {
		return nil, err
	}

	f := &folderJob{batch: r.newBatch(output, c), table: table, replaces: r.Overwrite || r.Many.Update}
	if r.OnlyTable() {
		f.resultsFolder = storage.Dir(output)
		if r.Tables != nil {
			f.resultsFolder = r.Tables.Root
		}
	}
	f.oldPages, f.readInParts = sync.OnceValue(f.pagesByStack), make(map[string]*links.Set)
	f.sidecars = sidecars{store: r.Store, read: r.Read, listed: f.inputs.catalog.Saw}
	if !f.inputs.streams { // files that stdin names may arrive after a listing
		f.sidecars.folders = make(map[string]bool)
	}
	return f, nil
}

// checkWrite returns an error if a store would refuse the outputs or the table.
func (f *folderJob) checkWrite(ctx context.Context) error {
	if err := checkMount(f.Request, f.resultsFolder); err != nil {
		return outputError(f.Output, err)
	}
	probe := f.failedList()
	if err := f.Store.CheckWrite(ctx, probe, nil); err != nil {
		return outputError(f.Output, notice.Because(err, "%s", strings.TrimPrefix(err.Error(), probe+": ")))
	}
	if f.table == nil {
		return nil
	}
	return f.tableError(f.Store.CheckWrite(ctx, f.Table, nil))
}

// checkMount returns an error if the results would go to a mount that cannot take them.
func checkMount(o *Request, results string) error {
	if o.Store.IsRemote(results) {
		return nil
	}
	mount := files.MountAt(results)
	if o.Many.Update { // its journal lies there
		return cmp.Or(mount.CheckAmends(), mount.Check(o.FolderFormat() != ""))
	}
	return mount.Check(o.FolderFormat() != "")
}

func (f *folderJob) openFolderRecord(ctx context.Context) error {
	j, err := f.identify(f.Settings(), f.into)
	if err != nil {
		return err
	}
	return f.openRecord(ctx, j, f.recipe.Ops, func(*jobRecord) error {
		return f.openReceipt(ctx, func() *receipt { return f.newFolderReceipt(j) })
	})
}

// take queues an image for the ranks, unless an earlier attempt has finished it or a check fails.
// It implements selector.
func (f *folderJob) take(ctx context.Context, q *queue, e *folder.Entry, name string) error {
	f.receipt.addEntry(ctx, e, name)
	f.former.add(q.listPass, e)
	if err := f.listInTable(ctx, e, name); err != nil {
		return err
	}
	if r := f.finished(ctx, q.listPass, e); r != nil {
		f.tally.resume(r)
		q.dispatcher.AddFinished(*e)
		return nil
	}
	if err := q.outputsError(); err != nil {
		return err
	}
	err := f.checkEntry(ctx, q.listPass, e)
	if err == nil {
		err = keepFormer(f.batch, q.listPass, e)
	}
	if err == nil {
		f.protect(ctx, q.listPass, e)
		f.adoptPages(ctx, q.listPass, e)
		q.add(e)
		if e.Links != nil && e.Links.Behind != nil && !e.StandsForInput() {
			f.readInParts[e.In] = e.Links
		}
	}
	if err != nil && f.Many.FailFast && !q.streams {
		return &listing.Clash{In: e.In, Why: failureReason(err)}
	} else if err != nil {
		f.tally.fail(e, notice.BlameOf(err).Kind, failureReason(err))
	}
	return nil
}

// keepFormer makes a backup if an image replaces the result of another one that is gone.
func keepFormer(b *batch, l *listPass, e *folder.Entry) error {
	former := l.lister.Former(e.Out)
	if former == "" || !l.lister.Existed(e.Out) {
		return nil
	}
	line := fmt.Sprintf("%s was the result of %s, which is gone, and becomes that of %s", e.Out, path.Base(former), path.Base(e.In))
	if !b.Overwrite {
		backup, err := b.committer.keeper.Preserve(storage.Join(b.into, e.Out))
		if err != nil {
			return fmt.Errorf("its output %s is the result of %s, which is gone, and can get no backup: %w", e.Out, path.Base(former), err)
		}
		line += "; the old one is kept as " + path.Base(backup)
	}
	b.Log.Warn(messages.OneLine(line))
	return nil
}

// protect keeps the file that an image's output will replace, unless that is a result.
func (f *folderJob) protect(ctx context.Context, l *listPass, e *folder.Entry) {
	if !l.lister.Existed(e.Out) || f.names.Keys || (&folder.Job{Recipe: f.recipe}).FolderOf(e) != nil {
		return
	}
	var recorded originals.Result
	if r := l.earlier.Of(e); r != nil && r.State == folder.Done && r.Out == e.Out {
		recorded = resultOf(r, f.KeepTimes)
		if r.Marked == nil && r.Written != nil { // an earlier release has made it with option update
			if r.IsAmong(ctx, l.outputs) {
				return
			}
			recorded.Created = platform.BirthTime(f.updateJournalPath()).UnixNano()
		}
		if !f.KeepTimes && r.Marked == nil {
			recorded.Written = max(recorded.Written, recorded.Created)
		}
	}
	f.committer.keeper.Protect(storage.Join(f.into, e.Out), e.In, recorded)
}

// resultOf returns what a record says about its output.
func resultOf(r *folder.Record, keepsTimes bool) originals.Result {
	result := originals.Result{Pixels: originals.Pixels{Width: r.OutWidth, Height: r.OutHeight}}
	if r.Marked != nil {
		result.Stamp = *r.Marked
	}
	if r.Marked == nil || keepsTimes { // an output is not older than its input
		result.Written = max(1, r.ModTime)
	}
	return result
}

// wants reports whether take would queue an image, and logs a failed check. It implements selector.
func (f *folderJob) wants(ctx context.Context, l *listPass, e *folder.Entry) bool {
	if f.finished(ctx, l, e) != nil {
		return false
	}
	err := f.checkEntry(ctx, l, e)
	if err != nil {
		f.Log.Error(messages.OneLine(e.In + ": " + f.Words(failureReason(err))))
	}
	return err == nil
}

// finished returns the record of an image that need not be computed again, or nil.
func (f *folderJob) finished(ctx context.Context, l *listPass, e *folder.Entry) *folder.Record {
	return l.finished(ctx, e, f.table.lacksRows)
}

// collect implements collector.
func (f *folderJob) collect(r *folder.Record) (output string) {
	if r.State == folder.Done {
		r.Notices.Add(notice.Plain(f.sidecars.notices(r.In)...)...)
	}
	if r.State != folder.Failed { // an earlier attempt may have ended before it set the date
		r.Notices.Add(f.keepTime(storage.Join(f.into, r.Out), r.ModTime)...)
	}
	switch {
	case r.State != folder.Done || f.names.Keys:
	case r.Marked != nil && !f.KeepTimes: // the mark has the date
		f.committer.keeper.Marked(storage.Join(f.into, r.Out), resultOf(r, f.KeepTimes))
	default:
		f.committer.keeper.Wrote(storage.Join(f.into, r.Out), resultOf(r, f.KeepTimes).Pixels)
	}
	f.table.collect(r)
	f.checkColumns(r)
	return r.Out
}

// joinedByOthers has the kinds of files to which other programs join many images, by their extensions.
var joinedByOthers = map[string]string{
	".pdf": "PDF", ".zip": "archive", ".tar": "archive", ".tgz": "archive", ".gz": "archive", ".7z": "archive", ".cbz": "archive",
	".mp4": "video", ".mkv": "video", ".mov": "video", ".avi": "video", ".webm": "video",
	".csv": "table", ".tsv": "table", ".parquet": "table", ".geojson": "table",
}

// createFolder creates OUTPUT. It tells the user if a new folder has the name of one image.
func (f *folderJob) createFolder() error {
	if f.OnlyTable() {
		return nil
	}
	format := raster.ByExtension(f.Output)
	if title := joinedByOthers[strings.ToLower(path.Ext(f.Output))]; title != "" && format.Title == "" {
		format = &raster.Format{Title: title}
	}
	if format.Title != "" && !strings.HasSuffix(f.Output, "/") {
		if _, err := os.Stat(f.into); err != nil {
			notice := fmt.Sprintf("OUTPUT %s will be a folder with a result for each image, not one %s; if that is meant, end its name with /", f.Output, format.Title)
			if format.Title == "table" {
				notice += f.Words("; for a table, remove that folder, name another as OUTPUT, and add option table")
			} else if format.Writes.Stacks() && !f.Many.File {
				notice += f.Words("; for one image with these planes, remove that folder and add option stack=z, t or c")
			} else if (format.HoldsPages() || WritesVideo(f.Request, f.Output)) && !f.Many.File {
				notice += f.Words("; for an animation, remove that folder and add option stack=t option page=all")
			}
			f.Log.Info(notice)
		}
	}
	if err := f.Store.MakeFolder(f.into, false); err != nil {
		return &sink.Error{Name: f.Output, Err: err}
	}
	return nil
}

// listFailed writes the list of failed images, and returns its name and the job's error. err is that of the ranks.
func (f *folderJob) listFailed(ctx context.Context, err error) (list string, _ error) {
	if err := f.owner.confirm(ctx); err != nil {
		return "", err
	}
	list, listErr := f.writeFailed(ctx, err != nil)
	return list, cmp.Or(err, listErr)
}
