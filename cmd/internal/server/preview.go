package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tus/tusd/v2/pkg/filestore"

	"halorun/cmd/internal/server/display"
	"halorun/cmd/internal/server/preview"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/samples"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

const (
	previewIdle = 5 * time.Minute  // for which the copy of an image stays
	previewWait = 10 * time.Second // for a copy; then the client asks again
)

// viewed is an upload with the order whose result a client wants to preview.
//
// Ranks decode the upload once into a file of raw samples, called the copy. The server's own
// process then applies the operations to parts of the copy; see package preview.
type viewed struct {
	id, path, name string
	whole          order // for all pages
	order          order // for the first page
	pages          int   // of a stack, or 0
	chain          kernels.Chain
	estimate
}

// viewed returns the upload in the address of a request. v are the parameters of an order.
func (s *Server) viewed(r *http.Request, v url.Values) (*viewed, error) {
	info, err := s.finished(r.Context(), r.PathValue("upload"), http.StatusNotFound)
	if err != nil {
		return nil, err
	}
	u := &viewed{id: info.ID, path: info.Storage[filestore.StorageKeyPath], name: info.MetaData[nameKey]}
	if u.whole, err = parseOrder(v, s.Limits); err != nil {
		return nil, err
	}
	if u.order, u.pages, err = u.whole.firstPage(r.Context(), u.path, u.name); err != nil {
		return nil, err
	}
	if u.chain, err = u.order.chain(); err != nil {
		return nil, mistake(err)
	}
	u.estimate, err = u.order.inspect(r.Context(), u.path, u.name, nil)
	if errors.Is(err, os.ErrNotExist) {
		return nil, problemf(http.StatusNotFound, "%s was deleted", u.name)
	}
	return u, err
}

// settle completes u once the decoded image p is available. It repeats the estimate with the
// operations that need pixels, such as trim. It also adds the operations that make the copy give
// the result that ranks would compute.
func (u *viewed) settle(ctx context.Context, p *preview.Image) (err error) {
	chain := u.chain
	if len(light(chain)) < len(chain) {
		chain, err = p.Trimmed(ctx, chain, u.image.Canvas)
		if err != nil {
			return unreadable(err)
		}
		u.estimate, err = u.order.inspectOps(ctx, u.path, u.name, nil, func(kernels.Chain) []string { return chain.Open() })
		if err != nil {
			return err
		}
	}
	if u.image.Input.Uninverted { // ranks would get 0 for white; the copy has 0 for black
		u.chain = append(kernels.MustParse("invert"), u.chain...)
	}
	for _, added := range u.image.Ops[len(chain):] { // for the format, such as gray and cast
		u.chain = append(u.chain, kernels.MustParse(added)...)
	}
	return nil
}

// copied returns the order that decodes the upload into its copy. The caller sets the format. The
// copy must have the samples that the operations would get in a job. The defaults for alpha, nodata
// and depth depend on the operations and on the result's format, which this order lacks. So the
// order states explicitly what those defaults have chosen.
func (u *viewed) copied() order {
	read, chosen, in := u.order.Read, u.order.Reading().Policy, u.image.Input
	var copied order
	copied.ChannelsAreColours = u.order.ChannelsAreColours
	read.Background = cmp.Or(read.Background, chosen.Ground)
	if raster.Named(u.from).Reads.Opaque {
		read.Background = nil // it does not change a copy without alpha
	}
	read.Alpha = raster.AlphaDrop
	if in.Alpha {
		read.Alpha = raster.AlphaKeep
	}
	if in.Nodata != "" {
		read.Nodata = cmp.Or(read.Nodata, raster.NodataFile)
	}
	if chosen.Meaning == samples.Classes && in.Palette != nil {
		read.Bands = []int{1} // the indexes
	}
	read.SRGB = read.SRGB || in.SRGB

	// A depth of 8 gives the colours of a palette. It changes no other grey or RGB bytes, so a slide needs only one
	// copy for results with and without JPEG.
	greyOrRGB := in.Colours() == 1 || (in.Colours() == 3 && !in.NotRGB)
	numbers := in.Classes || in.Intensities || (in.Palette != nil && read.Bands != nil)
	keeps := chosen.Depth >= samples.KeepDepth || read.Depth == raster.DepthKeep
	switch {
	case read.Scale != nil:
	case chosen.Use == samples.ToFloats && in.Type == dtype.Float32 && read.Project == "":
		read.Depth = raster.DepthFloat
	case in.Type != dtype.Uint8 || (keeps && (numbers || !greyOrRGB)):
		read.Depth = cmp.Or(read.Depth, raster.DepthKeep)
	default:
		read.Depth = raster.Depth8
	}
	copied.Read = read
	return copied
}

