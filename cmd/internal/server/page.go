package server

import (
	"net/http"

	"halorun/cmd/internal/server/page"
	"halorun/kernels"
)

// index answers with the web page.
func (s *Server) index(w http.ResponseWriter, r *http.Request) error {
	return s.servePage(w, r, "index.html")
}

// pageFile answers with a file that belongs to the web page.
func (s *Server) pageFile(w http.ResponseWriter, r *http.Request) error {
	return s.servePage(w, r, r.PathValue("name"))
}

func (s *Server) servePage(w http.ResponseWriter, r *http.Request, name string) error {
	if !page.Serve(w, r, name) {
		return s.unknown(w, r)
	}
	return nil
}

// listOps answers like 'halorun ops --json', without the operations that run code.
func listOps(w http.ResponseWriter, _ *http.Request) error {
	return writeJSON(w, http.StatusOK, kernels.Definitions())
}
