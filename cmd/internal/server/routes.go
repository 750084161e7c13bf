package server

import (
	"context"
	"io"
	"net/http"
	"path"
	"time"
)

// routes returns what answers each route. openapi.json describes all of them.
func (s *Server) routes(uploads http.Handler) map[string]http.Handler {
	return map[string]http.Handler{
		"GET /{$}":            answer(s.index),
		"GET /page/{name}":    answer(s.pageFile),
		"GET /links/{secret}": answer(s.linked),

		"GET /v1/openapi.json":     answer(s.openAPI),
		"GET /v1/ops":              answer(listOps),
		"GET /v1/ops/{op}/example": answer(s.example),

		"POST /v1/convert":                                answer(s.convert),
		"POST /v1/jobs":                                   answer(s.postJob),
		"GET /v1/jobs":                                    answer(s.listJobs),
		"GET /v1/jobs/{job}":                              answer(s.getJob),
		"DELETE /v1/jobs/{job}":                           answer(s.deleteJob),
		"POST /v1/jobs/{job}/cancel":                      answer(s.cancelJob),
		"GET /v1/jobs/{job}/events":                       answer(s.events),
		"GET /v1/jobs/{job}/results.zip":                  answer(s.zip),
		"GET /v1/jobs/{job}/pictures/{picture}":           answer(s.result),
		"DELETE /v1/jobs/{job}/pictures/{picture}":        answer(s.deleteImage),
		"GET /v1/jobs/{job}/pictures/{picture}/thumbnail": answer(s.resultThumbnail),
		"POST /v1/jobs/{job}/pictures/{picture}/link":     answer(s.link),
		"DELETE /v1/jobs/{job}/pictures/{picture}/link":   answer(s.unlink),

		"POST /v1/find":           answer(s.find),
		"GET /v1/index/picture":   answer(s.indexedImage),
		"GET /v1/index/thumbnail": answer(s.indexedThumbnail),

		"GET /v1/uploads":                    answer(s.listUploads),
		"POST /v1/uploads":                   uploads,
		"OPTIONS /v1/uploads":                uploads,
		"HEAD /v1/uploads/{upload}":          uploads,
		"PATCH /v1/uploads/{upload}":         uploads,
		"DELETE /v1/uploads/{upload}":        uploads,
		"GET /v1/uploads/{upload}/thumbnail": answer(s.uploadThumbnail),
		"GET /v1/uploads/{upload}/checksum":  answer(s.checksum),
		"GET /v1/uploads/{upload}/contents":  answer(s.contents),
		"GET /v1/uploads/{upload}/size":      answer(s.size),
		"GET /v1/uploads/{upload}/preview":   answer(s.preview),
		"POST /v1/uploads/{upload}/preview":  answer(s.preview),

		"POST /v1/session":          answer(s.logIn),
		"GET /v1/session":           answer(s.session),
		"DELETE /v1/session":        answer(s.logOut),
		"GET /v1/settings":          answer(s.listSettings),
		"PUT /v1/settings/{key}":    answer(s.putSetting),
		"DELETE /v1/settings/{key}": answer(s.deleteSetting),

		"GET /v1/system": answer(s.system),
		"GET /metrics":   answer(s.metrics),
		"GET /healthz":   answer(s.healthy),
		"GET /readyz":    answer(s.ready),
	}
}

// answer turns a function that may fail into a handler.
func answer(f func(w http.ResponseWriter, r *http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s := r.Context().Value(serverKey{}).(*Server)
		pace := s.Limits.pace(w)
		pace.writing(0)
		defer pace.reading(0) // for the rest of the request, which nobody needs
		if err := f(w, r); err != nil {
			pace.writing(0)
			p := explain(err)
			if p.Status == http.StatusInternalServerError && r.Context().Err() == nil {
				s.Log.Error("request failed", "route", r.Pattern, "error", err)
			}
			s.refuse(w, r, p)
		}
	})
}

type serverKey struct{}

const maxRefused = 256 << 20 // bytes

// refuse answers with a problem and then reads the rest of the request, within limits. Many clients
// read the answer only after they have sent everything, and would otherwise see a broken connection.
func (s *Server) refuse(w http.ResponseWriter, r *http.Request, p *problem) {
	waits := r.Header.Get("Expect") != "" // for the answer, before it sends the image
	if r.ProtoMajor != 1 || r.ContentLength == 0 || waits {
		p.write(w)
		return
	}
	control := http.NewResponseController(w)
	_ = control.EnableFullDuplex()        // always supported by HTTP/1, like the next two
	w.Header().Set("Connection", "close") // because the rest may be too long
	p.write(w)
	_ = control.Flush()
	_ = control.SetReadDeadline(time.Now().Add(s.Limits.Patience))
	_, _ = io.CopyN(io.Discard, r.Body, maxRefused) // fails only if the client has gone or is slow
}

// guarded lets only those requests through that the guard accepts.
func (s *Server) guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.counts.requests.Add(1)
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Content-Security-Policy", "default-src 'none'; sandbox") // for results that a browser shows
		client, err := s.guard.check(r)
		if err == nil && s.ctx.Err() != nil {
			err = ErrLater
		}
		// A redirection would look like success to curl. An escaped slash is part of a name.
		if escaped := r.URL.EscapedPath(); err == nil && escaped != path.Clean(escaped) {
			err = s.unknown(w, r)
		}
		if err != nil {
			s.refuse(w, r, explain(err))
			return
		}
		ctx := context.WithValue(context.WithValue(r.Context(), clientKey{}, client), serverKey{}, s)
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}
