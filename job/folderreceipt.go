package job

import (
	"context"
	"os"
	"path"

	"halorun/internal/pathmap"
	"halorun/internal/storage"
	"halorun/internal/version"
	"halorun/launcher/jobs"
	"halorun/ranks/folder"
)

// newFolderReceipt returns the job's receipt, or nil if the job needs none or its images cannot be
// listed again.
func (f *folderJob) newFolderReceipt(j *jobs.Job) *receipt {
	if f.Many.Update || !f.Checkpoint.mayRerun() {
		return nil
	}
	if st, err := os.Stat(f.Many.List); f.Many.List == "-" || err == nil && !st.Mode().IsRegular() {
		return nil
	}
	c := f.newManyReceipt(j)
	if c != nil && !f.OnlyTable() {
		c.outputs = new(pathmap.Map[struct{}])
	}
	return c
}

// newManyReceipt begins the receipt of a job with many images. Their listing completes it.
func (r *run) newManyReceipt(j *jobs.Job) *receipt {
	c := r.newReceipt(j)
	c.addInput(nil, version.Build(), r.Many.Allowed) // the revisions would need each image's header
	return c
}

// addEntry adds a listed image and the names of its output and its own table.
func (c *receipt) addEntry(ctx context.Context, e *folder.Entry, name string) {
	if c == nil {
		return
	}
	c.addInput(e.Links, e.In, e.Page, e.Out, e.Size, e.Tag, sourceOf(c.store, e.In).changeTimes(ctx, e))
	for _, p := range e.With {
		c.addInput(p.Files, p.File, p.Files.Exact)
	}
	if c.naming != nil {
		table, _ := c.naming.Path(name, e.N, e.Page) // the job reports the error
		c.tables = append(c.tables, table)
	}
	if c.outputs == nil {
		return
	}
	c.outputs.Add(e.Out)
	if c.folder != nil {
		c.outputs.Add(c.folder.Place(e.Out))
	}
}

// isOutput reports whether a name in OUTPUT belongs to one of the images.
func (c *receipt) isOutput(name string) bool {
	if c.folder != nil && c.folder.Files == storage.Loose {
		return c.outputs.Find(storage.LooseOwner(name)) != 0
	}
	for ; name != "." && name != "/"; name = path.Dir(name) {
		if c.outputs.Find(name) != 0 {
			return true
		}
	}
	return false
}

// openReceipt begins the job's receipt. It returns errFinished if an earlier job has done the same.
func (f *folderJob) openReceipt(ctx context.Context, newReceipt func() *receipt) error {
	if err := f.checkFinished(ctx, newReceipt()); err != nil {
		return err
	}
	f.receipt = newReceipt()
	return nil
}

// checkFinished returns errFinished if a receipt shows that an earlier job has done the same. If
// there is a receipt, it lists the images, which an unfinished job then does a second time.
func (f *folderJob) checkFinished(ctx context.Context, c *receipt) error {
	earlier := c.earlier(ctx)
	if len(earlier) == 0 {
		return f.Existing
	}
	l := newListPass(ctx, newInputList(f.Request, f.conversion), f.conversion, nil)
	defer l.close()
	add := func(path, name string) error {
		for entries, err := range l.lister.Add(path, name) {
			if err != nil || ctx.Err() != nil {
				c.partial = true // the key omits this image, so the job must run and report it
				break
			}
			for _, e := range entries {
				c.addEntry(ctx, e, name)
			}
		}
		return context.Cause(ctx)
	}
	if f.each(ctx, l, add, func(_ string, err error) error { return err }) != nil {
		return f.Existing
	}
	err := f.checkReceipts(ctx, c, earlier)
	if err == errFinished {
		f.report.Images = &ImagesReport{Resumed: l.lister.Listed()}
	}
	return err
}

// saveReceipt is called when the job has succeeded.
func (f *folderJob) saveReceipt(ctx context.Context) {
	if f.receipt == nil {
		return
	}
	if len(f.tally.failures) > 0 || !f.syncOutputs() {
		f.receipt.save(ctx, "")
	} else {
		f.receipt.afterCommit(ctx)
	}
}

// syncOutputs reports whether all outputs and the table are on the disk. One call is quicker than one for each image.
func (f *folderJob) syncOutputs() bool {
	if f.Tables != nil {
		return f.Fsync || f.Store.SyncAll(f.resultsFolder) == nil && f.Store.SyncAll(f.Tables.Root) == nil
	}
	return f.Fsync || f.Store.SyncAll(f.output) == nil && (f.Table == "" || f.Store.SyncAll(f.Table) == nil)
}
