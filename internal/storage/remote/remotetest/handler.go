package remotetest

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"

	"halorun/internal/storage"
)

// serve answers a signed request.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || r.URL.Path == callPath {
		return
	}
	s.mu.Lock()
	o, status, code := s.handle(r, body)
	s.mu.Unlock()
	if code != "" {
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, r.URL) // real answers echo signatures, too
		return
	}
	if o == nil {
		return
	}
	w.Header().Set("ETag", `"`+o.version.Tag+`"`)
	if r.Method == http.MethodPut {
		return
	}
	w.Header().Set("Content-Type", o.mediaType)
	if len(o.content) == 0 && r.Header.Get("Range") != "" {
		w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		return
	}
	http.ServeContent(w, r, "", time.Unix(0, o.version.ModTime), counted{bytes.NewReader(o.content), s})
}

type counted struct {
	io.ReadSeeker
	s *Server
}

func (c counted) Read(b []byte) (int, error) {
	n, err := c.ReadSeeker.Read(b)
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.s.counts.BytesRead += int64(n)
	return n, err
}

// handle returns the object that was read or written, or else an error's status and code.
func (s *Server) handle(r *http.Request, body []byte) (o *object, status int, code string) {
	q, write := r.URL.Query(), r.Method == http.MethodPut
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(q.Get(key), 10, 64)
		return n
	}
	switch s.counts.BytesWritten += int64(len(body)); {
	case !write:
		s.counts.Gets++
	case q.Has("upload"):
		s.counts.Parts++
	default:
		s.counts.Puts++
	}
	name := q.Get("scheme") + ":/" + r.URL.Path
	if q.Get("sig") != s.signature(r.Method, name, q) || time.Now().UnixNano() > number("expires") {
		return nil, http.StatusForbidden, s.choose("AccessDenied", "AuthenticationFailed")
	}
	if status, code = s.admit(name, write); status != 0 {
		return nil, status, code
	}
	if q.Has("probe") {
		return nil, http.StatusBadRequest, "InvalidArgument"
	}
	if q.Has("upload") {
		status, code = s.addPart(s.upload(name, q.Get("upload")), storage.Part{Number: int(number("part")), Size: number("size")}, body)
		return nil, status, code
	}
	o = s.objects[name]
	match := strings.Trim(r.Header.Get("If-Match"), `"`)
	switch {
	case o == nil && (!write || match != "" && s.Flavour == S3):
		return nil, http.StatusNotFound, s.choose("NoSuchKey", "BlobNotFound")
	case match != "" && (o == nil || o.version.Tag != match):
		return nil, http.StatusPreconditionFailed, s.choose("PreconditionFailed", "ConditionNotMet")
	case !write:
		return o, 0, ""
	case s.Flavour == Blob && r.Header.Get("X-Ms-Blob-Type") == "":
		return nil, http.StatusBadRequest, "MissingRequiredHeader"
	case o == nil || r.Header.Get("If-None-Match") != "*":
		return s.set(name, body, r.Header.Get("Content-Type")), 0, ""
	case s.Flavour == Blob:
		return nil, http.StatusConflict, "BlobAlreadyExists"
	}
	return nil, http.StatusPreconditionFailed, "PreconditionFailed"
}

func (s *Server) addPart(u *upload, p storage.Part, body []byte) (status int, code string) {
	switch {
	case p.Number < 1 || p.Number > s.Limits.Count || p.Size > s.Limits.Most || p.Size != int64(len(body)):
		return http.StatusBadRequest, "InvalidArgument"
	case u == nil && s.Flavour == S3:
		return http.StatusNotFound, "NoSuchUpload"
	case u == nil: // Azure takes any block
		return 0, ""
	case s.Flavour == S3:
		maps.DeleteFunc(u.parts, func(old storage.Part, _ []byte) bool { return old.Number == p.Number })
	}
	u.parts[p] = body
	return 0, ""
}
