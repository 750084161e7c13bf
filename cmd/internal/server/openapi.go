package server

import (
	_ "embed" // for openapi.json
	"net/http"
	"strconv"
)

//go:embed openapi.json
var openAPIText []byte

// openAPI answers with the description of all routes, and where they are.
func (s *Server) openAPI(w http.ResponseWriter, _ *http.Request) error {
	text := openAPIText
	if s.BasePath != "" {
		text = append([]byte(`{"servers":[{"url":"`+s.BasePath+`"}],`), text[1:]...)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	_, _ = w.Write(text) // fails only if the client has gone
	return nil
}
