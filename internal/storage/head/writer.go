package head

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// Write implements storage.Store. It sends nothing, and returns a storage.FolderWriter for any draft.
func (s *Store) Write(ctx context.Context, draft string) (storage.Writer, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return writer{s, draft}, nil
}

type writer struct {
	store *Store
	draft string
}

var _ storage.FolderWriter = writer{}

func (w writer) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	if at < 0 {
		return fmt.Errorf("write at byte %d of %s", at, w.draft)
	}
	return w.stream(ctx, request{verb: verbWrite, name: w.draft, at: at}, bufs)
}

func (w writer) Put(ctx context.Context, name string, content []byte) error {
	return w.stream(ctx, request{verb: verbPut, name: w.draft, file: name, size: int64(len(content))}, [][]byte{content})
}

// stream sends bytes in at least one request, and awaits no answer.
func (w writer) stream(ctx context.Context, r request, bufs [][]byte) error {
	c := w.store.conn
	return w.store.exchange(ctx, func() error {
		for {
			piece, rest := cut(bufs, pieceOf(c))
			err := c.Send(ctx, append([][]byte{r.header()}, piece...)...)
			if err != nil || len(rest) == 0 {
				return err
			}
			r.at, bufs = r.at+int64(rowbuf.Length(piece)), rest
		}
	})
}

func (w writer) Get(ctx context.Context, name string) ([]byte, error) {
	var content bytes.Buffer
	_, err := w.store.call(ctx, request{verb: verbGet, name: w.draft, file: name}, &content)
	return content.Bytes(), err
}

func (w writer) Stat(ctx context.Context) (storage.Info, error) {
	r, err := w.call(ctx, verbStat)
	return r.info(w.draft), err
}

func (w writer) Reset(ctx context.Context) error {
	_, err := w.call(ctx, verbReset)
	return err
}

func (w writer) Sync(ctx context.Context) error {
	_, err := w.call(ctx, verbSync)
	return err
}

func (w writer) call(ctx context.Context, verb byte) (reply, error) {
	return w.store.call(ctx, request{verb: verb, name: w.draft}, io.Discard)
}

// Share is true because one process does all the writing.
func (w writer) Share() bool { return true }

// Close does not wait for the server, which closes its writers when it ends.
func (w writer) Close() error { return nil }
