package raster

import (
	"context"
	"encoding/json"
	"io"
	"slices"

	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// keptViews has all planes of a file through their views, for one Reader at a time. Arranging them
// takes time for each plane, so a job with an output for each page would otherwise be quadratic.
//
// The views read through a lentFile, since each page opens the file with its own context.
type keptViews struct {
	options string
	file    lentFile
	planes  source.Planes // as from File.allPlanes
	release func()        // the copies of a reader's files
}

// or returns the result of File.views. k may be nil.
func (k *keptViews) or(f File, o Options) (source.Planes, error) {
	if k == nil || k.planes == nil {
		return f.views(o)
	}
	return k.planes, nil
}

// lentFile is the file of the present page.
type lentFile struct {
	context.Context
	storage.Object
}

func (l *lentFile) Unwrap() storage.Object { return l.Object }

type lentLinker struct{ *lentFile }

func (l lentLinker) Link(ctx context.Context, name string) (storage.Object, error) {
	return l.Object.(storage.Linker).Link(ctx, name)
}

func (l lentLinker) Expect(ctx context.Context, e storage.Expected, v *storage.Prefetch) {
	l.Object.(storage.Linker).Expect(ctx, e, v)
}

// takeViews returns nil if the views cannot be kept. The Reader then arranges them, and reports any error.
func (g *unpackCache) takeViews(f File, o Options) *keptViews {
	if !o.EachPage || g.input == (storage.Info{}) || f.Reads.Pages.Stack == nil || f.isList() {
		return nil
	}
	file, options := lentFile{f.In.Context, f.In.Object}, o.keyOfAllPages()
	if k := g.idleViews(options); k != nil {
		k.file = file
		return k
	}
	if joins := f.Reads.Refers.Joins; joins != nil && joins(f, o) { // its other files close with the page
		return nil
	}

	k := &keptViews{options: options, file: file}
	lent := storage.File{Context: &k.file, Object: &k.file}
	if _, links := f.In.Object.(storage.Linker); links {
		lent.Object = lentLinker{&k.file}
	}
	o.Reader, k.release = o.Reader.Holding()
	var err error
	k.planes, err = File{f.Format, io.NewSectionReader(lent, 0, f.Content.Size()), lent}.allPlanes(o)
	if err != nil || storage.Failure(f.In.Object) != nil {
		k.release()
		return nil
	}
	return k
}

func (g *unpackCache) idleViews(options string) (k *keptViews) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if i := slices.IndexFunc(g.views, func(k *keptViews) bool { return k.options == options }); i >= 0 {
		k = g.views[i]
		g.views = slices.Delete(g.views, i, i+1)
	}
	return k
}

// keepViews takes back a result of takeViews. After a failure, the views may remember its error.
func (g *unpackCache) keepViews(k *keptViews) {
	if k == nil {
		return
	}
	if k.file.Err() != nil || storage.Failure(k.file.Object) != nil {
		k.release()
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.views = append(g.views, k)
}

// keyOfAllPages identifies the options, apart from the page.
func (o Options) keyOfAllPages() (key string) {
	if o.Reader != nil {
		key = o.Reader.Key()
	}
	o.Page, o.Limits, o.Reader = 0, source.Limits{}, nil
	options, _ := json.Marshal(o) // jobs store them
	return key + string(options)
}
