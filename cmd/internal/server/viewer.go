package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/cmd/internal/server/display"
	"halorun/cmd/internal/server/tiles"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
)

// Viewer is the server of 'halorun view'. It shows one image and its labels, and takes none.
type Viewer struct {
	server *Server
	image  *tiles.Image
	labels []*tiles.Labels
}

// NewViewer returns a server for an image. c has neither Ranks nor a Store.
func NewViewer(c Config, p *tiles.Image, labels ...*tiles.Labels) *Viewer {
	c.Heartbeat = 200 * time.Millisecond // nothing is lost if requests are cut off at the end
	s := newServer(c)
	v := &Viewer{s, p, labels}
	s.route(map[string]http.Handler{
		"GET /{$}":         answer(func(w http.ResponseWriter, r *http.Request) error { return s.servePage(w, r, "view.html") }),
		"GET /page/{name}": answer(s.pageFile),

		"POST /v1/session":   answer(s.logIn),
		"GET /v1/session":    answer(s.session),
		"DELETE /v1/session": answer(s.logOut),

		"GET /v1/view":           answer(v.first),
		"GET /v1/view/plane":     answer(v.looking(v.plane)),
		"GET /v1/view/histogram": answer(v.looking(v.histogram)),
		"GET /v1/view/values":    answer(v.looking(v.values)),

		"GET /v1/view/labels/{layer}/{level}/{column}/{row}": answer(v.looking(v.tile)),
		"GET /v1/view/tiles/{level}/{column}/{row}":          answer(v.looking(v.tile)),
	})
	return v
}

// Serve answers requests on l until ctx ends, and then returns nil.
func (v *Viewer) Serve(ctx context.Context, l net.Listener) error {
	defer context.AfterFunc(ctx, func() { v.server.stop(errClosed) })()
	return v.server.Serve(l)
}

// first answers with the image's name, and the parameters of the first view.
func (v *Viewer) first(w http.ResponseWriter, _ *http.Request) error {
	look, scale := v.image.First(), ""
	if look.Scales[0] != nil {
		scale = look.Scales[0].String()
	}
	var bands []string
	for _, b := range look.Bands {
		bands = append(bands, strconv.Itoa(b))
	}
	labels := []map[string]any{}
	for _, l := range v.labels {
		notices := []string{}
		for _, notice := range l.Notices {
			notices = append(notices, strings.ReplaceAll(notice, v.image.Name, path.Base(v.image.Name)))
		}
		labels = append(labels, map[string]any{"name": path.Base(l.Name), "notices": notices})
	}
	step := func(a metadata.Axis) map[string]any { return map[string]any{"step": a.Step, "unit": a.Unit} }
	return writeJSON(w, http.StatusOK, map[string]any{
		"name": path.Base(v.image.Name), "pages": v.image.Pages, "places": v.image.Places, "paged": v.image.Paged,
		"page": look.Page, "bands": strings.Join(bands, ","), "scale": scale,
		"labels": labels, "z": step(v.image.Z), "t": step(v.image.T),
	})
}

// looking gives a handler the parameters page, show, bands and scale, and turns its errors into problems.
func (v *Viewer) looking(f func(http.ResponseWriter, *http.Request, tiles.Look) error) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		look, err := v.parseLook(r)
		if err != nil {
			return mistake(err)
		}
		release, err := v.server.admitView(r)
		if err != nil {
			return err
		}
		defer release()
		err = f(w, r, look)
		if bad, ok := errors.AsType[*raster.InputError](err); ok {
			return problemf(http.StatusUnprocessableEntity, "%v", &raster.InputError{Name: path.Base(bad.Name), Err: bad.Err})
		}
		switch {
		case errors.As(err, new(tiles.RequestError)):
			return mistake(err)
		case errors.As(err, new(*tiles.DiskError)), errors.As(err, new(*scratch.Error)):
			return exceeded(http.StatusInsufficientStorage, "disk", 0, "%v", err)
		case errors.Is(err, tiles.ErrLater):
			return ErrLater
		}
		return err
	}
}

