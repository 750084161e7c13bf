package server

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"

	"github.com/tus/tusd/v2/pkg/filestore"

	"halorun/internal/colour"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/recipe"
	"halorun/kernels/dtype"
)

const thumbnailSide = 192 // pixels

// unchanging is the Cache-Control for thumbnails of uploads and results, which never change.
const unchanging = "private, max-age=86400"

// uploadThumbnail answers with a small copy of an upload.
func (s *Server) uploadThumbnail(w http.ResponseWriter, r *http.Request) error {
	info, err := s.finished(r.Context(), r.PathValue("upload"), http.StatusNotFound)
	if err != nil {
		return err
	}
	v, reading := r.URL.Query(), []string{"page", "bands", "unscale", "scale", "depth", "nodata", "project", "axes", "series", "channels"}
	maps.DeleteFunc(v, func(name string, _ []string) bool { return !slices.Contains(reading, name) })
	o, err := parseOrder(v, s.Limits)
	if err != nil {
		return err
	}
	path := info.Storage[filestore.StorageKeyPath]
	o.Format = "tiff" // which holds a stack
	if o, _, err = o.firstPage(r.Context(), path, info.MetaData[nameKey]); err != nil {
		return err
	}
	w.Header().Set("Cache-Control", unchanging)
	return s.thumbnail(w, r, path, info.MetaData[nameKey], o.Recipe)
}

// resultThumbnail answers with a small copy of a result.
func (s *Server) resultThumbnail(w http.ResponseWriter, r *http.Request) error {
	j, i, err := s.doneImage(r)
	if err != nil {
		return err
	}
	p := j.Images[i]
	w.Header().Set("Cache-Control", unchanging)
	return s.thumbnail(w, r, s.Store.Result(p.End.Result), p.Name, recipe.Recipe{Read: raster.Options{
		Request: raster.Request{Axes: p.End.Axes},
		Page:    1,
	}})
}

// thumbnail answers with a small copy of the image at path. small chooses its page and samples.
func (s *Server) thumbnail(w http.ResponseWriter, r *http.Request, path, name string, small recipe.Recipe) error {
	client := clientOf(r.Context())
	release, err := s.admission.admit(client, amount{requests: 1})
	if err != nil {
		return err
	}
	defer release()
	read := &small.Read
	read.MaxPixels, read.Strip, read.Background = s.Limits.Pixels, true, &colour.White
	read.Level = source.AutoLevel
	if small.Read, err = forScreen(r.Context(), path, name, small); err != nil {
		return err
	}
	small.Ops, small.Format, small.Quality = []string{fmt.Sprintf("thumbnail:fit=%dx%d", thumbnailSide, thumbnailSide)}, "jpeg", 80
	output := s.Store.Work(newID() + ".out")
	defer os.Remove(output)
	if _, err := s.compute(r.Context(), Image{Client: client, Preview: true, Name: name, Input: path, Output: output, Recipe: small}); err != nil {
		return err
	}
	f, err := os.Open(output)
	if err != nil {
		return err
	}
	defer f.Close()
	return s.send(w, r, f, name, "jpeg")
}

// forScreen returns options that make grey or RGB of 8 bits of what r reads, as previews do.
func forScreen(ctx context.Context, path, name string, r recipe.Recipe) (raster.Options, error) {
	read := r.Read
	r.Format = "raw"
	e, err := (&order{Recipe: r}).inspect(ctx, path, name, nil)
	if err != nil {
		return read, err
	}
	in := e.image.Input
	if in.Type != dtype.Uint8 && read.Scale == nil {
		read.Scale = &raster.Scale{Auto: true}
	}
	if in.Channels == 2 || in.Channels > 3 {
		if len(read.Bands) == 0 {
			read.Bands = []int{1, 2, 3}
		}
		read.Bands = read.Bands[:min(in.Channels, 4)-1]
	}
	read.Depth = raster.Depth8
	return read, nil
}
