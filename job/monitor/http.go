package monitor

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"halorun/internal/accept"
	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
)

// Address returns the address to listen on for --metrics: on loopback, unless the text names a
// host.
func Address(text string) (string, error) {
	if n, err := strconv.ParseUint(text, 10, 16); err == nil {
		text = fmt.Sprintf(":%d", n)
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return "", fmt.Errorf("%q: use a port such as :9090, or an address such as 0.0.0.0:9090", text)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", fmt.Errorf("%q: the port must be a number from 0 to 65535", text)
	}
	if host == "" {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port), nil
}

// Metrics serves the state of a job over HTTP.
type Metrics struct {
	listener  net.Listener
	server    *http.Server
	board     *observe.Board
	heartbeat time.Duration

	mu    sync.Mutex
	meter progress.Meter
}

// ServeMetrics serves a job's metrics until Close. The job is unhealthy while a rank has been
// silent for longer than heartbeat.
func ServeMetrics(address string, b *observe.Board, heartbeat time.Duration) (*Metrics, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	m := &Metrics{listener: l, board: b, heartbeat: heartbeat}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", m.metrics)
	mux.HandleFunc("GET /healthz", m.health)
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "halorun: see /metrics and /healthz") })
	m.server = &http.Server{
		Handler: mux, ReadTimeout: 5 * time.Second, WriteTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
		ErrorLog: log.New(io.Discard, "", 0), // errors of clients are not the job's
	}
	go func() { _ = m.server.Serve(accept.Limit(l, maxClients)) }() // returns after Close
	return m, nil
}

// Address returns the address of the listener.
func (m *Metrics) Address() string { return m.listener.Addr().String() }

// Close stops the server. It does nothing on nil.
func (m *Metrics) Close() {
	if m != nil {
		_ = m.server.Close()
	}
}

func (m *Metrics) look() (*observe.Status, progress.Standing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.board.Snapshot()
	return &s, m.meter.Take(&s)
}

func (m *Metrics) metrics(w http.ResponseWriter, _ *http.Request) {
	s, st := m.look()
	var b bytes.Buffer
	_ = writeMetrics(&b, s, &st) // writing to a bytes.Buffer never fails
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write(b.Bytes())
}

// health is the answer of /healthz. Monitoring relies on its names.
type health struct {
	Status string `json:"status"` // ok, or unhealthy
	Reason string `json:"reason"` // empty if healthy
	Job    string `json:"job"`
	State  string `json:"state"`
	Ranks  int    `json:"ranks"`
	Heard  int    `json:"heard"` // ranks that reported within the heartbeat time
}

func (m *Metrics) health(w http.ResponseWriter, _ *http.Request) {
	s, st := m.look()
	h := healthOf(s, &st, m.heartbeat)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if h.Reason != "" {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(h) // fails only if the client has gone
}

func healthOf(s *observe.Status, st *progress.Standing, heartbeat time.Duration) health {
	h := health{Status: "ok", Job: s.ID, State: s.State, Ranks: s.Size}
	var silent []string
	for _, r := range st.Ranks {
		switch {
		case r.Gone:
		case r.Silent <= heartbeat:
			if r.Rank.Rank >= 0 {
				h.Heard++
			}
		default:
			silent = append(silent, fmt.Sprintf("rank %s on %s has been silent for %s", roster.RankName(r.Rank.Rank), r.Host, progress.Duration(r.Silent)))
		}
	}
	switch {
	case s.End != nil && s.State != observe.Done:
		h.Reason = fmt.Sprintf("the job has ended: %s", s.State)
		if s.End.Error != "" {
			h.Reason = s.End.Error
		}
	case s.End == nil && len(silent) > 0:
		h.Reason = strings.Join(silent, "; ")
	}
	if h.Reason != "" {
		h.Status = "unhealthy"
	}
	return h
}
