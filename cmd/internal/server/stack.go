package server

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/launcher/job/stack"
	"halorun/ranks/folder"
)

// fewPages is how many pages of a stack are with the ranks at a time, unless there are many ranks.
const fewPages = 8

// stacking is a result of several pages.
type stacking struct {
	*stack.Stack
	first raster.Options // read the first page
	pages int
	done  atomic.Int64 // pages
}

// firstPage returns the order for the first page of the result of the file at path. pages is 0 unless the
// result is a stack, by the rules of 'halorun run'.
func (o *order) firstPage(ctx context.Context, path string) (first order, pages int, err error) {
	first = order{Recipe: o.Recipe}
	format := o.Format
	if !o.AllPages && (o.Read.Page > 0 || o.Read.Project == "" && !stack.ByDefault(o.Recipe, cmp.Or(format, "tiff"))) {
		return first, 0, nil
	}
	if format == "" {
		format = o.DefaultFormat(folder.FormatIn(ctx, path, o.Read))
	}
	if !o.AllPages && o.Read.Geometry == nil && stack.ByDefault(o.Recipe, format) {
		if pages, err = o.defaultPages(ctx, path); err != nil {
			return first, 0, problemf(http.StatusUnprocessableEntity, "%v", err)
		}
	} else if pages, err = folder.Pages(ctx, path, o.Read); err != nil {
		pages = 0 // inspect reports the error
	}
	switch holds := stack.Holds(format) && !raster.Named(format).Folder; {
	case !holds && o.AllPages:
		return first, 0, problemf(http.StatusBadRequest, "parameter page=all needs a result that holds many pages; use parameter format=tif, or choose one with parameter page=N")
	case !holds, (o.Read.Project != "" || !o.AllPages) && pages <= 1:
		return first, 0, nil
	}
	first.Read = stack.Reading(o.Read)
	if o.Read.Geometry != nil || pages == 0 {
		return first, 1, nil
	}
	first.Read.Page = 1
	return first, pages, nil
}

// defaultPages calls stack.Pages for the file at path.
func (o *order) defaultPages(ctx context.Context, path string) (int, error) {
	f, err := local.Open(ctx, path)
	if err != nil {
		return 0, nil // inspect reports the error
	}
	defer f.Close()
	return stack.Pages(f, o.Read)
}

// inspectAll is inspect for all pages that the order asks for. The sizes are those of the first.
func (o *order) inspectAll(ctx context.Context, path, name string, sum []byte) (estimate, error) {
	one, pages, err := o.forName(name).firstPage(ctx, path)
	if err != nil {
		return estimate{}, err
	}
	e, err := one.inspect(ctx, path, name, sum)
	if err == nil && e.picture.Input.Projected > 1 && e.pixels > o.Read.MaxPixels {
		err = tooManyPixels(name, o.Read.MaxPixels)
	}
	if err != nil || pages == 0 {
		return e, err
	}
	all, tags := e, sha256.New()
	all.stack = &stacking{first: one.Read, pages: pages}
	all.pixels, all.work, all.samples, all.least = 0, 0, 0, 0
	var results int64 // pixels
	for page := 1; page <= pages; page++ {
		one.Read.Page = page
		if page > 1 {
			if e, err = one.inspect(ctx, path, pageName(name, page), sum); err != nil {
				return all, err
			}
		}
		all.pixels, results = all.pixels+e.pixels, results+int64(e.result.Width)*int64(e.result.Height)
		if max(all.pixels, results) > o.Read.MaxPixels {
			return all, tooManyPixels(name, o.Read.MaxPixels)
		}
		all.work, all.memory = min(all.work+e.work, 1<<62), max(all.memory, e.memory*int64(min(pages, fewPages)))
		all.samples, all.least = all.samples+e.samples, all.least+min(e.least, e.samples)
		fmt.Fprint(tags, e.etag)
	}
	all.etag = fmt.Sprintf(`"%x"`, tags.Sum(nil))
	f, err := local.Open(ctx, path)
	if err != nil {
		return all, err
	}
	defer f.Close()
	chain, err := o.chain()
	if err != nil {
		return all, err
	}
	if all.stack.Stack, err = stack.New(f, o.AllPages, o.Read, chain, all.picture); err != nil {
		return all, problemf(http.StatusUnprocessableEntity, "%s: %v", name, err)
	}
	return all, nil
}

func pageName(name string, page int) string { return fmt.Sprintf("%s: page %d", name, page) }

// onDisk returns how much of the disk a result of some bytes takes while it is made.
func (e *estimate) onDisk(bytes int64) int64 {
	if e.stack != nil {
		return 2 * bytes // the pages stay until they are joined
	}
	return bytes
}

// doStack is do for all pages of a stack.
func (s *Server) doStack(ctx context.Context, p Picture) ([]string, error) {
	st, id := p.stack, newID()
	paths, notices := make([]string, st.pages), make([][]string, st.pages+1)
	for i := range paths {
		paths[i] = s.Store.Work(fmt.Sprintf("%s-%d.page", id, i+1))
	}
	defer func() {
		for _, path := range paths {
			_ = os.Remove(path) // most are missing after an error
		}
	}()
	one := p
	one.Read, one.pixels = st.first, p.pixels/int64(st.pages)
	doPage := func(ctx context.Context, one Picture, i int) (err error) {
		one.Name, one.Output, one.Read.Page = pageName(p.Name, i+1), paths[i], one.Read.Page+i
		notices[i], err = s.do(ctx, one)
		st.done.Add(1)
		return err
	}
	next := 0
	if scale := one.Read.Scale; scale != nil && scale.Auto {
		// All pages get one range. The first finds it, because the server's own process decodes no picture.
		first := one
		first.Read.MeasuredPages = st.pages
		if err := doPage(ctx, first, 0); err != nil {
			return nil, err
		}
		next, one.Read.Scale = 1, raster.ChosenScale(notices[0])
		if one.Read.Scale == nil {
			return nil, fmt.Errorf("the notices %q name no scale", notices[0])
		}
	}
	group, working := errgroup.WithContext(ctx)
	group.SetLimit(max(fewPages, 2*len(s.Ranks.Status())))
	for i := next; i < st.pages && working.Err() == nil; i++ {
		group.Go(func() error { return doPage(working, one, i) })
	}
	err := group.Wait()
	if err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		notices[st.pages], err = st.join(ctx, p, paths)
	}
	if err != nil {
		return nil, err
	}
	seen := make(map[string]bool)
	return slices.DeleteFunc(st.Notices(slices.Concat(notices...)), func(n string) (again bool) {
		again, seen[n] = seen[n], true
		return again
	}), nil
}

// join writes the output of p.
func (st *stacking) join(ctx context.Context, p Picture, pages []string) (notices []string, err error) {
	in, err := os.Open(p.Input)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	size, err := in.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	out, err := os.Create(p.Output)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	if notices, err = st.Join(ctx, io.NewSectionReader(in, 0, size), pages, out); err != nil {
		return nil, err
	}
	return notices, out.Close()
}
