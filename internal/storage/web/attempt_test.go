package web_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
	"halorun/internal/testutil/testfacts"
)

// loopback is the server of tests whose transport opens no connection.
const loopback = "http://127.0.0.1:1"

func TestWhatFollowsARedirect(t *testing.T) {
	for _, c := range []struct {
		location string
		confined bool
		want     string // the secrets that the second server gets, or "refused"
	}{
		{location: "/second", want: "token user"},
		{location: "/second", confined: true, want: "token user"},
		{location: "http://other:word@127.0.0.1:1/second", want: "token other"},
		{location: "http://127.0.0.1:2/second", want: " "},
		{location: "https://127.0.0.1:1/second", want: " "},
		{location: "http://127.0.0.1:2/second", confined: true, want: "refused"},
		{location: "https://127.0.0.1:1/second", confined: true, want: "refused"},
		{location: "http://[/second", want: "refused"},
		{location: "", want: "no redirect"},
	} {
		ctx := t.Context()
		if c.confined {
			ctx = storage.WithinOrigin(ctx)
		}
		r := &web.Request{Method: "GET", Follow: true, Sign: func(context.Context, bool) (string, http.Header, error) {
			return "http://user:word@127.0.0.1:1/first", http.Header{"X-Signed": {"token"}}, nil
		}}
		a, err := clientOf(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/first" {
				return answer(302, "no redirect", "Location", c.location)
			}
			user, _, _ := r.BasicAuth()
			return answer(200, r.Header.Get("X-Signed")+" "+user)
		}).Do(ctx, r)
		if c.want == "refused" {
			gaveUp(t, err)
		} else if err != nil || string(a.Body) != c.want {
			t.Errorf("%+v: %q, %v", c, a.Body, err)
		}
	}
}

func TestWhichErrorDocumentsAreRepeated(t *testing.T) {
	document := func(code string) string { return `<Error xmlns="x"><Code>` + code + "</Code></Error>" }
	for _, c := range []struct {
		status, requests int
		body, code       string
	}{
		{400, 2, document("IncompleteBody"), "IncompleteBody"},
		{409, 2, document("ConditionalRequestConflict"), "ConditionalRequestConflict"},
		{409, 2, document("OperationAborted"), "OperationAborted"},
		{400, 1, document(strings.Repeat("SECRET", 11)), "Error"},
		{404, 1, document("NoSuchKey") + strings.Repeat(" ", 70_000), "NoSuchKey"},
		{200, 1, "<Errors><Code>1</Code></Errors>", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := clientOf(func(*http.Request) (*http.Response, error) { return answer(c.status, c.body) })
			client.Patience.Attempts = 2
			a, err := client.Do(t.Context(), request("PUT", loopback))
			if a.Code != c.code || client.Counts().Requests != int64(c.requests) || (err != nil) != (c.requests > 1) {
				t.Errorf("%.60s: code %q, %+v, %v", c.body, a.Code, client.Counts(), err)
			}
		})
	}
}

func TestCausesOfBrokenRequests(t *testing.T) {
	for cause, fact := range map[error]string{
		io.ErrUnexpectedEOF:        "127.0.0.1:1",
		io.EOF:                     "127.0.0.1:1",
		syscall.ECONNRESET:         "127.0.0.1:1",
		syscall.EPIPE:              "127.0.0.1:1",
		http.ErrBodyReadAfterClose: "127.0.0.1:1",

		&net.OpError{Op: "proxyconnect", Err: syscall.ECONNREFUSED}: "HTTPS_PROXY",
		&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}:         "127.0.0.1:1",
	} {
		client := clientOf(func(*http.Request) (*http.Response, error) { return nil, cause })
		client.Patience.Attempts, client.Host = 1, "node7"
		if _, err := client.Do(t.Context(), request("GET", loopback)); !testfacts.States(err, fact, "node7") {
			t.Errorf("%v: %v", cause, err)
		}
	}
}

func TestUnsendableRequestsAreNotSent(t *testing.T) {
	client := clientOf(func(*http.Request) (*http.Response, error) { return answer(200, "") })
	_, err := client.Do(t.Context(), request("GET", "http://[127.0.0.1/a"))
	gaveUp(t, err)

	unsigned := &web.Request{Method: "GET", Sign: func(context.Context, bool) (string, http.Header, error) {
		return loopback, nil, fs.ErrPermission
	}}
	if _, err := client.Try(t.Context(), unsigned, time.Minute); err != fs.ErrPermission {
		t.Errorf("without a signature: %v", err)
	}
	r, _ := http.NewRequestWithContext(t.Context(), "PUT", loopback, iotest.ErrReader(syscall.EIO))
	if _, err := client.RoundTrip(r); err != syscall.EIO || client.Counts().Requests > 0 {
		t.Errorf("with an unreadable body: %v, %+v", err, client.Counts())
	}
}

// A transport may read on after an error, and must not then find a regular end.
func TestBrokenContentKeepsItsError(t *testing.T) {
	for _, good := range []int{0, 1, 2} {
		client := clientOf(func(r *http.Request) (*http.Response, error) {
			_, first := io.ReadAll(r.Body)
			if _, again := io.ReadAll(r.Body); first == nil || again == nil {
				t.Errorf("after %d bytes: %v, then %v", good, first, again)
			}
			return nil, first
		})
		r := request("PUT", loopback)
		r.Size, r.Content = 2, func(yield func([]byte, error) bool) {
			_ = yield(make([]byte, good), nil) && yield([]byte{1}, syscall.EIO)
		}
		if _, err := client.Do(t.Context(), r); err != syscall.EIO {
			t.Errorf("after %d bytes: %v", good, err)
		}
	}
}

func TestTextsOfLibrariesLoseTheirSecrets(t *testing.T) {
	for _, text := range []string{
		"http://me:SECRET@127.0.0.1/a", "GET /a?b=SECRET", "sig=SECRET", "Signature=SECRET", "X-Amz-Security-Token=SECRET",
		"Credential=SECRET", "client_secret=SECRET", "a\x7fb", "a\x1b\nb",
	} {
		err := web.Clean(fmt.Errorf("%s %w", text, fs.ErrNotExist))
		if strings.Contains(err.Error(), "SECRET") || strings.ContainsAny(err.Error(), "\x7f\x1b\n") || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q becomes %q", text, err)
		}
	}
	if err := web.Clean(nil); err != nil {
		t.Errorf("no error becomes a %T", err)
	}
}

func TestExpiredOn(t *testing.T) {
	for end, expired := range map[string]bool{
		"2001-02-03T04:05:06Z": true, "2001-02-03T04:05Z": true, "2001-02-03": true, "2999-02-03": false, "soon": false,
	} {
		if got := web.ExpiredOn("sig=1&se=" + end); (got != "") != expired || (expired && !strings.Contains(got, "2001-02-03")) {
			t.Errorf("%s: %q", end, got)
		}
	}
}
