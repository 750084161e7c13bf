// Package remotetest has an object store in memory that acts like S3 or Azure Blob. Signed requests reach it over
// HTTP on loopback; the calls of its remote.Service are direct.
//
//	server := remotetest.New(t, remotetest.S3)
//	server.Set(server.Address("a.tif"), content)
//	launcher := server.Launcher()
//	rank := remotetest.Rank(launcher)
package remotetest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
	"halorun/internal/storage/web/webtest"
)

// Flavour is the service that a Server acts like. Its value is the scheme of addresses.
type Flavour string

const (
	// S3 keeps one part of each number, and makes the Tag from the content.
	S3 Flavour = "s3"
	// Blob keeps a part of each number and size, and drops all unfinished uploads of a name when that is written.
	Blob Flavour = "az"
)

// Flavours are all of them.
var Flavours = []Flavour{S3, Blob}

// MissingBucket is the only bucket that a Server does not have.
const MissingBucket = "missing"

// Server is a store. Set its fields while no request is under way.
type Server struct {
	Flavour  Flavour
	Limits   storage.Limits // at first, parts have at least 1 KiB
	Life     time.Duration  // of grants
	PageSize int            // of listings; an empty page follows each
	ReadOnly bool           // refuses all writing
	URL      string

	transport *http.Transport // of all its Stores; a real one would first read certificates

	mu      sync.Mutex
	handler http.Handler
	objects map[string]*object
	uploads map[string]*upload // by ID
	made    int64              // objects and uploads
	epoch   int                // of valid grants
	counts  Counts
	faults  map[string]webtest.Fault // by the address of the client; "" stands for all
}

type object struct {
	content   []byte
	mediaType string
	version   storage.Version
}

type upload struct {
	name  string
	parts map[storage.Part][]byte
}

// Counts says what a Server has been asked.
type Counts struct {
	Gets, Puts, Parts       int   // requests; Puts are those of whole objects
	BytesRead, BytesWritten int64 // by them
	Signs, Pages, Removes   int   // Removes counts objects
}

// New returns an empty Server, which serves until the test ends.
func New(t testing.TB, f Flavour) *Server {
	s := &Server{
		Flavour: f, Limits: storage.Limits{Count: 10_000, Least: 1 << 10, Most: 5 << 30}, Life: time.Hour, PageSize: 1000,
		objects: make(map[string]*object), uploads: make(map[string]*upload), faults: make(map[string]webtest.Fault),
	}
	s.handler = http.HandlerFunc(s.serve)
	if f == Blob {
		s.Limits.Count, s.Limits.Most = 50_000, 4000<<20
	}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.URL, s.transport = server.URL, &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	t.Cleanup(s.transport.CloseIdleConnections)
	return s
}

func locked[T any](s *Server, f func() T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return f()
}

// Wrap puts a handler before the present one, such as a webtest.Server. The path of a request is /BUCKET/KEY.
func (s *Server) Wrap(wrap func(http.Handler) http.Handler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handler = wrap(s.handler)
}

// Launcher returns the Store of a new launcher, which repeats requests quickly. All addresses lead to s.
func (s *Server) Launcher() *remote.Store {
	client := webtest.Client()
	store := remote.New(client, func(context.Context, string) (remote.Service, error) { return service{s: s, client: client}, nil })
	store.Grace, store.Client().Transport = 0, s.transport
	return store
}

// LauncherOn returns the Store of a new launcher with the usual patience. All its requests and calls pass a transport,
// which leads to s.
func (s *Server) LauncherOn(transport http.RoundTripper) *remote.Store {
	client := web.New()
	client.Transport = transport
	return remote.New(client, func(context.Context, string) (remote.Service, error) {
		return service{s: s, client: client, alwaysAsks: true}, nil
	})
}

// Rank returns the Store of a new rank.
func Rank(launcher *remote.Store) *remote.Store {
	store := remote.Connect(func(ctx context.Context, question []byte) ([]byte, error) {
		return launcher.Answer(ctx, question), context.Cause(ctx)
	}, "")
	store.Grace = launcher.Grace
	store.Client().Patience, store.Client().Transport = launcher.Client().Patience, launcher.Client().Transport
	return store
}

// Address returns the address of a key in the bucket "pictures".
func (s *Server) Address(key string) string { return fmt.Sprintf("%s://pictures/%s", s.Flavour, key) }

// Set writes an object, as another program would.
func (s *Server) Set(name string, content []byte) {
	locked(s, func() *object { return s.set(name, bytes.Clone(content), "") })
}

// Object returns the content of an object and its media type.
func (s *Server) Object(name string) (content []byte, mediaType string, ok bool) {
	o := locked(s, func() *object { return s.objects[name] })
	if o == nil {
		return nil, "", false
	}
	return bytes.Clone(o.content), o.mediaType, true
}

// Names returns the addresses of all objects, sorted.
func (s *Server) Names() []string {
	return locked(s, func() []string { return slices.Sorted(maps.Keys(s.objects)) })
}

// Uploads returns the number of unfinished uploads.
func (s *Server) Uploads() int { return locked(s, func() int { return len(s.uploads) }) }

// Counts returns the counts so far.
func (s *Server) Counts() Counts { return locked(s, func() Counts { return s.counts }) }

// ExpireUploads drops all unfinished uploads.
func (s *Server) ExpireUploads() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.uploads)
}

// ExpireGrants makes all signatures so far invalid.
func (s *Server) ExpireGrants() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.epoch++
}
