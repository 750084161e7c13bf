package web_test

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
	"halorun/internal/storage/web/webtest"
)

const signature = "sig=SECRET"

func request(method, url string) *web.Request {
	return &web.Request{Method: method, Name: "name", Sign: func(context.Context, bool) (string, http.Header, error) {
		return url + "?" + signature, nil, nil
	}}
}

// gaveUp returns the *web.Error in err, which must be one line without a secret.
func gaveUp(t *testing.T, err error) *web.Error {
	t.Helper()
	e, ok := errors.AsType[*web.Error](err)
	if !ok || strings.Contains(err.Error(), "SECRET") || strings.Contains(err.Error(), "\n") || e.Remedy == "" {
		t.Fatalf("%T: %v", err, err)
	}
	return e
}

// transport answers without a network, so that synctest can skip the waiting.
type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func answer(status int, body string, header ...string) (*http.Response, error) {
	r := &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body))}
	if len(header) > 0 {
		r.Header.Set(header[0], header[1])
	}
	return r, nil
}

func clientOf(f transport) *web.Client {
	c := web.New()
	c.Transport = f
	return c
}

func TestEachFaultIsRepeated(t *testing.T) {
	content := bytes.Repeat([]byte("0123456789"), 20_000)
	for _, fault := range webtest.All {
		server := &webtest.Server{StallFor: time.Millisecond, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got, _ := io.ReadAll(r.Body); !bytes.Equal(got, content) || r.ContentLength != int64(len(content)) {
				t.Errorf("%s: %d bytes arrived", fault, len(got))
			}
			w.Header().Set("Content-Length", "4")
			io.WriteString(w, "done")
		})}
		server.Choose = func(n int, _ *http.Request) webtest.Fault { return []webtest.Fault{fault, fault, webtest.None}[n] }
		c, r := webtest.Client(), request("PUT", server.Start(t))
		r.Size, r.Content = int64(len(content)), storage.Bytes(content[:7], nil, content[7:])
		a, err := c.Do(t.Context(), r)
		if n := c.Counts(); err != nil || string(a.Body) != "done" || !a.Repeated || n.Requests != 3 || n.Retries != 2 || n.BytesWritten < r.Size {
			t.Errorf("%s: %+v, %+v, %v", fault, a, n, err)
		}
	}
}

func TestFinalAnswers(t *testing.T) {
	for _, c := range []struct {
		status, want, requests int
		code                   string
	}{
		{404, 404, 1, "NoSuchKey"}, {412, 412, 1, "PreconditionFailed"}, {409, 409, 1, "BlobAlreadyExists"}, {301, 301, 1, "PermanentRedirect"},
		{400, 400, 1, "InvalidArgument"}, {200, 400, 1, "InvalidPart"}, {403, 403, 2, "AccessDenied"}, {400, 400, 2, "ExpiredToken"},
	} {
		client, refusals := clientOf(func(*http.Request) (*http.Response, error) {
			return answer(c.status, " \n<?xml version=\"1.0\"?>\n<Error><Code>"+c.code+"</Code></Error>", "Location", "/other")
		}), 0
		a, err := client.Do(t.Context(), &web.Request{Method: "GET", Sign: func(_ context.Context, refused bool) (string, http.Header, error) {
			if refused {
				refusals++
			}
			return "http://127.0.0.1/a", nil, nil
		}})
		if err != nil || a.Status != c.want || a.Code != c.code || a.Repeated || client.Counts().Requests != int64(c.requests) || refusals != c.requests-1 {
			t.Errorf("%+v: %+v, %d new signatures, %v", c, a, refusals, err)
		}
	}
}

