package remote

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"sync"
	"time"

	"halorun/internal/storage"
)

// Service is what only a process with credentials can do in a store. Names are addresses. The bytes of objects
// never pass it: every process moves them through signed addresses.
//
// An error is one line that says what is wrong and what to do, without a secret. It is an fs.ErrNotExist only for
// a missing object or upload, and not for a missing bucket.
type Service interface {
	// Sign returns an address for one kind of request on one object.
	Sign(ctx context.Context, n Need) (Grant, error)
	// Explain returns the error for an answer to a signed request, with the status and the service's code in it.
	// For a denial by AWS KMS, the code is the missing right.
	Explain(n Need, status int, code string) error
	// List yields the objects whose names begin with prefix, in the order of their bytes, page by page. If shallow is
	// set, all those with a further slash are one Info without a Tag, whose Name ends with that slash.
	List(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error]
	// Remove removes objects. Missing ones are no error.
	Remove(ctx context.Context, names ...string) error
	// CheckWrite returns an error unless the object could be written. It changes and leaves nothing.
	CheckWrite(ctx context.Context, name string) error

	Limits() storage.Limits
	// Begin returns the ID of a new upload, whose parts never mix with those of another. The ID is not a secret.
	// Begin also proves the right to write.
	Begin(ctx context.Context, name, mediaType string) (id string, err error)
	// Parts lists the parts of an upload. One that has ended or expired is an fs.ErrNotExist.
	Parts(ctx context.Context, u Upload) ([]storage.Part, error)
	// Complete makes the object of one or more parts, or returns storage.ErrPartsLost if one is missing or has another
	// size. It succeeds if a repeated request finds that the first one has worked.
	Complete(ctx context.Context, u Upload, parts []storage.Part) error
	// Abort frees the parts of an upload, and leaves the object and other uploads as they are.
	Abort(ctx context.Context, u Upload) error
}

// Adapter is a Service whose buckets differ in what they take.
type Adapter interface {
	// Adapt reports whether a new Grant may succeed where a signed request got this answer.
	Adapt(ctx context.Context, n Need, status int, code string) bool
	// TakesUnequalParts reports whether an upload can do without storage.Limits.Equal.
	TakesUnequalParts(ctx context.Context, name string) bool
}

// Purger is a Service whose buckets may keep versions.
type Purger interface {
	// Purge removes all that is kept of replaced and removed objects whose names begin with prefix and are ours.
	Purge(ctx context.Context, prefix string, ours func(name string) bool) error
}

// Upload is an unfinished object.
type Upload struct {
	Name, ID, MediaType string
	Tags                *Tags // may be nil
}

// Tags has the ETags with which a store has answered the parts of an upload. It is safe for concurrent use.
type Tags struct{ of sync.Map }

// Add notes an answer. A part that was sent twice with different answers has no known ETag: either may have come last.
func (t *Tags) Add(p storage.Part, tag string) {
	if before, sent := t.of.LoadOrStore(p, tag); sent && before != tag {
		t.of.Store(p, "")
	}
}

// Of returns the ETag of a part, or "" if it is unknown, as for a part of an earlier attempt or of a lost rank.
func (t *Tags) Of(p storage.Part) string {
	if t != nil {
		if tag, ok := t.of.Load(p); ok {
			return tag.(string)
		}
	}
	return ""
}

// Need describes a request to be signed.
type Need struct {
	Name  string
	Write bool // PUT instead of GET
	// Upload is the ID of the upload to which Part belongs, or "" for the whole object.
	Upload string       `json:",omitempty"`
	Part   storage.Part `json:",omitzero"`
	// Probe turns a PUT into one that the store rejects after it has checked the right to write.
	Probe bool `json:",omitempty"`

	IfMatch, IfNoneMatch, MD5 string `json:",omitempty"` // values of headers
}

// Header returns the headers that the request has, and that a signature may cover.
func (n Need) Header() http.Header {
	h := make(http.Header)
	for key, value := range map[string]string{"If-Match": n.IfMatch, "If-None-Match": n.IfNoneMatch, "Content-Md5": n.MD5} {
		if value != "" {
			h.Set(key, value)
		}
	}
	return h
}

// Grant is a signed request. Its user adds Range, Content-Type and the Header of the Need.
type Grant struct {
	URL    string        // a secret
	Header http.Header   `json:",omitempty"` // that the service demands; never credentials
	Life   time.Duration // counted from now, since the clocks of hosts differ; 0 means that it never expires
}

// ErrCondition means that an object is not in the state that a Condition demands.
var ErrCondition = errors.New("another process has written it")

// Condition limits a Put. The zero value always holds.
type Condition struct {
	Absent bool   // the object must not exist
	Tag    string // it must have this version
}
