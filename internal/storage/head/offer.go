package head

import (
	"context"
	"errors"
	"iter"

	"halorun/internal/storage"
)

// Draft returns a store whose Write returns w for any name. It never closes w, and offers nothing else.
func Draft(w storage.FolderWriter) storage.Store { return draft{writer: lent{w}} }

type draft struct {
	refusing
	writer lent
}

func (d draft) Write(context.Context, string) (storage.Writer, error) { return d.writer, nil }

type lent struct{ storage.FolderWriter }

func (lent) Close() error { return nil }

// Inputs returns a store that offers only what open opens.
func Inputs(open func(ctx context.Context, name string) (storage.Object, error)) storage.Store {
	return inputs{open: open}
}

type inputs struct {
	refusing
	open func(ctx context.Context, name string) (storage.Object, error)
}

func (i inputs) Open(ctx context.Context, name string) (storage.Object, error) {
	return i.open(ctx, name)
}

// refusing is a store that offers no verb.
type refusing struct{}

func (refusing) Open(context.Context, string) (storage.Object, error) {
	return nil, errors.ErrUnsupported
}

func (refusing) Create(context.Context, string, storage.Options) (storage.Target, error) {
	return nil, errors.ErrUnsupported
}

func (refusing) Write(context.Context, string) (storage.Writer, error) {
	return nil, errors.ErrUnsupported
}

func (refusing) List(context.Context, string) iter.Seq2[storage.Entry, error] {
	return func(yield func(storage.Entry, error) bool) { yield(storage.Entry{}, errors.ErrUnsupported) }
}