// open returns the decoded image until release is called.
func (s *Server) open(ctx context.Context, u *viewed) (p *preview.Image, release func(), err error) {
	client, copied := clientOf(ctx), u.copied()
	key := copied.Key(nil)
	copied.Format = "raw"
	late := problemf(http.StatusServiceUnavailable, "%s is still being prepared; ask again", u.name)
	late.retry = time.Second
	ctx, cancel := context.WithTimeoutCause(ctx, previewWait, late)
	defer cancel()
	p, release, err = s.copies.Open(ctx, preview.Key{Upload: u.id, Read: string(key[:])}, func(ctx context.Context, path string) (c preview.Copy, err error) {
		ctx, cancel := context.WithTimeout(ctx, s.Limits.Time)
		defer cancel()
		e, err := copied.inspect(ctx, u.path, u.name, nil)
		if err == nil {
			err = s.checkSpace(e.samples * 4 / 3) // with the smaller layers
		}
		if err != nil {
			return c, err
		}
		out := e.image.Output
		c.Shape = kernels.Shape{Width: out.Width, Height: out.Height, Channels: out.PixelBytes()}
		c.Pixel = kernels.Pixel{Type: out.Type, Alpha: out.Alpha, Nodata: e.image.Input.Nodata}
		c.Labels = e.image.Input.HasLabels()
		notices, err := s.do(ctx, Image{
			Client: client, Preview: true, Name: u.name, Input: u.path, Output: path, Recipe: copied.Recipe, Time: s.Limits.Time,
		})
		// Drop the notices that follow from the header: they describe the copy, not the result.
		c.Notices = slices.DeleteFunc(notices, func(n notice.Notice) bool { return slices.Contains(e.image.Input.Notices, n) })
		return c, err
	})
	return p, release, unreadable(err)
}

// unreadable returns a problem for an error that blames the operations.
func unreadable(err error) error {
	if chain, ok := errors.AsType[*preview.ChainError](err); ok {
		return mistake(chain)
	}
	return err
}

// admitView admits one more view of the request's client.
func (s *Server) admitView(r *http.Request) (release func(), err error) {
	return s.admission.admit(clientOf(r.Context()), amount{views: 1})
}

