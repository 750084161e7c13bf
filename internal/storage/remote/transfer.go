package remote

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"strings"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

const toTheEnd = math.MaxInt64

// A web server may have no strong ETag. The Tag then begins with one of these words; an ETag has no space.
const (
	tagOfTime    = "modified "
	tagOfContent = "sha256 "
)

func isETag(tag string) bool { return !strings.Contains(tag, " ") }

// errNoRanges means that the server cannot send a range of a certain version.
var errNoRanges = errors.New("the server has no ranges")

// transfer is the GET of a range, which continues where its body broke. If the object has no Tag yet, the first
// answer chooses the version.
type transfer struct {
	*object
	at, end int64    // what is still missing
	bufs    [][]byte // and where it goes
	// begin is called when the first answer has set the object's info, and may set bufs.
	begin func() error
	// whole reads an answer that has all of the object instead. info lacks what the headers do not say.
	whole func(body io.Reader, info storage.Info) error
}

// read fills the buffers from the first bytes, the server or the spool.
func (t *transfer) read(ctx context.Context) error {
	if have := int64(len(t.first)); t.at < have {
		t.fill(bytes.NewReader(t.first[t.at:]), min(t.end, have))
	}
	if t.at >= t.end {
		return nil
	}
	t.mu.Lock()
	ranged := t.spool == nil && !strings.HasPrefix(t.info.Tag, tagOfContent)
	t.mu.Unlock()
	if ranged {
		if err := t.run(ctx); err != errNoRanges {
			return err
		}
	}
	file, err := t.spooled(ctx)
	if err != nil {
		return err
	}
	return t.fill(io.NewSectionReader(file, t.at, t.end-t.at), t.end)
}

