package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"halorun/cmd/internal/server/preview"
	"halorun/cmd/internal/server/store"
	"halorun/internal/accept"
)

// Config says how a server works. Ranks, Store and Limits are required.
type Config struct {
	Ranks  Ranks
	Store  *store.Store
	Limits Limits
	Index  *Index   // nil: there are no images to search
	Tokens Tokens   // empty: everybody may use the server
	Names  []string // under which clients know the server, besides localhost and its addresses
	// BasePath is the path below which a proxy shows the server, such as /images. Requests may have
	// it or not, and all paths in answers have it.
	BasePath string
	TLS      *tls.Config  // nil: plain HTTP
	Log      *slog.Logger // may be nil
	// Heartbeat is how long the server may be silent before a standby takes over, and how long ranks
	// may take to answer a ping.
	Heartbeat time.Duration
}

// Server answers requests until its data folder is taken over or Close is called.
type Server struct {
	Config
	guard     *guard
	admission *admission
	feeder    *feeder
	beating   sync.WaitGroup // uses the data folder
	mux       *http.ServeMux
	handler   http.Handler
	running   running
	uploaded  *uploadList
	copies    *preview.Copies // of uploads
	counts    counts
	volume    volume
	promises  promises
	converted converted
	began     time.Time

	ctx  context.Context // ends with the server
	stop context.CancelCauseFunc
}

// New returns a server that continues the unfinished images of its data folder.
func New(c Config) (*Server, error) {
	s := newServer(c)
	s.running.cancel = make(map[string]context.CancelFunc)
	s.promises.bytes = make(map[string]int64)
	s.feeder = newFeeder()
	s.copies = preview.New(preview.Config{Path: func() string { return c.Store.Work("preview-" + newID()) }, Bytes: c.Limits.Previews, Idle: previewIdle})
	uploads, err := s.uploads()
	if err != nil {
		return nil, err
	}
	s.route(s.routes(uploads))
	for _, j := range c.Store.Jobs() {
		s.feed(j)
	}
	s.beating.Go(s.beat)
	return s, nil
}

// newServer returns a server without routes, which uses neither ranks nor a data folder.
func newServer(c Config) *Server {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	c.Heartbeat = cmp.Or(c.Heartbeat, 5*time.Second)
	s := &Server{Config: c, began: time.Now().UTC(), guard: newGuard(c.Tokens, c.Names), admission: &admission{limits: c.Limits, client: make(map[string]amount)}}
	s.ctx, s.stop = context.WithCancelCause(context.Background())
	return s
}

// route puts the routes behind the guard.
func (s *Server) route(routes map[string]http.Handler) {
	s.mux = http.NewServeMux()
	for pattern, h := range routes {
		s.mux.Handle(pattern, h)
	}
	s.mux.Handle("/", answer(s.unknown))
	s.handler = s.based(s.guarded(overridden(s.mux)))
}

// Serve answers requests on l until the server ends, and returns why it has ended. It returns nil
// after Close.
func (s *Server) Serve(l net.Listener) error {
	server := &http.Server{
		Handler: s.handler, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
		ErrorLog: log.New(io.Discard, "", 0), // errors of clients are not the server's
	}
	l = accept.Limit(l, s.Limits.Connections)
	if s.TLS != nil {
		l = tls.NewListener(l, s.TLS)
	}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(l) }()
	select {
	case err := <-failed:
		return err
	case <-s.ctx.Done():
	}
	last, cancel := context.WithTimeout(context.Background(), s.Heartbeat)
	defer cancel()
	if server.Shutdown(last) != nil {
		server.Close()
	}
	if err := context.Cause(s.ctx); !errors.Is(err, errClosed) {
		return err
	}
	return nil
}

var errClosed = errors.New("the server was closed")

// Close finishes the images that ranks have begun, or stops them when ctx ends. The others stay in
// the queue of the data folder.
func (s *Server) Close(ctx context.Context) {
	s.feeder.close()
	s.Ranks.Stop()
	s.feeder.wait(ctx)
	s.stop(errClosed)
	s.feeder.wait(context.Background())
	s.copies.Close()
	s.beating.Wait()
}

// beat shows standbys that this server is alive, and deletes what has expired.
func (s *Server) beat() {
	tick := time.NewTicker(s.Heartbeat / 4)
	defer tick.Stop()
	for next := time.Now(); ; {
		select {
		case <-s.ctx.Done():
			return
		case now := <-tick.C:
			err := s.Store.Beat()
			if err == nil && now.After(next) {
				next = now.Add(time.Minute)
				err = errors.Join(s.Store.Expire(now.Add(-s.Limits.Keep)), s.expireUploads(now.Add(-s.Limits.Keep)))
			}
			if errors.Is(err, store.ErrReplaced) {
				s.stop(err)
			} else if err != nil {
				s.Log.Error("data folder", "error", err)
			}
		}
	}
}

// newID returns an ID that cannot be guessed.
func newID() string { return strings.ToLower(rand.Text()) }
