package server

import (
	"net/http"
	"strings"
)

// overridden gives a POST to an upload the method in X-HTTP-Method-Override, as tus 1.0 demands. Other
// methods stay, so that a GET never changes anything.
func overridden(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		method := strings.ToUpper(r.Header.Get("X-HTTP-Method-Override"))
		if method != "" && r.Method == http.MethodPost && strings.HasPrefix(r.URL.Path+"/", uploadsPath+"/") {
			r = r.Clone(r.Context())
			r.Header.Del("X-HTTP-Method-Override")
			r.Method = method
			if method == http.MethodHead {
				w = withoutLength{w}
			}
		}
		next.ServeHTTP(w, r)
	})
}

// withoutLength drops the Content-Length of an answer to HEAD. After a POST, the client would wait for
// that many bytes.
type withoutLength struct{ http.ResponseWriter }

// Unwrap lets http.ResponseController reach the connection.
func (w withoutLength) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w withoutLength) WriteHeader(status int) {
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(status)
}
