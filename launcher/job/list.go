package job

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// list queues the pictures to be done, and reports whether ranks are needed. A list on stdin, and one with
// addresses, continues in the background while ranks work, and cancels them if it fails.
func (f *manyRun) list(ctx context.Context, cancel context.CancelCauseFunc) (needsRanks bool, err error) {
	ctx, stop := context.WithCancel(ctx)
	begun, ended := make(chan struct{}), make(chan struct{})
	l := &listing{manyRun: f, Lister: f.lister(ctx), ctx: ctx, begin: sync.OnceFunc(func() { close(begun) })}
	var failure error
	go func() {
		defer close(ended)
		defer f.outputs.Close()
		if failure = f.each(ctx, l.Lister, l.add, l.unreadable); isA[*folder.Clash](failure) {
			failure = &OptionError{Err: failure}
		} else if failure == nil {
			failure = l.end()
		}
		if failure != nil && ctx.Err() == nil {
			cancel(failure)
		}
	}()
	f.endListing = func() {
		stop()
		if !f.streams { // reading stdin cannot be interrupted
			<-ended
		}
	}
	if f.streams {
		return true, nil
	}
	select {
	case <-begun:
		return true, nil
	case <-ended:
		return f.queued > 0, failure
	}
}

// listing queues the pictures to be done.
type listing struct {
	*manyRun
	*folder.Lister
	ctx   context.Context
	begin func() // lets ranks start before the list is complete
}

// add adds a picture, unless an earlier attempt has finished it.
func (l *listing) add(path, name string) error {
	if l.ctx.Err() != nil {
		return context.Cause(l.ctx)
	}
	entries, err := l.Add(path, name)
	l.listed.Add(int64(len(entries)))
	if err != nil {
		clash, ok := errors.AsType[*folder.Clash](err)
		if !ok || !l.streams && (!clash.Alone || l.Many.FailFast) {
			return err
		}
		l.fail(entries[0], clash.Why)
		return nil
	}
	for _, e := range entries {
		l.receipt.addEntry(l.ctx, e)
		if err := l.table.list(e, name, l.into); err != nil {
			return err
		}
		if r := l.finished(l.ctx, e); r != nil {
			l.resume(r)
			continue
		}
		if err := l.outputs.Err(); err != nil {
			return &sink.Error{Name: l.Output, Err: err}
		}
		if err := l.queue(e); err != nil && l.Many.FailFast && !l.streams {
			return &folder.Clash{In: e.In, Why: l.whyNot(err)}
		} else if err != nil {
			l.fail(e, l.whyNot(err))
		}
	}
	if l.queued > 0 && l.startsEarly {
		l.begin()
	}
	return nil
}

// queue gives the ranks a picture, or those of its planes that no earlier attempt has finished.
func (l *listing) queue(e *folder.Entry) error {
	if err := l.checkEntry(l.ctx, e); err != nil {
		return err
	}
	if r := l.earlier.Of(e); r != nil {
		e.Refused = r.Outage > 0
	}
	planes, err := l.planesOf(l.ctx, e)
	if err == nil && planes == nil {
		l.queued++
		l.dispatcher.Add(e)
	}
	for _, p := range planes {
		if r := l.finished(l.ctx, p); r != nil {
			l.stacks.take(r)
		} else {
			l.queued++
			l.dispatcher.Add(p)
		}
	}
	return err
}

// whyNot returns why a picture fails in this process, without the name of its input.
func (f *manyRun) whyNot(err error) string {
	if in, ok := errors.AsType[*raster.InputError](err); ok {
		err = &raster.InputError{Err: in.Err}
	} else if kept, ok := errors.AsType[*storage.KeptError](err); ok {
		err = fmt.Errorf("its output %w", kept)
	}
	return f.Words(err.Error())
}

// finished returns the record of a picture that need not be computed again, or nil.
func (f *manyRun) finished(ctx context.Context, e *folder.Entry) *folder.Record {
	if f.index != nil && f.index.update != nil {
		if r := f.index.update.current(ctx, e); r != nil {
			return r
		}
	}
	if r := f.earlier.Of(e); r.Counts(ctx, e, f.outputs) && !f.table.lacks(r, f.earlier) && f.isCurrent(ctx, e, r) {
		return r
	}
	return nil
}

// unreadable adds a failure for a folder that cannot be read.
func (l *listing) unreadable(path string, err error) error {
	if l.Many.FailFast {
		return err
	}
	l.listed.Add(1)
	l.fail(&folder.Entry{In: path}, whyUnreadable(err))
	return nil
}

