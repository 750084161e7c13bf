package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// firstBytes is how much Open fetches. That holds the headers of most images.
const firstBytes = 64 << 10

// object is one version of an object. Each ReadAt is one request, unless the bytes are already here.
type object struct {
	store  *Store
	sign   web.Signer
	pinned func() web.Signer // for requests with If-Match
	info   storage.Info
	first  []byte // what Open has fetched
	// encoding is the Content-Encoding of the first answer.
	encoding string
	// confined keeps the storage.WithinOrigin of Open, since reading ahead has a context of its own.
	confined bool

	mu     sync.Mutex
	spool  *spool // if the server has no ranges, or after Spool
	closed bool
}

func (s *Store) newObject(info storage.Info) *object {
	o := &object{store: s, sign: s.signer(Need{Name: info.Name}), info: info}
	o.pinned = sync.OnceValue(func() web.Signer { return s.signer(Need{Name: o.info.Name, IfMatch: `"` + o.info.Tag + `"`}) })
	return o
}

// Open implements storage.Store. Its one request also fetches the first bytes. All reads are pinned to the version
// that it finds, and fail with storage.ErrChanged if there is another.
func (s *Store) Open(ctx context.Context, name string) (storage.Object, error) {
	if isDraft(name) {
		return s.openDraft(ctx, name)
	}
	o, err := s.open(ctx, name)
	if err != nil {
		return nil, err
	}
	if slices.Contains([]string{"gzip", "deflate", "br", "zstd"}, o.encoding) {
		o.Close()
		return nil, notice.Because(errors.ErrUnsupported, "%s: Content-Encoding %s is unsupported; store the file without it", name, o.encoding)
	}
	return s.cached(o), nil
}

func (s *Store) open(ctx context.Context, name string) (*object, error) {
	o := s.newObject(storage.Info{Name: name})
	o.confined = storage.IsWithinOrigin(ctx)
	if o.spool = s.spools.find(name); o.spool != nil {
		o.info = o.spool.info
		return o, nil
	}
	t := transfer{object: o, end: firstBytes, whole: o.keepWhole}
	t.begin = func() error {
		o.first = make([]byte, min(o.info.Size, firstBytes))
		t.bufs = [][]byte{o.first}
		return nil
	}
	return o, t.run(ctx)
}

// OpenKnown opens an object that a listing or another process has described. It sends no request.
func (s *Store) OpenKnown(info storage.Info) storage.Object { return s.cached(s.newObject(info)) }

// Describe implements storage.Finder, with one request. For a spooled object without an ETag, it describes the spool.
func (s *Store) Describe(ctx context.Context, name string) (storage.Info, error) {
	if isDraft(name) {
		return storage.Info{}, fmt.Errorf("%s: a draft has no version yet: %w", name, errors.ErrUnsupported)
	}
	o := s.newObject(storage.Info{Name: name})
	defer o.Close()
	var copied storage.Info
	if p := s.spools.find(name); p != nil {
		copied = p.info
		s.spools.release(p)
		if !isETag(copied.Tag) {
			return copied, nil
		}
	}
	t := transfer{object: o, end: 1, bufs: [][]byte{{0}}, begin: func() error { return nil }}
	t.whole = func(body io.Reader, info storage.Info) error {
		if info.Tag != "" && info.Tag == copied.Tag {
			info = copied // which has the size
		} else if info.Tag == "" || info.Size < 0 {
			return o.keepWhole(body, info)
		}
		o.info = info
		return nil
	}
	err := t.run(ctx)
	if err == nil {
		s.noteDescribed(name)
	}
	return o.info, err
}

// Get returns a small object, with one request. More than limit bytes are a web.ErrTooLarge.
func (s *Store) Get(ctx context.Context, name string, limit int64) (content []byte, _ storage.Info, _ error) {
	o := s.newObject(storage.Info{Name: name})
	t := transfer{object: o, end: toTheEnd}
	t.begin = func() error {
		if o.info.Size > limit {
			return web.ErrTooLarge
		}
		content = make([]byte, o.info.Size)
		t.bufs = [][]byte{content}
		return nil
	}
	t.whole = func(body io.Reader, info storage.Info) (err error) {
		if info.Size > limit {
			return web.ErrTooLarge
		}
		o.info, err = measure(body, info, func(body io.Reader) (int64, error) {
			content, err = web.ReadAll(body, limit)
			return int64(len(content)), err
		})
		return err
	}
	err := t.run(ctx)
	if errors.Is(err, web.ErrTooLarge) {
		err = fmt.Errorf("%s: %w: more than %d bytes", name, err, limit)
	}
	if err != nil {
		return nil, storage.Info{}, err
	}
	return content, o.info, nil
}

func (o *object) Stat(ctx context.Context) (storage.Info, error) { return o.info, context.Cause(ctx) }

func (o *object) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if at < 0 {
		return 0, &fs.PathError{Op: "read", Path: o.info.Name, Err: fs.ErrInvalid}
	}
	wanted := int64(rowbuf.Length(bufs))
	t := transfer{object: o, at: at, end: at + min(wanted, max(o.info.Size-at, 0)), bufs: append([][]byte(nil), bufs...)}
	if o.confined {
		ctx = storage.WithinOrigin(ctx)
	}
	err := ctx.Err()
	if err == nil {
		err = t.read(ctx)
	}
	if err == nil && t.at-at < wanted {
		err = io.EOF
	}
	return int(t.at - at), err
}

func (o *object) Close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.closed && o.spool != nil {
		o.store.spools.release(o.spool)
	}
	o.closed = true
	return nil
}
