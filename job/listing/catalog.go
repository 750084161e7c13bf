package listing

import (
	"context"
	"errors"
	"io/fs"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/ranks/folder"
)

// Catalog finds and describes images, whether they have paths or addresses. It remembers what listings say
// about objects, so that describing those takes no request.
type Catalog struct {
	Store anywhere.Store
	// Admit checks an address in a list, and returns it without secrets. It may be nil.
	Admit   func(name string) (string, error)
	Only    bool            // there is one INPUT, whose name then need not allow references to other files
	Earlier *folder.Earlier // spares a look into objects that are known to be images; may be nil
	// The Reader of Search opens the images, and is asked for the files behind each.
	Search
	// RemoteList says that the list is at an address. Its author must not choose among the files of this machine,
	// so Read refuses all paths outside its dir.
	RemoteList bool
	// Pages returns Entry.PageCount, or 0 if it is not needed. Prefetch calls it for several addresses at a time. It
	// may be nil.
	Pages func(context.Context, *folder.Entry) int
	// Reading returns the options for reading an image. If it is nil, each file of a multi-file
	// OME-TIFF is an image of its own.
	Reading func(path string) raster.Options

	// Headers has ranks read the headers of files; see folder.Dispatcher.Headers. If it is nil, this process does.
	Headers func(context.Context, *links.Set) []byte

	Pairing  *Pairing       // for Prefetch; may be nil
	Stacking raster.Options // for joining the files of a group

	groups map[string]*Group // by absolute path

	others     sync.Map // set of the listed addresses whose names are not those of images
	listed     sync.Map // storage.Info by address
	ready      sync.Map // described by address, from Prefetch until Entry takes it
	misspelled sync.Map // the remedy by clean path, for missing files of a list that resemble another
	joined     sync.Map // set of the files of multi-file OME-TIFFs that Prefetch has passed on
	answered   sync.Map // set of the origins (storage.Origin) at which Entry has succeeded
}

type described struct {
	folder.Entry
	err error
}

// Entry describes an image, which may have many files. A *raster.InputError says why that image cannot be
// computed. A missing file is reported again when it is opened.
func (c *Catalog) Entry(ctx context.Context, path string) (folder.Entry, error) {
	if d, ok := c.ready.LoadAndDelete(path); ok {
		return d.(described).Entry, d.(described).err
	}
	if g := c.Group(path); g != nil {
		return c.groupEntry(ctx, path, g)
	}
	if c.Store.IsRemote(path) {
		return c.remoteEntry(ctx, path)
	}
	e, err := folder.NewEntry(path)
	if remedy, ok := c.misspelled.Load(storage.Clean(path)); ok && err != nil {
		return e, &raster.InputError{Err: err, Remedy: remedy.(notice.Text)}
	}
	if err == nil {
		e.Store = c.Store
		err = c.survey(ctx, &e)
	}
	return e, err
}

func (c *Catalog) remoteEntry(ctx context.Context, path string) (folder.Entry, error) {
	e := folder.Entry{In: path, Store: c.Store}
	info, err := c.describe(ctx, path)
	if err == nil {
		e.Pin(info)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) { // a Zarr is not an object
		if unlinked := c.survey(ctx, &e); unlinked != nil || e.Links != nil {
			err = unlinked
		}
	}
	if err == nil {
		c.answered.Store(storage.Origin(path), true)
	} else if !errors.Is(err, fs.ErrNotExist) && !errors.As(err, new(*raster.InputError)) {
		err = &raster.InputError{Err: err}
	}
	return e, err
}

func (c *Catalog) describe(ctx context.Context, address string) (storage.Info, error) {
	if info, ok := c.listed.Load(address); ok {
		return info.(storage.Info), nil
	}
	return c.Store.Describe(ctx, address)
}

// Prefetch passes the images that each finds on to found, in their order. Meanwhile it describes the next
// addresses for Entry, and the next partners. An error of a store that would fail all its images ends it.
func (c *Catalog) Prefetch(ctx context.Context, each func(Find) error, found Find) error {
	o := newSequence(ctx)
	// Each request holds a read lock, so taking the write lock waits for all that are under way.
	var describing sync.RWMutex
	return o.wait(c.Pairing.prefetching(ctx, each)(func(path, name string) error {
		_, joined := c.joined.Load(path)
		if joined || !c.Store.IsRemote(path) || c.isListed(path) {
			return o.then(func() error { return found(path, name) })
		}
		var d described
		describing.RLock()
		return o.after(func(ctx context.Context) {
			defer describing.RUnlock()
			if d.Entry, d.err = c.Entry(ctx, path); d.err == nil && c.Pages != nil && c.Group(path) == nil {
				d.PageCount = c.Pages(ctx, &d.Entry)
			}
		}, func() error {
			w := folder.OutageWeight(path, d.err, false)
			// A store may refuse a single object. But if it has described none even after all
			// current requests have ended, the whole store counts as unavailable.
			if w > 0 && !c.hasAnswered(path) {
				describing.Lock()
				if !c.hasAnswered(path) {
					w = folder.FullOutage
				}
				describing.Unlock()
			}
			if w >= folder.FullOutage || w == 0 && folder.RefusesAll(ctx, c.Store, path, d.err) {
				return d.err
			}
			c.ready.Store(path, d)
			for _, member := range joinedFiles(&d.Entry) {
				c.joined.Store(member, true)
			}
			return found(path, name)
		})
	}))
}

func (c *Catalog) hasAnswered(address string) bool {
	_, ok := c.answered.Load(storage.Origin(address))
	return ok
}

// Saw reports whether a listing had an object whose name is not that of an image.
func (c *Catalog) Saw(address string) bool {
	_, ok := c.others.Load(address)
	return ok
}

// isListed reports whether Entry can describe an address without a request.
func (c *Catalog) isListed(address string) bool {
	_, listed := c.listed.Load(address)
	return listed && !c.Only && c.Pages == nil && !raster.ByExtension(address).MayLink() && !c.mayJoin(address)
}
