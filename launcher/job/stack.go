package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/launcher/job/stack"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// stacking is a job with Many.Stack. Ranks write each page as a picture of its own, and the launcher joins them.
type stacking struct {
	*manyRun
	stack *stack.Stack
	pages []string // paths of their results
	input *ranks.InputID
	links *links.Set

	first  ranks.Job       // for the first page
	trials []*folder.Trial // of each page
}

// newStacking adapts the recipe and the names of outputs.
func (f *manyRun) newStacking() (_ *stacking, err error) {
	f.recipe.Read = stack.Reading(f.recipe.Read)
	f.names, err = folder.ParsePattern("{page}."+raster.Named(f.recipe.Format).Extension(), f.recipe.Format)
	return &stacking{manyRun: f}, err
}

// prepare checks the options against the first page, so that a mistake is refused before ranks start.
func (s *stacking) prepare(ctx context.Context) error {
	root, err := s.Store.Root(ctx, s.Input, raster.ShapeOf)
	if err != nil {
		return &raster.InputError{Name: s.Input, Err: err}
	}
	if s.links, err = s.survey(ctx, s.Store, root); err != nil {
		return err
	}
	if err := s.checkFolder(ctx, s.folder()); err != nil {
		return err
	}
	in, err := s.Store.OpenInput(ctx, s.Input, raster.ShapeOf)
	if err == nil {
		defer in.Close()
		s.input, err = ranks.IdentifyInput(in)
	}
	if err != nil {
		return &raster.InputError{Name: s.Input, Err: err}
	}
	j := ranks.Job{Recipe: s.recipe, Input: ranks.File{Name: s.Input}, Output: ranks.File{Name: s.Output}, Memory: s.Memory, Scratch: s.Scratch}
	pages, err := folder.PagesIn(in, s.Read)
	if err == nil && s.Read.Geometry == nil {
		j.Read.Page = 1
	}
	if !s.allPages() {
		if pages, err = stack.Pages(in, s.Read); err != nil {
			return &raster.InputError{Name: s.Input, Err: err}
		}
	}
	j.Read = j.Read.Unmeasured()
	p, err := j.Inspect(ctx, in)
	if err != nil && !isA[*raster.InputError](err) {
		return &OptionError{Err: err}
	} else if err != nil {
		return err
	}
	if s.stack, err = stack.New(in, s.allPages(), s.Read, s.chain, p); err != nil {
		return &raster.InputError{Name: s.Input, Err: err}
	}
	if err := s.checkRoom(p.Output, max(1, pages)); err != nil {
		return err
	}
	s.stack.Name, s.first = s.Output, j
	s.tell(s.stack.Remarks)
	if scale := s.Read.Scale; scale != nil && scale.Auto { // pages with scales of their own could not be compared
		var notice string
		if s.recipe.Read.Scale, notice, err = j.Measure(in, max(1, pages)); err != nil {
			return err
		}
		s.Log.Info(fmt.Sprintf("%s: %s", s.Input, s.Words(notice)))
	}
	return nil
}

// allPages reports whether the user has asked for all pages, including the labels of a slide.
func (f *manyRun) allPages() bool { return f.Many.Pages && !f.Many.Planes }

// defaultPages calls stack.Pages for a listed picture.
func (f *manyRun) defaultPages(ctx context.Context, e *folder.Entry) (int, error) {
	return e.Count(ctx, f.Read, stack.Pages)
}

func (s *stacking) collect(r *folder.Record) {
	page := max(1, r.Page)
	s.pages = append(s.pages, make([]string, max(0, page-len(s.pages)))...)
	s.trials = append(s.trials, make([]*folder.Trial, len(s.pages)-len(s.trials))...)
	s.pages[page-1], s.trials[page-1] = filepath.Join(s.into, r.Out), r.Trial
	r.Notices = s.stack.Notices(r.Notices)
	if r.State == folder.Failed && r.Kind == folder.BadData {
		s.over = true
	}
}

func (s *stacking) complete(ctx context.Context) error {
	if len(s.failures) > 0 {
		err := fmt.Errorf("%d of %d pages failed; %s was not written", len(s.failures), s.count(), s.Output)
		if s.over {
			return &raster.InputError{Name: s.Input, Err: err}
		}
		return err
	}
	in, err := s.Store.OpenInput(ctx, s.Input, raster.ShapeOf)
	if err == nil {
		defer in.Close()
		err = cmp.Or(s.input.Check(in), s.links.Check(ctx, s.Store))
	}
	if err != nil {
		s.over = errors.Is(err, ranks.ErrInputChanged)
		return &raster.InputError{Name: s.Input, Err: err}
	}
	if err := s.useTrials(ctx, in); err != nil {
		return err
	}
	var notices []string
	if s.folder() != nil {
		err = s.writeFolder(ctx)
	} else {
		err = s.write(ctx, raster.Named(s.recipe.Format).MediaType, remote.Condition{}, func(f *os.File) (err error) {
			notices, err = s.stack.Join(ctx, io.NewSectionReader(in, 0, s.input.Size), s.pages, f)
			return err
		})
	}
	if errors.Is(err, stack.ErrPagesDiffer) {
		s.over = true
		return &raster.InputError{Name: s.Input, Err: fmt.Errorf("%w; write OME-TIFF, or choose one with option page", err)}
	} else if err != nil {
		return s.outputError(err)
	}
	s.tell(notices)
	s.Log.Debug("done", "output", s.Output, "pages", s.count())
	return nil
}

func (s *stacking) tell(notices []string) {
	for _, n := range notices {
		s.Log.Info(fmt.Sprintf("%s: %s", s.Input, s.Words(n)))
	}
}

// folder says how OUTPUT is stored, or returns nil if it is one file.
func (s *stacking) folder() *storage.Folder {
	return s.outputFolder(s.recipe.Format, s.links, s.record)
}

// writeFolder is like write, for an OME-Zarr.
func (s *stacking) writeFolder(ctx context.Context) error {
	var target storage.Target
	draft, err := "", error(nil) // no draft in a store can get hard links
	if s.Store.IsRemote(s.Output) {
		target, err = s.createUpload(ctx, storage.Options{Folder: s.folder()})
	} else if draft, err = s.drafts.localDraft(strings.TrimRight(s.Output, "/"), s.id); err == nil {
		target, err = s.createOutput(ctx, s.Output, storage.Options{Draft: draft, Folder: s.folder()})
	}
	if err != nil {
		return err
	}
	defer target.Abort(context.WithoutCancel(ctx))
	to, err := s.Store.Write(ctx, target.Draft())
	if err != nil {
		return err
	}
	if err = s.stack.JoinFolders(ctx, s.pages, draft, to.(storage.FolderWriter)); err == nil && s.Fsync {
		err = to.Sync(ctx)
	}
	if err = cmp.Or(err, to.Close()); err == nil {
		err = s.commit(ctx)
	}
	if err == nil {
		err = target.Commit(ctx, s.Fsync)
	}
	s.over = err == nil
	return err
}