// size answers with the sizes of an upload and of a result.
func (s *Server) size(w http.ResponseWriter, r *http.Request) error {
	v, err := queryOf(r)
	if err != nil {
		return err
	}
	release, err := s.admitView(r)
	if err != nil {
		return err
	}
	defer release()
	checks := v.Get("check") == "true"
	v.Del("check")
	u, err := s.viewed(r, v)
	if err == nil && checks {
		_, err = u.whole.inspectAll(r.Context(), u.path, u.name, nil)
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(u.chain, func(c kernels.Call) bool { return c.Def.Content }) {
		p, done, err := s.open(r.Context(), u)
		if err != nil {
			return err
		}
		defer done()
		out, err := p.Result(r.Context(), u.chain, u.image.Canvas)
		if err != nil {
			return unreadable(err)
		}
		u.result = size{out.Width, out.Height}
	}
	return writeJSON(w, http.StatusOK, struct {
		size
		Result size `json:"result"`
	}{u.input, u.result})
}

// preview answers with a part of a result.
func (s *Server) preview(w http.ResponseWriter, r *http.Request) error {
	v, err := s.parameters(w, r)
	if err != nil {
		return err
	}
	describes := v.Get("describe") == "true"
	v.Del("describe")
	view, err := parseView(v)
	if err != nil {
		return mistake(err)
	}
	release, err := s.admitView(r)
	if err != nil {
		return err
	}
	defer release()
	u, err := s.viewed(r, v)
	if err != nil {
		return err
	}
	p, done, err := s.open(r.Context(), u)
	if err != nil {
		return err
	}
	defer done()
	if err := u.settle(r.Context(), p); err != nil {
		return err
	}
	view.Chain, view.Canvas, view.Output = u.chain, u.image.Canvas, u.image.Output
	if describes {
		bands, err := s.copies.Bands(r.Context(), p, view)
		if err != nil {
			return unreadable(err)
		}
		return writeJSON(w, http.StatusOK, bands)
	}
	part, err := s.copies.Compute(r.Context(), p, view)
	if err != nil {
		return unreadable(err)
	}
	h := w.Header()
	h.Set("Halorun-Preview", "approximate")
	// A job measures an automatic scale on all pages, but the preview only on the first.
	ownScale := u.pages > 1 && u.order.Read.Scale != nil && u.order.Read.Scale.Auto
	if part.Exact && !ownScale && !u.image.Reduced && u.image.Input.Palette == nil { // the copy has colours, not indexes
		h.Set("Halorun-Preview", "exact")
	}
	h.Set("Halorun-Format", raster.Named(u.format).Keyword())
	h.Set("Halorun-Samples", u.image.Input.Type.String())
	if part.Stretch != nil {
		h.Set("Halorun-Stretch", fmt.Sprintf("%.7g,%.7g", part.Stretch[0], part.Stretch[1]))
	}
	if part.Labels {
		h.Set("Halorun-Labels", "true")
	}
	setRemarks(h, u.remarks(slices.Concat(u.image.Input.Notices, p.Notices)))
	h.Set("Halorun-Expected-Bytes", strconv.FormatInt(part.Expected*int64(max(1, u.pages)), 10))
	h.Set("Halorun-Size", fmt.Sprintf("%dx%d", part.Whole.Width, part.Whole.Height))
	h.Set("Halorun-Area", formatRect(part.Area))
	h.Set("Halorun-Source", formatRect(part.Source))
	h.Set("Halorun-Covered", formatRect(part.Covered))
	h.Set("Content-Type", part.Type)
	h.Set("Content-Length", strconv.Itoa(len(part.File)))
	h.Set("Cache-Control", "private, max-age=3600") // an upload never changes
	s.Limits.pace(w).writing(int64(len(part.File)))
	_, _ = w.Write(part.File) // fails only if the client has gone
	return nil
}

// parseView takes the parameters that say what to show.
func parseView(v url.Values) (view preview.View, err error) {
	take := func(name string) string {
		value := v.Get(name)
		v.Del(name)
		return value
	}
	if area := take("area"); area != "" {
		if view.Area, err = parseRect(area); err != nil {
			return view, err
		}
	}
	if fit := take("fit"); fit != "" {
		if _, err := fmt.Sscanf(fit+" ", "%dx%d ", &view.Fit[0], &view.Fit[1]); err != nil || min(view.Fit[0], view.Fit[1]) < 1 {
			return view, option.Errorf("fit", " %.20q: use WIDTHxHEIGHT in pixels, such as 160x160", fit)
		}
	}
	if zoom := take("zoom"); zoom != "" {
		if view.Zoom, err = strconv.ParseFloat(zoom, 64); err != nil || !(view.Zoom > 0) {
			return view, option.Errorf("zoom", " %.20q: use a number above 0; 1 shows the pixels of the result", zoom)
		}
	}
	show := take("show")
	view.Usual = show == "usual"
	if show != "" && !view.Usual {
		view.Show, err = display.Parse(show)
	}
	return view, err
}

func parseRect(text string) (r preview.Rect, err error) {
	fields := strings.Split(text, ",")
	all := []*float64{&r.X, &r.Y, &r.Width, &r.Height}
	for i, field := range fields {
		if i == len(all) {
			break
		}
		var wrong error
		*all[i], wrong = strconv.ParseFloat(field, 64)
		err = errors.Join(err, wrong)
	}
	if err != nil || len(fields) != len(all) || r.Empty() {
		return r, option.Errorf("area", " %.40q: use X,Y,WIDTH,HEIGHT in pixels of the result, such as 0,0,1200,800", text)
	}
	return r, nil
}

func formatRect(r preview.Rect) string {
	number := func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
	return strings.Join([]string{number(r.X), number(r.Y), number(r.Width), number(r.Height)}, ",")
}
