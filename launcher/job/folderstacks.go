package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
	"halorun/launcher/job/stack"
	"halorun/launcher/jobs"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// folderStacks are those pictures of a folder job that have several planes, and whose outputs keep all. Ranks get
// each plane as a picture with an output in a work folder. The planes are joined after the ranks have ended.
type folderStacks struct {
	dir storage.WorkFolder // is created for the first stack
	// address is the folder in which ranks put the planes if OUTPUT is in a store. The launcher then downloads one
	// stack at a time to the work folder.
	address string
	table   *folderTable

	mu      sync.Mutex
	work    *local.Work
	all     []*folderStack
	byInput map[string]*folderStack
	planes  int
	ended   float64 // planes, each as its part of a stack
}

// folderStack is the job for one stack, without ranks of its own.
type folderStack struct {
	*joiner
	planes   int
	failures []failure
	entry    *folder.Entry
	done     *folder.Record // of the first plane that is done, with the notices of all
	code     *folder.Record // of the first plane on which the user's code has failed, or nil
}

// firstPlane is the Entry.N of a job's first plane. No list has that many pictures.
const firstPlane = 1 << 30

// expectStacks chooses the work folder for the planes of stacks.
func (f *folderJob) expectStacks() (err error) {
	s := &folderStacks{table: f.table}
	f.stacks, f.pieces = s, s
	s.dir, s.address, err = f.placeOf(f.into).planesFolder(storage.Join(f.into, storage.WorkName(string(f.id[:]))))
	return err
}

func (diskOutput) planesFolder(name string) (storage.WorkFolder, string, error) {
	return storage.WorkFolder{Path: name}, "", nil
}

func (r storedOutput) planesFolder(name string) (storage.WorkFolder, string, error) {
	dir, err := r.Store.WorkFolder(name, r.Scratch)
	return dir, name, err
}

// addPlanes gives the ranks a picture, or those of its planes that no earlier attempt has finished.
func (f *folderJob) addPlanes(ctx context.Context, q *queue, e *folder.Entry) error {
	planes, err := f.planesOf(ctx, q.listing, e)
	if err == nil && planes == nil {
		q.add(e)
	}
	for _, p := range planes {
		if r := f.finished(ctx, q.listing, p); r != nil {
			f.stacks.collect(r)
		} else {
			q.add(p)
		}
	}
	return err
}

// planesOf returns the entries that ranks must compute for a picture if it is a stack, and otherwise nil.
func (f *folderJob) planesOf(ctx context.Context, l *listing, e *folder.Entry) ([]*folder.Entry, error) {
	format, _ := f.recipe.FormatFor(f.recipe.Format, e.Out) // the name is valid
	if f.Many.Pages || f.Read.Page > 0 || f.Read.Geometry != nil || !stack.ByDefault(f.recipe, format) {
		return nil, nil
	}
	pages, err := l.pages(ctx, e)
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
	s.planes = pages
	if err := f.openStacks(ctx); err != nil {
		return nil, err
	}
	first := f.stacks.add(s, pages)
	planes := make([]*folder.Entry, pages)
	for i := range planes {
		p := *e
		p.N, p.Page, p.Recipe, p.Replace = first+i, i+1, s.recipe, true
		p.Out = fmt.Sprintf("%s/%s-%d.%s", filepath.Base(cmp.Or(f.stacks.address, s.dir.Path)), hashedName(e.Out), p.Page, raster.Named(format).Extension())
		planes[i] = &p
	}
	return planes, nil
}

func (f *folderJob) newFolderStack(ctx context.Context, e *folder.Entry, format string) (*folderStack, error) {
	o := *f.Options
	o.Input, o.Output, o.Overwrite, o.Inject = e.In, storage.Join(f.into, e.Out), e.Replace, nil
	own := &run{Options: &o, leases: f.leases}
	file := own.newOneFile(o.Fsync)
	file.dir = f.stacks.dir
	recipe := f.recipe
	recipe.Format, recipe.Read = format, stack.Reading(recipe.Read)
	s := &joiner{oneFile: file, batch: f.batch, recipe: &recipe}
	err := f.Store.MakeFolder(storage.Dir(o.Output), true)
	if err == nil {
		err = s.prepare(ctx)
	}
	return &folderStack{joiner: s, entry: e}, err
}

