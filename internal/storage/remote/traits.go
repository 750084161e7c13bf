package remote

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io/fs"
	"net/http"
	"sync/atomic"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// traits is what a process has learned about a bucket. Servers with the protocol of S3 differ in all of this.
type traits struct {
	needsSums  atomic.Bool // a PUT needs Content-MD5
	bareTags   atomic.Bool // If-Match on a PUT fails with quotes
	obeys      atomic.Bool // a PUT with a false condition fails
	ignores    atomic.Bool // it does not
	rejects    atomic.Bool // a PUT with any condition fails
	throttles  atomic.Bool // a PUT has got status 429
	versioned  atomic.Bool // replaced and removed objects stay
	unpurgable atomic.Bool // their versions may not be removed
	lostUpload atomic.Bool // an upload could not be resumed, perhaps for the sizes of its parts
}

func (s *Store) traitsOf(name string) *traits {
	t, _ := s.traits.LoadOrStore(storage.Origin(name), new(traits))
	return t.(*traits)
}

func isS3(name string) bool { return storage.Scheme(name) == "s3" }

// send sends a signed request. If the store refuses it, the Service may learn to sign it in another way.
func (s *Store) send(ctx context.Context, n Need, r *web.Request) (web.Answer, error) {
	a, err := s.client.Do(ctx, r)
	mayAdapt := a.Status/100 == 3 || a.Status == http.StatusBadRequest || a.Status == http.StatusForbidden
	if err != nil || !mayAdapt || !isS3(n.Name) {
		return a, err
	}
	adapted, err := s.call(ctx, question{Verb: askAdapt, Need: n, Status: a.Status, Code: a.Code})
	if err != nil || !adapted.Yes {
		return a, err
	}
	again := *r
	again.Sign = func(ctx context.Context, _ bool) (string, http.Header, error) { return r.Sign(ctx, true) }
	b, err := s.client.Do(ctx, &again)
	b.Repeated = b.Repeated || a.Repeated
	return b, err
}

// sendPut sends an object or a part, with a checksum if the bucket demands one.
func (s *Store) sendPut(ctx context.Context, n Need, w whole) (a web.Answer, err error) {
	t := s.traitsOf(n.Name)
	if t.needsSums.Load() {
		if n.MD5, err = md5Of(w); err != nil {
			return a, err
		}
	}
	r := &web.Request{Method: http.MethodPut, Name: n.Name, Sign: s.signer(n), Header: n.Header(), Size: w.size, Content: w.content}
	if w.early != nil && w.early.need == n {
		r.Sign = w.early.sign
	}
	if w.mediaType != "" {
		r.Header.Set("Content-Type", w.mediaType)
	}
	if a, err = s.send(ctx, n, r); err != nil {
		return a, err
	}
	if n.MD5 == "" && (a.Code == "InvalidRequest" || a.Code == "MissingContentMD5") {
		t.needsSums.Store(true)
		return s.sendPut(ctx, n, w)
	}
	if a.Throttled {
		t.throttles.Store(true)
	}
	if version := a.Header.Get("X-Amz-Version-Id") + a.Header.Get("X-Ms-Version-Id"); version != "" && version != "null" {
		t.versioned.Store(true)
	}
	return a, nil
}

func md5Of(w whole) (string, error) {
	sum := md5.New()
	if w.size > 0 {
		for b, err := range w.content {
			if err != nil {
				return "", err
			}
			sum.Write(b)
		}
	}
	return base64.StdEncoding.EncodeToString(sum.Sum(nil)), nil
}

// Obeys reports whether the store of an object obeys the conditions of a Put. In order to find out, it tries to write
// the object's present content again, on two conditions that are false.
func (s *Store) Obeys(ctx context.Context, name string, content []byte) (bool, error) {
	t := s.traitsOf(name)
	if !isS3(name) || t.obeys.Load() || t.ignores.Load() {
		return !t.ignores.Load(), nil
	}
	for _, c := range []Condition{{Absent: true}, {Tag: "0123456789abcdef0123456789abcdef"}} {
		n := c.need(name, false)
		a, err := s.sendPut(ctx, n, wholeOf(name, content))
		switch {
		case err != nil:
			return false, err
		case a.OK(), t.noteRejection(a):
			t.ignores.Store(true)
			return false, nil
		case !c.failed(a):
			return false, s.explain(ctx, n, a)
		}
	}
	t.obeys.Store(true)
	return true, nil
}

// noteRejection reports whether the answer to a conditional PUT says that the store has no conditions.
func (t *traits) noteRejection(a web.Answer) bool {
	if a.Status != http.StatusNotImplemented && a.Code != "NotImplemented" {
		return false
	}
	t.ignores.Store(true)
	t.rejects.Store(true)
	return true
}

// Throttles reports whether the store of an object has asked for fewer writes.
func (s *Store) Throttles(name string) bool { return s.traitsOf(name).throttles.Load() }

// Purge is Purger.Purge if the bucket keeps versions. A failure only causes a warning. It is for the launcher.
func (s *Store) Purge(ctx context.Context, prefix string, ours func(name string) bool) {
	t := s.traitsOf(prefix)
	if !t.versioned.Load() || t.unpurgable.Load() {
		return
	}
	service, _ := s.service(ctx, prefix) // it has signed a PUT
	purger, ok := service.(Purger)
	if !ok {
		return
	}
	if err := purger.Purge(ctx, prefix, ours); errors.Is(err, fs.ErrPermission) {
		t.unpurgable.Store(true)
		s.client.Warn("%s keeps old versions of the job's record and checkpoints, which this job may not delete; let a lifecycle rule expire them", storage.Origin(prefix))
	}
}