func whyUnreadable(err error) string {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err
	}
	return fmt.Sprintf("cannot read the folder: %v", err)
}

func (l *listing) end() error {
	if l.Listed() == 0 {
		return l.errNoPictures()
	}
	l.listedAll()
	return nil
}

// isCurrent reports whether this version of the program would give the same result for a picture
// that an earlier attempt has finished.
func (f *manyRun) isCurrent(ctx context.Context, e *folder.Entry, r *folder.Record) bool {
	if r.State == folder.Failed {
		return true
	}
	if r.Chain != "" && r.Chain != folder.ChainSum(f.recipe.Ops) {
		return false
	}
	format, _ := f.recipe.FormatFor(f.recipe.Format, r.Out) // the name is valid, since the file was written
	corrections, inspected := r.Revisions.Corrections(), false
	if r.Build != folder.Build() {
		more, err := f.reviser.Corrections(ctx, f.recipe, e) // an unreadable picture keeps its result
		corrections, inspected = append(corrections, more...), err == nil
	}
	read := r.Format
	if read == "" {
		read = e.Format(ctx, f.Read)
	}
	changed := recipe.RevisionsOf(read, f.Read, f.chain, format).With(corrections).Changed(r.Revisions)
	if len(changed) > 0 {
		f.outdated++
		f.changed = slices.Compact(slices.Sorted(slices.Values(append(f.changed, changed...))))
	} else if inspected && f.dispatcher != nil { // a plan has no dispatcher
		f.dispatcher.Confirm(e)
	}
	return len(changed) == 0
}

// listedAll marks the list as complete.
func (f *manyRun) listedAll() {
	if f.outdated > 0 {
		f.Log.Warn(fmt.Sprintf("%s again: this version of Halorun gives different results (%s)",
			readable.Count(f.outdated, "finished picture is converted", "finished pictures are converted"), strings.Join(f.changed, ", ")))
	}
	f.complete.Store(true)
	f.dispatcher.End()
}

// tellForeign says which files of the folder INPUT are left out.
func (f *manyRun) tellForeign() {
	for _, line := range f.foreign.Lines() {
		f.Log.Info(line)
	}
}

// lister returns a Lister for the pictures of INPUT.
func (f *manyRun) lister(ctx context.Context) *folder.Lister {
	f.names.Keys, f.catalog.Earlier, f.outputs = f.Store.IsRemote(f.into), f.earlier, folder.NewOutputs(ctx, f.Store, f.into)
	l := folder.NewLister(f.into, f.names)
	l.Describe = func(path string) (folder.Entry, error) { return f.catalog.Entry(ctx, path) }
	if f.Many.Pages {
		l.Pages = func(e *folder.Entry) (int, error) { return f.pages(ctx, e) }
	}
	if f.Many.Pages || f.one == nil && f.Read.Page == 0 && f.writesPyramids() {
		f.catalog.Pages = f.pagesAhead
	}
	return l
}

// pages returns how many pages of a picture the job converts, if it converts more than one.
func (f *manyRun) pages(ctx context.Context, e *folder.Entry) (int, error) {
	switch {
	case e.PageCount > 0:
		return e.PageCount, nil
	case f.Read.Geometry != nil:
		return 1, nil
	case f.allPages():
		return e.Pages(ctx, f.Read)
	}
	return f.defaultPages(ctx, e)
}

// pagesAhead is folder.Catalog.Pages. It does not read an object whose pages an earlier attempt has counted.
func (f *manyRun) pagesAhead(ctx context.Context, e *folder.Entry) int {
	for page := range 2 {
		if r := f.earlier[folder.Source{In: e.In, Page: page}]; r != nil && r.Tag != "" && r.Tag == e.Tag && r.Build == folder.Build() {
			return r.PageCount
		}
	}
	pages, err := f.pages(ctx, e)
	if err != nil {
		return 0 // a second call reports it
	}
	return pages
}

// errNoPictures returns the error for an INPUT without pictures.
func (f *manyRun) errNoPictures() error {
	err := errors.New("no pictures found (by names such as .png, .jpg, .tif or .ppm, or by content)")
	switch {
	case len(f.foreign.Lines()) > 0:
		err = fmt.Errorf("no pictures found; %s", strings.Join(f.foreign.Lines(), "; "))
	case f.Many.List != "":
		err = errors.New("the list is empty")
	case folder.IsGlob(f.Input):
		err = errors.New("no files match")
	}
	name := strings.TrimPrefix(f.Input, "@")
	if name == "-" {
		name = "stdin"
	}
	return &raster.InputError{Name: name, Err: err}
}
