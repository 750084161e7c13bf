package web

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"

	"halorun/internal/storage"
)

// RoundTrip sends the request of an SDK through Do. The bodies of request and answer are in memory.
// An http.Client adds the whole URL to the error, so pass each error of an SDK through Clean.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	request := &Request{
		Method: cmp.Or(r.Method, http.MethodGet), Name: storage.Public(r.URL.String()), Header: r.Header, host: r.Host, SignsOnce: true,
		Sign: func(ctx context.Context, _ bool) (_ string, _ http.Header, err error) {
			// The guard may need credentials, so it must not run inside a request for them.
			if r.Method == http.MethodDelete || r.URL.Query().Get("comp") == "batch" {
				err = AllowDelete(ctx)
			}
			return r.URL.String(), nil, err
		},
	}
	if r.Body != nil {
		body, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil {
			return nil, err
		}
		request.Size, request.Content = int64(len(body)), storage.Bytes(body)
	}
	answer, err := c.Do(r.Context(), request)
	if err != nil {
		return nil, err
	}
	if answer.waited {
		answer.Header.Set(waitedHeader, "yes")
	}
	length := int64(len(answer.Body))
	if r.Method == http.MethodHead {
		fmt.Sscan(answer.Header.Get("Content-Length"), &length)
	}
	return &http.Response{
		StatusCode: answer.Status, Status: fmt.Sprint(answer.Status, " ", http.StatusText(answer.Status)),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: answer.Header, Request: r,
		ContentLength: length, Body: io.NopCloser(bytes.NewReader(answer.Body)),
	}, nil
}

const waitedHeader = "Halorun-Waited"

// IsStale reports whether RoundTrip was refused after it had waited for the store. The signature of the SDK may
// have expired meanwhile. r may be nil.
func IsStale(r *http.Response, _ error) bool {
	return r != nil && r.Header.Get(waitedHeader) != "" && (r.StatusCode == http.StatusUnauthorized || r.StatusCode == http.StatusForbidden)
}

type guardKey struct{}

// AllowDelete calls the guard of GuardDeletes, if there is one.
func AllowDelete(ctx context.Context) error {
	if guard, ok := ctx.Value(guardKey{}).(func() error); ok {
		return guard()
	}
	return nil
}

// GuardDeletes returns a context in which services call guard before each attempt to delete objects. An error of
// guard ends the request.
func GuardDeletes(ctx context.Context, guard func() error) context.Context {
	return context.WithValue(ctx, guardKey{}, guard)
}
