package server

import (
	"net/http"
	"strings"

	"halorun/cmd/internal/server/store"
)

const linksPath = "/links/"

func (s *Server) linkPath(secret string) string { return s.BasePath + linksPath + secret }

// link gives a result a path that opens it without a token.
func (s *Server) link(w http.ResponseWriter, r *http.Request) error {
	j, i, err := s.doneImage(r)
	if err != nil {
		return err
	}
	secret, err := s.Store.Share(j.ID, i, newID())
	if err != nil {
		return err
	}
	if secret == "" {
		return problemf(http.StatusConflict, "the image or its link has just been deleted")
	}
	return writeJSON(w, http.StatusCreated, map[string]string{"link": s.linkPath(secret)})
}

// unlink ends a link.
func (s *Server) unlink(w http.ResponseWriter, r *http.Request) error {
	j, i, err := s.image(r)
	if err == nil {
		err = s.Store.Unshare(j.ID, i)
	}
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// linked answers with the result that a link leads to.
func (s *Server) linked(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Referrer-Policy", "no-referrer") // the address is a secret
	j, i := s.Store.Linked(r.PathValue("secret"))
	if j == nil || j.Images[i].State != store.Done {
		const gone = "This link does not work any more. Its owner may have ended it, or the image has expired."
		if strings.Contains(r.Header.Get("Accept"), "text/html") { // a person reads the answer
			http.Error(w, gone, http.StatusNotFound)
			return nil
		}
		return problemf(http.StatusNotFound, gone)
	}
	w.Header().Set("Cache-Control", "private, no-store")
	return s.sendResult(w, r, j, i)
}
