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

	"halorun/ranks/storage"
	"halorun/ranks/storage/web"
)

const (
	mostInOnePut  = 5_000_000_000 // both services take a little more
	removedAtOnce = 1000
)

// Put writes a whole object with one request, and returns its Tag. The media type follows from the name.
func (s *Store) Put(ctx context.Context, name string, size int64, content storage.Content, c Condition) (tag string, err error) {
	return s.put(ctx, whole{name: name, size: size, content: content}, c)
}

// whole is an object for one PUT.
type whole struct {
	name      string
	size      int64
	content   storage.Content
	mediaType string     // "" follows from the name
	sign      web.Signer // may be nil
}

func wholeOf(name string, content []byte) whole {
	return whole{name: name, size: int64(len(content)), content: storage.Bytes(content)}
}

func (s *Store) put(ctx context.Context, w whole, c Condition) (tag string, err error) {
	if w.size > mostInOnePut {
		return "", tooLargeForPut(w.name)
	}
	need := Need{Name: w.name, Write: true}
	r := &web.Request{Method: http.MethodPut, Name: w.name, Sign: w.sign, Size: w.size, Content: w.content}
	if r.Sign == nil {
		r.Sign = s.signer(need)
	}
	r.Header = http.Header{"Content-Type": {cmp.Or(w.mediaType, mediaTypeOf(w.name))}}
	if c.Absent {
		r.Header.Set("If-None-Match", "*")
	}
	if c.Tag != "" {
		r.Header.Set("If-Match", `"`+c.Tag+`"`)
	}
	a, err := s.client.Do(ctx, r)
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
		return "", s.explain(ctx, need, a.Status, a.Code)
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

// putPart sends a part of an upload.
func (s *Store) putPart(ctx context.Context, d draft, p storage.Part, content storage.Content) error {
	need := Need{Name: d.name, Write: true, Upload: d.id, Part: p}
	a, err := s.client.Do(ctx, &web.Request{Method: http.MethodPut, Name: d.name, Sign: s.signer(need), Size: p.Size, Content: content})
	if err != nil || a.OK() {
		return err
	}
	return d.lost(s.explain(ctx, need, a.Status, a.Code))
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
