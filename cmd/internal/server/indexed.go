package server

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"os"

	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
)

// indexed is an open image of the index.
type indexed struct {
	file               *os.File
	name, format, etag string
}

// indexedPath returns the address of an image or its thumbnail. It has the image's name, because
// numbers change with the index. As a parameter, any name passes proxies unchanged.
func (s *Server) indexedPath(what, name string) string {
	return s.BasePath + "/v1/index/" + what + "?name=" + url.QueryEscape(name)
}

// openIndexed opens the image that a request names, and sets the headers for caches.
func (s *Server) openIndexed(w http.ResponseWriter, r *http.Request) (*indexed, error) {
	if s.Index == nil {
		return nil, noIndex()
	}
	v, err := queryOf(r)
	if err != nil {
		return nil, err
	}
	name := v.Get("name")
	path, ok := s.Index.pathOf(name)
	if !ok {
		return nil, problemf(http.StatusNotFound, "no such image in the index: %.200q", name)
	}
	gone := problemf(http.StatusNotFound, "%s: the image is missing or unreadable; ask the operator to update the index", name)
	f, st, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		s.Log.Warn("an image of --index is unavailable", "error", err)
		return nil, gone
	}
	p := &indexed{f, cleanName(name), raster.FormatIn(local.Read(r.Context(), f), raster.Options{}), fileTag(st)}
	if p.format == "" { // it may have been replaced by a link to any file of this machine
		f.Close()
		return nil, gone
	}
	w.Header().Set("ETag", p.etag)
	w.Header().Set("Cache-Control", "private, no-cache")
	return p, nil
}

// fileTag returns an ETag that changes when a file is written.
func fileTag(st os.FileInfo) string {
	return fmt.Sprintf(`"%x-%x"`, st.Size(), st.ModTime().UnixNano())
}

// indexedImage answers with the file of an image of the index.
func (s *Server) indexedImage(w http.ResponseWriter, r *http.Request) error {
	p, err := s.openIndexed(w, r)
	if err != nil {
		return err
	}
	defer p.file.Close()
	return s.sendAs(w, r, p.file, p.name, p.format)
}

// indexedThumbnail answers with a small copy of an image of the index.
func (s *Server) indexedThumbnail(w http.ResponseWriter, r *http.Request) error {
	p, err := s.openIndexed(w, r)
	if err != nil {
		return err
	}
	defer p.file.Close()
	read := s.Index.samples().Fill(raster.Options{Page: 1}) // an index describes the first page
	if read.Bands != nil || read.Scale != nil {             // a later index may have others
		p.etag = fmt.Sprintf(`"%x"`, sha256.Sum256(fmt.Append(nil, p.etag, read.Bands, read.Scale)))
		w.Header().Set("ETag", p.etag)
	}
	if has(r.Header.Get("If-None-Match"), p.etag) {
		w.WriteHeader(http.StatusNotModified)
		return nil
	}
	return s.thumbnail(w, r, p.file.Name(), p.name, recipe.Recipe{Read: read})
}