// openStacks creates the work folder, unless an earlier stack has. Only the listing calls it.
func (f *folderJob) openStacks(ctx context.Context) error {
	s := f.stacks
	if s.work != nil {
		return nil
	}
	work, err := local.OpenWork(s.dir)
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
	f.drafts.list(s.dir.Path)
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

// take implements pieces.
func (f *folderStacks) take(r *folder.Record) bool {
	if !f.collect(r) {
		return false
	}
	f.table.collect(r, true)
	return true
}

// begun implements pieces.
func (f *folderStacks) begun(parts map[*folder.Entry]float64) (pictures float64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for e, part := range parts {
		if s := f.byInput[e.In]; s != nil {
			part /= float64(s.planes)
		}
		pictures += part
	}
	return pictures + f.ended
}

// collect reports whether a record is that of a plane, and if so gives it to its stack.
func (f *folderStacks) collect(r *folder.Record) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.byInput[r.In]
	if s == nil || r.Page == 0 {
		return false
	}
	f.ended += 1 / float64(s.planes)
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

// close implements pieces.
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

// finishStacks joins the stacks if the ranks have ended without an error, and returns the job's error.
func (f *folderJob) finishStacks(ctx context.Context, err error) error {
	if err == nil && len(f.stacks.all) > 0 {
		err = cmp.Or(f.joinStacks(ctx), f.tally.follow(f.dispatcher))
	}
	f.tally.mu.Lock()
	defer f.tally.mu.Unlock()
	f.stacks.mu.Lock()
	defer f.stacks.mu.Unlock()
	for _, s := range f.stacks.all {
		if s.code != nil { // the job may have ended before this stack was joined
			f.tally.logTraceback(s.code.Traceback)
		}
	}
	return err
}

// joinStacks writes the outputs of all stacks, after all planes have ended.
func (f *folderJob) joinStacks(ctx context.Context) error {
	for _, s := range f.stacks.all {
		var err error
		var downloaded []string
		if len(s.failures) > 0 {
			err = errors.New(s.failures[0].reason)
		} else if f.stacks.address != "" {
			downloaded, err = download(ctx, f.Store.Remote, f.stacks.address, hashedName(s.entry.Out), s.dir.Path)
		}
		if err == nil {
			err = s.complete(ctx)
		}
		if err == nil {
			err = f.dispatcher.Joined(ctx, s.entry, s.done, s.planes)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case files.IsFull(err):
			return &sink.Error{Name: f.Output, Err: err}
		case err != nil && f.Many.FailFast:
			return &folder.Failure{Record: folder.Record{In: s.entry.In, Kind: folder.BadData, Reason: f.whyNot(err)}}
		case s.code != nil:
			f.tally.failAs(&folder.Record{In: s.entry.In, State: folder.Failed, Kind: s.code.Kind, Reason: failureOf(s.code).reason, Traceback: s.code.Traceback})
		case err != nil:
			f.tally.fail(s.entry, f.whyNot(err))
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

// transferSize is the number of bytes of a download's request.
const transferSize = 8 << 20

// download copies the objects of a folder whose names begin with start to a local folder, and returns their
// addresses.
func download(ctx context.Context, from *remote.Store, folder, start, into string) (addresses []string, _ error) {
	gets, working := errgroup.WithContext(ctx)
	gets.SetLimit(transfers)
	for info, err := range from.Scan(working, storage.Join(folder, start), false) {
		name := strings.TrimPrefix(info.Name, storage.Join(folder, ""))
		if err == nil && !filepath.IsLocal(name) {
			err = fmt.Errorf("%s was not written by this job; remove it", info.Name)
		}
		if err != nil {
			return nil, cmp.Or(gets.Wait(), err)
		}
		addresses = append(addresses, info.Name)
		if info.Size > 0 { // some stores list folders as empty objects
			gets.Go(func() error {
				return downloadObject(working, from.OpenKnown(info), info.Size, filepath.Join(into, name))
			})
		}
	}
	return addresses, gets.Wait()
}

func downloadObject(ctx context.Context, o storage.Object, size int64, path string) error {
	defer o.Close()
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	from := io.NewSectionReader(storage.File{Context: ctx, Object: o}, 0, size)
	// Without its ReadFrom, the file cannot choose a smaller buffer, and so more requests.
	_, err = io.CopyBuffer(struct{ io.Writer }{file}, from, make([]byte, min(size, transferSize)))
	return cmp.Or(err, file.Close())
}
