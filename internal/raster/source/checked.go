package source

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	"math"
	"sync"

	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// Checked returns a source for the users of an image with a name, which may be "". Read requests all bytes of a box at
// once. Its errors are of type *InputError, except those of a scratch file or of a context.
func Checked(s Source, name string) Source { return &checked{Source: s, name: name} }

type checked struct {
	Source
	name     string
	streamed sync.Once
}

func (c *checked) Prefetch(area image.Rectangle, v *storage.Prefetch) {
	if cost := c.Chunks(); cost.Prefetches && !cost.FromTop {
		c.Source.Prefetch(area, v)
	}
}

func (c *checked) Read(b Box) error {
	f, err := &c.Describe().File, c.fetchAndRead(b)
	if failed := storage.Failure(f.Object); failed != nil {
		err = InFile(f.Listed, failed)
	}
	if err == nil {
		return nil
	}
	if full, ok := errors.AsType[*scratch.Error](err); ok { // the file is not at fault
		return cmp.Or(f.Cancelled(), fmt.Errorf("%s%w", MessagePrefix(c.name), full))
	}
	return cmp.Or(f.Cancelled(), error(&InputError{Name: c.name, Err: err}))
}

func (c *checked) fetchAndRead(b Box) (err error) {
	defer Recover(&err)
	switch cost := c.Chunks(); {
	case cost.FromTop:
		c.streamed.Do(func() { PrefetchAll(c.Source) })
	case cost.Prefetches: // all bytes are in memory if a cache has requested them
		v := &storage.Prefetch{Gap: gap(c, b.Dx())}
		c.Source.Prefetch(b.Rectangle, v)
		v.Start()
		v.Settle()
		defer v.End()
	}
	return c.Source.Read(b)
}

// PrefetchAll says that a whole source will be read from top to bottom.
func PrefetchAll(s Source) {
	var v storage.Prefetch
	h := s.Describe()
	if s.Chunks().Prefetches {
		s.Prefetch(h.Bounds(), &v)
	} else if storage.TakesPrefetch(h.File.Object) {
		v.Add(h.File.Object, 0, h.File.Size)
	}
	v.Gap = math.MaxInt64
	v.Stream()
}
