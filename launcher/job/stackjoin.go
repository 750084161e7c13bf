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
	"syscall"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/launcher/job/stack"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// joiner makes one stack from the results of its pages.
type joiner struct {
	*oneFile
	batch  *batch         // that computes the pages
	recipe *recipe.Recipe // of each page
	stack  *stack.Stack
	pages  []string // paths of their results
	input  *ranks.InputID
	links  *links.Set

	first  ranks.Job       // for the first page
	trials []*folder.Trial // of each page
}

// prepare checks the options against the first page, so that a mistake is refused before ranks start.
func (s *joiner) prepare(ctx context.Context) error {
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
	j := ranks.Job{Recipe: *s.recipe, Input: ranks.File{Name: s.Input}, Output: ranks.File{Name: s.Output}, Memory: s.Memory, Scratch: s.Scratch}
	pages, err := folder.PagesIn(in, s.Read)
	if err == nil && s.Read.Geometry == nil {
		j.Read.Page = 1
	}
	if !s.Many.allPages() {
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
	if s.stack, err = stack.New(in, s.Many.allPages(), s.Read, s.batch.chain, p); err != nil {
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

// checkRoom returns an error if the head's scratch folder is too small for a stack at an address whose pages are
// like the first. The size of compressed pages is unknown, so those cause only a warning.
func (s *joiner) checkRoom(first raster.Output, pages int) error {
	dir := scratch.Folder(s.Scratch)
	var disk syscall.Statfs_t
	if !s.dir.Personal || syscall.Statfs(dir, &disk) != nil || disk.Blocks == 0 {
		return nil
	}
	need := float64(first.Width) * float64(first.Height) * float64(first.PixelBytes()) * float64(pages)
	if s.folder() == nil { // the pages, and the joined file
		need *= 2
	}
	free := float64(disk.Bavail) * float64(disk.Bsize)
	if need <= free {
		return nil
	}
	why := fmt.Sprintf("%.0f MB in %s, where the head joins the stack, but %.0f MB are free; name a larger folder with option scratch-dir", need/1e6, dir, free/1e6)
	if _, known := first.Size(); known && !s.Checkpoint.Resume { // the pages of an earlier attempt take room already
		return fmt.Errorf("%s needs %s", s.Output, why)
	}
	s.Log.Warn(s.Words(fmt.Sprintf("%s may need up to %s", s.Output, why)))
	return nil
}

// collect takes the record of a page that has ended.
func (s *joiner) collect(r *folder.Record) {
	page := max(1, r.Page)
	s.pages = append(s.pages, make([]string, max(0, page-len(s.pages)))...)
	s.trials = append(s.trials, make([]*folder.Trial, len(s.pages)-len(s.trials))...)
	s.pages[page-1], s.trials[page-1] = filepath.Join(s.dir.Path, r.Out), r.Trial
	r.Notices = s.stack.Notices(r.Notices)
	if r.State == folder.Failed && r.Kind == folder.BadData {
		s.over = true
	}
}

// complete writes OUTPUT after all pages are done.
func (s *joiner) complete(ctx context.Context) error {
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
		err = s.place.write(ctx, s.oneFile, s.batch.drafts, raster.Named(s.recipe.Format).MediaType, remote.Condition{}, func(f *os.File) (err error) {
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
	s.Log.Debug("done", "output", s.Output, "pages", len(s.pages))
	return nil
}

// useTrials describes the stack again with the results of python and exec, which prepare could only assume.
func (s *joiner) useTrials(ctx context.Context, in storage.File) error {
	if len(s.trials) == 0 || slices.Contains(s.trials, nil) {
		return nil
	}
	if err := checkTrials(s.trials); err != nil {
		s.over = true
		return &raster.InputError{Name: s.Input, Err: err}
	}
	j := s.first
	j.Ops = recipe.WithResults(j.Ops, s.trials[0].Results)
	p, err := j.Inspect(ctx, in)
	if err == nil {
		s.stack, err = stack.New(in, s.Many.allPages(), s.Read, s.batch.chain, p)
	}
	if err == nil {
		s.stack.Name = s.Output
	}
	return err
}

// checkTrials returns an error if the user's code has made results of different kinds from pages of the same kind.
func checkTrials(pages []*folder.Trial) error {
	first := make(map[recipe.Kind]int)
	for page, t := range pages {
		other, ok := first[t.Input]
		if !ok {
			first[t.Input] = page
		} else if !slices.Equal(t.Results, pages[other].Results) {
			return fmt.Errorf("your code returns %s for page %d, but %s for page %d; return the same for all pages of a stack, or write each to a folder with option page=all",
				describeResults(pages[other]), other+1, describeResults(t), page+1)
		}
	}
	return nil
}

func describeResults(t *folder.Trial) string {
	var all []string
	for _, k := range t.Results {
		all = append(all, fmt.Sprintf("%s of %v", readable.Count(k.Bands, "band"), k.Type))
	}
	return strings.Join(all, " and then ")
}

func (s *joiner) tell(notices []string) {
	for _, n := range notices {
		s.Log.Info(fmt.Sprintf("%s: %s", s.Input, s.Words(n)))
	}
}

// folder says how OUTPUT is stored, or returns nil if it is one file.
func (s *joiner) folder() *storage.Folder {
	return s.outputFolder(s.recipe.Format, s.links, s.batch.record)
}

// writeFolder is outputPlace.write, for an OME-Zarr.
func (s *joiner) writeFolder(ctx context.Context) error {
	draft, err := s.batch.drafts.localDraft(strings.TrimRight(s.Output, "/"), s.batch.id)
	if err != nil {
		return err
	}
	var target storage.Target
	if draft == "" { // no draft in a store can get hard links
		target, err = s.batch.drafts.newUpload(ctx, s.Output, storage.Options{Folder: s.folder()})
	} else {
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
		err = s.commit(ctx, s.receipt)
	}
	if err == nil {
		err = target.Commit(ctx, s.Fsync)
	}
	s.over = err == nil
	return err
}
