package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/sys/unix"
)

// foreign is the ResponseWriter for the handlers of libraries, such as tusd and http.ServeContent.
// It holds back their error responses, so that failure can return them as problems. It also
// shortens a Location header to its path, because only a proxy may know the public scheme and host.
type foreign struct {
	http.ResponseWriter
	status int // of an error, else 0
	text   strings.Builder
	err    error // to send instead of the text; may be nil
}

// Unwrap lets http.ResponseController reach the connection.
func (f *foreign) Unwrap() http.ResponseWriter { return f.ResponseWriter }

func (f *foreign) WriteHeader(status int) {
	if status >= 400 {
		f.status = status
		return
	}
	if u, err := url.Parse(f.Header().Get("Location")); err == nil && u.Path != "" {
		f.Header().Set("Location", u.Path)
	}
	f.ResponseWriter.WriteHeader(status)
}

func (f *foreign) Write(b []byte) (int, error) {
	if f.status != 0 {
		return f.text.Write(b)
	}
	return f.ResponseWriter.Write(b)
}

// ReadFrom lets the system copy files.
func (f *foreign) ReadFrom(r io.Reader) (int64, error) {
	if f.status != 0 {
		return io.Copy(&f.text, r)
	}
	return io.Copy(f.ResponseWriter, r)
}

// failure returns the error that the handler has answered with, or nil.
func (f *foreign) failure() error {
	text := strings.TrimSpace(f.text.String())
	switch {
	case f.status == 0:
		return nil
	case f.err != nil:
		return f.err
	case strings.Contains(text, unix.ENOSPC.Error()):
		return unix.ENOSPC
	case f.status == http.StatusInternalServerError:
		return errors.New(text) // it may contain a path, so only the log gets it
	}
	return problemf(f.status, "%s", text)
}

type foreignKey struct{}

// refuse makes err the answer to the request with the context ctx, whatever its handler writes.
func refuse(ctx context.Context, err error) {
	if f, ok := ctx.Value(foreignKey{}).(*foreign); ok {
		f.err = err
	}
}
