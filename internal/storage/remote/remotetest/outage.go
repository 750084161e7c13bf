package remotetest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"halorun/internal/storage/web"
	"halorun/internal/storage/web/webtest"
)

// Refuse fails the requests from one IP address, or all if client is "", until up is called.
// With "", the calls of the Service fail, too. webtest.Busy, Reset and Stall are the usual faults.
func (s *Server) Refuse(client string, f webtest.Fault) (up func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults[client] = f
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.faults, client)
	}
}

// ServeHTTP answers a signed request. A test may serve it on further addresses, and set URL to one of them.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	s.mu.Lock()
	handler, fault := s.handler, max(s.faults[""], s.faults[client])
	s.mu.Unlock()
	if fault != webtest.None {
		handler = &webtest.Server{Handler: handler, StallFor: time.Minute, Choose: func(int, *http.Request) webtest.Fault { return fault }}
	}
	handler.ServeHTTP(w, r)
}

// reach stands for the request of a call, which fails or waits while the Server is down.
func (v service) reach(ctx context.Context, name string, write bool) error {
	isUp := locked(v.s, func() webtest.Fault { return v.s.faults[""] }) == webtest.None
	if v.client == nil || (isUp && !v.alwaysAsks) {
		return nil
	}
	r := &web.Request{Method: http.MethodGet, Name: name, Sign: func(context.Context, bool) (string, http.Header, error) {
		return fmt.Sprint(v.s.URL, callPath), nil, nil
	}}
	if write {
		r.Method = http.MethodPost
	}
	_, err := v.client.Do(ctx, r)
	return err
}

// callPath is the path of the requests of reach.
const callPath = "/call"