func TestPatienceEnds(t *testing.T) {
	for name, f := range map[string]transport{
		"busy":  func(*http.Request) (*http.Response, error) { return answer(503, "<Error><Code>"+signature+"</Code>") },
		"later": func(*http.Request) (*http.Response, error) { return answer(429, "", "Retry-After", "99999999999999") },
		"reset": func(r *http.Request) (*http.Response, error) { return nil, fmt.Errorf("Get %q:\nbroken", r.URL) },
		"stall": func(r *http.Request) (*http.Response, error) { <-r.Context().Done(); return nil, r.Context().Err() },
	} {
		synctest.Test(t, func(t *testing.T) {
			c, began := clientOf(f), time.Now()
			_, err := c.Do(t.Context(), request("GET", "http://127.0.0.1/a"))
			if e, took := gaveUp(t, err), time.Since(began); e.Attempts < 2 || int64(e.Attempts) != c.Counts().Requests || took < 15*time.Second || took > 3*time.Minute {
				t.Errorf("%s: %v after %v", name, err, took)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := c.Do(ctx, request("GET", "http://127.0.0.1/a")); err != context.DeadlineExceeded {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		date := time.Now().Add(20 * time.Second).UTC().Format(http.TimeFormat)
		for _, c := range []struct {
			header string
			want   time.Duration
		}{{date, 20 * time.Second}, {date, 0}, {"7", 7 * time.Second}, {"86400", time.Minute}, {"-1", 0}, {"soon", 0}} {
			status, began := 503, time.Now()
			_, err := clientOf(func(*http.Request) (*http.Response, error) {
				defer func() { status = 200 }()
				return answer(status, "", "Retry-After", c.header)
			}).Do(t.Context(), request("GET", "http://127.0.0.1/a"))
			if took := time.Since(began); err != nil || took < c.want || took > c.want+time.Second {
				t.Errorf("%s: %v, %v", c.header, took, err)
			}
		}
	})
}

// trickle is a body with one byte every five seconds.
type trickle struct {
	ctx  context.Context
	left int
}

func (b *trickle) Read([]byte) (int, error) {
	time.Sleep(5 * time.Second)
	if b.left == 0 { // a slow server, on the clock of synctest
		return 0, io.EOF
	}
	b.left--
	return 1, b.ctx.Err()
}

// Neither a slow link, nor slow content, nor a slow receiver is a stall.
func TestOnlySilenceIsAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clientOf(func(r *http.Request) (*http.Response, error) {
			io.Copy(io.Discard, r.Body)
			return &http.Response{StatusCode: 200, Body: io.NopCloser(&trickle{r.Context(), 100})}, r.Context().Err()
		})
		r := request("PUT", "http://127.0.0.1/a")
		r.Size, r.Content = 1, func(yield func([]byte, error) bool) {
			time.Sleep(time.Hour) // a slow encoder is not a stall
			yield([]byte{1}, nil)
		}
		r.Receive = func(response *http.Response) error {
			response.Body.Read([]byte{0})
			time.Sleep(time.Hour) // nor is a slow decoder
			_, err := io.Copy(io.Discard, response.Body)
			return err
		}
		if _, err := c.Do(t.Context(), r); err != nil || c.Counts() != (web.Counts{Requests: 1, BytesRead: 100, BytesWritten: 1}) {
			t.Error(c.Counts(), err)
		}
	})
}

// A process that wakes up finds its request stalled, and hours gone.
func TestSuspendedProcessRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var once sync.Once
		c := clientOf(func(r *http.Request) (*http.Response, error) {
			// The sleep stands for the time in which the process was suspended.
			once.Do(func() { time.Sleep(9 * time.Hour) })
			if r.Context().Err() != nil {
				return nil, r.Context().Err()
			}
			return answer(200, "")
		})
		if _, err := c.Do(t.Context(), request("GET", "http://127.0.0.1/a")); err != nil {
			t.Error(err)
		}
	})
}

func TestWrongContentNeverArrivesWhole(t *testing.T) {
	server := &webtest.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadAll(r.Body); err == nil {
			t.Error("the server has a whole body")
		}
	})}
	url, broken := server.Start(t), errors.New("broken")
	for i, content := range []storage.Content{
		storage.Bytes(make([]byte, 99_999)), storage.Bytes(make([]byte, 100_000), []byte{1}),
		func(yield func([]byte, error) bool) { _ = yield(make([]byte, 100_000), nil) && yield(nil, broken) },
	} {
		c, r := webtest.Client(), request("PUT", url)
		r.Size, r.Content = 100_000, content
		if _, err := c.Do(t.Context(), r); err == nil || c.Counts().Requests != 1 || i == 2 && err != broken {
			t.Errorf("%d: %v", i, err)
		}
	}
}

func TestUnreachableServers(t *testing.T) {
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	plain, gone := (&webtest.Server{}).Start(t), httptest.NewServer(nil)
	gone.Close()
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	for url, attempts := range map[string]int{gone.URL: 5, secure.URL: 1, strings.Replace(plain, "http", "https", 1): 1} {
		a, err := webtest.Client().Do(t.Context(), request("PUT", url))
		if gaveUp(t, err).Attempts != attempts || a.Repeated {
			t.Errorf("%s: %+v, %v", url, a, err)
		}
	}
	t.Setenv("AWS_CA_BUNDLE", bundle)
	if _, err := web.New().Do(t.Context(), request("GET", secure.URL)); !strings.Contains(gaveUp(t, err).Error(), "AWS_CA_BUNDLE") {
		t.Error(err)
	}
	os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600)
	if a, err := web.New().Do(t.Context(), request("GET", secure.URL)); err != nil || a.Status != 404 {
		t.Error(a, err)
	}
}

