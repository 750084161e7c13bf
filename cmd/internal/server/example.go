package server

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"

	"halorun/cmd/internal/server/examples"
	"halorun/kernels"
)

// example answers with a small image that shows what an operation does.
func (s *Server) example(w http.ResponseWriter, r *http.Request) error {
	all := kernels.Definitions()
	i := slices.IndexFunc(all, func(d kernels.Definition) bool { return d.Name == r.PathValue("op") })
	if i < 0 {
		return problemf(http.StatusNotFound, "no operation is named %.40q; /v1/ops lists them", r.PathValue("op"))
	}
	release, err := s.admitView(r)
	if err != nil {
		return err
	}
	defer release()
	file, err := examples.Of(r.Context(), all[i])
	if err != nil {
		return err
	}
	sum := sha256.Sum256(file)
	h, etag := w.Header(), `"`+hex.EncodeToString(sum[:16])+`"`
	h.Set("ETag", etag)
	h.Set("Cache-Control", "private, max-age=86400")
	if has(r.Header.Get("If-None-Match"), etag) {
		w.WriteHeader(http.StatusNotModified)
		return nil
	}
	h.Set("Content-Type", "image/png")
	h.Set("Content-Length", strconv.Itoa(len(file)))
	_, _ = w.Write(file) // fails only if the client has gone
	return nil
}
