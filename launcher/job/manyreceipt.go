package job

import (
	"context"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/version"
	"halorun/launcher/jobs"
	"halorun/ranks/folder"
)

// newManyReceipt is newReceipt for a stack, or for many pictures that can be listed again. Their listing completes it.
func (f *manyRun) newManyReceipt(j *jobs.Job) *receipt {
	if f.Many.Index || f.Many.Update || !f.Many.Stack && !f.Checkpoint.repeated() {
		return nil
	}
	if st, err := os.Stat(f.Many.List); f.Many.List == "-" || err == nil && !st.Mode().IsRegular() {
		return nil
	}
	c := f.newReceipt(j)
	c.addInput(nil, version.Build(), f.Many.Allowed) // the revisions would need each picture's header
	if c != nil && !f.Many.Stack {
		c.outputs = make(map[string]bool)
	}
	return c
}

// addEntry adds a listed picture and the name of its output.
func (c *receipt) addEntry(ctx context.Context, e *folder.Entry) {
	if c == nil {
		return
	}
	var changed [2]int64 // at an address, the Tag or the Links show a change
	if !c.Store.IsRemote(e.In) {
		info, _ := c.Store.Describe(ctx, e.In) // a missing picture fails later
		changed = [2]int64{e.ModTime, info.ChangeTime}
	}
	c.addInput(e.Links, e.In, e.Page, e.Out, e.Size, e.Tag, changed)
	if c.outputs == nil {
		return
	}
	c.outputs[e.Out] = true
	if how := raster.FolderOf(c.FolderFormat()); how != nil {
		c.outputs[how.Place(e.Out)] = true
	}
}

// isOutput reports whether a name in OUTPUT belongs to one of the pictures.
func (c *receipt) isOutput(name string) bool {
	for ; name != "." && name != "/"; name = path.Dir(name) {
		if c.outputs[name] {
			return true
		}
	}
	return false
}

// checkFinished is checkReceipts for many pictures. If there is a receipt, it lists the pictures, which an unfinished
// job then does a second time.
func (f *manyRun) checkFinished(ctx context.Context, j *jobs.Job) error {
	c := f.newManyReceipt(j)
	earlier := c.earlier(ctx)
	if len(earlier) == 0 {
		return f.Existing
	}
	apart, err := f.newMany()
	if err != nil {
		return err
	}
	l := apart.lister(ctx)
	defer apart.outputs.Close()
	add := func(path, name string) error {
		entries, err := l.Add(path, name)
		if err != nil {
			return nil // the job reports it, and its receipt then has no result
		}
		for _, e := range entries {
			c.addEntry(ctx, e)
		}
		return nil
	}
	if apart.each(ctx, l, add, func(_ string, err error) error { return err }) != nil {
		return f.Existing
	}
	if err = f.checkReceipts(ctx, c, earlier); err == errFinished {
		f.over, f.report.Pictures = true, &PicturesReport{Resumed: l.Listed()}
	}
	return err
}

// saveReceipt is called when the job has succeeded.
func (f *manyRun) saveReceipt(ctx context.Context) {
	if f.receipt == nil {
		return
	}
	if len(f.failures) > 0 || f.one == nil && !f.syncOutputs() {
		f.receipt.save(ctx, "")
	} else {
		f.receipt.afterCommit(ctx)
	}
}

// syncOutputs reports whether all outputs and the table are on the disk. One call is quicker than one for each picture.
func (f *manyRun) syncOutputs() bool {
	for _, name := range []string{f.output, f.Table} {
		if name == "" || f.Fsync || storage.IsAddress(name) {
			continue
		}
		file, err := os.Open(name)
		if err != nil {
			return false
		}
		err = unix.Syncfs(int(file.Fd()))
		file.Close()
		if err != nil {
			return false
		}
	}
	return true
}
