// Package webtest gives a server on loopback a bad day: seeded faults, delay and a narrow link. It also logs the
// requests.
//
//	bad := &webtest.Server{Handler: webtest.Proxy(minio), Seed: seed, Rate: 0.2}
//	endpoint := bad.Start(t)
package webtest

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"halorun/internal/sleep"
	"halorun/internal/storage/web"
)

// Fault is what goes wrong with a request.
type Fault string

// Handler sees the request only with LostAnswer, ShortBody and StalledBody.
const (
	None           Fault = ""
	TooMany        Fault = "429" // with Retry-After
	Busy           Fault = "503" // with Retry-After
	Internal       Fault = "500"
	BadGateway     Fault = "502"
	GatewayTimeout Fault = "504"
	Timeout        Fault = "408"
	RequestTimeout Fault = "400 RequestTimeout"
	ErrorIn200     Fault = "error in 200" // Internal where it could be the content of an object
	Reset          Fault = "reset"
	LostAnswer     Fault = "lost answer"
	ShortBody      Fault = "short body" // half of it; LostAnswer if there is none
	Stall          Fault = "stall"
	StalledBody    Fault = "stalled body" // after half of it
)

// Quick are the faults that a client notices at once. A stall costs it web.Patience.Stall.
var (
	Quick = []Fault{TooMany, Busy, Internal, BadGateway, GatewayTimeout, Timeout, RequestTimeout, ErrorIn200, Reset, LostAnswer, ShortBody}
	All   = append(slices.Clip(Quick), Stall, StalledBody)
)

// Server is an http.Handler that disturbs another. Set its fields before the first request.
type Server struct {
	Handler http.Handler

	// Seed, the request and how often it has come before decide on a fault, so the order of requests does not matter.
	Seed   uint64
	Rate   float64 // the share of requests with a fault; no request fails more than three times in a row
	Faults []Fault // nil means Quick
	// Choose replaces Seed, Rate and Faults. n counts all requests from 0.
	Choose     func(n int, r *http.Request) Fault
	RetryAfter int           // seconds
	StallFor   time.Duration // after which a stall becomes a reset; 0 means until the client gives up

	Delay          time.Duration // of each request
	BytesPerSecond float64       // of all bodies together, in both directions; 0 means no limit

	mu       sync.Mutex
	log      []*Request
	history  map[string]*history
	linkFree time.Time
}

type history struct{ requests, faultsInRow uint64 }

// Request is an entry of the log.
type Request struct {
	Method, Path, Query, Range string
	Fault                      Fault
	Status                     int   // 0 without an answer
	Received, Sent             int64 // bytes of the bodies
}

// Start serves on loopback until the test ends, and returns the URL.
func (s *Server) Start(t testing.TB) string {
	server := httptest.NewServer(s)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// Proxy returns a handler that passes requests on to the server at a URL. It keeps the header Host, so signatures hold.
func Proxy(target string) http.Handler {
	to, err := url.Parse(target)
	if err != nil {
		panic(err)
	}
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.URL.RawQuery = to.Scheme, to.Host, r.In.URL.RawQuery
		},
		Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 256, IdleConnTimeout: 2 * time.Second},
		ErrorLog:  log.New(io.Discard, "", 0),
	}
}

// Client returns a client whose pauses are too short to slow a test down. It does not take a slow
// machine for a stall.
func Client() *web.Client {
	c := web.New()
	c.Patience.FirstPause, c.Patience.LastPause, c.Patience.RetryAfter = 10*time.Microsecond, time.Millisecond, time.Millisecond
	c.Patience.Stall = time.Minute
	return c
}

// Log returns the requests so far, in the order of their arrival.
func (s *Server) Log() []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]Request, len(s.log))
	for i, r := range s.log {
		all[i] = *r
	}
	return all
}

// Counts sums up the log as the clients should. Its Retries are the faults.
func (s *Server) Counts() (c web.Counts) {
	for _, r := range s.Log() {
		c = c.Plus(web.Counts{Requests: 1, BytesRead: r.Sent, BytesWritten: r.Received})
		if r.Fault != None {
			c.Retries++
		}
	}
	return c
}

// admit logs a request and chooses its fault.
func (s *Server) admit(r *http.Request) *Request {
	entry := &Request{Method: r.Method, Path: r.URL.Path, Query: r.URL.RawQuery, Range: r.Header.Get("Range")}
	s.mu.Lock()
	n := len(s.log)
	s.log = append(s.log, entry)
	s.mu.Unlock()
	choose := s.Choose
	if choose == nil {
		choose = s.draw
	}
	fault := choose(n, r)
	s.mu.Lock()
	defer s.mu.Unlock()
	entry.Fault = fault
	return entry
}

