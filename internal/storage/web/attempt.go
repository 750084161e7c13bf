package web

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"halorun/internal/storage"
)

const (
	mostRedirects = 10
	mostAnswer    = 64 << 20 // a list of 100,000 blocks has a quarter of this
	mostComplaint = 64 << 10
	errorPrefix   = 1024 // the code of an error document lies within these bytes
)

const (
	toLinkLocal = "the server redirects to a link-local address"
	giveFinal   = "give the file's final URL"
)

// attempt sends a request once, and follows its redirects. An error that is a *failure is the server's or the
// network's.
func (c *Client) attempt(ctx context.Context, r *Request, address string, signed http.Header, stall time.Duration) (Answer, error) {
	u, err := url.Parse(address)
	if err != nil {
		return Answer{}, &failure{cause: "invalid URL", remedy: "check the URL and the endpoint", final: true, unsent: true}
	}
	for redirects := 0; ; redirects++ {
		answer, err := c.exchange(ctx, r, u, signed, stall)
		answer.server = u.Host
		location := answer.Header.Get("Location")
		if err != nil || !r.Follow || answer.Status/100 != 3 || location == "" {
			return answer, err
		}
		next, err := u.Parse(location)
		refusal := ""
		switch {
		case err != nil || next.Scheme != "http" && next.Scheme != "https":
			refusal = "the server redirects to an invalid URL"
		case u.Scheme == "https" && next.Scheme == "http":
			refusal = "the server redirects from https to http"
		case isLinkLocal(next.Hostname()): // checkDial refuses names of such addresses
			refusal = toLinkLocal
		case storage.IsWithinOrigin(ctx) && (next.Scheme != u.Scheme || !strings.EqualFold(next.Host, u.Host)):
			refusal = "the server redirects to another origin, which a VRT from the web may not name"
		case redirects == mostRedirects:
			refusal = fmt.Sprintf("more than %d redirects", mostRedirects)
		}
		if refusal != "" {
			return answer, &failure{cause: refusal, remedy: giveFinal, final: true}
		}
		if next.Scheme != u.Scheme || next.Host != u.Host {
			signed = nil
		} else if next.User == nil {
			next.User = u.User
		}
		u, ctx = next, context.WithValue(ctx, redirectedKey{}, true)
	}
}

// exchange sends one request and reads its answer.
func (c *Client) exchange(ctx context.Context, r *Request, u *url.URL, signed http.Header, stall time.Duration) (Answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	again := 0
	if r.Size >= 1<<20 { // a store that takes other parts is busy, and a repetition would add to its load
		again = 4
	}
	watch := newWatchdog(stall, again, &c.bytesWritten, cancel)
	defer watch.rest()
	var connecting atomic.Bool
	var connections atomic.Int32
	trace := &httptrace.ClientTrace{
		GetConn: func(string) { connecting.Store(true) },
		GotConn: func(httptrace.GotConnInfo) {
			connecting.Store(false)
			if connections.Add(1) > 1 { // net/http repeats a GET by itself if a used connection breaks
				c.requests.Add(1)
				c.retries.Add(1)
			}
		},
	}
	broken := func(err error) error {
		f := diagnose(err, u.Host, connecting.Load() && connections.Load() == 0)
		if f.stalled = watch.fired.Load(); f.stalled {
			f.cause = fmt.Sprintf("%s did not answer for %v", u.Host, stall)
		}
		return f
	}

	request := (&http.Request{Method: r.Method, URL: u, Host: r.host, Header: http.Header{"User-Agent": {"halorun"}}}).WithContext(httptrace.WithClientTrace(ctx, trace))
	maps.Copy(request.Header, signed)
	maps.Copy(request.Header, r.Header)
	if u.User != nil {
		password, _ := u.User.Password()
		request.SetBasicAuth(u.User.Username(), password)
	}
	sent := &upload{content: r.Content, left: r.Size, watch: watch, count: &c.bytesWritten}
	defer sent.Close()
	if r.Size > 0 {
		request.Body, request.ContentLength = sent, r.Size
	}
	transport := c.Transport
	if transport == nil {
		transport = c.network()
	}
	c.requests.Add(1)
	c.underWay.Add(1)
	defer c.underWay.Add(-1)
	response, err := transport.RoundTrip(request)
	if err != nil {
		sent.Close()
		if sent.err != nil {
			return Answer{}, sent.err
		}
		return Answer{}, broken(err)
	}
	defer response.Body.Close()
	c.servers.LoadOrStore(u.Host, answering)
	if !isTransient(response.StatusCode, "") && !c.Knows(u.Host) {
		c.servers.Store(u.Host, working)
	}
	body := &download{ReadCloser: response.Body, watch: watch, count: &c.bytesRead, broken: broken}
	if r.Follow {
		body.patience = 3 * stall
	}
	response.Body = body
	return receive(r, response)
}

// receive reads an answer, and returns a *failure if another attempt may get a better one.
func receive(r *Request, response *http.Response) (a Answer, err error) {
	a = Answer{Status: response.StatusCode, Header: response.Header}
	switch {
	case !a.OK():
		if a.Body, err = ReadAll(response.Body, mostComplaint); errors.Is(err, ErrTooLarge) {
			err = nil
		}
	case r.Receive == nil:
		if a.Body, err = ReadAll(response.Body, mostAnswer); errors.Is(err, ErrTooLarge) {
			err = &failure{cause: "the answer has more than 64 MiB", remedy: "check the endpoint", final: true}
		}
	case a.Status == http.StatusOK && r.Header.Get("Range") != "":
		// The content of an object would have status 206, so this may be an error document.
		body := bufio.NewReaderSize(response.Body, errorPrefix)
		start, err := body.Peek(errorPrefix)
		if err != nil && err != io.EOF {
			return a, err
		}
		if errorCode(start) == "" {
			response.Body = io.NopCloser(body)
			return a, r.Receive(response)
		}
		a.Body = start
	default:
		return a, r.Receive(response)
	}
	if err != nil {
		return a, err
	}
	a.Code = errorCode(a.Body)
	if !a.OK() {
		a.Code = cmp.Or(plainCode(a.Header.Get("X-Ms-Error-Code")), a.Code)
	} else if a.Code != "" {
		a.Status = statusOf(a.Code)
	}
	if !isTransient(a.Status, a.Code) {
		return a, nil
	}
	return a, &failure{cause: fmt.Sprintf("status %d (%s)", response.StatusCode, cmp.Or(a.Code, http.StatusText(a.Status))), remedy: "try again later"}
}

// statusOf returns the status for an error that came inside status 200.
func statusOf(code string) int {
	switch code {
	case "AccessDenied", "ExpiredToken":
		return http.StatusForbidden
	case "NoSuchUpload", "NoSuchKey", "NoSuchBucket":
		return http.StatusNotFound
	case "PreconditionFailed":
		return http.StatusPreconditionFailed
	case "InvalidPart", "InvalidPartOrder", "EntityTooSmall", "EntityTooLarge", "InvalidBlockList":
		return http.StatusBadRequest
	}
	return http.StatusInternalServerError
}

func isTransient(status int, code string) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	case http.StatusBadRequest:
		return code == "RequestTimeout" || code == "IncompleteBody"
	case http.StatusConflict: // S3 asks for a repetition when two conditional writes overlap
		return code == "ConditionalRequestConflict" || code == "OperationAborted"
	}
	return false
}
