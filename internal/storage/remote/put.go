package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strings"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

const (
	mostInOnePut  = 5_000_000_000 // both services take a little more
	removedAtOnce = 1000
)

// Put writes a whole object with one request, and returns its Tag. The media type follows from the name. Unless the
// store is known to obey conditions, another request checks the condition first.
func (s *Store) Put(ctx context.Context, name string, size int64, content storage.Content, c Condition) (tag string, err error) {
	if c != (Condition{}) && isS3(name) && !s.traitsOf(name).obeys.Load() {
		now, err := s.Describe(ctx, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			return "", err
		}
		if now.Tag != c.Tag && !errors.Is(err, fs.ErrPermission) {
			return "", fmt.Errorf("%s: %w", name, ErrCondition)
		}
	}
	return s.put(ctx, whole{name: name, size: size, content: content}, c)
}

// whole is the body of one PUT.
type whole struct {
	name      string
	size      int64
	content   storage.Content
	mediaType string  // for an object, "" follows from the name
	early     *grants // may be nil
}

func wholeOf(name string, content []byte) whole {
	return whole{name: name, size: int64(len(content)), content: storage.Bytes(content), mediaType: mediaTypeOf(name)}
}

// need describes a PUT with the condition. bare leaves out the quotes of the Tag.
func (c Condition) need(name string, bare bool) Need {
	n := Need{Name: name, Write: true, IfMatch: c.Tag}
	if c.Tag != "" && !bare {
		n.IfMatch = `"` + c.Tag + `"`
	}
	if c.Absent {
		n.IfNoneMatch = "*"
	}
	return n
}

// putIf sends a PUT with the condition in a form that the store takes.
func (s *Store) putIf(ctx context.Context, w whole, c Condition) (web.Answer, error) {
	t := s.traitsOf(w.name)
	if t.rejects.Load() {
		c = Condition{}
	}
	bare := t.bareTags.Load()
	a, err := s.sendPut(ctx, c.need(w.name, bare), w)
	switch {
	case err != nil || c == Condition{}:
		return a, err
	case t.noteRejection(a):
		return s.putIf(ctx, w, c)
	case a.Status != http.StatusPreconditionFailed || c.Tag == "" || bare || !isS3(w.name):
		return a, nil
	}
	// Older releases of Ceph compare the quotes, too.
	if now, err := s.Describe(ctx, w.name); err != nil || now.Tag != c.Tag {
		return a, nil
	}
	if a, err = s.sendPut(ctx, c.need(w.name, true), w); err == nil && a.OK() {
		t.bareTags.Store(true)
	}
	return a, err
}

func (s *Store) put(ctx context.Context, w whole, c Condition) (tag string, err error) {
	if w.size > mostInOnePut {
		return "", tooLargeForPut(w.name)
	}
	w.mediaType = cmp.Or(w.mediaType, mediaTypeOf(w.name))
	a, err := s.putIf(ctx, w, c)
	switch {
	case err != nil:
		return "", err
	case a.OK():
		if tag = strings.Trim(a.Header.Get("ETag"), `"`); tag != "" {
			return tag, nil
		}
		info, err := s.Describe(ctx, w.name)
		return info.Tag, err
	case !c.failed(a):
		return "", s.explain(ctx, Need{Name: w.name, Write: true}, a)
	case a.Repeated: // what is in the way may be the work of an attempt whose answer was lost
		if tag, same, err := s.compare(ctx, w); same || err != nil {
			return tag, err
		}
	}
	return "", fmt.Errorf("%s: %w", w.name, ErrCondition)
}

func tooLargeForPut(name string) error {
	return fmt.Errorf("%s has more than 5 GB, the limit of one request; write it in a job of its own, or in smaller shards", name)
}

// failed reports whether an answer says that the condition does not hold.
func (c Condition) failed(a web.Answer) bool {
	switch a.Status {
	case http.StatusPreconditionFailed:
		return c != Condition{} && !strings.HasPrefix(a.Code, "Lease")
	case http.StatusConflict:
		return c.Absent && a.Code == "BlobAlreadyExists"
	case http.StatusNotFound:
		return c.Tag != "" && a.Code != "NoSuchBucket" && a.Code != "ContainerNotFound"
	}
	return false
}

// compare returns the Tag of the stored object, or "" if there is none, and reports whether it has the content of w.
func (s *Store) compare(ctx context.Context, w whole) (tag string, same bool, err error) {
	stored, info, err := s.Get(ctx, w.name, w.size)
	if errors.Is(err, web.ErrTooLarge) {
		info, err = s.Describe(ctx, w.name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	} else if err != nil || info.Size != w.size || w.size == 0 {
		return info.Tag, err == nil && info.Size == w.size, err
	}
	for b, err := range w.content {
		if stored, same = bytes.CutPrefix(stored, b); !same || err != nil {
			return info.Tag, false, err
		}
	}
	return info.Tag, true, nil
}

// Remove removes objects. Missing ones are no error.
func (s *Store) Remove(ctx context.Context, names ...string) error {
	for some := range slices.Chunk(names, removedAtOnce) {
		if _, err := s.call(ctx, question{Verb: askRemove, Names: some}); err != nil {
			return err
		}
	}
	return nil
}

// mediaTypeOf returns the media type for the extension of a name. It is the same on all hosts.
func mediaTypeOf(name string) string {
	switch extension := strings.ToLower(path.Ext(name)); extension {
	case ".tif", ".tiff", ".btf", ".tf8", ".svs":
		return "image/tiff"
	case ".jpg", ".jpeg", ".jpe", ".jfif":
		return "image/jpeg"
	case ".png", ".webp", ".gif", ".bmp", ".avif", ".heic", ".jxl", ".jp2":
		return "image/" + extension[1:]
	case ".ppm":
		return "image/x-portable-pixmap"
	case ".pgm":
		return "image/x-portable-graymap"
	case ".pbm":
		return "image/x-portable-bitmap"
	case ".pnm":
		return "image/x-portable-anymap"
	case ".json", ".zattrs", ".zarray", ".zgroup":
		return "application/json"
	case ".dzi", ".xml", ".vrt":
		return "application/xml"
	case ".tsv":
		return "text/tab-separated-values"
	}
	return "application/octet-stream"
}
