package web

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"

	"halorun/ranks/storage"
)

// RoundTrip is Do for an SDK. The bodies of request and answer are in memory. An http.Client adds the whole URL to
// the error, so pass each error of an SDK through Clean.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	request := &Request{
		Method: cmp.Or(r.Method, http.MethodGet), Name: storage.Public(r.URL.String()), Header: r.Header, host: r.Host, signsOnce: true,
		Sign: func(context.Context, bool) (string, http.Header, error) { return r.URL.String(), nil, nil },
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
	if flag, ok := r.Context().Value(repeatKey{}).(*atomic.Bool); ok && answer.Repeated {
		flag.Store(true)
	}
	if err != nil {
		return nil, err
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

type repeatKey struct{}

// WatchRepeats returns a context for a call of an SDK, and a function that reports whether Answer.Repeated held for
// any request of that call.
func WatchRepeats(ctx context.Context) (_ context.Context, repeated func() bool) {
	flag := new(atomic.Bool)
	return context.WithValue(ctx, repeatKey{}, flag), flag.Load
}
