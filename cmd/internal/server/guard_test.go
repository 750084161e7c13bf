package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTokensAreRequired(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.Tokens = twoClients(t) })
	for pattern := range s.routes(nil) {
		method, path, _ := strings.Cut(pattern, " ")
		path = strings.NewReplacer("{$}", "", "{", "", "}", "").Replace(path)
		want := 401
		switch {
		case path == "/" || path == "/healthz" || path == "/readyz" || path == "/v1/openapi.json":
			want = 200
		case path == "/v1/session" && method == "DELETE":
			want = 204
		case path == "/v1/session" && method == "POST": // the token stands in the body
			want = 400
		case path == "/page/name" || strings.HasPrefix(path, "/links/"):
			want = 404
		}
		for _, header := range []string{"", "Bearer", "Bearer 0123456789abcde", "Basic 0123456789abcdef", adasToken} {
			s.do(method, path, nil, "Authorization", header).want(t, want)
		}
	}
	var j jobView
	s.do("POST", "/v1/jobs", testImage(t, 1), "Authorization", "Bearer "+adasToken).want(t, 202).json(t, &j)
	s.token = adasToken
	s.waitFor(j.ID)
	s.token = bobsToken
	for _, path := range []string{"", "/events", "/results.zip", "/pictures/0"} {
		s.do("GET", "/v1/jobs/"+j.ID+path, nil).want(t, 404)
	}
	s.do("DELETE", "/v1/jobs/"+j.ID, nil).want(t, 404)
	if body := s.do("GET", "/v1/jobs", nil).want(t, 200).body; strings.Contains(string(body), j.ID) {
		t.Errorf("bob sees ada's job: %s", body)
	}
}

func TestHostAndOrigin(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.Names = []string{"pictures.example"} })
	for host, known := range map[string]bool{
		"localhost": true, "LOCALHOST:80": true, "127.0.0.1:1": true, "[::1]:8080": true, "pictures.example": true, "pictures.example.:443": true,
		"elsewhere.example": false, "localhost.elsewhere.example": false, "1.2.3.4.example": false, "pictures.example.org": false,
	} {
		want := 421
		if known {
			want = 200
		}
		s.do("GET", "/v1/jobs", nil, "Host", host).want(t, want)
		s.do("GET", "/healthz", nil, "Host", host).want(t, 200)
		s.do("GET", "/readyz", nil, "Host", host).want(t, 200)
	}
	for _, c := range []struct {
		headers []string
		want    int
	}{
		{nil, 200}, {[]string{"Origin", s.url}, 200}, {[]string{"Origin", "http://elsewhere.example"}, 403}, {[]string{"Origin", "null"}, 403},
		{[]string{"Sec-Fetch-Site", "cross-site"}, 403}, {[]string{"Sec-Fetch-Site", "same-origin"}, 200},
	} {
		s.do("POST", "/v1/convert", testImage(t, 1), c.headers...).want(t, c.want)
	}
}

// TestLimits checks that each limit is named, with a status that says whether to try again.
func TestLimits(t *testing.T) {
	in := testImage(t, 1)
	for name, c := range map[string]struct {
		change  func(*Limits)
		path    string
		status  int
		retries bool
	}{
		"bytes":        {func(l *Limits) { l.Bytes = int64(len(in)) - 1 }, "/v1/convert", 413, false},
		"pixels":       {func(l *Limits) { l.Pixels = 10 }, "/v1/convert", 413, false},
		"pixel":        {func(l *Limits) { l.Pixels = 100_000 }, "/v1/convert?op=resize:width=2000", 413, false},
		"operations":   {func(l *Limits) { l.Operations = 1 }, "/v1/convert?op=gray&op=invert", 413, false},
		"work":         {func(l *Limits) { l.Work = 1000 }, "/v1/convert?op=blur", 413, false},
		"requests":     {func(l *Limits) { l.Requests = 0 }, "/v1/convert", 429, true},
		"bytes under":  {func(l *Limits) { l.BusyBytes = 10 }, "/v1/jobs", 429, true},
		"work under":   {func(l *Limits) { l.BusyWork = 10 }, "/v1/convert?op=blur", 429, true},
		"pictures":     {func(l *Limits) { l.ClientImages = 0 }, "/v1/jobs", 413, false},
		"stored bytes": {func(l *Limits) { l.ClientBytes = 10 }, "/v1/jobs", 413, false},
		"queue":        {func(l *Limits) { l.Queue = 0 }, "/v1/jobs", 429, true},
		"disk":         {func(l *Limits) { l.Free = 1 << 60 }, "/v1/jobs", 507, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t, t.TempDir(), func(c2 *Config) { c.change(&c2.Limits) })
			a := s.do("POST", c.path, in).want(t, c.status, `"limit":"`+name)
			if (a.Header.Get("Retry-After") != "") != c.retries {
				t.Errorf("Retry-After %q", a.Header.Get("Retry-After"))
			}
		})
	}
}

