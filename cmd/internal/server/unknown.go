package server

import (
	"net/http"
	"slices"
	"strings"
)

// unknown answers requests without a route. If their path has routes for other methods, it lists these.
func (s *Server) unknown(w http.ResponseWriter, r *http.Request) error {
	var allowed []string
	for _, method := range []string{"DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT"} {
		if _, pattern := s.mux.Handler(&http.Request{Method: method, URL: r.URL, Host: r.Host}); pattern != "/" {
			allowed = append(allowed, method)
		}
	}
	if len(allowed) == 0 || slices.Contains(allowed, r.Method) {
		p := problemf(http.StatusNotFound, "no route for %s %.100q", r.Method, r.URL.Path)
		if s.Store != nil { // a Viewer has only its page
			p.Detail += "; see /v1/openapi.json"
		}
		return p
	}
	return wrongMethod(w, r, allowed)
}

func wrongMethod(w http.ResponseWriter, r *http.Request, allowed []string) *problem {
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	return problemf(http.StatusMethodNotAllowed, "%.100q does not take %.20s; use %s", r.URL.Path, r.Method, strings.Join(allowed, ", "))
}