// No request of this test leaves the process.
func TestRedirects(t *testing.T) {
	const first = "https://user:SECRET@a.test/first"
	for location, want := range map[string]string{
		"/second": "password", "https://a.test/second": "password", "https://b.test/second?own=1": "nothing",
		"http://a.test/second": "", "file:///second": "", "https://[fe80::1]/second": "", "/first?" + signature: "",
	} {
		r := request("GET", first)
		r.Follow = true
		a, err := clientOf(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/first" {
				return answer(302, "", "Location", location)
			} else if strings.Contains(r.URL.RawQuery+r.Referer(), "SECRET") {
				return answer(200, "signature")
			} else if _, _, ok := r.BasicAuth(); ok {
				return answer(200, "password")
			}
			return answer(200, "nothing")
		}).Do(t.Context(), r)
		if want == "" {
			gaveUp(t, err)
		} else if err != nil || string(a.Body) != want {
			t.Errorf("%s gets %s, %v", location, a.Body, err)
		}
	}
}

func TestRoundTrip(t *testing.T) {
	var commits atomic.Int32
	server := &webtest.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if commits.Add(1) > 1 {
				w.WriteHeader(http.StatusNotFound)
			}
			io.Copy(w, r.Body)
		}),
		Choose: func(n int, _ *http.Request) webtest.Fault {
			return []webtest.Fault{webtest.ErrorIn200, webtest.LostAnswer, webtest.None, webtest.Reset}[min(n, 3)]
		},
	}
	client, url := &http.Client{Transport: webtest.Client()}, server.Start(t)+"/a?uploadId=1&"+signature
	r, _ := http.NewRequestWithContext(t.Context(), "POST", url, strings.NewReader("parts"))
	response, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if body, _ := io.ReadAll(response.Body); response.StatusCode != 404 || string(body) != "parts" {
		t.Errorf("%+v, %q", response, body)
	}
	_, err = client.Get(url)
	gaveUp(t, web.Clean(err))
}

func FuzzAnswers(f *testing.F) {
	f.Add(403, "<Error><Code>A</Code><Message>"+signature+"</Message></Error>")
	f.Add(200, "<?xml ?><Error><Code>"+signature+"</Code>")
	f.Add(0, "malformed \"GET /a?b=c&"+signature+"\"\r\nhttps://a:SECRET@b/")
	f.Fuzz(func(t *testing.T, status int, text string) {
		c := clientOf(func(*http.Request) (*http.Response, error) { return answer(status, text) })
		c.Patience.Attempts = 1
		a, _ := c.Do(t.Context(), request("GET", "http://127.0.0.1/a"))
		if shown := a.Code + " " + web.Redact(text); strings.Contains(shown, "&"+signature) || strings.ContainsAny(shown, "\r\n") || strings.Contains(a.Code, "=") {
			t.Errorf("%q", shown)
		}
	})
}

// A slow machine only adds attempts here, each with twice the time.
func TestStalledConnectionsAreGivenUp(t *testing.T) {
	server := &webtest.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "4")
			io.WriteString(w, "done")
		}),
		Choose: func(n int, _ *http.Request) webtest.Fault {
			return []webtest.Fault{webtest.Stall, webtest.StalledBody, webtest.None}[min(n, 2)]
		},
	}
	c := webtest.Client()
	c.Patience.Stall, c.Patience.Attempts = 10*time.Millisecond, 50
	if a, err := c.Do(t.Context(), request("GET", server.Start(t))); err != nil || string(a.Body) != "done" {
		t.Error(a, err)
	}
}

func TestGuardEndsRepeatedDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent, lost := 0, errors.New("the claim is lost")
		client := clientOf(func(*http.Request) (*http.Response, error) { sent++; return answer(503, "") })
		ctx := web.GuardDeletes(t.Context(), func() error { return map[int]error{2: lost}[sent] })
		for method, path := range map[string]string{"DELETE": "a", "POST": "box?comp=batch"} {
			sent = 0
			r, _ := http.NewRequestWithContext(ctx, method, "http://store.test/"+path, nil)
			if _, err := client.RoundTrip(r); err != lost || sent != 2 {
				t.Errorf("%s: %d attempts, %v", method, sent, err)
			}
		}
	})
}
