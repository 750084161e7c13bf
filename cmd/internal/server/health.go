package server

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"halorun/cmd/internal/server/store"
)

// counts are the counters of /metrics.
type counts struct {
	requests, converts, done, failed atomic.Int64
}

func (c *counts) images(state store.State) *atomic.Int64 {
	if state == store.Done {
		return &c.done
	}
	return &c.failed
}

// healthy fails if the ranks do not answer. Being busy is healthy.
func (s *Server) healthy(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), s.Heartbeat)
	defer cancel()
	if err := s.Ranks.Ping(ctx); err != nil {
		return problemf(http.StatusServiceUnavailable, "the ranks do not answer")
	}
	return writeJSON(w, http.StatusOK, map[string]string{"status": "ok"})
}

// ready fails if the server accepts no more images.
func (s *Server) ready(w http.ResponseWriter, _ *http.Request) error {
	if err := s.checkSpace(0); err != nil {
		return unavailable(err)
	}
	if err := s.Limits.keep(s.Store, "", 1, 0); err != nil {
		return unavailable(err)
	}
	if s.feeder.isClosed() {
		return ErrLater
	}
	return writeJSON(w, http.StatusOK, map[string]string{"status": "ok"})
}

// unavailable returns the error with the status that load balancers expect.
func unavailable(err error) error {
	p := *explain(err)
	p.Status, p.Title = http.StatusServiceUnavailable, http.StatusText(http.StatusServiceUnavailable)
	return &p
}

// metrics answers in version 0.0.4 of Prometheus' text format.
func (s *Server) metrics(w http.ResponseWriter, _ *http.Request) error {
	_, all := s.Store.Usage("")
	s.admission.mu.Lock()
	busy := s.admission.total
	s.admission.mu.Unlock()
	var b strings.Builder
	for _, m := range []struct {
		name, kind, help string
		value            int64
	}{
		{"requests_total", "counter", "Requests of any kind.", s.counts.requests.Load()},
		{"converts_total", "counter", "Requests to /v1/convert.", s.counts.converts.Load()},
		{"pictures_done_total", "counter", "Images of jobs that were computed.", s.counts.done.Load()},
		{"pictures_failed_total", "counter", "Images of jobs that have failed.", s.counts.failed.Load()},
		{"pictures_waiting", "gauge", "Images of jobs that have not ended.", int64(all.Waiting)},
		{"pictures_stored", "gauge", "Images that the data folder holds.", int64(all.Images)},
		{"stored_bytes", "gauge", "Size of these images and their results.", all.Bytes},
		{"requests_busy", "gauge", "Requests with images that are being answered.", busy.requests},
	} {
		fmt.Fprintf(&b, "# HELP halorun_serve_%s %s\n# TYPE halorun_serve_%s %s\nhalorun_serve_%s %d\n", m.name, m.help, m.name, m.kind, m.name, m.value)
	}
	hosts := make(map[string]int)
	for _, h := range s.Ranks.Hosts() {
		hosts[h.State]++
	}
	b.WriteString("# HELP halorun_serve_hosts Number of hosts in each state.\n# TYPE halorun_serve_hosts gauge\n")
	for _, state := range slices.Sorted(maps.Keys(hosts)) {
		fmt.Fprintf(&b, "halorun_serve_hosts{state=%q} %d\n", state, hosts[state])
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write([]byte(b.String())) // fails only if the client has gone
	return nil
}
