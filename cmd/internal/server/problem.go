package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	"halorun/cmd/internal/server/store"
)

// problem is an error for a client, as in RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Title  string `json:"title"` // the text of the status
	Detail string `json:"detail"`
	Limit  string `json:"limit,omitempty"` // name of the limit that was exceeded
	retry  time.Duration
}

func (p *problem) Error() string { return p.Detail }

func problemf(status int, format string, args ...any) *problem {
	return &problem{Status: status, Title: http.StatusText(status), Detail: fmt.Sprintf(format, args...)}
}

// exceeded returns the problem that a limit of the server is exceeded. retry is when to try again; 0
// means never.
func exceeded(status int, limit string, retry time.Duration, format string, args ...any) *problem {
	p := problemf(status, format, args...)
	p.Limit, p.retry = limit, retry
	return p
}

// explain turns any error into a problem. Errors of the server itself are not described to clients,
// because they may contain paths.
func explain(err error) *problem {
	var p *problem
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &tooLarge):
		return exceeded(http.StatusRequestEntityTooLarge, "bytes", 0, "the request is larger than %d bytes", tooLarge.Limit)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return problemf(http.StatusRequestTimeout, "the image arrives too slowly; /v1/uploads takes it in parts")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return problemf(http.StatusBadRequest, "the request is incomplete; send it again")
	case isDiskFull(err):
		return exceeded(http.StatusInsufficientStorage, "disk", time.Minute, "the server's disk is full; try again later")
	case errors.Is(err, ErrLater), errors.Is(err, store.ErrReplaced):
		p := problemf(http.StatusServiceUnavailable, "the server cannot compute images at present; try again")
		p.retry = time.Second
		return p
	}
	return problemf(http.StatusInternalServerError, "the server has failed; its log has the details")
}

func (p *problem) write(w http.ResponseWriter) {
	b, _ := json.Marshal(p) // always succeeds
	b = append(b, '\n')
	h := w.Header()
	h.Set("Content-Length", strconv.Itoa(len(b))) // the client need not wait until the request ends
	h.Del("Content-Disposition")
	h.Del("ETag")
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	if p.retry > 0 {
		h.Set("Retry-After", strconv.Itoa(int((p.retry+time.Second-1)/time.Second)))
	}
	if p.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Bearer realm="halorun"`)
	}
	w.WriteHeader(p.Status)
	_, _ = w.Write(b) // fails only if the client has gone
}
