package folder

import (
	"context"
)

// origin is how a job gets at a picture: through the Dispatcher, which alone is sure to have a path (remote.go), or
// straight from a store, with requests that are slow and may fail for all pictures (transit.go).
type origin interface {

	// fetch begins the work on a picture, and returns when the lane wants another.
	fetch(ctx context.Context, l *lane, w *work, d *downloads) error
	// open sets w.file.
	open(ctx context.Context, l *lane, w *work) error
	// checkLinks returns an error if the files of a computed picture have changed since they were listed.
	checkLinks(ctx context.Context, l *lane, w *work) error
	// note adds to a record what spares a later attempt requests.
	note(w *work, r *Record)
}

func (e *Entry) origin() origin {
	if e.Store.IsRemote(e.In) {
		return fromStore{}
	}
	return fromHead{}
}

// fromHead is the origin of a picture with a path.
type fromHead struct{}

func (fromHead) note(*work, *Record) {}

// fromStore is the origin of a picture at an address.
type fromStore struct{}

func (fromStore) note(w *work, r *Record) { r.Format = w.picture.Input.Format }
