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
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/launcher/job/stack"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// folderStacks are those pictures of a folder job that have several planes, and whose outputs keep all. Ranks get
// each plane as a picture with an output in a work folder. The planes are joined after the ranks have ended.
type folderStacks struct {
	path string // of the work folder, which is created for the first stack
	// address is the folder in which ranks put the planes if OUTPUT is in a store. The launcher then downloads one
	// stack at a time to the work folder.
	address string

	mu      sync.Mutex
	work    *local.Work
	all     []*folderStack
	byInput map[string]*folderStack
	planes  int
	ended   float64 // planes, each as its part of a stack
}

// folderStack is the job for one stack, without ranks of its own.
type folderStack struct {
	*stacking
	entry *folder.Entry
	done  *folder.Record // of the first plane that is done, with the notices of all
	code  *folder.Record // of the first plane on which the user's code has failed, or nil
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
	if err := f.openStacks(ctx); err != nil {
		return nil, err
	}
	first := f.stacks.add(s, pages)
	planes := make([]*folder.Entry, pages)
	for i := range planes {
		p := *e
		p.N, p.Page, p.Recipe, p.Replace = first+i, i+1, &s.recipe, true
		p.Out = fmt.Sprintf("%s/%s-%d.%s", filepath.Base(cmp.Or(f.stacks.address, s.into)), hashedName(e.Out), p.Page, raster.Named(format).Extension())
		planes[i] = &p
	}
	return planes, nil
}

func (f *manyRun) newFolderStack(ctx context.Context, e *folder.Entry, format string) (*folderStack, error) {
	o := *f.Options
	o.Input, o.Output, o.Overwrite, o.Inject = e.In, storage.Join(f.into, e.Out), e.Replace, nil
	own := &manyRun{run: &run{Options: &o, leases: f.leases}, chain: f.chain, into: f.stacks.path, recipe: f.recipe, id: f.id, record: f.record, drafts: f.drafts, tally: new(tally)}
	own.recipe.Format = format
	s, err := own.newStacking()
	if err == nil && f.stacks.address == "" {
		err = os.MkdirAll(filepath.Dir(o.Output), 0o777)
	}
	if err == nil {
		err = s.prepare(ctx)
	}
	return &folderStack{stacking: s, entry: e}, err
}

// openStacks creates the work folder, unless an earlier stack has. Only the listing calls it.
func (f *manyRun) openStacks(ctx context.Context) error {
	s := &f.stacks
	if s.work != nil {
		return nil
	}
	work, err := local.OpenWork(storage.WorkFolder{Path: s.path, Personal: s.address != ""})
	if errors.Is(err, jobs.ErrRuns) {
		return errors.New("another job is writing its output; wait until that ends")
	} else if err != nil {
		return err
	}
	if s.address != "" {
		// As a draft that is never committed, the folder is kept for a later attempt, and removed with the job.
		how := &storage.Folder{Roots: []string{"root"}, Owns: func(string) bool { return true }, Replace: true}
		if _, err := f.drafts.Draft(ctx, s.address, f.id, storage.Options{Folder: how}); err != nil {
			work.Remove()
			return err
		}
	}
	f.drafts.list(s.path)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.work, s.byInput = work, make(map[string]*folderStack)
	return nil
}

// add returns the Entry.N of the stack's first plane.
func (f *folderStacks) add(s *folderStack, planes int) (first int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all, f.byInput[s.entry.In], f.planes = append(f.all, s), s, f.planes+planes
	return firstPlane + f.planes - planes
}

// take reports whether a record is that of a plane, and if so gives it to its stack.
func (f *folderStacks) take(r *folder.Record) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.byInput[r.In]
	if s == nil || r.Page == 0 {
		return false
	}
	f.ended += 1 / float64(s.count())
	plane := *r
	plane.Out = filepath.Base(r.Out)
	if r.State == folder.Failed {
		s.failures = append(s.failures, failureOf(r))
		if s.code == nil && r.Kind == folder.CodeFailed {
			s.code = r
		}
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
		var downloaded []string
		if len(s.failures) > 0 {
			err = errors.New(s.failures[0].reason)
		} else if f.stacks.address != "" {
			downloaded, err = download(ctx, f.Store.Remote, f.stacks.address, hashedName(s.entry.Out), s.into)
		}
		if err == nil {
			err = s.complete(ctx)
		}
		if err == nil {
			err = f.dispatcher.Joined(ctx, s.entry, s.done, s.count())
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case files.IsFull(err):
			return &ranks.OutputError{Name: f.Output, Err: err}
		case err != nil && f.Many.FailFast:
			return &folder.Failure{Record: folder.Record{In: s.entry.In, Kind: folder.BadData, Reason: f.whyNot(err)}}
		case s.code != nil:
			f.failAs(&folder.Record{In: s.entry.In, State: folder.Failed, Kind: s.code.Kind, Reason: failureOf(s.code).reason, Traceback: s.code.Traceback})
		case err != nil:
			f.fail(s.entry, f.whyNot(err))
		default:
			s.removePlanes()
			if downloaded != nil && f.confirm(ctx) == nil {
				_ = f.Store.Remote.Remove(ctx, downloaded...) // the rest goes with the draft
			}
		}
	}
	return nil
}

func (s *folderStack) removePlanes() {
	for _, path := range s.pages {
		_ = os.RemoveAll(path) // the rest goes with the work folder
	}
}
