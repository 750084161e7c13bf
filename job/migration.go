package job

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/job/listing"
	"halorun/kernels"
	"halorun/ranks/folder"
)

// This file takes over the finished pages of the release 1327e39. Package migrations upgrades its records.
//
// That version ran a stack as a batch. Ranks wrote each page to a work folder, and a journal
// recorded it. Such a job continues as a job on one image, with recipe.PageFiles. It keeps the
// journal and the work folder until it is over, and each attempt checks the pages again.

// oldDrafts returns the temporary files of the earlier attempt, except the work folder with the pages.
func (rec *jobRecord) oldDrafts() []string {
	return slices.DeleteFunc(slices.Clone(rec.job.Remove), func(path string) bool { return path == rec.pages })
}

// adoptPages gives the ranks the pages in the record's work folder. rec may be nil.
func (rec *jobRecord) adoptPages(ctx context.Context, img *image) error {
	if rec == nil || rec.pages == "" {
		return nil
	}
	if rec.earlierDraft() == "" { // the drafts of that version are of no use
		if err := rec.place().RemoveDrafts(ctx, rec.oldDrafts()); err != nil {
			return err
		}
	}
	j := new(imageJournal)
	copy(j.id[:], rec.job.Ledger)
	defer j.close()
	if err := rec.holder.openJournal(ctx, j); err != nil || j.file == nil {
		return err
	}
	if err := j.read(); err != nil {
		return journalFileError(err)
	}
	e, err := (&listing.Catalog{Store: rec.Store, Only: true}).Entry(ctx, rec.job.Input)
	if err != nil {
		return err
	}
	outputs := folder.NewOutputs(ctx, rec.Store, rec.pages)
	defer outputs.Close()
	img.job.PageFiles = pageFiles(ctx, e, slices.Collect(j.earlier.All), rec.pages, outputs)
	return nil
}

// pageFiles returns those pages of a stack whose records still hold, or nil. Their outputs lie in or below dir.
func pageFiles(ctx context.Context, e folder.Entry, pages []*folder.Record, dir string, outputs *folder.Outputs) (files *recipe.PageFiles) {
	var planes []kernels.Rows
	for _, r := range pages {
		e.Page, e.Out = r.Page, r.Out
		if r.State != folder.Done || !r.Counts(ctx, &e, outputs) {
			continue
		}
		page := max(1, r.Page)
		if files == nil {
			work, name := filepath.Split(filepath.Join(dir, r.Out))
			st, err := os.Stat(work)
			if err != nil { // it is in a store
				return nil
			}
			stem, extension, _ := strings.Cut(name, ".")
			files = &recipe.PageFiles{
				Folder: work, ModTime: st.ModTime().UnixNano(), Prefix: strings.TrimSuffix(stem, strconv.Itoa(page)), Suffix: "." + extension,
				Revisions: maps.Clone(r.Revisions),
			}
		}
		maps.DeleteFunc(files.Revisions, func(name string, revision int) bool { return r.Revisions[name] != revision })
		planes = append(planes, kernels.Rows{Lo: page - 1, Hi: page})
	}
	if files != nil {
		files.Planes = rowset.Union(planes)
	}
	return files
}

// pagesByStack returns the records of the planes that version 1327e39 has computed for a folder job, by their inputs.
func (f *folderJob) pagesByStack() map[string][]*folder.Record {
	if f.Many.Pages || !f.journal.earlier.HasPages() {
		return nil
	}
	all := make(map[string][]*folder.Record)
	for r := range f.journal.earlier.All {
		if r.Page > 0 {
			all[r.In] = append(all[r.In], r)
		}
	}
	return all
}

// adoptPages gives a stack of a folder job the pages that version 1327e39 has finished.
func (f *folderJob) adoptPages(ctx context.Context, l *listPass, e *folder.Entry) {
	if files := pageFiles(ctx, *e, f.oldPages()[e.In], f.into, l.outputs); files != nil {
		e.PageFiles = files
		f.drafts.list(filepath.Clean(files.Folder)) // an update has not taken over the job that lists it
	}
}
