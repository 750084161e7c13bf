package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"halorun/internal/files"
	"halorun/launcher/jobs"
	"halorun/launcher/stack"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/raster"
)

// folderStacks are those pictures of a folder job that have several planes, and whose outputs keep all. Ranks get
// each plane as a picture with an output in a work folder. The planes are joined after the ranks have ended.
type folderStacks struct {
	path string // of the work folder, which is created for the first stack

	mu      sync.Mutex
	work    *jobs.Work
	all     []*folderStack
	byInput map[string]*folderStack
	planes  int
}

// folderStack is the job for one stack, without ranks of its own.
type folderStack struct {
	*stacking
	entry *folder.Entry
	done  *folder.Record // of the first plane that is done, with the notices of all
}

// firstPlane is the Entry.N of a job's first plane. No list has that many pictures.
const firstPlane = 1 << 30

// planesOf returns the entries that ranks must compute for a picture if it is a stack, and otherwise nil.
func (f *manyRun) planesOf(ctx context.Context, e *folder.Entry) ([]*folder.Entry, error) {
	format, _ := f.recipe.FormatFor(f.recipe.Format, e.Out) // the name is valid
	if f.one != nil || f.Many.Pages || f.Read.Page > 0 || f.Read.Geometry != nil || !stack.ByDefault(f.recipe, format) {
		return nil, nil
	}
	pages, err := f.pages(ctx, e)
	if err != nil || pages <= 1 {
		return nil, err
	}
	if err := folder.CheckPages(pages); err != nil {
		return nil, err
	}
	s, err := f.newFolderStack(ctx, e, format)
	if err != nil {
		return nil, err
	}
	s.listed.Store(int64(pages))
	first, err := f.stacks.add(s, pages)
	if err != nil {
		return nil, err
	}
	if first == firstPlane {
		f.drafts.list(f.stacks.path)
	}
	planes := make([]*folder.Entry, pages)
	for i := range planes {
		p := *e
		p.N, p.Page, p.Recipe, p.Replace = first+i, i+1, &s.recipe, true
		p.Out = fmt.Sprintf("%s/%s-%d.%s", filepath.Base(s.into), hashedName(e.Out), p.Page, raster.Named(format).Extension())
		planes[i] = &p
	}
	return planes, nil
}

func (f *manyRun) newFolderStack(ctx context.Context, e *folder.Entry, format string) (*folderStack, error) {
	o := *f.Options
	o.Input, o.Output, o.Overwrite, o.Inject = e.In, filepath.Join(f.into, e.Out), e.Replace, nil
	own := &manyRun{run: &run{Options: &o}, chain: f.chain, into: f.stacks.path, recipe: f.recipe, id: f.id, record: f.record, drafts: f.drafts, tally: new(tally)}
	own.recipe.Format = format
	s, err := own.newStacking()
	if err = cmp.Or(err, os.MkdirAll(filepath.Dir(o.Output), 0o777)); err == nil {
		err = s.prepare(ctx)
	}
	return &folderStack{stacking: s, entry: e}, err
}

// add returns the Entry.N of the stack's first plane.
func (f *folderStacks) add(s *folderStack, planes int) (first int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.work == nil {
		if f.work, err = jobs.OpenWork(f.path); errors.Is(err, jobs.ErrRuns) {
			return 0, errors.New("another job is writing its output; wait until that ends")
		} else if err != nil {
			return 0, err
		}
		f.byInput = make(map[string]*folderStack)
	}
	f.all, f.byInput[s.entry.In], f.planes = append(f.all, s), s, f.planes+planes
	return firstPlane + f.planes - planes, nil
}

// take reports whether a record is that of a plane, and if so gives it to its stack.
func (f *folderStacks) take(r *folder.Record) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.byInput[r.In]
	if s == nil || r.Page == 0 {
		return false
	}
	plane := *r
	if plane.Out = filepath.Base(r.Out); r.State == folder.Failed {
		s.failures = append(s.failures, failureOf(r))
		return true
	}
	s.collect(&plane)
	if s.done == nil {
		s.done = &plane
	}
	for _, n := range plane.Notices {
		if !slices.Contains(s.done.Notices, n) {
			s.done.Notices = append(s.done.Notices, n)
		}
	}
	return true
}

// close removes the work folder, unless a later attempt needs it.
func (f *folderStacks) close(keep bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.work == nil:
	case keep:
		f.work.Close()
	default:
		f.work.Remove()
	}
}

// joinStacks writes the outputs of all stacks, after all planes have ended.
func (f *manyRun) joinStacks(ctx context.Context) error {
	for _, s := range f.stacks.all {
		var err error
		if len(s.failures) > 0 {
			err = errors.New(s.failures[0].reason)
		} else if err = s.complete(ctx); err == nil {
			err = f.dispatcher.Joined(ctx, s.entry, s.done)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case files.IsFull(err):
			return &ranks.OutputError{Name: f.Output, Err: err}
		case err != nil && f.Many.FailFast:
			return &folder.Failure{Record: folder.Record{In: s.entry.In, Kind: folder.BadData, Reason: f.whyNot(err)}}
		case err != nil:
			f.fail(s.entry, f.whyNot(err))
		default:
			s.removePlanes()
		}
	}
	return nil
}

func (s *folderStack) removePlanes() {
	for _, path := range s.pages {
		_ = os.RemoveAll(path) // the rest goes with the work folder
	}
}