// fill moves the bytes up to end from r to the buffers.
func (t *transfer) fill(r io.Reader, end int64) error {
	for t.at < end {
		b := t.bufs[0]
		n, err := io.ReadFull(r, b[:min(int64(len(b)), end-t.at)])
		t.at, t.bufs[0] = t.at+int64(n), b[n:]
		if n == len(b) {
			t.bufs = t.bufs[1:]
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return web.Fault("the answer is shorter than its range")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// run sends the requests.
func (t *transfer) run(ctx context.Context) error {
	r := t.request()
	r.Sign = t.signRange
	t.aim(r.Header)
	done := false
	r.Receive = func(response *http.Response) (err error) {
		done, err = t.receive(response)
		t.aim(r.Header)
		return err
	}
	for !done { // a server may send less than the range
		answer, err := t.store.send(ctx, Need{Name: t.info.Name}, r)
		empty := err == nil && answer.Status == http.StatusRequestedRangeNotSatisfiable && t.info.Tag == ""
		switch {
		case t.whole != nil && (empty || err == errNoRanges):
			return t.getWhole(ctx, t.whole)
		case err != nil:
			return err
		case !answer.OK():
			return t.refusal(ctx, answer)
		}
	}
	return nil
}

func (o *object) request() *web.Request {
	return &web.Request{
		Method: http.MethodGet, Name: o.info.Name, Sign: o.sign, Follow: storage.IsWeb(o.info.Name),
		Header: http.Header{"Accept-Encoding": {"identity"}},
	}
}

// signRange signs the condition that aim sets, since S3 need not obey an unsigned one.
func (o *object) signRange(ctx context.Context, refused bool) (string, http.Header, error) {
	if o.info.Tag == "" || !isS3(o.info.Name) {
		return o.sign(ctx, refused)
	}
	return o.pinned()(ctx, refused)
}

// aim asks for the missing bytes of the object's version.
func (t *transfer) aim(h http.Header) {
	if t.end == toTheEnd {
		h.Set("Range", fmt.Sprintf("bytes=%d-", t.at))
	} else {
		h.Set("Range", fmt.Sprintf("bytes=%d-%d", t.at, t.end-1))
	}
	if strings.HasPrefix(t.info.Tag, tagOfTime) {
		h.Set("If-Unmodified-Since", time.Unix(0, t.info.ModTime).UTC().Format(http.TimeFormat))
	} else if t.info.Tag != "" {
		h.Set("If-Match", `"`+t.info.Tag+`"`)
	}
}

// receive reads an answer with status 2xx, and reports whether nothing is missing any more.
//
// The transfer is pinned once the object has a Tag, and each later answer must be of that version.
// Before that, an answer with the whole object goes to t.whole, unless it is a range with a Tag.
// Any other range must state the Tag and the size, or further ranges could not be matched with it.
func (t *transfer) receive(response *http.Response) (done bool, err error) {
	seen, from, to, err := describe(t.info.Name, response)
	if err != nil {
		return false, err
	}
	pinned, partial := t.info.Tag != "", response.StatusCode == http.StatusPartialContent
	if !pinned {
		t.encoding = response.Header.Get("Content-Encoding")
	}
	switch {
	case pinned && (seen.Tag != "" && seen.Tag != t.info.Tag || seen.Size >= 0 && seen.Size != t.info.Size):
		return false, t.changed() // the server has ignored the condition
	case !pinned && (!partial || seen.Tag == "" && from == 0 && to == seen.Size):
		return true, t.whole(response.Body, seen)
	case !partial, !pinned && (seen.Tag == "" || seen.Size < 0):
		return false, errNoRanges
	case from != t.at:
		return false, web.Fault("the answer has another range than the request")
	case !pinned:
		t.info, t.end = seen, min(t.end, seen.Size)
		if err := t.begin(); err != nil {
			return false, err
		}
	}
	if err := t.fill(response.Body, min(to, t.end)); err != nil {
		return false, err
	}
	if response.ContentLength < 0 { // the connection is used again only if the end was read
		io.CopyN(io.Discard, response.Body, 1)
	}
	return t.at == t.end, nil
}

// getWhole is a GET without a range or a condition.
func (o *object) getWhole(ctx context.Context, whole func(io.Reader, storage.Info) error) error {
	r := o.request()
	r.Receive = func(response *http.Response) error {
		seen, from, to, err := describe(o.info.Name, response)
		if err != nil {
			return err
		} else if from != 0 || to != seen.Size {
			return web.Fault("the answer has only a part of the object")
		}
		return whole(response.Body, seen)
	}
	answer, err := o.store.send(ctx, Need{Name: o.info.Name}, r)
	if err == nil && !answer.OK() {
		return o.refusal(ctx, answer)
	}
	return err
}

func (o *object) refusal(ctx context.Context, a web.Answer) error {
	switch a.Status {
	case http.StatusPreconditionFailed, http.StatusNotFound, http.StatusGone, http.StatusRequestedRangeNotSatisfiable:
		if o.info.Tag != "" {
			return o.changed()
		}
	}
	return o.store.explain(ctx, Need{Name: o.info.Name}, a)
}

func (o *object) changed() error { return fmt.Errorf("%s: %w", o.info.Name, storage.ErrChanged) }

// describe returns what the headers of an answer say about the object, and which of its bytes the body has. An
// unknown size is -1, and an unknown Tag is empty.
func describe(name string, r *http.Response) (info storage.Info, from, to int64, err error) {
	info, to = storage.Info{Name: name, Size: r.ContentLength}, r.ContentLength
	switch r.StatusCode {
	case http.StatusOK:
	case http.StatusPartialContent:
		var ok bool
		if from, to, info.Size, ok = parseRange(r.Header.Get("Content-Range")); !ok {
			return info, 0, 0, web.Fault("the answer has no valid Content-Range")
		}
	default:
		return info, 0, 0, web.Fault(fmt.Sprintf("status %d without the object", r.StatusCode))
	}
	// With a hierarchical namespace, Azure answers for a directory as for an empty blob.
	if info.Size == 0 && (r.Header.Get("X-Ms-Resource-Type") == "directory" || r.Header.Get("X-Ms-Meta-Hdi_isfolder") == "true") {
		return info, 0, 0, fmt.Errorf("%s is a folder: %w", name, fs.ErrNotExist)
	}
	modified, unknown := http.ParseTime(r.Header.Get("Last-Modified"))
	if unknown == nil {
		info.ModTime = modified.UnixNano()
	}
	etag := r.Header.Get("Etag")
	switch bare := strings.Trim(etag, `"`); {
	case !storage.IsWeb(name):
		info.Tag = bare
		if bare == "" {
			return info, 0, 0, web.Fault("the answer has no ETag")
		}
	case bare != "" && len(bare) <= 256 && etag == `"`+bare+`"` && !strings.ContainsFunc(bare, func(c rune) bool { return c <= ' ' || c > '~' }):
		info.Tag = bare
	case info.ModTime > 0 && info.Size >= 0: // If-Match never holds for a weak ETag, but a change of it still shows
		sum := sha256.Sum256([]byte(etag))
		info.Tag = fmt.Sprintf("%s%d %d %x", tagOfTime, modified.Unix(), info.Size, sum[:8])
	}
	return info, from, to, nil
}

// parseRange reads a Content-Range. to is the first byte after the range, and an unknown size is -1.
func parseRange(header string) (from, to, size int64, ok bool) {
	span, total, _ := strings.Cut(header, "/")
	if _, err := fmt.Sscanf(span, "bytes %d-%d", &from, &to); err != nil || from < 0 || to < from || to >= 1<<62 {
		return 0, 0, 0, false
	}
	if total == "*" {
		return from, to + 1, -1, true
	}
	_, err := fmt.Sscanf(total, "%d", &size)
	return from, to + 1, size, err == nil && to < size
}

// measure lets keep read a whole object, and adds to info what the headers did not say.
func measure(body io.Reader, info storage.Info, keep func(io.Reader) (int64, error)) (storage.Info, error) {
	sum := sha256.New()
	if info.Tag == "" {
		body = io.TeeReader(body, sum)
	}
	size, err := keep(body)
	if err == nil && info.Size >= 0 && size != info.Size {
		err = web.Fault("the answer does not have the size of the object")
	}
	if err != nil {
		return storage.Info{Name: info.Name}, err
	}
	info.Size = size
	if info.Tag == "" {
		info.Tag = fmt.Sprintf("%s%x", tagOfContent, sum.Sum(nil))
	}
	return info, nil
}
