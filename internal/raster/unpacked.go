package raster

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"halorun/internal/lru"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// unpackCache has the contents of the files of a Reader that are compressed as a whole, in one scratch file. So each is
// unpacked once, in whatever order and however often its planes are read. It is safe for concurrent use.
type unpackCache struct {
	contents lru.Cache[storage.Info, *io.SectionReader]
	volumes  sync.Map // of Options.decoded, whose bricks share the scratch file

	mu    sync.Mutex
	file  *scratch.File // nil until it is needed
	size  int64
	views []*keptViews // that no Reader uses

	input storage.Info // its key in byPages, or zero
	users int          // guarded by byPages
}

// byPages lets Readers share an unpackCache if each reads one page of the same file. Otherwise a job that
// writes each page to a folder would inflate the whole file for each page.
var byPages struct {
	sync.Mutex
	of map[storage.Info]*unpackCache
}

// unpackedFor returns the unpackCache for a Reader of a file. The caller must close it once.
func unpackedFor(f storage.File, o Options) *unpackCache {
	info, err := f.Stat()
	if err != nil || o.Page == 0 || info.Version == (storage.Version{}) {
		return &unpackCache{users: 1}
	}
	byPages.Lock()
	defer byPages.Unlock()
	if byPages.of == nil {
		byPages.of = make(map[storage.Info]*unpackCache)
	}
	g := cmp.Or(byPages.of[info], &unpackCache{input: info})
	byPages.of[info] = g
	g.users++
	return g
}

// reserve returns a part of the scratch file.
func (g *unpackCache) reserve(size int64, create scratch.Maker) (_ *scratch.File, at int64, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if create == nil {
		create = scratch.In("")
	}
	if g.file == nil {
		g.file, err = scratch.New(create)
	}
	g.size += size
	return g.file, g.size - size, err
}

// Inflated returns the content of a file that is compressed as a whole, for Options.Inflated on another host.
func (r *Reader) Inflated() (*io.SectionReader, error) {
	if r.file.Reads.Unpack == nil {
		return nil, errors.ErrUnsupported
	}
	return r.file.Reads.Unpack(r.file, *r.options)
}

// Unpacked returns the content of a file, of which unpack writes size bytes. A Reader calls unpack once for each file.
func (o Options) Unpacked(f source.File, size int64, unpack func(io.Writer) error) (*io.SectionReader, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	g := o.unpacked
	if g == nil {
		return nil, errors.New("internal error: the file was opened only for its header")
	}
	return g.contents.Get(context.Background(), info, 0, func() (*io.SectionReader, int64, error) {
		file, at, err := g.reserve(size, o.Scratch)
		if err != nil {
			return nil, 0, err
		}
		var v storage.Prefetch
		v.Add(f.Object, 0, f.Size)
		v.Stream()
		return io.NewSectionReader(file, at, size), 0, unpack(io.NewOffsetWriter(file, at))
	})
}

// Close deletes the scratch file, unless a Reader of another page soon needs it.
func (g *unpackCache) Close() {
	const soon = 2 * time.Second
	g.mu.Lock()
	used := g.file != nil || len(g.views) > 0
	g.mu.Unlock()
	for range g.volumes.Range {
		used = true
	}
	if used && g.input != (storage.Info{}) {
		time.AfterFunc(soon, g.release)
	} else {
		g.release()
	}
}

func (g *unpackCache) release() {
	byPages.Lock()
	defer byPages.Unlock()
	if g.users--; g.users == 0 {
		delete(byPages.of, g.input)
		g.file.Close()
		for _, k := range g.views {
			k.release()
		}
	}
}
