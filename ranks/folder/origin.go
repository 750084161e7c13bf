package folder

import (
	"context"
	"errors"
	"io/fs"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// origin is how a job gets at a picture: through the Dispatcher, which alone is sure to have a path (remote.go), or
// straight from a store, with requests that are slow and may fail for all pictures (transit.go).
type origin interface {
	// describe is Catalog.Entry.
	describe(ctx context.Context, c *Catalog, name string) (Entry, error)
	// isListed reports whether describe would not wait for a request.
	isListed(c *Catalog, name string) bool
	// unopened returns the error for a picture that cannot be opened while it is listed, or nil if its lane reports it.
	unopened(err error) error
	// refusesAll reports whether an error without a weight is not about the picture, but about its bucket or the
	// credentials.
	refusesAll(ctx context.Context, s anywhere.Store, name string, err error) bool

	// fetch begins the work on a picture, and returns when the lane wants another.
	fetch(ctx context.Context, l *lane, w *work, d *downloads) error
	// open sets w.file.
	open(ctx context.Context, l *lane, w *work) error
	// checkLinks returns an error if the files of a computed picture have changed since they were listed.
	checkLinks(ctx context.Context, l *lane, w *work) error
	// note adds to a record what spares a later attempt requests.
	note(w *work, r *Record)
}

func originOf(s anywhere.Store, name string) origin {
	if s.IsRemote(name) {
		return fromStore{}
	}
	return fromHead{}
}

func (e *Entry) origin() origin { return originOf(e.Store, e.In) }

// fromHead is the origin of a picture with a path.
type fromHead struct{}

func (fromHead) isListed(*Catalog, string) bool                                 { return true }
func (fromHead) unopened(error) error                                           { return nil }
func (fromHead) refusesAll(context.Context, anywhere.Store, string, error) bool { return false }
func (fromHead) note(*work, *Record)                                            {}

// fromStore is the origin of a picture at an address.
type fromStore struct{}

func (fromStore) unopened(err error) error { return &storeError{error: err} }
func (fromStore) note(w *work, r *Record)  { r.Format = w.picture.Input.Format }

// refusesAll is true if the store does not even say that an object beside the picture is missing.
func (fromStore) refusesAll(ctx context.Context, s anywhere.Store, address string, err error) bool {
	if err == nil || !mayFailAll(address, err) || errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, err = s.Describe(ctx, storage.Origin(address)+"/"+tempPrefix+"missing")
	return err != nil && ctx.Err() == nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission)
}