// TestMistakes checks that wrong requests are answered with what is wrong.
func TestMistakes(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	for query, fact := range map[string]string{
		"op=blurr": "blur", "op=conv:kernel=@/etc/hostname": "command line", "format=xcf": "xcf", "format=": "format", "format=../x": "png", "quality=0": "quality", "quality=1&quality=2": "quality",
		"page=x": "page", "keep-alpha=maybe": "keep-alpha", "colour=red": "colour", "op=%zz": "escape", "format=jpg&keep-alpha=true": "keep-alpha",
		"preview=perhaps": "preview", "compression=zip&format=tif": "zip",
		"with=a=a.png&op=calc:expr=a": "opens no file", "with-filter=area": "with-filter",
		"mask=a.png": "--mask", "grid=a.png": "--grid", "reslice=a.png": "--reslice", "send=a.png": "--send", "reader=gdal": "--reader",
		"format=mp4": "halorun convert",
	} {
		s.do("POST", "/v1/convert?"+query, testImage(t, 1)).want(t, 400, fact)
	}
	for name, body := range map[string]string{"empty": "", "text": "hello", "cut": string(testImage(t, 1)[:20])} {
		if a := s.do("POST", "/v1/convert", []byte(body)); a.StatusCode != 422 {
			t.Errorf("%s: status %d: %s", name, a.StatusCode, a.body)
		}
	}
	s.do("GET", "/v1/nothing", nil).want(t, 404, "openapi.json")
	s.do("GET", "//v1/jobs", nil).want(t, 404, "openapi.json")
	s.do("POST", "/v1/jobs", []byte("--x\r\n"), "Content-Type", "multipart/form-data; boundary=x").want(t, 400)
}

// TestRefusedImage checks that clients which send everything before they read learn why a large
// image is refused.
func TestRefusedImage(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.Limits.Bytes = 1000 })
	for path, want := range map[string]int{"/v1/jobs": 413, "/v1/nothing": 404} {
		c, err := net.Dial("tcp", strings.TrimPrefix(s.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		body := make([]byte, 32<<20) // more than the system buffers
		if _, err := fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", path, len(body)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write(body[1:]); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		answer, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil || answer.StatusCode != want {
			t.Fatalf("%s: %+v, %v", path, answer, err)
		}
		if _, err := io.ReadAll(answer.Body); err != nil { // it is complete, though a byte is missing
			t.Error(err)
		}
		if _, err := c.Write(body[:1]); err != nil {
			t.Error(err)
		}
	}
}

// TestIncompleteRequest checks that a client learns that its image has not arrived completely.
func TestIncompleteRequest(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	const part = "--x\r\nContent-Disposition: form-data; name=a; filename=a.png\r\n\r\nhello"
	for name, request := range map[string]string{
		"picture": "Content-Length: 1000\r\n\r\nhello",
		"form":    fmt.Sprintf("Content-Type: multipart/form-data; boundary=x\r\nContent-Length: %d\r\n\r\n%s", len(part), part),
		"chunk":   "Transfer-Encoding: chunked\r\n\r\nhello\r\n",
	} {
		c, err := net.Dial("tcp", strings.TrimPrefix(s.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := fmt.Fprintf(c, "POST /v1/jobs HTTP/1.1\r\nHost: localhost\r\n%s", request); err != nil {
			t.Fatal(err)
		}
		if err := c.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		answer, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != 400 || !strings.Contains(string(b), "incomplete") {
			t.Errorf("%s: status %d: %s, %v", name, answer.StatusCode, b, err)
		}
	}
}

// TestSlowClient checks that a client that stops in the middle of an image is cut off.
func TestSlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := startDirect(t, t.TempDir(), seldomBeats), newPipes()
		go s.Serve(l)
		c, began := l.dial(), time.Now()
		defer c.Close()
		if _, err := fmt.Fprintf(c, "POST /v1/convert HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000\r\n\r\nhello"); err != nil {
			t.Fatal(err)
		}
		answer, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		if waited := time.Since(began); answer.StatusCode != http.StatusRequestTimeout || waited != s.Limits.Patience {
			t.Errorf("status %d after %v", answer.StatusCode, waited)
		}
		if _, err := io.Copy(io.Discard, c); err != nil { // the server closes the connection
			t.Error(err)
		}
		time.Sleep(time.Minute) // in the time of synctest, since net/http lingers after closing

		s.admission.mu.Lock()
		defer s.admission.mu.Unlock()
		if s.admission.total != (amount{}) {
			t.Errorf("%+v is still counted", s.admission.total)
		}
	})
}