func (s *Server) draw(_ int, r *http.Request) Fault {
	query := r.URL.Query()
	key := fmt.Sprint(r.Method, r.URL.Path, r.Header["Range"], query["partNumber"], query["blockid"], query["comp"], query["prefix"])
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.history == nil {
		s.history = map[string]*history{}
	}
	h := cmp.Or(s.history[key], new(history))
	s.history[key] = h
	h.requests++
	sum := fnv.New64a()
	fmt.Fprint(sum, h.requests, key)
	random, faults := rand.New(rand.NewPCG(s.Seed, sum.Sum64())), s.Faults
	h.faultsInRow++
	if random.Float64() >= s.Rate || h.faultsInRow > 3 {
		h.faultsInRow = 0
		return None
	}
	if faults == nil {
		faults = Quick
	}
	return faults[random.IntN(len(faults))]
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e := &exchange{ResponseWriter: w, server: s, ctx: r.Context(), entry: s.admit(r), body: r.Body}
	r.Body = e
	time.Sleep(s.Delay) // stands for the latency of a remote store
	complain := func(status int, code string) {
		io.Copy(io.Discard, r.Body)
		e.Header().Set("Content-Type", "application/xml")
		e.WriteHeader(status)
		// Real services echo the signature, too.
		fmt.Fprintf(e, "<?xml version=\"1.0\"?>\n<Error><Code>%s</Code><Message>%s</Message></Error>", code, url.QueryEscape(r.URL.RawQuery))
	}
	switch fault := e.entry.Fault; fault {
	case TooMany, Busy:
		w.Header().Set("Retry-After", strconv.Itoa(s.RetryAfter))
		fallthrough
	case Internal, BadGateway, GatewayTimeout, Timeout:
		status, _ := strconv.Atoi(string(fault))
		complain(status, "SlowDown")
	case RequestTimeout:
		status := http.StatusBadRequest
		if r.Method == http.MethodHead { // its answer has no body for the code
			status = http.StatusRequestTimeout
		}
		complain(status, "RequestTimeout")
	case ErrorIn200:
		query := r.URL.Query()
		control := query.Has("list-type") || query.Has("comp") || query.Has("uploadId") || query.Has("uploads")
		if r.Method == http.MethodHead || r.Method == http.MethodGet && !control && e.entry.Range == "" {
			complain(http.StatusInternalServerError, "InternalError")
		} else {
			complain(http.StatusOK, "InternalError")
		}
	case Stall:
		io.Copy(io.Discard, r.Body) // net/http notices that a client has gone only after the body
		fallthrough
	case Reset:
		e.cut()
	case None:
		s.Handler.ServeHTTP(e, r)
	default:
		s.Handler.ServeHTTP(e, r)
		e.cut()
	}
}

// exchange is the body of a request and the writer of its answer.
type exchange struct {
	http.ResponseWriter
	server *Server
	ctx    context.Context
	entry  *Request
	body   io.ReadCloser
	begun  bool
	budget int64 // bytes of a broken answer that are still sent
}

func (e *exchange) breaks() bool {
	return e.entry.Fault == LostAnswer || e.entry.Fault == ShortBody || e.entry.Fault == StalledBody
}

func (e *exchange) WriteHeader(status int) {
	if e.begun || status < 200 {
		return
	}
	e.begun = true
	length, _ := strconv.ParseInt(e.Header().Get("Content-Length"), 10, 64)
	if e.budget = length / 2; e.breaks() && (e.entry.Fault == LostAnswer || e.budget == 0 || e.entry.Method == http.MethodHead) {
		e.budget = 0
		return
	}
	e.server.mu.Lock()
	e.entry.Status = status
	e.server.mu.Unlock()
	e.ResponseWriter.WriteHeader(status)
}

func (e *exchange) Write(b []byte) (int, error) {
	e.WriteHeader(http.StatusOK)
	sent := b
	if e.breaks() {
		sent = b[:min(int64(len(b)), e.budget)]
		e.budget -= int64(len(sent))
	}
	for piece := range slices.Chunk(sent, 256<<10) {
		e.server.pass(&e.entry.Sent, len(piece))
		if _, err := e.ResponseWriter.Write(piece); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func (e *exchange) Read(b []byte) (int, error) {
	n, err := e.body.Read(b)
	e.server.pass(&e.entry.Received, n)
	return n, err
}

func (e *exchange) Close() error { return e.body.Close() }

// cut ends the connection, after a stall if that is the fault.
func (e *exchange) cut() {
	control := http.NewResponseController(e.ResponseWriter)
	if e.entry.Status != 0 {
		control.Flush()
	}
	if e.entry.Fault == Stall || e.entry.Fault == StalledBody {
		sleep.For(e.ctx, cmp.Or(e.server.StallFor, time.Hour))
	}
	conn, _, err := control.Hijack()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	if tcp, ok := conn.(*net.TCPConn); ok && e.entry.Status == 0 {
		tcp.SetLinger(0) // sends a reset
	}
	conn.Close()
}

// pass counts n bytes, and waits until the link has carried them.
func (s *Server) pass(count *int64, n int) {
	s.mu.Lock()
	*count += int64(n)
	if s.BytesPerSecond > 0 {
		// The link may catch up a little, since sleeps are longer than asked for.
		if earliest := time.Now().Add(-5 * time.Millisecond); s.linkFree.Before(earliest) {
			s.linkFree = earliest
		}
		s.linkFree = s.linkFree.Add(time.Duration(float64(n) / s.BytesPerSecond * float64(time.Second)))
	}
	wait := time.Until(s.linkFree)
	s.mu.Unlock()
	time.Sleep(wait) // until a link of BytesPerSecond would have carried the bytes
}