func (v *Viewer) parseLook(r *http.Request) (look tiles.Look, err error) {
	query, err := queryOf(r)
	if text := query.Get("page"); err == nil && text != "" {
		if look.Page, err = strconv.Atoi(text); err != nil || look.Page < 1 || look.Page > v.image.Pages {
			err = notice.Errorf("option page %.20q: use a number from 1 to %d", text, v.image.Pages)
		}
	}
	for text := range strings.SplitSeq(query.Get("bands"), ",") {
		band := []int{0} // dark
		if text != "0" && err == nil && query.Get("bands") != "" {
			band, err = source.ParseBands(text)
		}
		if text != "" {
			look.Bands = append(look.Bands, band...)
		}
	}
	for _, text := range strings.SplitN(query.Get("scale"), ";", 3) { // one for all bands, or one for each
		var scale *raster.Scale
		if err == nil && text != "" {
			scale, err = raster.ParseScale(text)
		}
		look.Scales = append(look.Scales, scale)
	}
	show := query.Get("show")
	look.Usual = show == "usual"
	if err == nil && show != "" && !look.Usual {
		look.Show, err = display.Parse(show)
	}
	return look, err
}

// histogram answers with the histogram of the first channel.
func (v *Viewer) histogram(w http.ResponseWriter, r *http.Request, look tiles.Look) error {
	h, finished, err := v.image.Histogram(r.Context(), look)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, struct {
		display.Histogram
		Finished bool `json:"finished"`
	}{h, finished})
}

// values answers with the samples and the labels at a point, in pixels of the full size.
func (v *Viewer) values(w http.ResponseWriter, r *http.Request, look tiles.Look) error {
	x, errX := strconv.ParseFloat(r.URL.Query().Get("x"), 64)
	y, errY := strconv.ParseFloat(r.URL.Query().Get("y"), 64)
	if errX != nil || errY != nil {
		return problemf(http.StatusBadRequest, "x and y must be numbers of pixels")
	}
	values, err := v.image.Values(r.Context(), look, x, y)
	labels := make([]string, len(v.labels))
	for i, l := range v.labels {
		if err == nil {
			labels[i], err = l.At(r.Context(), look.Page, x, y)
		}
	}
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string]any{"values": append([]tiles.Value{}, values...), "labels": labels})
}

// plane answers with the levels and bands of a look.
func (v *Viewer) plane(w http.ResponseWriter, _ *http.Request, look tiles.Look) error {
	plane, err := v.image.Describe(look)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, plane)
}

// tile answers with a PNG of the image or of labels. With the header Halorun-Progress, it is unfinished and may be empty.
func (v *Viewer) tile(w http.ResponseWriter, r *http.Request, look tiles.Look) error {
	var at [4]int
	for i, name := range []string{"level", "column", "row", "layer"} {
		var err error
		if at[i], err = strconv.Atoi(cmp.Or(r.PathValue(name), "0")); err != nil {
			return problemf(http.StatusBadRequest, "the %s of a tile is a number, not %.20q", name, r.PathValue(name))
		}
	}
	var t *tiles.Tile
	var err error
	switch layer := at[3]; {
	case r.PathValue("layer") == "":
		t, err = v.image.Tile(r.Context(), look, at[0], at[1], at[2])
	case layer < 0 || layer >= len(v.labels):
		return problemf(http.StatusBadRequest, "label layer %d does not exist", layer)
	default:
		t, err = v.labels[layer].Tile(r.Context(), look.Page, at[0], at[1], at[2], r.URL.Query().Get("style") != "fill")
	}
	if err != nil {
		return err
	}
	h := w.Header()
	if !t.Finished {
		h.Set("Halorun-Progress", fmt.Sprintf("%.3f", t.Progress))
	}
	for _, notice := range raster.DamageNotices(t.Damage, nil).Lines() {
		h.Set("Halorun-Damage", notice)
	}
	if len(slices.Compact(slices.Clone(t.Ranges))) == 1 { // one for all bands
		t.Ranges = t.Ranges[:1]
	}
	for _, s := range t.Ranges {
		h.Add("Halorun-Stretch", fmt.Sprintf("%v,%v", s[0], s[1]))
	}
	h.Set("Content-Type", "image/png")
	h.Set("Content-Length", strconv.Itoa(len(t.PNG)))
	h.Set("Cache-Control", "no-store")                   // the same address may show another image tomorrow
	h.Set("Cross-Origin-Resource-Policy", "same-origin") // no other page may show it
	v.server.Limits.pace(w).writing(int64(len(t.PNG)))
	_, _ = w.Write(t.PNG) // fails only if the client has gone
	return nil
}
