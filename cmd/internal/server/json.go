package server

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"unicode/utf8"
)

// readJSON reads the body of a request into v.
func (s *Server) readJSON(w http.ResponseWriter, r *http.Request, limit int64, v any) error {
	pace := s.Limits.pace(w)
	pace.reading(0)
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err != nil {
		return err
	}
	pace.received()
	if !utf8.Valid(b) || json.Unmarshal(b, v) != nil {
		return problemf(http.StatusBadRequest, "the request is not the expected JSON; see /v1/openapi.json")
	}
	return nil
}

// writeJSON answers with v.
func writeJSON(w http.ResponseWriter, status int, v any) error {
	var b bytes.Buffer
	if err := json.NewEncoder(&b).Encode(v); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Length", strconv.Itoa(b.Len()))
	w.WriteHeader(status)
	_, _ = w.Write(b.Bytes()) // fails only if the client has gone
	return nil
}
