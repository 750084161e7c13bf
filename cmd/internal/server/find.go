package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/tus/tusd/v2/pkg/filestore"

	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/ranks/find"
)

// Numbers of images in an answer.
const (
	defaultTop = 20
	maxTop     = 1000
)

// question holds the parameters of a search.
type question struct {
	top      int
	minScore float64
	read     raster.Options
}

// matchView is what clients see of an image that was found.
type matchView struct {
	Image     string  `json:"picture"`
	Score     float64 `json:"score"`
	Copy      bool    `json:"copy"`
	Thumbnail string  `json:"thumbnail"`
	Original  string  `json:"original"`
}

func noIndex() error {
	return problemf(http.StatusNotFound, "the server has no images to search; ask its operator to add an index")
}

// find answers with the images of the index that are like the one in the request.
func (s *Server) find(w http.ResponseWriter, r *http.Request) error {
	if s.Index == nil {
		return noIndex()
	}
	release, err := s.admitBody(r)
	if err != nil {
		return err
	}
	defer release()
	input := s.Store.Work(newID() + ".in")
	defer os.Remove(input)
	v, name, err := s.receiveQuery(w, r, input)
	if err != nil {
		return err
	}
	q, err := parseQuestion(v, s.Limits)
	if err != nil {
		return err
	}
	query, err := s.reduceQuery(w, r, input, name, q.read)
	if err != nil {
		return err
	}
	matches, err := s.search(query, q)
	if err != nil {
		return err
	}
	const matchBytes = 512 // roughly
	s.Limits.pace(w).writing(int64(len(matches)) * matchBytes)
	return writeJSON(w, http.StatusOK, matches)
}

// receiveQuery puts the image of a request at path, or the upload that the request names.
func (s *Server) receiveQuery(w http.ResponseWriter, r *http.Request, path string) (v url.Values, name string, err error) {
	v, images, err := s.receive(w, r, firstOnly(path))
	if len(images) > 1 || err == nil && len(images)+len(v[uploadParam]) != 1 {
		err = problemf(http.StatusBadRequest, "send one image, or the ID of one upload in parameter %s", uploadParam)
	}
	if err != nil {
		return nil, "", err
	}
	if len(images) == 1 {
		return v, images[0].name, nil
	}
	info, err := s.finished(r.Context(), v.Get(uploadParam), http.StatusBadRequest)
	if err != nil {
		return nil, "", err
	}
	v.Del(uploadParam)
	return v, info.MetaData[nameKey], os.Link(info.Storage[filestore.StorageKeyPath], path)
}

func parseQuestion(v url.Values, limits Limits) (q question, err error) {
	q.top, q.minScore = defaultTop, find.IfSimilar
	reading := url.Values{}
	for name, values := range v {
		if len(values) > 1 {
			return q, repeatedParameter(name, values)
		}
		switch value := values[0]; name {
		case "top":
			if q.top, err = strconv.Atoi(value); err != nil || q.top < 1 || q.top > maxTop {
				return q, mistake(option.Errorf(name, " %.20q: use a number from 1 to %d", value, maxTop))
			}
		case "min-score":
			if q.minScore, err = strconv.ParseFloat(value, 64); err != nil || !(q.minScore >= 0 && q.minScore <= 1) {
				return q, mistake(option.Errorf(name, " %.20q: use a number from 0 to 1", value))
			}
		case "page", "bands", "scale", "geometry", "strict", "salvage":
			reading[name] = values
		default:
			return q, unknownParameter(name)
		}
	}
	o, err := parseOrder(reading, limits)
	q.read = o.Read
	if err == nil && o.AllPages {
		err = problemf(http.StatusBadRequest, "parameter page=all: a search takes one page; use its number")
	}
	return q, err
}

// reduceQuery has ranks reduce the image at path as they do for an index.
// index.Reduce would decode a client's image in the server's own process.
func (s *Server) reduceQuery(w http.ResponseWriter, r *http.Request, path, name string, read raster.Options) (*recipe.Reduced, error) {
	f, err := local.Open(r.Context(), path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	o := order{Recipe: recipe.ForFeatures(s.Index.samples().ForQuery(f, read))}
	e, err := o.inspect(r.Context(), path, name, nil)
	if wrong, ok := errors.AsType[*problem](err); ok {
		wrong.Detail = strings.TrimSuffix(wrong.Detail, ", or all with parameter page=all")
	}
	if err != nil {
		return nil, err
	}
	if e.work > s.Limits.Work {
		return nil, exceeded(http.StatusRequestEntityTooLarge, "work", 0, "%s: the image takes too long to reduce; send a smaller copy", name)
	}
	p := o.image(e)
	p.Client, p.Preview, p.Name, p.Input, p.Output = clientOf(r.Context()), true, name, path, s.Store.Work(newID()+".out")
	defer os.Remove(p.Output)
	if _, err := s.computeNow(w, r, p, e); err != nil {
		return nil, err
	}
	samples, err := os.ReadFile(p.Output)
	if err != nil {
		return nil, err
	}
	pixels := e.result.Width * e.result.Height
	if int64(len(samples)) != e.samples {
		return nil, fmt.Errorf("reduce %s: %d samples for %d pixels", name, len(samples), pixels)
	}
	return &recipe.Reduced{Width: e.result.Width, Height: e.result.Height, Channels: len(samples) / pixels, Samples: samples}, nil
}

func (s *Server) search(query *recipe.Reduced, q question) ([]matchView, error) {
	x, release := s.Index.use()
	defer release()
	described, _ := x.Describe(query)
	matches, err := x.Search(described, q.top, q.minScore)
	views := []matchView{}
	for _, m := range matches {
		name := x.Name(m.N)
		views = append(views, matchView{
			Image: name, Score: m.Score, Copy: m.Score > find.CopyScore,
			Thumbnail: s.indexedPath("thumbnail", name), Original: s.indexedPath("picture", name),
		})
	}
	return views, err
}
